// Cluster identity: keeps this node from linking to another cluster that has the same key. It gathers the facts for the
// rule in net/mesh/affiliation.hpp.
//
// The identity is a number in the roster. If two parts of a cluster choose one each, or two clusters are joined, the
// earlier number wins. Until then, the nodes know each other by their rosters.
#pragma once
#include "space_lines.hpp"

namespace dunlin {

class cluster_identity final : public link_guard, link_part {
public:
    cluster_identity(link_part const& base, departures const& removals, node_roster const& roster, space_lines& lines)
        : link_part(base), departures_(removals), roster_(roster), lines_(lines) {}

    /// For `dunlin join`: dials this node of another cluster, and accepts it for a minute.
    void invite(node_id const& n, std::string const& address);
    /// The addresses of the nodes of other clusters that were refused in the last two minutes.
    std::vector<std::string> strangers() const;
    /// Call it when the members may have changed.
    void note_seeds();

    affiliation towards(met_node const& other) const override;
    bool accepts(met_node const& other, affiliation const& theirs) override;
    /// Called when a member of some cluster has found this node by a join address, and was refused for now.
    std::function<void()> on_sought;

private:
    using instant = std::chrono::nanoseconds;
    departures const& departures_;
    node_roster const& roster_;
    space_lines& lines_;
    std::uint64_t adopted_ = 0; // from the first peer that had one; it counts until the roster has arrived
    node_id invited_{};
    instant invited_until_{};
    std::map<std::string, instant> refused_at_;

    bool leads_to_member(std::string const& seed) const;
    std::uint64_t own_identity() const;
    bool may_adopt(met_node const& other, affiliation const& own, affiliation const& theirs) const;
    void report(met_node const& stranger);
};

} // namespace dunlin
