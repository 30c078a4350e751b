#include "../../../crdt/json/json_text.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/crypto.hpp"
#include "../../call/awaited.hpp"
#include "../../space/core/index/index_shape.hpp"
#include "../../space/core/schema/shapes.hpp"
#include "../../space/features/indexes.hpp"
#include "../../space/features/past_states.hpp"
#include "../../space/listing.hpp"
#include "scan.hpp"
#include "space_place.hpp"
#include <boost/asio/as_tuple.hpp>
#include <set>

namespace dunlin::service::in_space {

using boost::asio::use_awaitable;
using boost::system::error_code;
using boost::system::system_error;

namespace {
constexpr std::size_t step_objects_max = 512;

/// A query of a sharded space visits hundreds of shards, so a warm one must not wait for the executor.
bool answers_at_once(space const& in) {
    auto const& context = in.body()->context();
    return context.state.is(start_stage::done) && !context.ended() && in.body()->is_current();
}

/// Fills a page of keys from the steps of the lister.
struct key_walk {
    keys_request left;
    key_page page{};
    std::size_t bytes = 0;
    bool is_at_end = false;

    void take(objects_page const& step) {
        left.after = step.last_key;
        is_at_end = step.end;
        for (auto const& o : step.objects) {
            if (!o->shows()) continue;
            page.has_more = page.keys.size() == left.limit || bytes > page_bytes_max;
            if (page.has_more) return;
            page.keys.push_back(o->key);
            if (left.with_objects) bytes += page.objects.emplace_back(object_json(*o)).size();
        }
    }
};

awaitable<key_page> walk_keys(space const& in, keys_request const& r) {
    auto& type = type_named(in, r.type);
    auto const walk = std::make_shared<key_walk>(key_walk{r});
    walk->left.limit = std::max<std::size_t>(r.limit, 1);
    auto size = std::min(r.limit, step_objects_max - 1) + 1;
    // `done` is posted, because the copies of the objects still exist while the lister calls back (listing.cpp).
    auto const step = [&](auto done) {
        auto const take = [walk, done, to = in.executor()](error_code ec, objects_page const& found) {
            if (!ec) walk->take(found);
            boost::asio::post(to, std::bind_front(done, owned_error(ec)));
        };
        in.body()->lister().list(type, key_range{r.prefix, walk->left.after}, size, take);
    };
    while (!walk->page.has_more && !walk->is_at_end) {
        co_await awaited(step);
        size = std::min(2 * size, step_objects_max); // many may be erased
    }
    co_return std::move(walk->page);
}

/// The size of an object is that of its key and its encoded state. The caller adds up the steps.
struct usage_step {
    static constexpr std::size_t pages_max = 32, largest_max = 100;
    struct sum {
        std::uint64_t objects = 0, bytes = 0;
    };
    std::map<std::string, sum> types;
    std::multimap<std::uint64_t, type_and_key> largest;
    std::int64_t last = -1;
    bool end = false;

    void add(object const& o, std::uint64_t bytes) {
        auto& of_type = types[o.type()->name];
        ++of_type.objects;
        of_type.bytes += bytes;
        if (largest.size() == largest_max && bytes <= largest.begin()->first) return;
        largest.emplace(bytes, type_and_key{o.type(), o.key});
        if (largest.size() > largest_max) largest.erase(largest.begin());
    }

