// Stand-in: a member that keeps the shards of a sharded space which its program does not name, as after a rollback. It
// has an ordinary keeper, but gets a shard only where the other members are too few, and takes calls last. This file
// says when a member begins to stand in. It only computes.
#pragma once
#include "../space/core/members/closing.hpp"
#include "../space/core/members/shard_records.hpp"

namespace dunlin::sharding {

/// For a member whose program has not named the space.
bool must_stand_in(shard_records const& records, cluster_view const& view, node_id const& self, bool is_disposable);
/// For a stand-in, or for a member that would be one: the number of copies that it assumes.
std::uint32_t stand_in_copies(shard_records const& records, cluster_view const& view);

} // namespace dunlin::sharding
