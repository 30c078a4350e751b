// How two nodes compare which runs they know to be closed (closed_runs.hpp). Each node tells the other how many
// closings it knows. What happens next depends on the peer's number, compared with ours:
//
//   the same     Neither node names closed runs. There is nothing to do.
//   one less     The peer still names the runs of the latest closing. If it lacks entries of them, it gets the state.
//   even less    If the peer is a new node, it must take the state before we take any entries from it. If it runs on an
//                old copy of a file, no node can tell which entries of closed runs it lacks. It is told that its copy
//                is too old to be joined (`outdated`), and it stops.
//
// The message goes out when a link is made, after each closing, and with each periodic digest. A space handles it even
// while it joins a state.
#include "replication.hpp"
#include <algorithm>

namespace dunlin {

void replication::send_closed(peer& p, actions& out, bool outdated) {
    auto& c = space_.known().closed();
    p.told_closing = c.closing();
    send(p, word::closed{c.closing(), c.mark(), c.origin(), outdated}, out);
}

void replication::closed(actions& out) {
    auto ours = space_.known().closed().closing();
    for (auto& p : peers_) {
        // A state may bring many closings at once. A linked peer need not have taken part in them.
        bool has_jumped = p.told_closing.value_or(0) + 1 < ours;
        if (has_jumped && p.closing && *p.closing + 2 <= ours) p.apart = true;
        send_closed(p, out);
    }
}

void replication::on(peer& p, word::closed& w, instant, actions& out) {
    auto& ours = space_.known().closed();
    bool first = !p.closing.has_value();
    p.closing = w.closing;
    if (w.outdated) {
        out.emplace_back(event::outdated{});
        return;
    }
    bool differs = w.origin != ours.origin() || (w.closing == ours.closing() && w.mark != ours.mark());
    if (w.closing && ours.closing() && differs && !std::exchange(p.foreign, true))
        out.emplace_back(event::stranger{p.node});
    // Only the first `closed` on a link can show that the peer has missed closings. A later one may name too few
    // closings too, but it is only late: the peer was linked during these closings.
    p.apart = p.foreign || ((first || p.apart) && w.closing + 2 <= ours.closing());
    if (p.told_closing != ours.closing()) send_closed(p, out);
    // We have ignored the peer's messages until its first `closed`, so the exchange of heads starts again.
    if (first && ours.closing()) send_heads(p, true, true, out);
}

/// Until a peer has named its closings, its vectors could be misread.
bool replication::understands(peer const& p, space_message const& content) const {
    return !space_.known().closed().closing() || p.closing || std::holds_alternative<word::closed>(content);
}

/// Whether the peer has all entries of closed runs. If not, only a state can bring them.
bool replication::has_what_is_closed(peer const& p, id_vector const& have) const {
    auto& ours = space_.known().closed();
    auto theirs = p.closing.value_or(0);
    if (theirs >= ours.closing()) return true;
    return theirs + 1 == ours.closing() && std::all_of(ours.latest().begin(), ours.latest().end(),
                                                       [&](auto& x) { return number_in(have, x.writer) >= x.number; });
}

} // namespace dunlin
