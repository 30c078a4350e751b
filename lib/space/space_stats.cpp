// Collects the statistics ("figures") of a space for its node.
#include "space_body.hpp"

namespace dunlin {

/// How many of our applied entries the peer lacks, and the stamp of the oldest. Closed runs do not count, because every
/// node has their entries.
static space_figures::lag lag_of(node_id const& node, confirmed::peer& peer, heads const& known, entry_log const& log) {
    space_figures::lag lag;
    auto has = peer.has;
    for (std::uint32_t s = 0; s < known.table().size(); ++s) {
        auto number = known[s].number;
        // A peer never lacks its own entries, so they are not counted.
        if (number > has[s] && known.table().id(s).node != node)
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
    s.name = setup_.name;
    s.synced = synced();
    s.changes_made = counts_.made;
    s.changes_received = log_.next_position() - 1 - counts_.made;
    s.opens = counts_.opens;
    s.loads = counts_.loads;
    s.objects_in_memory = resident();
    s.memory_bytes = resident_bytes() + cold_.received.bytes();
    s.log_in_memory_bytes = log_.tail_bytes();
    s.saves = counts_.saves.taken();
    s.comparisons = comparisons_.machine().complete_rounds();
    s.objects_compared = comparisons_.machine().compared_objects();
    f.differing = comparisons_.machine().differing();
    f.lag_of_others = {counts_.made, counts_.first_stamp};
    if (!gossip_) return f;
    for (auto& [node, peer] : gossip_->confirmed().peers()) f.lags[node] = lag_of(node, peer, heads_, log_);
    return f;
}

} // namespace dunlin
