// Answers the requests of peers for ranges of the log and for states.
#include "replication.hpp"
#include <algorithm>

namespace dunlin {

std::string paced_request::bytes() const {
    encoder out;
    out.u8(0xFF);
    out.u(slice_bytes);
    if (ticket) out.u(ticket), out.raw(cursor);
    return out.take();
}

std::optional<paced_request> paced_request::read(word::state_pull const& of) {
    decoder in(of.cursor);
    if (!(of.token & token_allows_resuming) || in.u8() != 0xFF) return std::nullopt;
    paced_request found{in.u()};
    if (!in.done()) found.ticket = in.u(), found.cursor = in.raw(in.left());
    return in.ok() ? std::optional(std::move(found)) : std::nullopt;
}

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
    p.is_fast = w.budget_bytes >= bounds_.range_bytes;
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

/// The log gives whole rows. If even the first entry is far too large, `part` gets its next slice.
void replication::fit_to_budget(peer& p, log_range& read, word::slice& part) const {
    auto const has_slices = std::exchange(p.sliced_bytes, 0);
    auto const budget = std::size_t(std::clamp<std::uint64_t>(p.pulled.budget_bytes, 1024, wire_bounds::chunk_max));
    if (p.is_fast && !has_slices) return;
    std::vector<series> kept;
    std::size_t bytes = 0;
    bool is_cut = false;
    for (auto it = read.list.begin(); it != read.list.end() && !is_cut; ++it) {
        series some{it->writer, it->first, it->first_stamp, it->prior, 0, {}};
        for (series_cursor at(*it); !is_cut && at.next();) {
            is_cut = bytes && bytes + at.entry().body.size() > budget;
            if (!is_cut) some.add(at.entry().body);
            bytes += is_cut ? 0 : at.entry().body.size();
        }
        if (some.count) kept.push_back(std::move(some));
    }
    read.more = read.more || is_cut;
    read.list = std::move(kept);
    if (bytes <= 2 * budget || (holding() && read.list.front().writer == own_)) return;
    encoder whole;
    read.list.front().write(whole);
    auto const hash = hash64(whole.view());
    auto const offset = hash == p.sliced_hash && has_slices < whole.size() ? has_slices : 0;
    part = {p.pulled.ticket, hash, whole.size(), offset, std::string(whole.view().substr(offset, budget))};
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
    word::slice part;
    fit_to_budget(p, read, part);
    if (part.ticket) {
        p.catching_until = now + bounds_.pull_deadline;
        return send(p, std::move(part), out);
    }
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

/// The space keeps a transfer that the peer may resume, until the peer has all of it.
void replication::end_transfer(transfer_out& t) {
    if (auto token = std::exchange(t.token, 0); token && !t.slice_bytes) space_.drop_state(token);
}

bool replication::may_give_state(peer const& p) const {
    if (handover_) return false;
    return serving_.size() < bounds_.transfers - (p.counted ? 0 : 1) && !holding();
}

void replication::on(peer& p, word::state_pull& w, instant now, actions& out) {
    auto it = std::find_if(serving_.begin(), serving_.end(), [&](auto& t) { return t.to == p.number; });
    auto const paced = paced_request::read(w);
    if (paced && !paced->slice_bytes) return space_.drop_state(w.token);
    if (paced ? !paced->ticket : (w.token & token_allows_window) && w.cursor.empty()) {
        if (it == serving_.end() || it->token != w.token) return; // the peer has asked beyond the last piece
        ++it->owed;
        it->slice_bytes = paced ? paced->slice_bytes : 0;
        it->deadline = now + 3 * bounds_.state_deadline;
        return read_owed_piece(p);
    }
    if (it == serving_.end()) {
        if (!may_give_state(p)) return send(p, word::busy{0, std::chrono::milliseconds(holding() ? 100 : 1000)}, out);
        it = serving_.insert(it, transfer_out{p.number, 0, 0, {}, {}});
    }
    // Ignore the request if the previous piece for this peer is still being read.
    if (it->request && !paced) return;
    it->slice_bytes = paced ? paced->slice_bytes : 0;
    // A request without a token starts a new transfer, so the old one is no longer needed.
    if (!w.token) end_transfer(*it);
    it->cursor = w.cursor;
    it->owed = 0;
    it->deadline = now + 3 * bounds_.state_deadline;
    read_piece(*it, w.token, paced ? paced->cursor : w.token ? w.cursor : std::string());
}

void replication::read_piece(transfer_out& t, std::uint64_t token, std::string cursor) {
    encoder size;
    if (t.slice_bytes) size.u(t.slice_bytes);
    t.request = ++last_request_;
    space_.read_state(t.request, token, cursor.append(size.view()));
}

/// A congested link would drop it.
void replication::read_owed_piece(peer const& p) {
    auto const it = std::ranges::find(serving_, p.number, &transfer_out::to);
    if (it == serving_.end() || !it->owed || it->request || p.congested) return;
    --it->owed;
    read_piece(*it, it->token, it->cursor);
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
    if (piece.gone) it->slice_bytes = 0;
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
