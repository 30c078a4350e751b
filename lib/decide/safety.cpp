#include "safety.hpp"

namespace dunlin::deciding {

bool safety::are_enough(space_body& in, std::vector<node_id> nodes) const {
    auto const& cluster = in.context().cluster;
    auto const of_voters = voters.size() / 2 + 1;
    std::erase_if(nodes, [this](node_id const& n) { return copies.unfilled.contains(n); });
    if (!cluster.is_known || nodes.empty()) return false;
    if (in.name() == "main")
        return std::size_t(std::ranges::count_if(nodes, [&](auto const& n) { return voters.contains(n); })) >=
               of_voters;
    auto const due = std::max(copies.disks_due, cluster.disks_of(cluster.members));
    return cluster.disks_of(nodes) >= std::min(of_voters, due / 2 + 1);
}

bool safety::holds(space_body& in, writer_id const& writer, std::uint64_t number) const {
    if (!in.known().covers(writer, number)) return false;
    bool const is_here = in.file().exists() && in.log().is_saved(dot(in.table().find(writer), number));
    if (!has_cluster) return is_here || !in.file().exists();
    auto have = in.gossip().has_machine() ? in.machine().holders(writer, number) : std::vector<node_id>();
    if (is_here) have.push_back(in.context().setup.node);
    return are_enough(in, have);
}

bool safety::is_in_reach(space_body& in) const {
    auto const& cluster = in.context().cluster;
    std::vector<node_id> present;
    std::ranges::set_difference(cluster.members, cluster.absent, std::back_inserter(present));
    return !has_cluster || are_enough(in, present);
}

} // namespace dunlin::deciding
