#include "iteration.hpp"
#include "../../space/space_body.hpp"
#include "../spawned_call.hpp"

namespace dunlin::service {

namespace {
constexpr std::size_t batch_objects = 256, limited_batch_objects = 1000;

awaitable<void> read_ahead(query_body query, iteration_place& at) {
    auto& range = query.range();
    if (at.row != range.after) range.skip = 0;
    range.after = at.row;
    range.wants_total = false;
    range.limit = std::min(at.left, query.rows_at_once(at.ahead ? at.ahead->rows.size() : 0));
    query.with_json = false;
    auto reading =
        wait_for<void(boost::system::error_code, index_page)>(boost::asio::use_awaitable, query.reading_exactly());
    auto page = co_await std::move(reading);
    at.ahead = std::make_shared<index_page>(std::move(page));
    at.taken = 0;
}

awaitable<void> next_by_query(query_body const& query, opened_objects& to) {
    auto& at = to.next;
    if (!at.ahead || at.taken == at.ahead->rows.size()) co_await read_ahead(query, at);
    auto rows = std::span(at.ahead->rows).subspan(at.taken);
    rows = rows.first(std::min(rows.size(), query.has_limit ? limited_batch_objects : batch_objects));
    to.objects = co_await query.scope().place().open(query.scope(), query.type(), rows);
    std::erase_if(to.objects, [&](pinned const& o) {
        return o.is_empty() || at.skipped->has(o.key()) || !query.selects(object_in(o));
    });
    at.taken += rows.size();
    at.left = at.taken < at.ahead->rows.size() || at.ahead->has_more() ? at.left - to.objects.size() : 0;
    if (!rows.empty()) at.row = rows.back();
}

awaitable<void> next_by_hash(query_body const& query, opened_objects& to) {
    auto const& in = query.scope().in();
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
        in.body()->lister().open(in.body()->type_of(query.type()), to.next.hash, batch_objects, take);
    };
    auto page = co_await awaited<opened_objects>(open);
    std::erase_if(page.objects, [&](pinned const& o) { return to.next.skipped->has(o.key()); });
    page.next.skipped = to.next.skipped;
    to = std::move(page);
}

awaitable<opened_objects> next_batch(query_body query, std::shared_ptr<iteration_place> place) {
    auto const beside = query.scope().storage().beside(query.scope());
    co_await ready(beside);
    opened_objects found{{}, *place};
    if (found.next.left && !found.next.skipped) found.next.skipped = begin_loop(query.scope(), query.type());
    auto const next = query.has_index() && query.name().fields.empty() ? next_by_hash : next_by_query;
    while (found.objects.empty() && found.next.left) co_await next(query, found);
    for (auto& one : found.objects)
        if (!one.is_frozen()) one = std::move(one).tied();
    found.of = place;
    co_return found;
}
} // namespace

std::shared_ptr<skipped_keys> begin_loop(query_scope const& in, struct_ops const& type) {
    return in.storage().beside(in).body()->context().loops.begin(in.storage().name(in), type.name());
}

call_start<opened_objects> next_objects(query_body const& query, std::shared_ptr<iteration_place> const& place) {
    return spawned_call<opened_objects>(query.scope().executor(), [query, place] { return next_batch(query, place); });
}

} // namespace dunlin::service
