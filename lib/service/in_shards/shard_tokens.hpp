// Shard tokens: the tokens of changes (lib/call/change_token.hpp) in a sharded space, where each names one shard.
//
// A client that writes many keys would collect a token for each shard. But a token is needless once all holders that
// take calls have its change: any other holder compares itself with these before it serves (lib/shards/fitness.hpp).
// Threads  Used only on the executor of the node.
#pragma once
#include "../../sharded.hpp"

namespace dunlin::sharding {

/// Waits until the holder that takes the calls of this node has each change. Throws bad_token or timed_out.
awaitable<void> reach_in_shards(address in, std::vector<std::string> tokens, std::chrono::milliseconds deadline);

/// Waits until `count` disks have a change in the shard of `key`. The change of another caller is left out while its
/// writer takes no calls, and needs no more copies than the space keeps. Returns false if it was left out.
awaitable<bool> await_copies(address in, std::string key, std::string token, std::size_t count,
                             std::chrono::milliseconds deadline, bool is_the_callers);
/// The function at the holder.
inline constexpr char const* copies_function = "dunlin.copies";
awaitable<std::string> answer_copies(space here, std::string arguments);

/// Returns a long list without the older tokens that have become needless. The oldest token comes first. Throws
/// overloaded if too many remain.
awaitable<std::vector<std::string>> shortened(address in, std::vector<std::string> tokens);

} // namespace dunlin::sharding
