// Reading: get() and load(), in one space and across shards.
#include "../../net/explain.hpp"
#include "../service/shard_queries.hpp"
#include "../space/core/object/snapshots.hpp"
#include "../space/features/cleanups.hpp"
#include "steps.hpp"

namespace dunlin::rules {

namespace {
bool can_be_key(std::string const& key) { return !key.empty() && key.size() <= 512 && is_utf8(key); }

/// type, key -> exists, its snapshot, the time
awaitable<std::string> send_snapshot(space here, std::string arguments) {
    auto const asked = sharding::decoded<std::string, std::string>(arguments);
    auto const o = co_await held_object::open(here, std::get<0>(asked), std::get<1>(asked));
    if (!o->type->known)
        throw boost::system::system_error(node_errc::unknown_type,
                                          "'" + printable(o->type->name) + "' at a holder; declare it on every node");
    o->prepare();
    if (o->in_turn) here.body()->seal();
    co_return sharding::encoded(o->shows(), o->shows() ? snapshot_bytes(*o, true) : std::string(), o->now_ms());
}

/// Empty if the object does not exist. From a shard, it is a snapshot.
awaitable<std::optional<pinned>> find(query_scope in, struct_ops const& type, std::string key) {
    if (!can_be_key(key)) co_return std::nullopt;
    if (!in.shards()) {
        auto object = co_await insider::open(in.in(), type, key);
        co_return object.exists() ? std::optional(std::move(object).tied()) : std::nullopt;
    }
    sharding::declare(*in.shards(), type);
    auto const shard = sharding::shard_of(*in.shards(), key);
    auto const answer =
        co_await sharding::read_shard(*in.shards(), shard, snapshot_step.name, sharding::encoded(type.name(), key));
    auto const [exists, bytes, now_ms] = sharding::decoded<bool, std::string, std::int64_t>(answer);
    if (!exists) co_return std::nullopt;
    auto* const made = read_snapshot(type, key, bytes, now_ms);
    if (!made) throw boost::system::system_error(crdt_errc::malformed, "a snapshot from a holder");
    co_return pinned(nullptr, made);
}

struct loading {
    std::vector<std::string> keys;
    std::vector<pinned> found;
    std::size_t next = 0;
};

awaitable<void> load_some(query_scope in, struct_ops const& type, std::shared_ptr<loading> all) {
    while (all->next < all->keys.size()) {
        auto const at = all->next++;
        auto const object = co_await find(in, type, all->keys[at]);
        if (object && object->exists()) all->found[at] = object->frozen();
    }
}

/// Takes the objects that are in memory. Returns true if that were all.
bool load_warm(space const& in, struct_ops const& type, loading& all) {
    auto& body = *in.body();
    if (!in.synced() || body.context().ended() || !body.context().state.is(start_stage::done)) return false;
    auto& known = body.type_of(type);
    for (; all.next < all.keys.size(); ++all.next) {
        auto* const o = body.find(known, all.keys[all.next]);
        if (!o) return false;
        body.objects().pin(*o);
        if (pinned const object(in.body(), o); object.exists()) all.found[all.next] = object.frozen();
    }
    return true;
}

bool has_value(pinned const& object, struct_ops::member const& m, std::string const& value) {
    auto const& o = object_in(object);
    return m.type->live(field_in(o.value(), m)) && hash_of_name(m, value_in(o.value(), m)) == hash_of_name(m, value);
}
} // namespace

step const snapshot_step{"dunlin.snapshot", send_snapshot};

awaitable<pinned> get(query_scope in, struct_ops const& type, std::string key) {
    auto object = co_await find(in, type, key);
    if (!object && !in.shards()) co_await require_first_data(in.in());
    if (!object) throw_not_found(type.name(), key);
    co_return std::move(*object);
}

awaitable<pinned> get(query_scope in, struct_ops const& type, std::string field, std::string value) {
    auto const m = std::ranges::find(type.members(), field, &struct_ops::member::name);
    if (m == type.members().end() || !m->rules || !m->rules->is_unique)
        throw_bad_call("the field " + printable(field) + " of " + printable(type.name()) +
                       " is not unique, so several objects may have a value; use a query");
    scoped_field const where{in, &type, &*m};
    if (!hash_of_name(*m, value).empty()) {
        auto const keys = co_await keys_with(where, value, 2);
        for (auto const& key : keys) { // the object may have changed since its row was read
            auto object = co_await find(in, type, key);
            if (object && has_value(*object, *m, value)) co_return std::move(*object);
        }
    }
    if (!in.shards()) co_await require_first_data(in.in());
    throw boost::system::system_error(node_errc::not_found,
                                      printable(type.name() + "." + field) + " " + value_text(*m, value));
}

awaitable<std::vector<pinned>> load(query_scope in, struct_ops const& type, std::vector<std::string> keys) {
    constexpr std::size_t at_once = 32;
    auto const all = std::make_shared<loading>();
    all->found.resize(keys.size());
    all->keys = std::move(keys);
    if (in.shards() || !load_warm(in.in(), type, *all)) {
        std::vector<awaitable<void>> loads;
        while (loads.size() < std::min(at_once, all->keys.size() - all->next))
            loads.push_back(load_some(in, type, all));
        co_await sharding::run_together(in.executor(), std::move(loads));
    }
    co_return std::move(all->found);
}

} // namespace dunlin::rules
