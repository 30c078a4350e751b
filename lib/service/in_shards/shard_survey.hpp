// Shard survey: runs one function in many shards of a sharded space, and collects the results.
// Cost     ask_all() sends one request to each node (lib/shards/group_call.hpp). What that leaves out, it asks of each
//          shard, 32 at a time.
// Threads  Used only on the executor of the node.
#pragma once
#include "../../sharded.hpp"
#include <map>

namespace dunlin::sharding {

constexpr std::chrono::seconds query_time{10}; // so long a query waits for a shard without a holder

/// A read whose address has `terms` goes through this function: terms, function, arguments -> its result.
constexpr char const* terms_function = "dunlin.terms";

/// Calls a function that changes nothing.
awaitable<std::string> read_shard(address in, std::uint32_t shard, std::string function, std::string arguments);

using shard_texts = std::map<std::uint32_t, std::string>;
/// Calls the function in these shards. `reads`: the function changes nothing, so it may run twice.
awaitable<shard_texts> ask_each(address in, std::string function, shard_texts arguments, bool reads);
/// The same in all shards, for a function of dunlin that changes nothing. A shard that does not know the type has no
/// answer. Throws unknown_type if that holds for all.
awaitable<shard_texts> ask_all(address in, std::string function, std::string arguments);

} // namespace dunlin::sharding
