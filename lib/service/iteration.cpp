#include "iteration.hpp"
#include "../space/space_body.hpp"
#include "in_space.hpp"
#include "spawned_call.hpp"

namespace dunlin::service {

namespace {
using pinned_objects = std::vector<pinned>;
constexpr std::size_t batch_objects = 256, limited_batch_objects = 1000;

/// Opens all at once, so that the store reads them together.
awaitable<pinned_objects> open_rows(space const& in, object_type& type, std::vector<index_row> const& rows) {
    struct progress {
        pinned_objects objects;
        std::size_t left;
        owned_error failure{};
    };
    auto const all = std::make_shared<progress>(progress{pinned_objects(rows.size()), rows.size()});
    auto const open = [&](auto done) {
        for (std::size_t k = 0; k < rows.size(); ++k)
            in.body()->open(type, rows[k].key,
                            [all, k, done, body = in.body()](boost::system::error_code ec, object* o) {
                                if (o) all->objects[k] = pinned(body, o);
                                if (ec) all->failure = ec;
                                if (--all->left == 0) done(all->failure.code());
                            });
    };
    if (!rows.empty()) co_await awaited(open);
    std::erase_if(all->objects, [](pinned const& o) { return !o.exists(); });
    co_return std::move(all->objects);
}

awaitable<void> next_by_query(space const& in, iteration const& asked, opened_objects& to) {
    auto r = asked.of;
    if (to.next.row != r.range.after) r.range.skip = 0;
    r.range.after = to.next.row;
    r.range.wants_total = false;
    bool const takes_many = asked.has_limit || r.index.origin == row_origin::scan;
    r.range.limit = std::min(to.next.left, takes_many ? limited_batch_objects : batch_objects);
    auto const page = co_await in_space::query(in, r);
    if (!page.exact) throw boost::system::system_error(node_errc::object_unknown);
    to.objects = co_await open_rows(in, in_space::type_named(in, r.index.type), page.rows);
    in.body()->turns().try_seal();
    auto const query = in_space::query_named(in, r);
    std::erase_if(to.objects, [&](pinned const& o) { return !query.selects(object_in(o)); });
    to.next.left = page.has_more() ? to.next.left - to.objects.size() : 0;
    if (!page.rows.empty()) to.next.row = page.rows.back();
}

awaitable<void> next_by_hash(space const& in, iteration const& asked, opened_objects& to) {
    auto const open = [&](auto done) {
        auto const take = [done = posted_to(in.executor(), done),
                           weak = std::weak_ptr(in.body())](boost::system::error_code ec, objects_page const& page) {
            opened_objects found{{}, {{}, page.last, page.end ? 0 : SIZE_MAX}};
            auto const body = weak.lock();
            for (auto const& o : page.objects) {
                if (ec || !body || !o->shows()) continue;
                body->objects().pin(*o);
                found.objects.emplace_back(body, o.get());
            }
            done(ec, std::move(found));
        };
        in.body()->lister().open(in_space::type_named(in, asked.of.index.type), to.next.hash, batch_objects, take);
    };
    to = co_await awaited<opened_objects>(open);
}

awaitable<opened_objects> next_batch(space in, iteration asked) {
    co_await in_space::ready(in);
    opened_objects found{{}, *asked.place};
    while (found.objects.empty() && found.next.left) {
        auto reading = (asked.of.index.fields.empty() ? next_by_hash : next_by_query)(in, asked, found);
        co_await std::move(reading);
    }
    found.of = asked.place;
    co_return found;
}
} // namespace

call_start<opened_objects> next_objects(space const& in, iteration next) {
    return spawned_call<opened_objects>(in.executor(), [in, next = std::move(next)] { return next_batch(in, next); });
}

} // namespace dunlin::service
