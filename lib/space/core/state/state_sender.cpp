#include "state_sender.hpp"
#include "../../../../net/system/rare_path.hpp"
#include <algorithm>

namespace dunlin {

namespace {
constexpr std::size_t transfers_max = 8, tails_max = 1024, large_pieces_max = 8, large_bytes_max = 8 << 20;
constexpr int offset_bits = 32; // the cursor of a part has the number of its piece above its offset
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
    std::erase_if(transfers_, [&](auto& t) { return t->used + std::chrono::hours(24) < now; });
    if (token == 0) return begin(request, now);
    auto t = find(token);
    decoder in(cursor);
    auto next = piece_kind(in.u8());
    auto after = in.i();
    auto const slice = in.done() ? 0 : in.u();
    if (!t || !in.finished() || t->closing != known_.closed().closing()) return give_up(request);
    t->used = now;
    t->slice_bytes = std::size_t(std::min<std::uint64_t>(slice, part_bytes));
    if (next == piece_kind::part) return give_part(request, *t, after);
    auto const tail = next == piece_kind::entries && after ? t->tails.find(after) : t->tails.end();
    auto const& had = tail == t->tails.end() ? t->first : tail->second;
    if ((next != piece_kind::objects && after && tail == t->tails.end()) || !source_.can_continue(had))
        return give_up(request);
    if (next == piece_kind::objects)
        return source_.read_objects(after,
                                    [this, request, token](state_page&& page) { give_objects(request, token, page); });
    id_vector have;
    for (std::uint32_t s = 0; s < had.size(); ++s)
        if (had[s]) have.push_back({known_.table().id(s), had[s]});
    source_.collect_log(have, piece_bytes,
                        [this, request, token, had](log_range&& range) { give_tail(request, token, had, range); });
}

void state_sender::begin(std::uint64_t request, instant now) {
    if (transfers_.size() >= transfers_max)
        transfers_.erase(std::ranges::min_element(transfers_, {}, [](auto const& one) { return one->used; }));
    auto& t = *transfers_.emplace_back(std::make_unique<transfer>());
    auto const ms = std::uint64_t(std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
    last_token_ = std::max(last_token_ + 1, ms);
    t.token = last_token_ % token_allows_window | token_allows_window | token_allows_resuming;
    t.used = now;
    t.have = t.first = known_.applied();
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

void state_sender::give_tail(std::uint64_t request, std::uint64_t token, version_vector have, log_range const& range) {
    auto t = find(token);
    if (!t || range.behind) return give_up(request);
    encoder out;
    out.u8(std::uint8_t(piece_kind::entries));
    out.u(range.list.size());
    for (auto& s : range.list) {
        rare_path<"state: entries follow its objects">();
        s.write(out);
        have.raise(known_.table().find(s.writer), s.last());
    }
    t->tails[++t->counted] = t->have = std::move(have);
    if (t->tails.size() > tails_max) t->tails.erase(t->tails.begin());
    state_piece piece;
    piece.bytes = out.take();
    piece.last = !range.more;
    piece.next = cursor_of(piece_kind::entries, t->counted);
    give(request, *t, std::move(piece));
}

/// A peer that cannot resume needs only the current piece.
void state_sender::give(std::uint64_t request, transfer& t, state_piece piece) {
    piece.token = t.token;
    if (piece.bytes.size() <= (t.slice_bytes ? t.slice_bytes : part_bytes)) return answer_(request, std::move(piece));
    auto const bytes = [&] {
        std::size_t sum = 0;
        for (auto const& one : t.large) sum += one.second.bytes.size();
        return sum;
    };
    while (t.large.size() >= (t.slice_bytes ? large_pieces_max : 1) ||
           (t.large.size() > 1 && bytes() > large_bytes_max))
        t.large.erase(t.large.begin());
    t.large[++t.counted] = std::move(piece);
    give_part(request, t, t.counted << offset_bits);
}

void state_sender::give_part(std::uint64_t request, transfer& t, std::int64_t position) {
    auto const found = t.large.find(position >> offset_bits);
    auto const offset = std::size_t(std::uint32_t(position));
    if (found == t.large.end() || offset >= found->second.bytes.size()) return give_up(request);
    auto const& whole = found->second;
    auto const given = bytes_view(whole.bytes).substr(offset, t.slice_bytes ? t.slice_bytes : part_bytes);
    bool const more = offset + given.size() < whole.bytes.size();
    encoder out;
    out.u8(std::uint8_t(piece_kind::part));
    out.u(more);
    out.bytes(given);
    state_piece part;
    part.token = t.token;
    part.bytes = out.take();
    part.next = more ? cursor_of(piece_kind::part, position + std::ssize(given)) : whole.next;
    part.last = !more && whole.last;
    answer_(request, std::move(part));
}

} // namespace dunlin
