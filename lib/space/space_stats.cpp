// Collects the statistics ("figures") of a space for its node.
#include "features/comparison_runner.hpp"
#include "features/ended_pockets.hpp"
#include "space_body.hpp"

namespace dunlin {

/// How many of our applied entries the peer lacks, and the stamp of the oldest. Closed runs do not count, because every
/// node has their entries. If `author` is set, only the entries of that node count.
static space_figures::lag lag_of(node_id const& node, confirmed::peer& peer, heads const& known, entry_log const& log,
                                 node_id const* author) {
    space_figures::lag lag;
    auto has = peer.has;
    for (std::uint32_t s = 0; s < known.table().size(); ++s) {
        auto number = known[s].number;
        // A peer never lacks its own entries, so they are not counted.
        auto& writer = known.table().id(s).node;
        if (number > has[s] && writer != node && (!author || writer == *author))
            lag.changes += number - has[s];
        else
            has.raise(s, dot::number_max);
    }
    if (!lag.changes) return lag;
    if (!peer.oldest_missing) peer.oldest_missing = log.oldest_stamp_above(has, lag.changes);
    lag.oldest_stamp = peer.oldest_missing;
    return lag;
}

space_figures space_body::figures() {
    space_figures f;
    auto& s = f.shown;
    auto& counts = context_.counts;
    auto& compared = features_.comparisons.machine();
    s.name = name();
    s.synced = synced();
    s.changes_made = counts.made;
    s.changes_received = log_.position() - 1 - counts.made;
    s.opens = counts.opens;
    s.loads = counts.loads;
    s.objects_in_memory = objects_.cache().size();
    s.memory_bytes = objects_.cache().bytes() + objects_.cold().received.bytes();
    s.log_in_memory_bytes = log_.entries().tail_bytes();
    s.saves = counts.saves.taken();
    s.comparisons = compared.complete_rounds();
    s.objects_compared = compared.compared_objects();
    s.rights_stranded = std::uint64_t(features_.pockets.stranded().rights);
    s.rights_withheld = std::uint64_t(features_.pockets.withheld().rights);
    f.differing = compared.differing();
    f.lag_of_others = {counts.made, counts.first_stamp};
    if (!gossip_.has_machine()) return f;
    if (auto const& stall = machine().stalled()) {
        f.stalled_since = stall->since;
        s.stalled_peer = stall->peer;
    }
    for (auto& [node, peer] : machine().confirmed().peers()) {
        bool const is_listed = !context_.setup.has_own_members || context_.cluster.members.contains(node);
        if (context_.cluster.is_known && !is_listed && !machine().is_linked(node)) continue; // it has dropped the space
        // In a larger cluster or in a shard, a peer confirms an entry promptly only to its author.
        bool const reports_little =
            (!machine().hears_all_heads() || context_.setup.is_shard) && machine().is_linked(node);
        f.lags[node] = lag_of(node, peer, known(), log_.entries(), reports_little ? &context_.setup.node : nullptr);
    }
    return f;
}

} // namespace dunlin
