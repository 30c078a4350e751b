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
awaitable<std::optional<holding>> find_life(space in, query_scope there, std::string type, std::string key,
                                            bool also_expired = false);
struct parent {
    query_scope in;
    std::optional<holding> life;
};
/// Looks in each of scopes_of_target().
awaitable<parent> find_parent(space in, std::string type, std::string key, bool also_expired = false);
/// The other space in which the object exists while its type moves. Empty if there is none.
awaitable<std::string> space_of_twin(space in, std::string type, std::string key);
/// Throws `taken` if a new object would inherit the children that such a twin keeps.
awaitable<void> require_no_heritage(space in, std::string type, std::string key);
/// Throws bad_call for a child in a named space whose target is sharded. No erase of that target would find the child.
void require_reachable(space const& here, struct_ops::member const& reference, std::string const& space_of_target);
/// This is a change of the running turn. Without a target, it removes the binding.
void bind_to_life(kind_registry& schema, object& o, struct_ops::member const& m, std::string const& space,
                  std::optional<holding> const& target);

/// True if the reference is bound to a life of this target, which has ended.
bool has_lost_target(object const& o, struct_ops::member const& m, std::string const& space, object const& target);
bool refers_to(object const& o, struct_ops::member const& m, std::string const& key);
/// For an object whose target is gone. Returns false if the caller must erase it. With set_none, this takes the key out
/// of the field. That removes only the writes that this node has seen, so a concurrent assignment stays.
bool outlives_target(object const& o, std::string const& field, std::string const& key);

/// What has happened to a target.
struct ended_target {
    std::string key;
    std::vector<std::uint64_t> lives;
    bool exists = false;             // it was created again
    std::string space{};             // for a shard, its sharded space
    std::vector<std::string> away{}; // see cleanups::away()
    bool is_by_caller = false;
};

struct remaining_children {
    bool has_lagged = false;       // some stay for now: a node could not catch up, or they are protected
    std::set<std::uint64_t> lives; // those of the target to which other children are bound
};
/// The caller of the erase may have moved a child before. In the same space, that move has arrived with the erase. In
/// another one, the node first gets all entries of each member that may have been the caller.
awaitable<remaining_children> erase_children(space in, scoped_field children, ended_target target);

} // namespace dunlin::rules
