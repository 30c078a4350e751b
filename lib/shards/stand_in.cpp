#include "stand_in.hpp"
#include "../shard_options.hpp"

namespace dunlin::sharding {

std::uint32_t stand_in_copies(shard_records const& records, cluster_view const& view) {
    auto const voted = records.copies(view.members);
    return voted ? voted : shard_options().copies();
}

bool must_stand_in(shard_records const& records, cluster_view const& view, node_id const& self, bool is_disposable) {
    auto const count = records.common.is_dropped ? 0 : records.definition().count;
    if (!count) return false;
    auto const& own = records.of(self);
    bool is_held = own.count == count && !own.shards.empty(), is_handed_over = false;
    if ((own.count == count && own.stands_in) || (is_held && view.ending.contains(self))) return true;
    std::set<node_id> staying; // the members whose programs name the space
    auto const may_be_gone = [&](node_id const& n) {
        return is_disposable && (view.absent.contains(n) || view.ending.contains(n));
    };
    for (auto const& [n, r] : records.of_nodes) {
        if (n == self || r.count != count || !view.members.contains(n)) continue;
        is_held = is_held || !r.shards.empty();
        is_handed_over = is_handed_over || (r.is_leaving && !r.shards.empty());
        if (!r.is_draining && !r.stands_in && !may_be_gone(n)) staying.insert(n);
    }
    if (!is_held || view.ending.contains(self)) return false;
    // All that name the space may be of a release that fails.
    if (view.proven.contains(self) && !staying.empty() && std::ranges::includes(view.on_probation, staying))
        return true;
    // An empty space must not hold up the leave of its last holders.
    if (!records.has_data()) return is_disposable && staying.empty() && is_handed_over;
    return is_disposable ? view.disks_of(staying) < stand_in_copies(records, view) : staying.empty() && is_handed_over;
}

} // namespace dunlin::sharding
