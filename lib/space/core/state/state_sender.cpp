#include "state_sender.hpp"
#include "../../../../net/system/rare_path.hpp"
#include <algorithm>

namespace dunlin {

namespace {
constexpr std::size_t transfers_max = 8;
constexpr std::size_t part_bytes = wire_bounds::chunk_max - 64; // how much of a piece fits into one message

std::string cursor_of(piece_kind next, std::int64_t after = 0) {
    encoder out;
    out.u8(std::uint8_t(next));
    out.i(after);
    return out.take();
}

void write_vector(heads const& known, encoder& out) {
    encoder all;
    std::uint64_t n = 0;
    for (std::uint32_t s = 0; s < known.size(); ++s)
        if (auto number = known[s].number) {
            write_writer(all, known.table().id(s));
            all.u(number);
            ++n;
        }
    out.u(n);
    out.raw(all.view());
}
} // namespace

state_sender::transfer* state_sender::find(std::uint64_t token) const {
    auto it = std::find_if(transfers_.begin(), transfers_.end(), [&](auto& t) { return t->token == token; });
    return it == transfers_.end() ? nullptr : it->get();
}

void state_sender::drop(std::uint64_t token) {
    std::erase_if(transfers_, [&](auto& t) { return t->token == token; });
}

void state_sender::give_up(std::uint64_t request) {
    state_piece gone;
    gone.gone = true;
    answer_(request, std::move(gone));
}

void state_sender::read(std::uint64_t request, std::uint64_t token, std::string const& cursor, instant now) {
    std::erase_if(transfers_, [&](auto& t) { return t->used + std::chrono::minutes(1) < now; });
    if (token == 0) return begin(request, now);
    auto t = find(token);
    decoder in(cursor);
    auto next = piece_kind(in.u8());
    auto after = in.i();
    if (!t || !in.finished() || t->closing != known_.closed().closing() || !source_.can_continue(t->have))
        return give_up(request);
    t->used = now;
    if (next == piece_kind::objects)
        return source_.read_objects(after,
                                    [this, request, token](state_page&& page) { give_objects(request, token, page); });
    if (next != piece_kind::entries) return give_part(request, *t);
    id_vector have;
    for (std::uint32_t s = 0; s < t->have.size(); ++s)
        if (t->have[s]) have.push_back({known_.table().id(s), t->have[s]});
    source_.collect_log(have, piece_bytes,
                        [this, request, token](log_range&& range) { give_tail(request, token, range); });
}

void state_sender::begin(std::uint64_t request, instant now) {
    if (transfers_.size() >= transfers_max) transfers_.erase(transfers_.begin());
    auto& t = *transfers_.emplace_back(std::make_unique<transfer>());
    t.token = ++last_token_ | token_allows_window;
    t.used = now;
    t.have = known_.applied();
    t.closing = known_.closed().closing();
    encoder out;
    out.u8(std::uint8_t(piece_kind::heads));
    known_.write_whole(out);
    state_piece piece;
    piece.bytes = out.take();
    piece.next = cursor_of(piece_kind::objects, -1);
    give(request, t, std::move(piece));
}

void state_sender::give_objects(std::uint64_t request, std::uint64_t token, state_page const& page) {
    auto t = find(token);
    if (!t || !page.whole) return give_up(request);
    encoder out;
    out.u8(std::uint8_t(piece_kind::objects));
    write_vector(known_, out);
    out.u(std::uint64_t(page.last));
    out.bytes(source_.schema_state());
    out.u(page.objects.size());
    for (auto& o : page.objects) {
        out.bytes(o.type);
        out.bytes(o.key);
        out.bytes(o.state);
    }
    state_piece piece;
    piece.bytes = out.take();
    piece.next = page.end ? cursor_of(piece_kind::entries) : cursor_of(piece_kind::objects, page.last);
    give(request, *t, std::move(piece));
}

void state_sender::give_tail(std::uint64_t request, std::uint64_t token, log_range const& range) {
    auto t = find(token);
    if (!t || range.behind) return give_up(request);
    encoder out;
    out.u8(std::uint8_t(piece_kind::entries));
    out.u(range.list.size());
    for (auto& s : range.list) {
        rare_path<"state: entries follow its objects">();
        s.write(out);
        t->have.raise(known_.table().find(s.writer), s.last());
    }
    state_piece piece;
    piece.bytes = out.take();
    piece.last = !range.more;
    piece.next = cursor_of(piece_kind::entries, ++t->counted);
    give(request, *t, std::move(piece));
}

/// Sends a piece. One large object can make a piece larger than a message. Such a piece is sent in parts.
void state_sender::give(std::uint64_t request, transfer& t, state_piece piece) {
    piece.token = t.token;
    if (piece.bytes.size() <= part_bytes) return answer_(request, std::move(piece));
    t.whole = std::move(piece);
    t.given = 0;
    give_part(request, t);
}

void state_sender::give_part(std::uint64_t request, transfer& t) {
    auto left = bytes_view(t.whole.bytes).substr(std::min(t.given, t.whole.bytes.size()));
    auto given = left.substr(0, part_bytes);
    bool more = given.size() < left.size();
    encoder out;
    out.u8(std::uint8_t(piece_kind::part));
    out.u(more);
    out.bytes(given);
    state_piece part;
    part.token = t.token;
    part.bytes = out.take();
    part.next = more ? cursor_of(piece_kind::part, ++t.counted) : t.whole.next;
    part.last = !more && t.whole.last;
    t.given += given.size();
    if (!more) t.whole = {};
    answer_(request, std::move(part));
}

} // namespace dunlin