    std::string json() const {
        boost::json::object sums;
        boost::json::array objects;
        for (auto const& [name, s] : types) sums[json_name(name)] = {{"objects", s.objects}, {"bytes", s.bytes}};
        for (auto it = largest.rbegin(); it != largest.rend(); ++it)
            objects.push_back(boost::json::object{
                {"type", json_name(it->second.type->name)}, {"key", json_name(it->second.key)}, {"bytes", it->first}});
        return json_text(boost::json::object{{"types", std::move(sums)},
                                             {"largest", std::move(objects)},
                                             {"done", end ? 1 : double(last) / double(hash_max)},
                                             {"next", end ? boost::json::value() : boost::json::value(last)}});
    }
};

object_type& declared_here(space const& in, std::string const& name) {
    auto* const type = in.body()->find_type(name);
    if (!type || !type->known)
        throw system_error(node_errc::unknown_type,
                           "'" + printable(name) + "' at a holder; call declare() of the sharded space on every node");
    return *type;
}

query_plan plan_named(object_type const& type, sharding::index_query r) {
    return {r.index.shape_in(*type.ops), std::move(r.range), r.index.origin};
}
} // namespace

object_type& type_named(space const& in, std::string const& name) {
    error_code unknown;
    auto* const type = known_type(*in.body(), name, unknown);
    if (!type) throw system_error(unknown);
    return *type;
}

query_body query_named(space const& in, sharding::index_query r) {
    auto const& type = declared_here(in, r.index.type);
    query_body query(in, *type.ops, plan_named(type, std::move(r)));
    query.has_limit = true; // the caller has chosen one
    return query;
}

std::string json_of(any_ref const& o) {
    auto json = o.json(); // before the test, because the object may expire between the two
    return o.exists() ? std::move(json) : "null";
}

void refuse_if_late(space const& in, arrival arrived) {
    if (arrived && in.body()->context().now() - *arrived >= change_patience)
        throw std::runtime_error(
            "the object was not ready within 30 s, so nothing was changed; see `dunlin status`, and try again");
}

awaitable<void> confirm(receipt made) {
    auto const saved = co_await made.saved(boost::asio::as_tuple(use_awaitable));
    if (auto const failed = std::get<0>(saved)) throw_unsaved(failed);
}

void throw_unsaved(error_code why) {
    throw std::runtime_error("the change was made, but may not be saved; read the object before you repeat it (" +
                             why.message() + ")");
}

/// Leaves out structs of the schema that are only elements of maps.
awaitable<std::vector<std::string>> types(space in) {
    co_await ready(in);
    auto const& registry = in.body()->types().registry;
    std::set<std::string> names, elements;
    registry.kinds().each([&](std::string const& type, auto&, auto&) { names.insert(type); });
    for (auto& name : names)
        registry.kinds().each_field(name, [&](auto, kind_registry::line const& l) {
            if (auto element = l.type->nested()) elements.insert(element->name());
        });
    for (auto& name : elements) names.erase(name);
    for (auto& [name, type] : registry) names.insert(name);
    co_return std::vector(names.begin(), names.end());
}

awaitable<std::string> fields(space in, fields_request r) {
    co_await ready(in);
    co_return shapes_json(shapes_of(in.body()->types().registry, *type_named(in, r.type).ops));
}

awaitable<std::string> usage(space in, usage_request r) {
    co_await ready(in);
    auto* const type = r.type.empty() ? nullptr : &type_named(in, r.type);
    auto const step = std::make_shared<usage_step>();
    step->last = std::clamp<std::int64_t>(r.cursor, -1, hash_max);
    auto const read = [&](auto done) {
        auto const add = [step, done, body = in.body()](error_code ec, auto const& found, std::int64_t last, bool end) {
            for (auto const& o : found)
                if (o->shows()) step->add(*o, o->key.size() + body->types().codec.encode(*o).size());
            step->last = last;
            step->end = end;
            boost::asio::post(body->executor(), std::bind_front(done, owned_error(ec)));
        };
        in.body()->lister().list(type, step->last, step_objects_max, add);
    };
    for (std::size_t k = 0; k < usage_step::pages_max && !step->end; ++k) co_await awaited(read);
    co_return step->json();
}

awaitable<key_page> keys(space in, keys_request r) {
    co_await ready(in);
    co_return co_await walk_keys(in, r);
}

/// An index without fields counts a whole type. If the file cannot keep it, it may be too large for the memory.
awaitable<std::size_t> count(space in, keys_request r) {
    if (!answers_at_once(in)) co_await ready(in);
    if (r.prefix.empty() && r.after.empty()) try {
            auto& indexes = in.body()->features().indexes;
            auto& all = indexes.of(type_named(in, r.type), {});
            index_range none;
            none.limit = 0;
            auto page = answers_at_once(in) ? indexes.page_at_once(all, none) : std::nullopt;
            if (!page)
                page = co_await awaited<index_page>([&](auto done) { indexes.read(all, none, std::nullopt, done); });
            if (!page->exact) throw system_error(node_errc::object_unknown);
            co_return page->total;
        } catch (system_error const& e) {
            if (e.code() != node_errc::memory_full) throw;
        }
    r.limit = 16 * step_objects_max - 1; // a page looks at one more
    for (std::size_t sum = 0;;) {
        auto const page = co_await walk_keys(in, r);
        sum += page.keys.size();
        if (!page.has_more) co_return sum;
        r.after = page.keys.back();
    }
}

/// For a report, the usual answer will do if no object of the type has changed by the time it is there.
static awaitable<index_page> query_at(space in, sharding::index_query r, sharding::query_moment at) {
    auto& type = declared_here(in, r.index.type);
    auto& past = in.body()->features().past;
    if (at.pin && !type.ops->may_end() && !past.has_changed(at.pin, type.name)) {
        auto page = co_await query(in, r);
        if (!past.has_changed(at.pin, type.name)) co_return page;
    }
    auto scanning = scan(in, type, plan_named(type, std::move(r)), at);
    co_return co_await std::move(scanning);
}

awaitable<index_page> query(space in, sharding::index_query r) {
    if (auto const at = std::exchange(r.moment, {})) co_return co_await query_at(in, r, *at);
    bool const examines = r.index.origin == row_origin::scan || r.index.examined || !r.index.examined_bytes.empty();
    if ((examines || r.index.origin != row_origin::index) && !answers_at_once(in)) co_await ready(in);
    if (examines) {
        auto& type = declared_here(in, r.index.type);
        auto scanning = scan(in, type, plan_named(type, std::move(r)));
        co_return co_await std::move(scanning);
    }
    auto const asked = query_named(in, std::move(r));
    if (auto page = answers_at_once(in) ? asked.at_once() : std::nullopt) co_return std::move(*page);
    auto reading = wait_for<void(error_code, index_page)>(use_awaitable, asked.reading());
    co_return co_await std::move(reading);
}

awaitable<std::string> get(space in, object_request r) {
    if (r.waits_for_sync || in.body()->gossip().lacks_first_state()) co_await ready(in);
    auto& type = type_named(in, r.type);
    auto const load = [&](auto done) {
        in.body()->open(type, r.key, [body = in.body(), done](error_code ec, object* o) {
            done(ec, o ? json_of(any_ref(body, *o)) : std::string());
        });
    };
    co_return co_await awaited<std::string>(load);
}

awaitable<std::string> get_selected(space in, selected_request r) {
    auto const asked = sharding::index_query::read(r.query);
    auto& type = declared_here(in, asked.index.type);
    any_ref const o = co_await any_objects(in).open(type.name, r.key, use_awaitable);
    in.body()->turns().try_seal();
    auto const plan = plan_named(type, asked);
    co_return o.exists() && is_selected(*in.body()->find(type, r.key), plan.shape, plan.range) ? json_of(o) : "null";
}

awaitable<std::string> get_reached(space in, reached_request r) {
    std::chrono::milliseconds const deadline(std::clamp<std::int64_t>(r.deadline_ms, 0, INT32_MAX));
    co_await the_place().reach(in, r.tokens, deadline);
    object_request const one{r.type, r.key};
    co_return co_await get(in, one);
}

/// It ends after 20 s, so that the node forgets a caller that has gone.
awaitable<std::string> watch(space in, watch_request r) {
    auto const o = co_await any_objects(in).open(r.type, r.key, use_awaitable);
    std::optional changes(o.watch());
    auto const limit = in.body()->context().setup.clock->make_timer(in.executor());
    limit->expires_after(std::chrono::seconds(20), [&changes] { changes.reset(); });
    for (;;) {
        auto const next = co_await changes->next(boost::asio::as_tuple(use_awaitable));
        auto const& [failed, json] = next;
        if (!changes) co_return std::string();
        if (failed) throw system_error(failed);
        if (!json) throw std::runtime_error("the node stops");
        if (std::to_string(hash64(*json)) != r.seen) co_return *json;
    }
}

} // namespace dunlin::service::in_space
