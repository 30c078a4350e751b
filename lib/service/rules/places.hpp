// Places: where the objects of a type are, and how the rules wait there.
//
// A reference names an object in the sharded space that declares the type of its target. If there is none, the target
// is in the space of the reference, or in `main` if that space is a shard. While a type moves, the program declares it
// in two places, and the target may be in either.
// Threads  Await these on the executor of the space `in`.
//
// Folder lib/service/rules/: lives, unique names and cascades. Read next: write.hpp (the order of the steps),
// names.hpp (why a name has one object) and cleanup.cpp (what follows an erase).
#pragma once
#include "../../call/run_on.hpp"
#include "../../decide/request.hpp"
#include "../../space/space_body.hpp"
#include "../place.hpp"

namespace dunlin::rules {

struct insider {
    static std::weak_ptr<node_body> const& node_of(space const& in) { return in.node_; }
    static awaitable<pinned> open(space const& in, struct_ops const& type, std::string key);
    static awaitable<std::vector<pinned>> open_all(space const& in, struct_ops const& type,
                                                   std::vector<std::string> keys) {
        return space::open_all(in, type, std::move(keys));
    }
    static pinned open_now(space const& in, struct_ops const& type, std::string const& key) {
        return in.load_now(type, key);
    }
};

/// Keeps an object in memory. Its address may change at each wait, if the program has no struct for it yet.
class held_object {
public:
    held_object() = default;
    /// Waits for the cluster, and loads the object.
    static awaitable<held_object> open(space in, std::string type, std::string key);

    object& operator*() const { return *body_->find(*type_, ref_.key()); }
    object* operator->() const { return &**this; }

private:
    std::shared_ptr<space_body> body_;
    object_type* type_ = nullptr;
    any_ref ref_;
};

/// Throws `stopped` if it has ended.
std::shared_ptr<node_body> living_node(space const& in);

inline constexpr std::uint64_t least_random_key = 1'000'000'000'000'000;
/// A key for create(): a UUID, or a whole number if the type has such keys.
std::string new_key_for(struct_ops const& type, space_context const& in);
bool makes_uuids(struct_ops const& type);

/// The space itself, or the sharded space if it is a shard.
awaitable<query_scope> scope_of(space in);
/// Where the objects of a type may be. There is at least one place, and the first is the usual one.
awaitable<std::vector<query_scope>> scopes_of_target(space in, std::string type);
/// True for a space other than `main` and the shards. No cascade reaches it from outside.
bool is_named(space const& in);
/// True if only the programs of other nodes declare the type in some sharded space.
awaitable<bool> is_sharded_by_others(space in, std::string type);
inline std::string name_of(query_scope const& in) { return in.storage().name(in); }
inline space space_beside(query_scope const& in) { return in.storage().beside(in); }
/// For the executor of the node. The spaces of dunlin itself are left out.
std::vector<query_scope> all_scopes(node_body& node);

/// The references whose objects are erased with a target.
struct followers {
    std::vector<scoped_field> known;
    std::vector<std::string> undeclared; // the types that only other programs declare
    std::string undeclared_protector;    // one of these that protects the target
};
awaitable<followers> followers_of(space in, std::string target);

awaitable<index_page> read_exactly(query_body of);
/// A page of the keys of the objects whose field has this value. Await it on the executor of `where`.
awaitable<std::vector<std::string>> keys_with(scoped_field where, std::string value, std::size_t limit,
                                              std::string after = "");
awaitable<deciding::result> decide(space in, deciding::request what, instant deadline);
/// Sends the requests together, so that they usually share one proposal. Each has its own result.
awaitable<std::vector<deciding::result>> decide_all(space const& in, std::vector<deciding::request> all,
                                                    instant deadline);
/// Nobody learns the result.
void decide_later(space const& in, deciding::request what);

/// False only for a node that has neither `listen` nor `join`, and knows no other member.
bool may_have_peers(space const& in);

/// Throws timed_out if this node has never had the data of a space that other members hold. It cannot tell then that an
/// object does not exist.
awaitable<void> require_first_data(space in);

// ---- waits. They throw when the space stops
awaitable<void> pause(space in, std::chrono::nanoseconds time);
/// After a start, only the roster tells whether a node without `join` is alone. Waits at most two seconds.
awaitable<void> await_roster(space in);
/// Waits until all that the space has applied is on this node's disk.
awaitable<void> save_all(space in);
/// Waits until the space has the entries of its linked peers. Those that do not answer in a second count as away.
awaitable<bool> catch_up(space in);
/// Waits until all nodes that hold the space have its present entries, and it has theirs. False if that takes long.
awaitable<bool> level_with_all(space in, std::chrono::seconds patience = std::chrono::seconds(10));
/// Like level_with_all(), but first learns of holders that this node has not heard of yet.
awaitable<bool> level_with_holders(space in, std::chrono::seconds patience);
/// Waits until the space has the present entries of its linked peers, and of all its members but those in `away`, which
/// has ids in hex. False if one of them is not linked, or takes long.
awaitable<bool> catch_up_with_all(space in, std::vector<std::string> away);
/// Waits until half of the holders of a shard have our entries, or throws timed_out. catch_up_with_all() needs more
/// than half of them, so it gets these entries also while this node is away.
awaitable<void> spread_to_half(space in);
/// True if the entry of this token will never come: no holder of the space has it, and its writer cannot bring it.
awaitable<bool> is_lost(space in, std::string token);

/// Runs `work` on the executor `there`, for a coroutine on the executor of `in`.
template <class T> awaitable<T> run_at(space const& in, any_io_executor const& there, awaitable<T> work) {
    return there == in.executor() ? std::move(work) : run_on(there, std::move(work));
}

} // namespace dunlin::rules
