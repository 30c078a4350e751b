// Cursors and versions of a text.
#include "text.hpp"
#include "text_body.hpp"
#include "visible.hpp"

namespace dunlin {

// ---- places ---------------------------------------------------------------------------------------------------------

text::cursor text::hold(std::size_t at, keeps neighbour) const {
    check_place(at, 0);
    body::reading const locked(body_.get());
    bool is_behind = neighbour == keeps::left;
    auto beside = body_ ? body_->whole().hold(std::uint32_t(at), is_behind).beside : sequence::edge;
    auto first = beside == sequence::edge ? dot() : body_->whole().name(beside).first;
    return {first, beside.author, beside.n, is_behind, at};
}

std::size_t text::position(cursor const& c) const {
    if (!body_) return c.last_ = 0;
    body::reading const locked(body_.get());
    auto const& all = body_->whole();
    sequence::unit_id beside{c.author_, c.n_};
    if (beside != sequence::edge) {
        // Reloading the text may renumber its authors. Then is_same is false, and the author is found by c.first_.
        bool is_same = beside.author < all.author_count() && (!c.first_ || all.name(beside).first == c.first_);
        auto found = is_same ? beside : c.first_ ? all.find(c.first_, c.n_) : std::nullopt;
        if (!found) return c.last_ = std::min(c.last_, size());
        beside = *found;
    }
    auto now = all.position({beside, c.is_behind_});
    return c.last_ = now ? *now : std::min(c.last_, size());
}

void text::insert(cursor& at, std::string_view what) {
    auto from = position(at), before = size();
    insert(from, what);
    at = hold(from + size() - before, at.is_behind_ ? keeps::left : keeps::right);
}

// ---- visible characters ---------------------------------------------------------------------------------------------

std::u32string text::code_points(std::size_t at, std::size_t count) const {
    std::u32string all;
    for (auto piece : pieces(at, std::min(count, size() - at)))
        for (std::size_t k = 0; k < piece.size(); ++k) {
            auto b = std::uint8_t(piece[k]);
            if (b >= 0xC0)
                all += char32_t(b & (b < 0xE0 ? 0x1F : b < 0xF0 ? 0x0F : 0x07));
            else if (b >= 0x80)
                all.back() = all.back() << 6 | (b & 0x3F);
            else
                all += b;
        }
    return all;
}

std::size_t text::next_visible(std::size_t at) const {
    for (std::size_t look = 16;; look *= 4) {
        auto next = code_points(at, look);
        auto units = first_visible(next);
        if (units < look) return at + units; // the visible character ends inside the part that was read
    }
}

std::size_t text::previous_visible(std::size_t at) const {
    check_place(at, 0);
    for (std::size_t look = 16;; look *= 4) {
        auto from = at - std::min(at, look);
        std::u32string const before = code_points(from, at - from);
        std::size_t begin = before.size();
        if (begin) --begin;
        while (begin && !is_surely_between(before[begin - 1], before[begin])) --begin;
        if (begin == 0 && from > 0) continue;
        std::u32string_view rest = std::u32string_view(before).substr(begin);
        for (auto units = first_visible(rest); units < rest.size(); units = first_visible(rest))
            rest.remove_prefix(units);
        return at - rest.size();
    }
}

// ---- versions -------------------------------------------------------------------------------------------------------

text::version text::seen() const {
    body::reading const locked(body_.get());
    return body_ ? body_->whole().seen() : version();
}

text::cursor text::hold(version const& in, std::size_t at, keeps neighbour) const {
    bool is_behind = neighbour == keeps::left;
    auto size = in.size();
    if (at > size)
        throw boost::system::system_error(crdt_errc::out_of_bound, "that version of the text has no position " +
                                                                       std::to_string(at) + ": it has " +
                                                                       std::to_string(size) + " code points");
    if (at == (is_behind ? 0 : size)) return {dot(), sequence::edge.author, sequence::edge.n, is_behind, at};
    auto left = at - is_behind;
    auto run = in.from(left);
    return {in.first_entry_of(run.author), run.author, run.n, is_behind, at};
}

// ---- changes of an older version ------------------------------------------------------------------------------------

std::size_t text::replace(version const& in, std::size_t at, std::size_t count, std::string_view what) {
    auto all = in.size();
    if (at > all || count > all - at)
        throw boost::system::system_error(crdt_errc::out_of_bound,
                                          "that version of the text has no " + std::to_string(count) +
                                              " code points from position " + std::to_string(at) + " on: it has " +
                                              std::to_string(all) + " in all");
    check_utf8(what);
    std::string const inserted(what); // a copy, because `what` may point into this text
    auto edits = edits_since(in);
    edits.push_back({size(), 0, 0});
    std::vector<std::pair<std::size_t, std::size_t>> left; // the ranges to erase, as (position, count)
    // Position `then` in the old version is position `now` in the current text. `place` is where to insert.
    std::size_t place = 0, then = 0, now = 0;
    for (auto& e : edits) {
        auto end = then + (e.at - now); // the version and the text are equal up to here
        if (at > then) place = now + std::min(at, end) - then;
        auto from = std::max(at, then), to = std::min(at + count, end);
        if (from < to) left.emplace_back(now + from - then, to - from);
        then = end + e.erased;
        now = e.at + e.inserted;
    }
    for (auto part = left.rbegin(); part != left.rend(); ++part) erase(part->first, part->second);
    insert(place, inserted);
    return place;
}

} // namespace dunlin
