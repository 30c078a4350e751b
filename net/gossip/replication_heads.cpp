// How two nodes compare their entries: they exchange digests, and then heads if the digests differ.
#include "replication.hpp"
#include <algorithm>

namespace dunlin {

void replication::on(peer& p, word::digest& w, instant, actions& out) {
    p.synced = w.synced;
    if (holding() || w.heads != space_.known().digest()) return send_heads(p, true, true, out);
    p.known = p.offered = space_.known().applied();
    confirmed_.hear(p.node, p.known);
    p.heard = true;
    p.unknown_more = p.has_refused = false;
    check_synced(p, out);
    if (!learn_durable(p, w.durable, out)) return send_heads(p, true, true, out);
    send(p, word::same{durable_digest(), says_synced()}, out);
}

void replication::on(peer& p, word::same& w, instant, actions& out) {
    p.synced = w.synced;
    if (p.asked) --p.asked;
    if (can_vouch(p)) become_synced(out);
    if (!p.asked && p.digest_sent == space_.known().digest()) {
        confirmed_.hear(p.node, space_.known().applied());
        p.unknown_more = false;
    }
    if (!learn_durable(p, w.durable, out)) send_heads(p, true, true, out);
}

/// Returns false if the digest does not tell which entries the peer has on disk. Usually it has exactly ours.
bool replication::learn_durable(peer const& p, std::uint64_t digest, actions& out) {
    if (digest == copies_.digest(p.node)) return true;
    auto& all = space_.known().applied();
    if (digest != copies_.digest(all)) return false;
    if (copies_.has_exactly(p.node, all)) out.emplace_back(event::copies_changed{});
    return true;
}

void replication::on(peer& p, word::heads& w, instant now, actions& out) {
    auto& known = space_.known();
    // Our first heads were lost if we have admitted the peer before it admitted us. A shard seldom repeats them.
    if (is_whole_ && w.complete && !p.heard) send_heads(p, true, false, out);
    if (w.complete) {
        p.known = {};
        p.heard = true;
        p.is_whole = w.whole;
        p.unknown_more = p.has_refused = false;
        if (p.asked) --p.asked;
        if (p.last_check == peer::check::asked) p.last_check = peer::check::answered;
    }
    p.synced = w.synced;
    p.has_answered = true;
    bool is_old = false, is_pushed = !w.complete;
    version_vector listed;
    for (auto& c : w.list) {
        if (known.closed().contains(c.writer)) {
            is_old = is_old || (p.apart && known.closed().is_retired(c.writer));
            continue;
        }
        if (is_pushed && !known.covers(c.writer, c.number)) is_pushed = is_on_its_way(&p, c.writer);
        auto slot = known.table().find(c.writer);
        if (slot == writers::none) {
            if (!avoided(p, c.writer)) p.unknown_more = true;
            continue;
        }
        p.known.raise(slot, c.number);
        listed.raise(slot, c.number);
        if (known[slot].number != c.number) continue;
        if (known[slot].prior() != c.mark)
            conflict(&p, c.writer, c.number, out);
        else
            vouch(p, slot, c.writer, c.number, out);
    }
    for (auto& c : w.list) p.has_refused = p.has_refused || is_refused_in_state(p, c.writer, c.number);
    if (is_old) return send_closed(p, out, true);
    if (w.complete) p.offered = p.known;
    confirmed_.hear(p.node, listed, w.complete);
    confirmed_.hear(p.node, w.durable, known.table()); // the peer sends no `durable` for these any more
    if (copies_.raise(p.node, w.durable, w.complete)) out.emplace_back(event::copies_changed{});
    if (w.reply) send_heads(p, false, false, out, true);
    check_synced(p, out);
    if (in_.active && in_.is_paused && in_.node == p.node) resume_state(p, out);
    refill(now, out);
    if (w.complete) await_withdrawal(p, w, now, out);
    if (lacks(p)) w.complete ? pull_from(p, now, out) : pull_unless_pushed(p, is_pushed, now, out);
}

/// Whether this entry keeps us from taking the peer's state. If the logs have dropped the withdrawal of a closing, only
/// a state can bring it, and that state may have entries which we have promised to refuse.
bool replication::is_refused_in_state(peer const& p, writer_id const& w, std::uint64_t number) const {
    auto& known = space_.known();
    if (number <= space_.most_of(w) || known.closed().contains(w)) return false;
    // A peer that runs on a copy of its file may not know of its own proposal.
    bool lacks_own = false;
    known.table().each_run(p.node, [&](std::uint32_t s) { lacks_own = lacks_own || p.known[s] < known[s].number; });
    return lacks_own || number > space_.most_in_state_of(p.node, w);
}

/// The node that has proposed a closing withdraws it before it takes later entries of its runs. But if a copy of that
/// node has made the proposal, the withdrawal can depend on such entries, which we refuse. Only a state brings it then.
/// We do not hurry, because the copy may still be alive and complete the closing.
void replication::await_withdrawal(peer& p, word::heads const& all, instant now, actions& out) {
    auto& known = space_.known();
    auto is_beyond_promise = [&](auto& c) {
        return c.number > space_.most_of(c.writer) && !known.covers(c.writer, c.number) &&
               !known.closed().contains(c.writer);
    };
    if (p.has_refused || p.apart || std::ranges::none_of(all.list, is_beyond_promise))
        p.withdrawn_since = {};
    else if (p.withdrawn_since == instant{})
        p.withdrawn_since = now;
    else if (now >= p.withdrawn_since + bounds_.withdrawal_patience && now >= p.not_before)
        take_state_from(p, now, out);
}

/// Only the peer's own heads prove that it has our entries: a push may be lost, and a `same` message does not say which
/// digest it answers. So this sends a wrong digest on purpose, which makes the peer answer with all its heads.
bool replication::has_sent_all(actions& out) {
    if (holding()) return peers_.empty();
    bool all = true;
    auto number = space_.known().of(own_).number;
    for (auto& p : peers_) {
        if (p.last_check == peer::check::not_asked && !p.congested) {
            p.last_check = peer::check::asked;
            send_digest(p, ~space_.known().digest(), out);
        }
        all = all && p.last_check == peer::check::answered && p.known[own_slot()] >= number;
    }
    return all;
}

void replication::send_digest(peer& p, std::uint64_t digest, actions& out) {
    ++p.asked;
    p.digest_sent = digest;
    send(p, word::digest{digest, durable_digest(), says_synced()}, out);
}

/// Sends all heads if `complete` is set, and otherwise only the heads that are new to the peer. Adds the durable vector
/// if it has changed since it was last sent, or if the message is complete or an answer.
void replication::send_heads(peer& p, bool complete, bool reply, actions& out, bool answer) {
    word::heads w;
    w.complete = complete;
    w.reply = reply;
    w.synced = says_synced();
    auto& known = space_.known();
    for (std::uint32_t s = 0; s < known.size(); ++s) {
        auto& h = known[s];
        if (!h.number || shown(s) != h.number || (!complete && p.offered[s] >= h.number)) continue;
        w.list.push_back({known.table().id(s), h.number, h.prior()});
        p.offered.raise(s, h.number);
    }
    std::sort(w.list.begin(), w.list.end(), [](auto& a, auto& b) { return a.writer < b.writer; });
    if (w.list.size() > wire_bounds::vector_max) {
        w.list.resize(wire_bounds::vector_max);
        w.complete = false;
    }
    w.whole = w.complete && is_whole_;
    auto digest = durable_digest();
    if (complete || answer || digest != p.durable_sent) {
        auto& durable = space_.durable();
        for (std::uint32_t s = 0; s < durable.size(); ++s)
            if (durable[s] && shown(s) >= durable[s]) {
                w.durable.push_back({known.table().id(s), durable[s]});
                p.sent_durable.raise(s, durable[s]);
            }
        sort(w.durable);
        p.durable_sent = digest;
    }
    send(p, std::move(w), out);
}

void replication::offer(peer& p, actions& out) {
    if (p.congested || p.catching_until != instant{}) return;
    auto& known = space_.known();
    for (std::uint32_t s = 0; s < known.size(); ++s) {
        p.offered.raise(s, p.known[s]);
        if (shown(s) == known[s].number && known[s].number > p.offered[s]) return send_heads(p, false, false, out);
    }
}

/// All shards of a node do their routine work at the same times. So they share a wake-up, and a packet for each peer.
instant replication::next_beat(instant after) const { return (after / bounds_.heads_every + 1) * bounds_.heads_every; }

void replication::plan_announcement(instant now) {
    if (heads_due_ == instant{}) heads_due_ = is_whole_ ? next_beat(now) : now + bounds_.heads_every;
}

void replication::flush_heads(instant now, actions& out) {
    if (heads_due_ == instant{} || now < heads_due_) return;
    heads_due_ = {};
    has_deferred_ = has_deferred_ || is_whole_;
    report_deferred(out);
    if (std::exchange(must_relay_, false))
        for (auto& p : peers_)
            if (relayed_.contains(p.node)) announce(p, out);
    auto left = bounds_.heads_fanout;
    for (auto n = peers_.size(); n && left; --n)
        if (announce(peers_[++next_told_ % peers_.size()], out)) --left;
    announced_ = space_.known().applied();
}

/// Sends the heads of other writers that are new since the last announcement. False if the peer needs none of them.
bool replication::announce(peer& p, actions& out) {
    if (p.congested || p.catching_until != instant{}) return false;
    word::heads w;
    w.synced = says_synced();
    auto& known = space_.known();
    auto const self = own_slot();
    for (std::uint32_t s = 0; s < known.size() && w.list.size() < wire_bounds::vector_max; ++s) {
        auto& h = known[s];
        if (s == self || h.number <= std::max({announced_[s], p.offered[s], p.known[s]})) continue;
        w.list.push_back({known.table().id(s), h.number, h.prior()});
        p.offered.raise(s, h.number);
    }
    if (w.list.empty()) return false;
    std::sort(w.list.begin(), w.list.end(), [](auto& a, auto& b) { return a.writer < b.writer; });
    send(p, std::move(w), out);
    return true;
}

void replication::offer_all(actions& out) {
    for (auto& p : peers_)
        if (!p.congested) send_heads(p, true, false, out);
}

void replication::become_whole(actions& out) {
    if (std::exchange(is_whole_, true)) return;
    seeks_whole_peer_ = false;
    bounds_.pull_every = std::chrono::seconds(8);
    bounds_.heads_every = std::chrono::seconds(1);
    offer_all(out);
}

bool replication::has_whole_source() {
    seeks_whole_peer_ = std::ranges::none_of(peers_, [](peer const& p) { return p.is_whole && !p.apart; });
    // The link to a dead peer stays for minutes.
    bool const has_waited = now_ >= first_peer_ + std::chrono::seconds(2);
    return !seeks_whole_peer_ && !source_ &&
           std::ranges::all_of(peers_, [&](peer const& p) { return p.heard ? !lacks(p) : has_waited; });
}

} // namespace dunlin
