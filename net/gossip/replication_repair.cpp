// The two halves of a repair, in which a node replaces its state with that of one peer, the source.
//
// Handover  Before the node gives up its state, the source must have all its entries on disk. The source pulls them as
//           usual. Meanwhile the node gives its state to nobody, because a join would spread what is wrong with it. It
//           also says that it is not synced. So it is the source of no other repair, not even that of its own source.
// Refill    The node is empty, and takes nothing but the state of the source. Another peer may be wrong too.
#include "replication.hpp"
#include <algorithm>

namespace dunlin {

handover replication::hand_over(node_id const& to, bool is_last, instant now, actions& out) {
    using stage = handover::stage;
    auto& known = space_.known();
    if (!handover_ || handover_->is_last != is_last) {
        handover_ = {known.applied(), is_last};
        for (auto& p : peers_) p.has_answered = false;
    }
    if (is_last) {
        abandon(now);
        handover_->wanted = known.applied();
    }
    auto p = std::find_if(peers_.begin(), peers_.end(), [&](auto& x) { return x.node == to; });
    if (p == peers_.end()) return {stage::not_linked};
    if (!p->congested) send_heads(*p, true, true, out);
    if (!p->heard || !p->has_answered) return {stage::no_answer};
    if (!p->synced || p->apart) return {stage::not_synced};

    handover left;
    auto const theirs = p->closing.value_or(0), ours = known.closed().closing();
    if (theirs < ours) left.is = stage::sending; // it may lack entries of runs that have no head here
    for (std::uint32_t s = 0; s < handover_->wanted.size(); ++s) {
        auto wanted = handover_->wanted[s], saved = copies_.on_disk(to, s);
        // A closing to which we have agreed may have reached only the peer. The peer then does not name its runs.
        bool is_closed_there = theirs > ours && space_.most_of(known.table().id(s)) == wanted;
        if (saved >= wanted || known.is_closed(s) || is_closed_there) continue;
        left.missing += wanted - saved;
        left.is = std::max(left.is, p->known[s] < space_.last_dropped()[s] ? stage::dropped : stage::sending);
    }
    return left;
}

void replication::refill(instant now, actions& out) {
    if (!source_) return;
    for (auto& p : peers_)
        if (p.heard && !p.congested && now >= p.not_before) take_state_from(p, now, out);
}

} // namespace dunlin
