#include "orphans.hpp"
#include "../../crdt/type/register_ops.hpp"
#include "../../net/system/rare_path.hpp"
#include "../shards/placement.hpp"
#include "../space/core/entries/entry_delta.hpp"
#include "../space/features/cleanups.hpp"
#include "../space/own_objects.hpp"

namespace dunlin::archiving {

namespace {
constexpr std::string_view binding_prefix = "dunlin.cascade ";

struct parent {
    std::string space, type, key;
    std::uint64_t life;
    auto operator<=>(parent const&) const = default;
};

/// The node that restores may not have the struct.
std::string key_in(object const& o, std::string_view field) {
    std::optional<std::string> key;
    auto const read = [&](std::string const& name, type_ops const& type, void const* value) {
        if (name != field || (type.kind() != "Rs" && type.kind() != "Ra")) return;
        auto const bytes = static_cast<register_ops const&>(type).shown(value);
        type.kind() == "Rs" ? void(key = bytes) : void(value_codec<std::optional<std::string>>::get(bytes, key));
    };
    for (auto const& m : o.made_by()->members()) read(m.name, *m.type, static_cast<char const*>(o.value()) + m.offset);
    for (auto const& one : *o.undeclared()) read(*one.name, *one.type, one.value);
    return key.value_or("");
}

std::vector<parent> parents_of(object const& o, backup_contents const& sharded) {
    std::vector<parent> all;
    if (!o.undeclared()) return all;
    for (auto const& one : *o.undeclared()) {
        if (!one.name->starts_with(binding_prefix) || one.type->kind() != "Rs" || !one.type->live(one.value)) continue;
        auto const words = std::string_view(*one.name).substr(binding_prefix.size());
        std::string const type(words.substr(0, words.rfind(' ')));
        auto const key = key_in(o, words.substr(words.rfind(' ') + 1));
        auto const bound = binding::in(one.value);
        if (bound.target == binding::hash_of("main", key)) all.push_back({"main", type, key, bound.life});
        for (auto const& [name, shards] : sharded)
            if (bound.target == binding::hash_of(name, key))
                all.push_back(
                    {sharding::space_of_shard(name, sharding::shard_of_key(key, shards.count)), type, key, bound.life});
    }
    return all;
}

/// Passes false if it has failed.
void note_if_missing(std::shared_ptr<space_body> const& in, parent const& p, std::function<void(bool)> const& done) {
    auto const look = [in, p, done](object const* o, bool has_failed) {
        if (has_failed || (o && o->made_by()->find_life(o->value(), p.life) && o->live())) return done(!has_failed);
        rare_path<"archive: a child lacks its parent">();
        auto const fill = [p, now_ms = in->context().now_ms()](ref<cleanup_note> const& note) {
            note->type = p.type;
            note->key = p.key;
            note->made_ms = now_ms;
            note->lives.insert(p.life);
        };
        change_object<cleanup_note>(in, new_key(in->context()), fill, [done](auto failed) { done(!failed); });
    };
    auto& types = in->types().registry;
    types.kinds().knows(p.type) ? in->objects().visit(types.named(p.type), p.key, look) : look(nullptr, false);
}
} // namespace

void add_children(space_body& in, bytes_view delta, object_names& to) {
    each_object_delta(delta, [&](object_delta const& one) {
        bool is_child = false;
        in.types().registry.kinds().each_field(std::string(one.type), [&](auto, kind_registry::line const& l) {
            is_child = is_child || l.name.starts_with(binding_prefix);
        });
        if (is_child) to.emplace(one.type, one.key);
        return true;
    });
}

awaitable<void> note_missing_parents(space_visitor& spaces, std::map<std::string, object_names> const& children,
                                     backup_contents const& sharded) {
    std::set<parent> parents;
    for (auto const& of_space : children)
        for (auto const& name : of_space.second) {
            space_work<std::vector<parent>> const read = [name, sharded](space_body& s, auto const& done) {
                s.objects().visit(s.types().registry.named(name.first), name.second,
                                  [sharded, done](object const* o, bool) {
                                      done(o && o->live() ? parents_of(*o, sharded) : std::vector<parent>());
                                  });
            };
            auto const found = co_await spaces.visit(of_space.first, read);
            for (auto const& one : found)
                if (one.space != of_space.first) parents.insert(one);
        }
    for (auto const& one : parents) {
        co_await spaces.open(one.space);
        space_work<bool> const note = [one, in = spaces.at(one.space)](space_body&, auto const& done) {
            note_if_missing(in, one, done);
        };
        bool const is_done = co_await spaces.visit(one.space, note);
        if (!is_done) throw failure("the space '" + printable(one.space) + "' takes no changes; check the disk");
    }
}

} // namespace dunlin::archiving
