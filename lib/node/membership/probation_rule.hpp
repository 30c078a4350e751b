// Probation rule: who is on probation (probation.hpp), and which side of a partition may then remove the other. It only
// computes.
//
// A failed release can leave more dead members than running ones, and a majority could never remove them. So the proven
// members may, if they are as many as a whole cluster. The other side must not remove them in turn. So its probation
// stands still, and it does not count as a majority.
#pragma once
#include "../../space/core/members/closing.hpp"

namespace dunlin {

/// Sets `on_probation` and `proven`. `marked` are the members whose records say that they are on probation.
void judge_probation(cluster_view& view, std::set<node_id> const& members, std::set<node_id> const& marked);

using voter_source = std::function<std::vector<node_id>()>;
/// True if the proven members have at least `expected` disks, and this node reaches all of them. Most of them are
/// enough if it reaches most voters too.
bool speaks_for_proven(cluster_view const& view, std::size_t expected, voter_source const& voters);
/// True if that is probably so for the nodes that this one does not reach. It is not so if most voters are here,
/// because they have replaced proven members. Without voters, it is taken to be so only if this side is larger.
bool is_cut_off_from_proven(cluster_view const& view, std::size_t expected, voter_source const& voters);

} // namespace dunlin
