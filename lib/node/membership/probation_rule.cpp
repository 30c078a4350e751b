#include "probation_rule.hpp"

namespace dunlin {

namespace {
constexpr std::size_t proven_min = 3; // fewer are more likely the end of a rollout, and dead

std::set<node_id> reached(cluster_view const& view, std::set<node_id> some) {
    std::erase_if(some, [&](node_id const& n) { return view.absent.contains(n); });
    return some;
}

bool has_most(std::vector<node_id> const& voters, std::set<node_id> const& here) {
    return 2 * std::ranges::count_if(voters, [&](node_id const& n) { return here.contains(n); }) > std::ssize(voters);
}
} // namespace

void judge_probation(cluster_view& view, std::set<node_id> const& members, std::set<node_id> const& marked) {
    view.on_probation = view.proven = {};
    for (auto const& n : members) {
        auto const proves_it = [&](node_id const& other) {
            return !marked.contains(other) && view.disks_of(std::set{n, other}) == 1;
        };
        if (marked.contains(n) && std::ranges::none_of(members, proves_it))
            view.on_probation.insert(n);
        else if (!view.ending.contains(n))
            view.proven.insert(n);
    }
    if (view.proven.empty() || view.on_probation.empty()) view.on_probation = view.proven = {};
}

bool speaks_for_proven(cluster_view const& view, std::size_t expected, voter_source const& voters) {
    auto const proven = view.disks_of(view.proven), here = view.disks_of(reached(view, view.proven));
    if (proven < expected) return false;
    if (here == proven) return true;
    return proven >= proven_min && 2 * here > proven && has_most(voters(), reached(view, view.members));
}

bool is_cut_off_from_proven(cluster_view const& view, std::size_t expected, voter_source const& voters) {
    auto const proven = view.disks_of(view.proven), here = view.disks_of(reached(view, view.proven));
    if (proven < std::max(expected, proven_min) || 2 * here >= proven) return false;
    auto const all = voters();
    if (!all.empty()) return !has_most(all, reached(view, view.members));
    return !here && view.disks_of(reached(view, view.on_probation)) > proven;
}

} // namespace dunlin
