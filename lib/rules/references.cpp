#include "references.hpp"
#include "../../crdt/erase_wins.hpp"
#include "../../crdt/type/register_ops.hpp"
#include "../../net/system/crypto.hpp"
#include "../call/awaited.hpp"
#include "../service/shard_survey.hpp"
#include "../space/features/space_waits.hpp"

namespace dunlin::rules {

namespace {
std::string binding_name(struct_ops::member const& m) { return cascade_lines(m.rules->cascade_from) + m.name; }

std::uint64_t hash_of_target(std::string const& space, std::string const& key) { return hash64(space + '\0' + key); }

/// Nothing if a program without the rule has set the reference, or the target was copied to another space.
std::optional<std::uint64_t> bound_life(object const& o, struct_ops::member const& m, std::uint64_t target) {
    auto const* const field = struct_ops::find_own_field(o.value(), binding_name(m), "Rs");
    if (!field) return std::nullopt;
    auto const bytes = raw_register('s').shown(field);
    decoder in(bytes);
    auto const life = in.u64();
    return in.u64() == target ? std::optional(life) : std::nullopt;
}

/// type, key -> exists, its life, the token of its beginning
awaitable<std::string> tell_life(space here, std::string arguments) {
    auto const asked = sharding::decoded<std::string, std::string>(arguments);
    auto const o = co_await held_object::open(here, std::get<0>(asked), std::get<1>(asked));
    if (o->in_turn) here.body()->seal();
    auto const* const life = o->made_by->life_in(o->value());
    co_return sharding::encoded(o->shows(), life ? life->shown() : 0,
                                token_of(*here.body(), life ? life->beginning() : dot()));
}

/// type, key, field, the parts of an ended_target -> nothing
awaitable<std::string> erase_if_orphan(space here, std::string arguments) {
    using text = std::string;
    auto const asked = sharding::decoded<text, text, text, text, std::vector<std::uint64_t>, bool, text>(arguments);
    auto const o = co_await held_object::open(here, std::get<0>(asked), std::get<1>(asked));
    auto const wait_for_room = [&](auto done) { here.body()->waits().for_room(done); };
    if (here.body()->overloaded()) co_await awaited(wait_for_room);
    auto const& m = member_of(*o, std::get<2>(asked));
    auto const& key = std::get<3>(asked);
    if (!o->live() || target_key(m, value_in(o->value(), m)) != key) co_return text();
    auto const life = bound_life(*o, m, hash_of_target(std::get<6>(asked), key));
    if (life ? std::ranges::count(std::get<4>(asked), *life) == 0 : std::get<5>(asked)) co_return text();
    here.body()->turns().erase(*o);
    if (here.body()->context().setup.is_shard) co_await save_all(here);
    co_return text();
}

awaitable<void> erase_child(space in, scoped_field children, std::string key, ended_target target) {
    auto const arguments = sharding::encoded(children.type->name(), key, children.member->name, target.key,
                                             target.lives, target.exists, target.space);
    co_await run_step(in, children.in, orphan_erase_step, key, arguments);
}
} // namespace

step const life_step{"dunlin.life", tell_life}, orphan_erase_step{"dunlin.cascade", erase_if_orphan};

std::string target_key(struct_ops::member const& m, bytes_view value) {
    if (m.type->kind() == "Rs") return std::string(value);
    std::optional<std::string> key;
    value_codec<std::optional<std::string>>::get(value, key);
    return key.value_or("");
}

std::string reference_to(struct_ops::member const& m, std::string const& key) {
    if (m.type->kind() == "Rs") return key;
    encoder out;
    value_codec<std::optional<std::string>>::put(out, key);
    return out.take();
}

awaitable<std::optional<holding>> find_life(space in, query_scope there, std::string type, std::string key) {
    if (key.size() > 512 || !is_utf8(key)) co_return std::nullopt;
    auto const answer = co_await run_step(in, there, life_step, key, sharding::encoded(type, key));
    auto [exists, life, token] = sharding::decoded<bool, std::uint64_t, std::string>(answer);
    if (!exists) co_return std::nullopt;
    co_return holding{.key = key, .life = life, .token = std::move(token)};
}

void bind_to_life(space_body& in, object& o, struct_ops::member const& m, std::string const& space,
                  std::optional<holding> const& target) {
    auto* const field = o.made_by->own_field(o.value(), in.types().registry.kinds(), binding_name(m), "Rs");
    if (!target) return raw_register('s').erase(field);
    encoder bytes;
    bytes.u64(target->life);
    bytes.u64(hash_of_target(space, target->key));
    raw_register('s').offer(field, bytes.view());
}

awaitable<void> erase_children(space in, scoped_field children, ended_target target) {
    constexpr std::size_t at_once = 64;
    auto const value = reference_to(*children.member, target.key);
    for (std::string after;;) {
        auto const keys = co_await run_at(in, children.in.executor(), keys_with(children, value, at_once, after));
        std::vector<awaitable<void>> erases;
        erases.reserve(keys.size());
        for (auto const& key : keys) erases.push_back(erase_child(in, children, key, target));
        co_await sharding::run_together(in.executor(), std::move(erases));
        if (keys.size() < at_once) co_return;
        after = keys.back();
    }
}

} // namespace dunlin::rules
