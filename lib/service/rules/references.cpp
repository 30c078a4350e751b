#include "references.hpp"
#include "../../../crdt/erase_wins.hpp"
#include "../../../crdt/type/register_ops.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/crypto.hpp"
#include "../../call/awaited.hpp"
#include "../../space/features/cleanups.hpp"
#include "../../space/features/space_waits.hpp"

namespace dunlin::rules {

namespace {
std::string binding_name(struct_ops::member const& m) { return cascade_lines(m.rules->cascade_from) + m.name; }

/// Nothing if a program without the rule has set the reference, or the target was copied to another space.
std::optional<std::uint64_t> bound_life(object const& o, struct_ops::member const& m, std::uint64_t target) {
    auto const* const field = struct_ops::find_own_field(o.value(), binding_name(m), "Rs");
    if (!field) return std::nullopt;
    auto const found = binding::in(field);
    return found.target == target ? std::optional(found.life) : std::nullopt;
}

/// type, key -> exists, its life, the token of its beginning
awaitable<std::string> tell_life(space here, std::string arguments) {
    auto const asked = sharding::decoded<std::string, std::string>(arguments);
    auto const o = co_await held_object::open(here, std::get<0>(asked), std::get<1>(asked));
    if (o->in_turn) here.body()->seal();
    auto const* const life = o->made_by()->life_in(o->value());
    co_return sharding::encoded(o->shows(), life ? life->shown() : 0,
                                token_of(*here.body(), life ? life->beginning() : dot()));
}

struct child_name {
    std::string type, key, field;
    bool is_leaf = false;  // no type is known whose objects are erased with it
    bool is_erased = true; // otherwise only its reference is cleared
};

/// Adds the life to `left` if the child belongs to another one.
bool is_orphan_of(ended_target const& target, object const& o, std::string const& field, remaining_children& left) {
    auto const& m = member_of(o, field);
    if (!o.live() || !refers_to(o, m, target.key)) return false;
    auto const life = bound_life(o, m, binding::hash_of(target.space, target.key));
    if (!life) return !target.exists;
    if (std::ranges::count(target.lives, *life)) return true;
    left.lives.insert(*life);
    return false;
}

/// A transaction sees each child as it is, so nobody needs to catch up.
awaitable<remaining_children> erase_by_transaction(space here, child_name child, std::vector<std::string> keys,
                                                   ended_target of) {
    remaining_children left;
    auto const erase = [&](transacted::target const& one) {
        auto const& o = object_in(one.object);
        if (is_orphan_of(of, o, child.field, left) && !outlives_target(o, child.field, of.key)) one.object.erase();
    };
    transacted all{child.type, std::move(keys), erase, true};
    std::string obstacle;
    if (child.is_erased) all.on_protected = [&](std::string const& why) { obstacle = why; };
    co_await save_all(here); // the erase of the parent must outlast its effects
    co_await transact(here, all);
    left.has_lagged = !obstacle.empty();
    node_alarm waiting("a child of an erased object stays while it is protected: " + obstacle, severity::warning,
                       "protected child", std::chrono::seconds(60));
    waiting.kind = alarm_kind::job;
    if (left.has_lagged) here.body()->context().setup.alarm(waiting);
    co_return left;
}

/// Without `is_level`, it first catches up.
awaitable<remaining_children> erase_if_orphan(space here, child_name child, ended_target target, bool is_level) {
    auto const o = co_await held_object::open(here, child.type, child.key);
    remaining_children left;
    auto const is_orphan = [&] { return is_orphan_of(target, *o, child.field, left); };
    if (!is_orphan()) co_return left;
    if (o->type()->is_transactional) {
        std::vector const keys{child.key};
        child.is_erased = member_of(*o, child.field).rules->with_target == on_erase::cascade;
        co_return co_await erase_by_transaction(here, child, keys, target);
    }
    if (!is_level) is_level = co_await catch_up_with_all(here, target.away);
    left.has_lagged = !is_level;
    auto const wait_for_room = [&](auto done) { here.body()->waits().for_room(done); };
    if (here.body()->overloaded()) co_await awaited(wait_for_room);
    if (!is_level || !is_orphan()) co_return left;
    if (!outlives_target(*o, child.field, target.key))
        here.body()->features().cleanups.erase_child(*o, target.away, child.is_leaf);
    if (here.body()->context().setup.is_shard) co_await save_all(here);
    co_return left;
}

/// type, key, field, the parts of an ended_target up to `away` -> it has lagged, the other lives
awaitable<std::string> erase_at_holder(space here, std::string arguments) {
    using text = std::string;
    child_name child;
    ended_target of;
    std::tie(child.type, child.key, child.field, of.key, of.lives, of.exists, of.space, of.away) =
        sharding::decoded<text, text, text, text, std::vector<std::uint64_t>, bool, text, std::vector<text>>(arguments);
    auto const left = co_await erase_if_orphan(here, child, of, false);
    co_return sharding::encoded(left.has_lagged, std::vector(left.lives.begin(), left.lives.end()));
}

/// The children are read from the file together.
awaitable<remaining_children> erase_orphans(scoped_field children, std::vector<std::string> keys, ended_target of) {
    auto const& here = children.in.in();
    auto const in_memory = co_await insider::open_all(here, *children.type, keys);
    auto const below = co_await followers_of(here, children.type->name());
    child_name child{children.type->name(), {}, children.member->name, below.known.empty() && below.undeclared.empty()};
    child.is_erased = children.member->rules->with_target == on_erase::cascade;
    if (children.type->is_transactional()) co_return co_await erase_by_transaction(here, child, keys, of);
    remaining_children left;
    for (auto const& key : keys) {
        child.key = key;
        auto found = co_await erase_if_orphan(here, child, of, true);
        left.lives.merge(found.lives);
    }
    co_return left;
}

awaitable<void> erase_child(space in, query_scope there, child_name child, ended_target of,
                            std::shared_ptr<remaining_children> left) {
    auto const arguments =
        sharding::encoded(child.type, child.key, child.field, of.key, of.lives, of.exists, of.space, of.away);
    auto const answer = co_await run_step(in, there, orphan_erase_step, child.key, arguments);
    auto const [has_lagged, lives] = sharding::decoded<bool, std::vector<std::uint64_t>>(answer);
    left->has_lagged = left->has_lagged || has_lagged;
    left->lives.insert(lives.begin(), lives.end());
}

/// In a sharded space, each holder does this by itself.
awaitable<bool> catch_up_with_children(space in, query_scope there, ended_target of) {
    if (there.shards()) co_return true;
    if (name_of(there) != in.name())
        co_return co_await run_at(in, there.executor(), catch_up_with_all(there.in(), of.away));
    if (of.is_by_caller) co_return true;
    bool const is_level = co_await catch_up(in);
    co_return is_level && (in.synced() || in.body()->context().cluster.absent.empty());
}
} // namespace

step const life_step{"dunlin.life", tell_life}, orphan_erase_step{"dunlin.erase_orphan", erase_at_holder};

std::string target_key(struct_ops::member const& m, bytes_view value) {
    if (m.type->kind() == "Rs") return std::string(value);
    std::optional<std::string> key;
    value_codec<std::optional<std::string>>::get(value, key);
    return key.value_or("");
}

std::string reference_to(struct_ops::member const& m, std::string const& key) {
    if (m.type->kind() != "Ra") return key;
    encoder out;
    value_codec<std::optional<std::string>>::put(out, key);
    return out.take();
}

awaitable<std::optional<holding>> find_life(space in, query_scope there, std::string type, std::string key,
                                            bool also_expired) {
    if (!can_be_key(key)) co_return std::nullopt;
    auto const answer = co_await run_step(in, there, life_step, key, sharding::encoded(type, key));
    auto [exists, life, token] = sharding::decoded<bool, std::uint64_t, std::string>(answer);
    if (!exists && !(also_expired && life)) co_return std::nullopt;
    co_return holding{.key = key, .life = life, .token = std::move(token)};
}

awaitable<parent> find_parent(space in, std::string type, std::string key, bool also_expired) {
    auto const scopes = co_await scopes_of_target(in, type);
    for (auto const& scope : scopes) {
        auto life = co_await find_life(in, scope, type, key, also_expired);
        if (life) co_return parent{scope, std::move(life)};
    }
    co_return parent{scopes.front(), std::nullopt};
}

awaitable<std::string> space_of_twin(space in, std::string type, std::string key) {
    auto const here = co_await scope_of(in);
    auto const scopes = co_await scopes_of_target(in, type);
    for (auto const& scope : scopes) {
        if (name_of(scope) == name_of(here) && is_named(in)) break;
        if (name_of(scope) == name_of(here)) continue;
        holding const any{.key = key};
        co_await standing_of(in, scope, type, any, std::string(), std::string(), true); // its holder catches up
        auto const life = co_await find_life(in, scope, type, key);
        if (life) co_return name_of(scope);
    }
    co_return std::string();
}

awaitable<void> require_no_heritage(space in, std::string type, std::string key) {
    auto const scopes = co_await scopes_of_target(in, type);
    if (scopes.size() < 2) co_return;
    auto const children = co_await followers_of(in, type);
    for (auto const& one : children.known) {
        auto const keys = co_await run_at(in, one.in.executor(), keys_with(one, reference_to(*one.member, key), 1));
        if (keys.empty()) continue;
        auto const twin = co_await space_of_twin(in, type, key);
        if (twin.empty()) co_return;
        throw boost::system::system_error(
            reworded(node_errc::taken, "the space '" + printable(twin) +
                                           "' still has an object of this key, with children; erase it there first, "
                                           "as `dunlin copy --prune` does"),
            printable(type) + " '" + printable(key) + "'");
    }
}

void require_reachable(space const& here, struct_ops::member const& reference, std::string const& space_of_target) {
    if (!is_named(here) || space_of_target == here.name()) return;
    throw_bad_call("the field " + printable(reference.name) + " refers to a sharded " +
                   printable(reference.rules->cascade_from) + ", whose erase would not reach the space '" +
                   printable(here.name()) +
                   "'; create the object in `main` or in a sharded space, or use a plain reference");
}

void bind_to_life(kind_registry& schema, object& o, struct_ops::member const& m, std::string const& space,
                  std::optional<holding> const& target) {
    auto* const field = o.made_by()->own_field(o.value(), schema, binding_name(m), "Rs");
    if (!target) return raw_register('s').erase(field);
    encoder bytes;
    bytes.u64(target->life);
    bytes.u64(binding::hash_of(space, target->key));
    raw_register('s').offer(field, bytes.view());
}

bool has_lost_target(object const& o, struct_ops::member const& m, std::string const& space, object const& target) {
    auto const life = bound_life(o, m, binding::hash_of(space, target.key));
    return life && (!target.live() || target.life() != *life);
}

bool refers_to(object const& o, struct_ops::member const& m, std::string const& key) {
    if (m.rules->is_set) return static_cast<set<std::string>*>(field_in(o.value(), m))->contains(key);
    return target_key(m, value_in(o.value(), m)) == key;
}

bool outlives_target(object const& o, std::string const& field, std::string const& key) {
    auto const& m = member_of(o, field);
    if (m.rules->is_set)
        static_cast<set<std::string>*>(field_in(o.value(), m))->erase(key);
    else if (m.rules->with_target == on_erase::set_none)
        m.type->erase(field_in(o.value(), m));
    return m.rules->with_target != on_erase::cascade;
}

awaitable<remaining_children> erase_children(space in, scoped_field children, ended_target target) {
    // Calls to shards run at the same time, and a transaction has a limit.
    std::size_t const at_once = children.in.shards() || children.type->is_transactional() ? 128 : 512;
    auto const value = reference_to(*children.member, target.key);
    auto const left = std::make_shared<remaining_children>();
    for (std::string after;;) {
        auto const keys = co_await run_at(in, children.in.executor(), keys_with(children, value, at_once, after));
        bool is_level = true;
        if (after.empty() && !keys.empty()) is_level = co_await catch_up_with_children(in, children.in, target);
        if (!is_level) co_return remaining_children{true, {}};
        if (children.in.shards()) {
            std::vector<awaitable<void>> erases;
            erases.reserve(keys.size());
            for (auto const& key : keys)
                erases.push_back(
                    erase_child(in, children.in, {children.type->name(), key, children.member->name}, target, left));
            co_await run_together(in.executor(), std::move(erases));
        } else if (!keys.empty()) {
            auto found = co_await run_at(in, children.in.executor(), erase_orphans(children, keys, target));
            left->has_lagged = left->has_lagged || found.has_lagged;
            left->lives.merge(found.lives);
        }
        if (keys.size() < at_once) co_return std::move(*left);
        after = keys.back();
    }
}

} // namespace dunlin::rules
