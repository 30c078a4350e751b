// Reading: get() and load(), in one space and across shards.
#include "../../crdt/type/index_values.hpp"
#include "../../net/explain.hpp"
#include "../service/transaction_view.hpp"
#include "../space/core/object/snapshots.hpp"
#include "../space/features/cleanups.hpp"
#include "../space/features/indexes.hpp"
#include "steps.hpp"

namespace dunlin::rules {

namespace {

/// type, key -> exists, its snapshot, the time
awaitable<std::string> send_snapshot(space here, std::string arguments) {
    auto const asked = sharding::decoded<std::string, std::string>(arguments);
    auto const o = co_await held_object::open(here, std::get<0>(asked), std::get<1>(asked));
    if (!o->type->known)
        throw boost::system::system_error(node_errc::unknown_type,
                                          "'" + printable(o->type->name) + "' at a holder; declare it on every node");
    o->prepare();
    if (o->in_turn) here.body()->seal();
    co_return sharding::encoded(o->shows(), o->shows() ? snapshot_bytes(*o) : std::string(), o->now_ms());
}

/// Empty if the object does not exist. From a shard, it is a snapshot.
awaitable<std::optional<pinned>> find(query_scope in, struct_ops const& type, std::string key) {
    if (!can_be_key(key)) co_return std::nullopt;
    if (in.transaction()) {
        auto const plain = in.within(nullptr);
        std::optional<pinned> found;
        if (type.is_transactional())
            found = co_await in.transaction()->open(in, type, key);
        else
            found = co_await find(plain, type, key);
        if (!found || !found->exists()) co_return std::nullopt;
        co_return type.is_transactional() ? *found : found->frozen();
    }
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
        if (object && object->exists()) all->found[at] = std::move(*object);
    }
}

pinned in_memory(space const& in, object_type& type, std::string_view key) {
    auto* const o = in.body()->find(type, key);
    if (!o) return {};
    in.body()->objects().pin(*o);
    return {in.body(), o};
}

/// The cold objects are read together, but only a few at a time are pinned.
awaitable<std::vector<pinned>> load_in_space(space in, struct_ops const& type, std::vector<std::string> keys) {
    auto const at_once = std::min<std::size_t>(32, in.body()->context().setup.thresholds.opened_together);
    std::vector<pinned> found(keys.size());
    auto& known = in.body()->type_of(type);
    for (std::size_t next = 0; next < keys.size();) {
        std::vector<std::size_t> places;
        std::vector<std::string> cold;
        for (bool const serves = serves_at_once(in); next < keys.size() && cold.size() < at_once; ++next) {
            if (auto const object = serves ? in_memory(in, known, keys[next]) : pinned(); !object.is_empty()) {
                if (object.exists()) found[next] = object.frozen();
            } else if (can_be_key(keys[next])) {
                places.push_back(next);
                cold.push_back(keys[next]);
            }
        }
        if (cold.empty()) break;
        auto const objects = co_await insider::open_all(in, type, std::move(cold));
        for (std::size_t k = 0; k < objects.size(); ++k)
            if (objects[k].exists()) found[places[k]] = objects[k].frozen();
    }
    co_return found;
}

awaitable<std::vector<pinned>> load_each(query_scope in, struct_ops const& type, std::vector<std::string> keys) {
    std::size_t const at_once = in.transaction() ? 1 : 32;
    auto const all = std::make_shared<loading>();
    all->found.resize(keys.size());
    all->keys = std::move(keys);
    std::vector<awaitable<void>> loads;
    while (loads.size() < std::min(at_once, all->keys.size())) loads.push_back(load_some(in, type, all));
    co_await sharding::run_together(in.executor(), std::move(loads));
    co_return std::move(all->found);
}

} // namespace

bool scoped_field::has_value(object const& o, bytes_view value) const {
    return member->type->live(field_in(o.value(), *member)) &&
           sortable_value(kind(), is_name ? unique_name_in(*o.made_by, o.value(), *member)
                                          : value_in(o.value(), *member)) == sortable_value(kind(), std::string(value));
}

step const snapshot_step{"dunlin.snapshot", send_snapshot};

bool can_be_key(std::string const& key) { return !key.empty() && key.size() <= 512 && is_utf8(key); }

bool serves_at_once(space const& in) {
    auto const& context = in.body()->context();
    return in.synced() && !context.ended() && context.state.is(start_stage::done) && !context.state.is_rebuilding();
}

pinned get_at_once(space const& in, struct_ops const& type, std::string_view key) {
    auto object = serves_at_once(in) ? in_memory(in, in.body()->type_of(type), key) : pinned();
    return !object.is_empty() && object.exists() ? std::move(object).tied() : pinned();
}

pinned get_at_once(space const& in, struct_ops const& type, std::size_t offset, bytes_view value) {
    auto object = get_at_once(in, type, indexes::last_holder(in.body()->type_of(type), offset, value));
    scoped_field const where{in, &type, &type.at_offset(offset), true};
    return !object.is_empty() && where.has_value(object_in(object), unique_name_for(*where.member, std::string(value)))
               ? std::move(object)
               : pinned();
}

awaitable<pinned> get(query_scope in, struct_ops const& type, std::string key) {
    auto object = co_await find(in, type, key);
    if (!object && !in.shards()) co_await require_first_data(in.in());
    if (!object) throw_not_found(type.name(), key);
    co_return std::move(*object);
}

awaitable<pinned> get(query_scope in, struct_ops const& type, std::string field, std::string value) {
    auto const m = std::ranges::find(type.members(), field, &struct_ops::member::name);
    if (m == type.members().end() || !m->rules || !m->rules->is_unique || !m->rules->partners.empty())
        throw_bad_call("the field " + printable(field) + " of " + printable(type.name()) +
                       " is not unique, so several objects may have a value; use a query");
    bool const is_direct = !in.shards() && !in.transaction();
    if (is_direct)
        if (auto object = get_at_once(in.in(), type, m->offset, value);
            !object.is_empty() && in.in().body()->objects().may_go_on())
            co_return object;
    scoped_field const where{in, &type, &*m, true};
    if (auto const name = unique_name_for(*m, value); !hash_of_name(*m, name).empty()) {
        auto finding = in.transaction() && type.is_transactional() ? in.transaction()->keys_with(where, name, 2)
                                                                   : keys_with(where, name, 2);
        auto const keys = co_await std::move(finding);
        for (auto const& key : keys) { // the object may have changed since its row was read
            auto object = co_await find(in, type, key);
            if (!object || !where.has_value(object_in(*object), name)) continue;
            if (is_direct && keys.size() == 1)
                in.in().body()->features().indexes.note_holder(object_in(*object), m->offset, value);
            co_return std::move(*object);
        }
    }
    if (!in.shards()) co_await require_first_data(in.in());
    throw boost::system::system_error(node_errc::not_found,
                                      printable(type.name() + "." + field) + " " + value_text(*m, value));
}

awaitable<std::vector<pinned>> load(query_scope in, struct_ops const& type, std::vector<std::string> keys) {
    return in.shards() || in.transaction() ? load_each(std::move(in), type, std::move(keys))
                                           : load_in_space(in.in(), type, std::move(keys));
}

} // namespace dunlin::rules
