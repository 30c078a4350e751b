// References: binds a reference with a cascade to one life of its target. So a key that is created again keeps its new
// children. A reference without a binding is from before the rule, or from an import. It belongs to any life.
// Threads  Await these on the executor of the space `in`.
#pragma once
#include "names.hpp"

namespace dunlin::rules {

/// The key in the value of a reference. Empty if it names no object.
std::string target_key(struct_ops::member const& m, bytes_view value);
/// The value of a reference to this key.
std::string reference_to(struct_ops::member const& m, std::string const& key);

/// The life that the object shows, with the token of its beginning. Nothing if it does not exist.
awaitable<std::optional<holding>> find_life(space in, query_scope there, std::string type, std::string key);
/// This is a change of the running turn. Without a target, it removes the binding.
void bind_to_life(space_body& in, object& o, struct_ops::member const& m, std::string const& space,
                  std::optional<holding> const& target);

/// What has happened to a target.
struct ended_target {
    std::string key;
    std::vector<std::uint64_t> lives;
    bool exists = false; // it was created again
    std::string space{}; // for a shard, its sharded space
};
awaitable<void> erase_children(space in, scoped_field children, ended_target target);

} // namespace dunlin::rules
