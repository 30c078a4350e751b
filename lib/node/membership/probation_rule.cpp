#include "probation_rule.hpp"

namespace dunlin {

namespace {
std::ptrdiff_t absent_proven(cluster_view const& view) {
    return std::ranges::count_if(view.proven, [&](node_id const& n) { return view.absent.contains(n); });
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

bool has_all_proven(cluster_view const& view, std::size_t expected) {
    return view.disks_of(view.proven) >= expected && !absent_proven(view);
}

bool is_cut_off_from_proven(cluster_view const& view, std::size_t expected,
                            std::function<std::vector<node_id>()> const& voters) {
    constexpr std::size_t least = 3; // fewer are more likely the end of a rollout, and dead
    auto const proven = view.disks_of(view.proven);
    if (proven < std::max(expected, least) || absent_proven(view) != std::ssize(view.proven)) return false;
    auto here = view.on_probation;
    std::erase_if(here, [&](node_id const& n) { return view.absent.contains(n); });
    auto const all = voters();
    auto const votes_here = std::ranges::count_if(all, [&](node_id const& n) { return here.contains(n); });
    return view.disks_of(here) > proven && 2 * votes_here <= std::ssize(all);
}

} // namespace dunlin
