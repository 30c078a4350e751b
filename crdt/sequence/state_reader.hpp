// State reader: how body<Content> reads a state. state.hpp has the grammar. Only body.cpp includes this.
//
// The bytes may come from another node, so everything is checked. Only bytes that `encode` would write are accepted.
#pragma once
#include "nodes.hpp"
#include "state.hpp"

namespace dunlin::sequence {

template <class C> struct body<C>::state_reader {
    body& to;
    dunlin::state_reader& l;
    char kind;
    decoder& in = l.in;
    std::uint32_t authors = 0;
    buffer<piece> scratch{};

    std::uint32_t within(std::uint64_t n, std::uint64_t most = units_max) {
        if (n > most) in.fail();
        return in.ok() ? std::uint32_t(n) : 0;
    }
    std::uint32_t u32(std::uint64_t most = units_max) { return within(in.u(), most); }
    std::uint32_t v32() { return within(take_v(in)); }
    std::uint32_t rank() { return u32(authors ? authors - 1 : 0); }
    unit_id id(std::uint32_t n) {
        auto code = u32(authors);
        if (code == 0) return edge;
        auto its = std::int64_t(n) - take_w(in);
        if (its < 0 || its >= to.authors_[code - 1].end) in.fail();
        return {code - 1, std::uint32_t(its)};
    }

    void read_authors() {
        authors = std::uint32_t(in.count(4));
        std::uint64_t last_index = 0;
        for (std::uint32_t n = 0; n < authors && in.ok(); ++n) {
            author one;
            auto index = in.u();
            auto number = in.u();
            if (index >= l.slots.size() || number == 0 || number > dot::number_max) return in.fail();
            one.first = dot(l.slots[index], number);
            one.end = u32();
            one.common = u32(one.end);
            if (n && (index < last_index || (index == last_index && number <= to.authors_.back().first.number())))
                in.fail();
            last_index = index;
            to.has_collected_ |= one.common > 0;
            if (one.first.slot() == l.self) to.me_ = n;
            to.authors_.push_back(std::move(one));
        }
    }
    std::vector<placed_span> read_spans() {
        auto const count = in.count(2);
        auto names = take_column(in, count);
        runs_reader unexpected(in, authors);
        auto lengths = take_column(in, count);
        std::vector<placed_span> spans;
        spans.reserve(count);
        outline way(to.authors_);
        for (std::uint64_t k = 0; k < count && in.ok(); ++k) {
            auto name = take_v(names), length = take_v(lengths);
            auto first = way.expected();
            if (name) {
                auto owner = unexpected.next();
                first = unexpected.ok() ? way.find(owner, name - 1) : edge;
            } else if (first != edge) {
                way.go_on();
            }
            if (first == edge) return in.fail(), spans;
            auto units = length >> 2 ? length >> 2 : way.left(), end = first.n + units;
            if (units == 0 || length >> 2 == way.left() || (length & 3) > 2) in.fail();
            if (units > units_max || end > to.authors_[first.author].end || !names.ok() || !lengths.ok()) in.fail();
            if (!in.ok()) return spans;
            placed_span x{span(first, std::uint32_t(units), state(length & 3), false), way.in()};
            way.pass(x.length);
            if (k && spans.back().continues(x)) in.fail();
            spans.push_back(x);
        }
        if (!unexpected.finished()) in.fail();
        if (in.ok() && !way.is_sure()) check_ids(spans);
        return spans;
    }
    /// Fails if a unit occurs in two spans.
    void check_ids(std::vector<placed_span> const& spans) {
        std::vector<std::pair<std::uint64_t, std::uint32_t>> ids;
        ids.reserve(spans.size());
        for (auto& s : spans) ids.emplace_back(std::uint64_t(s.author()) << 32 | s.n, s.length);
        std::sort(ids.begin(), ids.end());
        for (std::size_t k = 1; k < ids.size(); ++k)
            if (ids[k - 1].first + ids[k - 1].second > ids[k].first) return in.fail();
    }
    void read_starts(author& a) {
        auto const count = in.count();
        a.insertions.reserve(count);
        for (std::uint64_t n = 0; n < count && in.ok(); ++n) {
            auto gap = v32(), start = (n ? a.insertions.back().n : 0) + gap;
            if ((n && gap == 0) || start >= a.end) return in.fail();
            a.insertions.push_back({start, edge, edge, false});
        }
    }
    void read_insertions(std::vector<placed_span> const& spans) {
        if (!in.ok()) return;
        guess const guessed(spans, to.authors_);
        for (std::uint32_t a = 0; a < authors; ++a) read_insertions(a, guessed);
        for (std::uint32_t a = 0; a < authors; ++a)
            for (std::size_t k = 0; k < to.authors_[a].insertions.size(); ++k)
                to.authors_[a].insertions[k].under_right ^= guessed.is_under(a, k);
    }
    void read_insertions(std::uint32_t a, guess const& guessed) {
        auto& log = to.authors_[a].insertions;
        for (std::size_t k = 0; k < log.size() && in.ok(); ++k) {
            auto& x = log[k];
            auto how = u32(7);
            x.left = guessed(a, k).left;
            x.right = guessed(a, k).right;
            for (auto [one, bit] : {std::pair(&x.left, 1u), std::pair(&x.right, 2u)}) {
                if (!(how & bit)) continue;
                auto its = id(x.n);
                if (its == *one) in.fail(); // `encode` never writes an id that equals the guess
                *one = its;
            }
            x.under_right = how & 4;
        }
    }
    void read_batches(author& a) {
        auto const count = in.count(3);
        auto names = take_column(in, count), sizes = take_column(in, count);
        landmarks named(a);
        a.batches.reserve(count);
        batch last{0, 0, 1};
        for (std::uint64_t k = 0; k < count && in.ok(); ++k) {
            auto n = named.find(take_v(names));
            auto units = within(take_v(sizes));
            if (!n || units == 0 || n->n + std::uint64_t(units) > a.end || (k && n->n < last.n + last.units))
                return in.fail();
            auto number = last.behind(n->n) + std::uint64_t(take_w(in));
            if (number < a.first.number() || number > dot::number_max || (k && number <= last.number)) in.fail();
            last = {number, n->n, units};
            a.batches.push_back(last);
        }
        if (!names.ok() || !sizes.ok()) in.fail();
    }
    std::vector<erasure> read_erasures(free_entry next) {
        std::vector<erasure> all(in.count(3));
        for (auto& x : all) {
            auto units = take_v(in);
            x.units = within(units >> 2);
            x.step = std::int32_t(units & 3) - 1;
            if (x.units == 0 || x.step > 1) in.fail();
        }
        runs_reader owners(in, authors);
        for (auto& x : all) x.first.author = owners.next();
        if (!owners.finished()) in.fail();
        for (auto& x : all) {
            x.number = next.expected() + std::uint64_t(take_w(in));
            if (x.number == 0 || x.number > dot::number_max) in.fail();
            if (!in.ok()) return all;
            next.pass(x);
        }
        std::int64_t n = 0;
        for (auto& x : all) {
            n += take_w(in);
            if (n < 0 || n + x.units > to.authors_[x.first.author].end) in.fail();
            if (!in.ok()) return all;
            x.first.n = std::uint32_t(n);
        }
        return all;
    }
    void read_erased() {
        inserting_entries const inserting(to.authors_);
        auto const count = in.count(3);
        for (std::uint64_t k = 0, last_index = 0; k < count && in.ok(); ++k) {
            auto index = in.u();
            if (index >= l.slots.size() || (k && index <= last_index)) return in.fail();
            last_index = index;
            eraser e{l.slots[index]};
            e.obsolete = read_erasures(free_entry(inserting.of(e.slot)));
            e.fresh = read_erasures(free_entry(inserting.of(e.slot)));
            if (e.obsolete.empty() && e.fresh.empty()) in.fail();
            to.eraser_of(e.slot) = std::move(e);
        }
    }
    using pieces_of = std::pair<piece const*, std::uint32_t>;
    pieces_of read_content(decoder& text, std::vector<placed_span> const& spans) {
        std::uint64_t shown = 0;
        for (auto& s : spans) shown += s.shown();
        pieces_of content{nullptr, 0};
        if (shown && shown <= units_max && in.ok()) content = take(text, std::uint32_t(shown), scratch);
        if (!text.finished() || !is_valid(content.first, content.second, kind)) in.fail();
        return content;
    }
    void build(std::vector<placed_span>& spans, pieces_of const& all) {
        auto [content, left] = all;
        std::uint64_t shown = 0;
        for (auto& s : spans) shown += s.shown();
        bool is_even = shown == left; // each unit has exactly one piece
        auto before = edge;
        typename tree::builder leaves(to.tree_);
        for (auto& s : spans) {
            if (s.in) s.leans((s.in->n == s.n ? s.in->left : unit_id{s.author(), s.n - 1}) == before);
            before = s.at(s.length - 1);
            auto pieces = is_even ? s.shown() : s.is_shown() ? C::pieces(content, left, s.length) : 0;
            leaves.add(s.part(0, s.length), content, pieces);
            content += pieces;
            left -= pieces;
        }
    }
    void read() {
        decoder text(in.bytes());
        if (auto mark = in.u8(); mark != state_mark) {
            bool is_empty = text.finished() && mark == 0 && in.u8() == 0 && in.u8() == 0;
            if (!is_empty) in.fail();
            return;
        }
        read_authors();
        if (authors == 0) in.fail();
        if (!in.ok()) return;
        for (std::uint32_t a = 0; a < authors; ++a) read_starts(to.authors_[a]);
        for (std::uint32_t a = 0; a < authors; ++a) read_batches(to.authors_[a]);
        auto spans = read_spans();
        auto content = read_content(text, spans);
        read_insertions(spans);
        read_erased();
        if (in.ok()) build(spans, content);
    }
};

} // namespace dunlin::sequence
