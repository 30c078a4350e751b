// Answers the requests of peers for ranges of the log and for states.
#include "replication.hpp"
#include <algorithm>

namespace dunlin {

/// Without an answer, the peer would ask nobody else until its deadline has passed.
void replication::decline(peer_number from, space_message const& content, actions& out) {
    auto const* const p = find(from);
    auto const* const pull = std::get_if<word::pull>(&content);
    if (!p || (!pull && !std::holds_alternative<word::state_pull>(content))) return;
    send(*p, word::busy{pull ? pull->ticket : 0, std::chrono::milliseconds(100)}, out);
}

void replication::on(peer& p, word::pull& w, instant, actions& out) {
    auto reading = std::count_if(peers_.begin(), peers_.end(), [](auto& x) { return x.reading != 0; });
    if (p.reading || std::size_t(reading) >= bounds_.reads)
        return send(p, word::busy{w.ticket, std::chrono::milliseconds(200)}, out);
    if (!has_what_is_closed(p, w.have)) return send(p, word::behind{w.ticket, {}}, out);
    auto& known = space_.known();
    p.known = {};
    for (auto& x : w.have)
        // dot::number_max means that the peer wants no entries of this writer. Treat it as having all of ours.
        if (auto slot = known.table().find(x.writer); slot != writers::none)
            p.known.raise(slot, x.number == dot::number_max ? known[slot].number : x.number);
    p.offered.join(p.known);
    confirmed_.hear(p.node, p.known);
    auto& last_dropped = space_.last_dropped();
    word::behind b;
    bool behind = false;
    for (std::uint32_t s = 0; s < last_dropped.size(); ++s)
        if (last_dropped[s] && !known.is_closed(s)) {
            b.last_dropped.push_back({known.table().id(s), last_dropped[s]});
            behind |= p.known[s] < last_dropped[s];
        }
    if (behind) {
        std::sort(b.last_dropped.begin(), b.last_dropped.end());
        if (b.last_dropped.size() > wire_bounds::vector_max) b.last_dropped.resize(wire_bounds::vector_max);
        b.ticket = w.ticket;
        return send(p, std::move(b), out);
    }
    p.reading = ++last_request_;
    p.pulled = std::move(w);
    auto request = p.reading;
    auto asked = p.pulled.have;
    space_.read_log(request, asked, std::size_t(std::min<std::uint64_t>(p.pulled.budget_bytes, bounds_.range_bytes)));
}

void replication::log_read(std::uint64_t request, log_range&& read, instant now, actions& out) {
    auto it = std::find_if(peers_.begin(), peers_.end(), [&](auto& x) { return x.reading == request; });
    if (!request || it == peers_.end()) return;
    auto& p = *it;
    p.reading = 0;
    if (read.behind) return send(p, word::behind{p.pulled.ticket, {}}, out);
    bool patient = p.states_advised < bounds_.advices;
    bool const is_far = p.pulled.budget_bytes > bounds_.range_bytes;
    if ((read.state_is_less || (is_far && read.is_long)) && patient && may_give_state(p)) {
        ++p.states_advised;
        return send(p, word::behind{p.pulled.ticket, {}}, out);
    }
    if (!read.more) p.states_advised = 0;
    word::range r{p.pulled.ticket, std::move(p.pulled.have), {}, read.more};
    for (auto& s : read.list) {
        if (r.list.size() == wire_bounds::series_max) {
            r.more = true;
            break;
        }
        // Stop at our own entries that are held back until they are on disk. Later series may depend on them.
        if (holding() && s.writer == own_ && s.last() > shown_own_) break;
        if (auto slot = space_.known().table().find(s.writer); slot != writers::none) {
            p.known.raise(slot, s.last());
            p.offered.raise(slot, s.last());
        }
        r.list.push_back(std::move(s));
    }
    p.catching_until = r.more ? now + bounds_.pull_deadline : instant{};
    send(p, std::move(r), out);
    offer(p, out); // the peer got no pushes while it was catching up
}

void replication::end_transfer(transfer_out& t) {
    if (auto token = std::exchange(t.token, 0)) space_.drop_state(token);
}

bool replication::may_give_state(peer const& p) const {
    if (handover_) return false;
    return serving_.size() < bounds_.transfers - (p.counted ? 0 : 1) && !holding();
}

void replication::on(peer& p, word::state_pull& w, instant now, actions& out) {
    auto it = std::find_if(serving_.begin(), serving_.end(), [&](auto& t) { return t.to == p.number; });
    if ((w.token & token_allows_window) && w.cursor.empty()) {
        if (it == serving_.end() || it->token != w.token) return; // the peer has asked beyond the last piece
        ++it->owed;
        it->deadline = now + 3 * bounds_.state_deadline;
        return read_owed_piece(p);
    }
    if (it == serving_.end()) {
        if (!may_give_state(p)) return send(p, word::busy{0, std::chrono::milliseconds(holding() ? 100 : 1000)}, out);
        it = serving_.insert(it, transfer_out{p.number, 0, 0, {}, {}});
    }
    // Ignore the request if the previous piece for this peer is still being read.
    if (it->request) return;
    // A request without a token starts a new transfer, so the old one is no longer needed.
    if (!w.token) end_transfer(*it);
    it->request = ++last_request_;
    it->cursor = w.cursor;
    it->owed = 0;
    it->deadline = now + 3 * bounds_.state_deadline;
    auto request = it->request;
    space_.read_state(request, w.token, w.token ? w.cursor : std::string());
}

/// A congested link would drop it.
void replication::read_owed_piece(peer const& p) {
    auto const it = std::ranges::find(serving_, p.number, &transfer_out::to);
    if (it == serving_.end() || !it->owed || it->request || p.congested) return;
    --it->owed;
    it->request = ++last_request_;
    space_.read_state(it->request, it->token, std::string(it->cursor));
}

void replication::state_read(std::uint64_t request, state_piece&& piece, instant now, actions& out) {
    auto it = std::find_if(serving_.begin(), serving_.end(), [&](auto& t) { return t.request == request; });
    if (!request || it == serving_.end()) return;
    it->request = 0;
    it->deadline = now + 3 * bounds_.state_deadline;
    if (piece.token) it->token = piece.token;
    auto p = find(it->to);
    auto cursor = std::exchange(it->cursor, piece.next);
    // While our own entries are held back, end the transfer, because the state may include them.
    piece.gone = piece.gone || holding();
    if (handover_) piece.gone = true;
    if (piece.last || piece.gone) {
        end_transfer(*it);
        serving_.erase(it);
    }
    if (!p) return;
    if (piece.gone) return send(*p, word::busy{0, std::chrono::milliseconds(holding() ? 100 : 0)}, out);
    send(*p,
         word::state_chunk{piece.token, std::move(cursor), std::move(piece.bytes), std::move(piece.next), piece.last},
         out);
    read_owed_piece(*p);
}

} // namespace dunlin
