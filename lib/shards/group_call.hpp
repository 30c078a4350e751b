// Group call: runs a function of dunlin that changes nothing in many shards of one node. So a query needs one request
// for each node.
//
//   dunlin.each   s function, s arguments, list of shards  ->  any number of (u shard, bytes result)
//
// The answer lacks the shards that the node does not serve, and those in which the function fails. It ends early after
// 200 ms or 512 KiB, so that no deadline or limit holds for all shards together.
// Threads  It runs on the executor of the node, and each function on that of its shard.
#pragma once
#include "shard_keeper.hpp"

namespace dunlin::sharding {

inline constexpr char const* group_function = "dunlin.each";

/// Lets other nodes run `functions` in groups of the keeper's shards.
void offer_group_calls(std::shared_ptr<shard_keeper> const& keeper, std::shared_ptr<offers const> const& functions,
                       node_context const& node);

} // namespace dunlin::sharding
