#include "resilience.hpp"
#include "../../net/explain.hpp"
#include "membership/space_keeper.hpp"
#include "node_body.hpp"

namespace dunlin {

namespace {
constexpr std::size_t resilient_machines = 3;

std::set<node_id> running_members(node_body const& node, node_stats const& s) {
    std::set<node_id> all{s.node};
    for (auto const& p : s.peers)
        if (p.linked && !p.suspected) all.insert(p.node);
    std::erase_if(all, [&](node_id const& n) { return !node.members.is_member(n); });
    return all;
}
} // namespace

std::string why_one_loss_away(node_body& node, node_stats const& s) {
    auto const& view = node.members.view();
    if (node.context.expected_machines() < resilient_machines || !view.is_founded || s.readiness != readiness::ready)
        return {};
    auto const running = running_members(node, s);
    if (auto const machines = view.disks_of(running); machines < resilient_machines)
        return "it has only " + std::to_string(machines) +
               (machines == 1 ? " machine that runs" : " machines that run");
    auto proven = running;
    std::erase_if(proven, [&](node_id const& n) { return !view.proven.contains(n); });
    if (!view.proven.empty() && proven.empty())
        return "no machine that is past probation runs, and copies(2) waits for one until it is removed";
    if (view.disks_of(proven) == 1) return "only one machine is past probation, and copies(2) needs its disk";
    if (s.decisions && !s.decisions->voters.empty()) {
        auto const& voters = s.decisions->voters;
        auto const left = std::ranges::count_if(voters, [&](node_id const& n) { return running.contains(n); });
        if (2 * (left - 1) <= std::ssize(voters))
            return "decisions need each of the " + std::to_string(left) + " voters that run";
    }
    for (auto const& one : s.sharded) {
        auto const is_alone = [&](shard_stats const& shard) {
            auto holders = shard.holders;
            std::erase_if(holders, [&](node_id const& n) { return !running.contains(n); });
            return view.disks_of(holders) == 1;
        };
        if (auto const count = std::ranges::count_if(one.shards, is_alone); count && one.copies > 1)
            return std::to_string(count) + " shards of '" + printable(one.name) + "' are on only one machine";
    }
    if (auto const count = node.keeper.spaces_at_risk())
        return std::to_string(count) + " spaces are on only one machine";
    return {};
}

} // namespace dunlin
