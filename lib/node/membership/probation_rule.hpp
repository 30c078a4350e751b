// Probation rule: who is on probation (probation.hpp), and which side of a partition may then remove the other. It only
// computes.
//
// A failed release can leave more dead members than running ones, and a majority could never remove them. So the proven
// members may, if they are all there and are as many as a whole cluster. If the other side is larger, it must not
// remove them in turn. So its probation stands still, and it does not count as a majority.
#pragma once
#include "../../space/core/members/closing.hpp"

namespace dunlin {

/// Sets `on_probation` and `proven`. `marked` are the members whose records say that they are on probation.
void judge_probation(cluster_view& view, std::set<node_id> const& members, std::set<node_id> const& marked);
/// True if all proven members are linked, and have at least `expected` disks.
bool has_all_proven(cluster_view const& view, std::size_t expected);
/// True if that is probably so for the nodes that this one does not reach, and this side is larger. It is
/// not so if most voters are here, because they have replaced proven ones.
bool is_cut_off_from_proven(cluster_view const& view, std::size_t expected,
                            std::function<std::vector<node_id>()> const& voters);

} // namespace dunlin
