// Handles the series of entries and the whole states that peers send. Each entry is applied, buffered or refused.
#include "../../crdt/error.hpp"
#include "../system/rare_path.hpp"
#include "replication.hpp"
#include <algorithm>

namespace dunlin {

namespace {
// The most writers that are ignored on one link because the peer sent wrong entries of theirs.
constexpr std::size_t suspects_max = 64;
constexpr unsigned pieces_max = 4; // state pieces being written to disk at a time; they share one fsync
constexpr std::size_t slices_at_once = 4, whole_pieces_bytes = 128 << 10;

std::size_t slice_bytes(pull_pace const& pace) { return std::max<std::size_t>(pace.bytes() / slices_at_once, 1024); }
} // namespace

replication::absorbed replication::take(peer* from, series const& s, instant now, actions& out) {
    auto done = walk(from, s, now, out);
    if (done.applied && !waiting_.empty()) drain(now, out);
    return done;
}

/// Applies the entries of `s` in order. An entry whose predecessor or dependency is missing waits in the buffer, with
/// the rest of its series. `from` is null for a series that comes out of the buffer.
replication::absorbed replication::walk(peer* from, series const& s, instant now, actions& out) {
    absorbed done;
    auto& known = space_.known();
    auto number = [&] { return known.of(s.writer).number; };
    if (forks_.is_frozen(s.writer) || (from && (from->apart || from->suspects.contains(s.writer)))) return done;
    if (known.closed().contains(s.writer)) return done;
    if (!takes_entries()) return done;
    if (s.last() < number()) return done;
    if (s.writer == own_ && s.last() > number()) {
        if (from && from->suspects.size() < suspects_max && from->suspects.insert(own_).second)
            out.emplace_back(event::own_forged{from->number, s.last()});
        return done;
    }
    if (s.first > number() + 1) {
        waiting_.add(series(s), now);
        return done.stuck = true, done;
    }
    series_cursor at(s);
    for (auto prior = s.prior; at.next();) {
        auto e = at.entry();
        auto head = number();
        if (e.number <= head) { // the entry was applied already, and only its hash is needed
            prior = prior_of(entry_hash(prior, e.writer, e.number, e.stamp, e.body));
            if (e.number < head) continue;
            auto& ours = known.of(e.writer);
            if (prior != ours.prior() && !ours.is_assumed()) return conflict(from, e.writer, e.number, out), done;
            if (from) vouch(*from, known.table().find(e.writer), e.writer, e.number, out);
            continue;
        }
        if (space_.full()) return done; // the entry is pulled later, when there is room
        if (e.number > space_.most_of(e.writer)) return done;
        if (!body_.read(e.body)) return refuse(from, e.writer, e.number, out), done;
        switch (known.check(e, body_, prior)) {
        case verdict::connects:
            break;
        case verdict::forked:
            return conflict(from, e.writer, e.number - 1, out), done;
        case verdict::missing:
            done.is_on_its_way = std::ranges::all_of(body_.dependencies, [&](dependency const& d) {
                auto& w = body_.writer(d.writer, e.writer);
                return known.covers(w, d.number) || is_on_its_way(from, w);
            });
            return waiting_.add(at.remainder(prior), now), done.stuck = true, done;
        default:
            return refuse(from, e.writer, e.number, out), done;
        }
        if (!space_.absorb(e, body_)) return refuse(from, e.writer, e.number, out), done;
        auto slot = known.table().find(e.writer);
        require(known.applied()[slot] >= e.number, "replication: absorb() accepted an entry, but did not apply it");
        applied(from, slot, e, now, out);
        ++done.applied;
        prior = known[slot].prior();
    }
    return done;
}

void replication::applied(peer* from, std::uint32_t slot, entry const& e, instant now, actions& out) {
    plan_announcement(now);
    must_relay_ = must_relay_ || relayed_.contains(e.writer.node);
    if (from) {
        from->known.raise(slot, e.number);
        from->offered.raise(slot, e.number);
        owe(*from, slot);
        if (from->node == e.writer.node) forks_.applied(slot, e.number);
    }
    // Note that the entry's author must be told when the entry is on our disk. committed() then reports all runs of
    // that node in one message. witnesses() needs these numbers to be from the same moment.
    for (auto& p : peers_) {
        bool const is_awaited = p.awaits.number == e.number && p.awaits.writer == e.writer;
        if (is_awaited || p.node == e.writer.node) owe(p, slot);
        if (is_awaited) out.emplace_back(event::hurry{});
    }
}

void replication::owe(peer& p, std::uint32_t slot) {
    if (slot >= p.owes.size()) p.owes.resize(slot + 1);
    if (p.owes[slot]) return;
    p.owes[slot] = true;
    p.owed.push_back(slot);
}

void replication::drain(instant now, actions& out) {
    bool progress = true;
    while (progress) {
        progress = false;
        reorder_buffer::place last{};
        while (!space_.full()) {
            auto s = waiting_.take_next(last, space_.known());
            if (!s) break;
            auto done = walk(nullptr, *s, now, out);
            progress |= done.applied > 0;
            // walk() puts entries that still cannot be applied back into the buffer. Continue the search after them.
            last = {s->writer, done.applied ? s->last() : s->first};
        }
    }
}

void replication::vouch(peer const& p, std::uint32_t slot, writer_id const& w, std::uint64_t number, actions& out) {
    if (p.node != w.node) return;
    if (auto forked = forks_.has_same(slot, number)) prove(w, *forked, out);
}

/// A peer has sent or claimed an entry whose hash differs from that of our entry with the same number.
void replication::conflict(peer* p, writer_id const& w, std::uint64_t number, actions& out) {
    if (!p || forks_.is_frozen(w)) return;
    auto slot = space_.known().table().find(w);
    if (p->node == w.node && forks_.has_other(slot, number)) return prove(w, number, out);
    if (p->suspects.size() < suspects_max && p->suspects.insert(w).second)
        out.emplace_back(event::fork_alarm{p->number, w, number});
}

void replication::prove(writer_id const& w, std::uint64_t number, actions& out) {
    if (forks_.freeze(w)) out.emplace_back(event::fork_proved{w, number});
}

void replication::refuse(peer* p, writer_id const& w, std::uint64_t number, actions& out) {
    if (!p || (p->suspects.size() < suspects_max && p->suspects.insert(w).second))
        out.emplace_back(event::entry_refused{p ? p->number : 0, w, number});
}

void replication::on(peer& p, word::behind& w, instant now, actions& out) {
    if (!pull_.ticket || pull_.from != p.number || pull_.ticket != w.ticket) return;
    pull_.ticket = 0;
    ++p.fruitless;
    // If this peer has dropped only a few of the entries that we lack, another peer's log may still have them.
    std::uint64_t cut = 0;
    for (auto& x : w.last_dropped)
        if (auto ours = space_.known().of(x.writer).number; ours < x.number) cut += x.number - ours;
    auto& other = best_to_pull_from(p);
    if (cut && cut <= bounds_.few_entries && !other.fruitless) return pull_from(other, now, out);
    take_state_from(p, now, out);
}

void replication::take_state_from(peer& p, instant now, actions& out) {
    if (is_sealed_off() || (source_ && (p.node != *source_ || !p.synced))) return;
    if (p.has_refused || (in_.active && (in_.node == p.node || !drags(p)))) return;
    if (in_.active) abandon(now);
    in_ = {};
    in_.active = true;
    in_.from = p.number;
    in_.node = p.node;
    in_.is_first = is_new_copy_ && !synced_;
    in_.deadline = now + p.pace.patience(bounds_.state_deadline);
    in_.heard = now;
    note_request(p);
    // Send a unique cursor, which the peer repeats in the first piece. So a late first piece of an abandoned transfer
    // does not match, and is ignored.
    encoder which;
    which.u(++last_request_);
    in_.expected = in_.next = which.take();
    ask_for_pieces(p, out);
}

void replication::ask_for_pieces(peer& p, actions& out) {
    constexpr std::size_t window_max = 512;
    require(in_.active && in_.from == p.number, "replication: a piece is requested outside its transfer");
    if (in_.last || in_.expected != in_.next) return;
    if (!(in_.token & token_allows_window)) {
        if (in_.asked || in_.staging >= pieces_max) return;
        in_.asked = 1;
        return send(p, word::state_pull{in_.token, in_.next}, out);
    }
    // Small slices fill their size. Beyond that, the sizes of the pieces count.
    auto const bytes = p.pace.bytes(), slice = slice_bytes(p.pace);
    auto const wanted = can_resume() && slice < whole_pieces_bytes ? slices_at_once : bytes / in_.largest + 1;
    auto const window = std::min({wanted, window_max, bounds_.window_bytes / in_.largest + 1});
    auto const cursor = can_resume() ? paced_request{slice}.bytes() : std::string();
    auto const before = in_.asked;
    for (; in_.asked + in_.arrived.size() < window; ++in_.asked) send(p, word::state_pull{in_.token, cursor}, out);
    if (in_.timed || in_.asked == before) return;
    in_.timed = in_.asked;
    in_.timed_since = now_;
}

/// Pieces that are still on their way are ignored, because the next one must repeat the ticket.
void replication::resume_state(peer& p, actions& out) {
    if (in_.last) return;
    rare_path<"slow: a state goes on after a cut">(in_.is_paused);
    if (std::exchange(in_.is_paused, false)) in_.heard = now_;
    in_.from = p.number;
    in_.asked = 1;
    in_.timed = 0;
    in_.deadline = now_ + p.pace.patience(bounds_.state_deadline);
    in_.expected = paced_request{slice_bytes(p.pace), ++last_request_, in_.next}.bytes();
    note_request(p);
    send(p, word::state_pull{in_.token, in_.expected}, out);
}

void replication::state_is_late(actions& out) {
    auto* const p = in_.is_paused || !in_.asked ? nullptr : find(in_.from);
    if (p) p->pace.timed_out();
    p&& can_resume() ? resume_state(*p, out) : abandon(now_);
}

void replication::stage_next() {
    if (in_.arrived.empty() || in_.staging >= pieces_max) return;
    auto piece = std::move(in_.arrived.front());
    in_.arrived.pop_front();
    ++in_.staging;
    space_.stage_state(std::move(piece));
}

/// Once the first piece is on disk, further pieces are requested while earlier ones are still being written.
void replication::on(peer& p, word::state_chunk& w, instant now, actions& out) {
    if (!in_.active || !in_.asked || in_.from != p.number || !w.token) return;
    if ((in_.token && in_.token != w.token) || in_.expected != w.cursor) return;
    in_.asked = w.last ? 0 : in_.asked - 1;
    in_.token = w.token;
    in_.expected = in_.next = std::move(w.next);
    in_.last = w.last;
    if (in_.timed && !--in_.timed) p.pace.answered(now - in_.timed_since, true);
    in_.deadline = now + p.pace.patience(bounds_.state_deadline);
    in_.spent += now - std::exchange(in_.heard, now);
    in_.bytes += w.bytes.size();
    p.pace.received(w.bytes.size());
    if (in_.bytes > furthest_state_bytes_ || in_.last) stall_.reset();
    furthest_state_bytes_ = std::max(furthest_state_bytes_, in_.bytes);
    if (!in_.last) note_request(p);
    if (in_.last && can_resume()) send(p, word::state_pull{in_.token, paced_request().bytes()}, out);
    pulled_bytes_ += w.bytes.size();
    in_.largest = std::max(in_.largest, w.bytes.size());
    in_.arrived.push_back(std::move(w.bytes));
    stage_next();
    if (in_.staged) ask_for_pieces(p, out);
}

/// Whether the incoming state may be given up for this peer. One cut may end all links, so only the time counts in
/// which that peer was linked.
bool replication::drags(peer const& other) const {
    if (in_.last) return false;
    auto const silence = now_ - std::max(in_.heard, other.linked_at);
    auto const patience = std::min<instant>(in_.spent, bounds_.state_alone);
    auto const seconds = std::uint64_t(std::chrono::duration_cast<std::chrono::seconds>(in_.spent).count());
    return silence >= (in_.is_paused ? patience : patience + bounds_.state_deadline) ||
           (in_.spent > bounds_.state_alone && in_.bytes < seconds * bounds_.state_bytes_s);
}

void replication::state_staged(bool ok, instant now, actions& out) {
    if (!in_.active || !in_.staging) return;
    if (!ok) return abandon(now);
    in_.deadline = std::max<instant>(in_.deadline, now + bounds_.state_deadline);
    --in_.staging;
    ++in_.staged;
    stage_next();
    if (in_.last && !in_.staging) return space_.finish_state();
    now_ = now;
    if (auto p = find(in_.from); p && in_.active && !in_.is_paused) ask_for_pieces(*p, out);
}

void replication::state_finished(bool ok, instant now, actions& out) {
    if (!in_.active) return;
    auto from = find(in_.from);
    in_ = {};
    if (!ok) {
        if (from) from->not_before = now + bounds_.state_deadline;
        return;
    }
    source_.reset();
    furthest_state_bytes_ = 0;
    sliced_ = {};
    wanted_ = false;
    drain(now, out);
    for (auto& p : peers_) {
        p.unknown_more = false;
        p.fruitless = 0; // the peer's log may now have all that we lack
        space_.known().table().each_run(p.node, [&](std::uint32_t slot) { owe(p, slot); });
    }
    if (from) {
        // Treat the state like entries from this peer: tell the peer when they are on our disk.
        for (std::uint32_t slot = 0; slot < space_.known().size(); ++slot) owe(*from, slot);
        // Ask for the peer's heads, to learn of entries that are newer than the state.
        send_heads(*from, true, true, out);
    }
    heads_due_ = heads_due_ == instant{} ? now : std::min(heads_due_, now);
    flush_heads(now, out);
}

void replication::abandon(instant now) {
    if (!in_.active) return;
    if (auto p = find(in_.from)) p->not_before = now + bounds_.pull_every;
    in_ = {};
    space_.abandon_state();
}

void replication::on(peer& p, word::busy& w, instant now, actions&) {
    bool pull = w.ticket && pull_.ticket == w.ticket && pull_.from == p.number;
    bool state = !w.ticket && in_.active && in_.asked && in_.from == p.number;
    if (!pull && !state) return;
    if (pull) pull_.ticket = 0;
    if (state && can_resume() && w.retry_after >= std::chrono::seconds(1)) // it serves too many others
        in_.deadline = std::min<instant>(in_.deadline, now + w.retry_after);
    else if (state)
        abandon(now);
    p.not_before = now + std::min<instant>(w.retry_after, std::chrono::seconds(30));
}

} // namespace dunlin
