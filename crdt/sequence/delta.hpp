// Delta: how body<Content> writes its deltas, and how content is encoded. body.hpp has the grammar, and
// delta_reader.hpp reads deltas. Private to body.cpp.
#pragma once
#include "../bytes/value.hpp"
#include "../error.hpp"
#include "body.hpp"
#include "cell.hpp"

namespace dunlin::sequence {

constexpr std::uint64_t has_own = 1, has_others = 2, has_inserts = 4, head_bits = 3;
constexpr std::uint64_t kind_mask = 3, how_shift = 2, how_under = 1, how_skips = 2, how_follows = 3, op_bits = 4;

inline void put(encoder& out, char const* from, std::uint32_t bytes) { out.raw({from, bytes}); }
inline void put(encoder& out, cell const* from, std::uint32_t n) {
    for (; n; --n, ++from) {
        out.u(from->is_none() ? 0 : from->view().size() + 1);
        out.raw(from->view());
    }
}

/// Reads the content of `units` units. Pieces that cannot be used directly from the input are kept in `scratch`.
inline std::pair<char const*, std::uint32_t> take(decoder& in, std::uint32_t units, buffer<char>&) {
    auto from = in.position();
    auto bytes =
        code_points::exact(from, std::uint32_t(std::min<std::size_t>(in.left(), units * std::uint64_t(4))), units);
    if (bytes == 0) in.fail();
    in.raw(bytes);
    return {from, bytes};
}
inline std::pair<cell const*, std::uint32_t> take(decoder& in, std::uint32_t units, buffer<cell>& scratch) {
    scratch.resize_down(0);
    if (units > in.left()) in.fail();
    for (auto n = units; n && in.ok(); --n) {
        auto size = in.u();
        scratch.push_back(size ? cell(in.raw(size - 1)) : cell()); // refers to the input
    }
    return {scratch.data(), scratch.size()};
}
inline bool is_valid(char const* from, std::uint32_t bytes, char) { return is_utf8({from, bytes}); }
inline bool is_valid(cell const* from, std::uint32_t n, char kind) {
    return std::all_of(from, from + n, [&](cell const& c) {
        return c.is_none() || kind == any_value ||
               (kind && c.view().size() <= value_bytes_max && check_value(kind, c.view()));
    });
}

// ---- writing --------------------------------------------------------------------------------------------------------

template <class C> class body<C>::delta_writer {
    body& of_;
    dunlin::delta_writer& f_;
    encoder ops_;
    std::uint64_t count_ = 0, uses_own_ = 0;
    std::vector<std::uint32_t> others_;
    std::uint32_t near_;

    std::uint64_t code(std::uint32_t author) {
        if (author == edge.author) return 0;
        if (author == of_.me_) return uses_own_ = 1;
        auto& index = of_.authors_[author].index;
        if (index == 0) {
            others_.push_back(author);
            index = std::uint32_t(others_.size()) + 1;
        }
        return index;
    }

public:
    delta_writer(body& of, dunlin::delta_writer& f, std::uint32_t next)
        : of_(of), f_(f), near_(next == none ? 0 : next) {}

    void id(unit_id x) {
        ops_.u(code(x.author));
        if (x == edge) return;
        ops_.i(std::int64_t(x.n) - near_);
        near_ = x.n;
    }
    void tag(typename op::kind_of kind, std::uint32_t units, std::uint64_t how = 0) {
        ++count_;
        ops_.u(std::uint64_t(units) << op_bits | how << how_shift | kind);
    }
    encoder& ops() { return ops_; }
    bool is_full() const {
        return f_.out.size() + ops_.size() + 64 >= f_.full_at_bytes ||
               f_.table.slots().size() + others_.size() >= f_.full_at_writers;
    }
    std::size_t room() const {
        auto used = f_.out.size() + ops_.size() + 64;
        return f_.full_at_bytes > used ? f_.full_at_bytes - used : 1;
    }

    void finish(std::uint32_t next) {
        auto& out = f_.out;
        bool inserts = next != none;
        uses_own_ |= inserts;
        auto named = uses_own_ * has_own + !others_.empty() * has_others + inserts * has_inserts;
        out.u(count_ << head_bits | named);
        if (uses_own_) {
            auto& first = of_.authors_[of_.me_].first;
            if (!first) {
                first = f_.at;
                of_.by_first_.named(of_.me_, first);
            }
            require(first.slot() == f_.at.slot(), "a sequence is written by one writer; tell it when that changes");
            out.u(first == f_.at ? 0 : first.number());
        }
        if (!others_.empty()) {
            out.u(others_.size());
            for (auto a : others_) {
                f_.put(of_.authors_[a].first);
                of_.authors_[a].index = 0;
            }
        }
        if (inserts) out.u(next);
        out.raw(ops_.view());
    }
};

/// Divides the erased ranges into older units (`gone`) and units of this turn (`holes`). Merges adjacent ranges.
template <class C> void body<C>::sort_erased() {
    auto& t = *turn_;
    t.gone.clear();
    t.holes.clear();
    for (auto& r : t.erased) {
        bool is_new = t.begin != none && r.first.author == me_ && r.first.n + r.units > t.begin;
        if (is_new && r.first.n < t.begin) { // the range has both older units and units of this turn
            t.gone.push_back({r.first, t.begin - r.first.n});
            t.holes.push_back({{me_, t.begin}, r.units - t.gone.back().units});
            continue;
        }
        auto& to = is_new ? t.holes : t.gone;
        if (!to.empty() && to.back().first.author == r.first.author) {
            auto& last = to.back();
            bool is_behind = last.first.n + last.units == r.first.n, is_before = r.first.n + r.units == last.first.n;
            if (is_behind || is_before) {
                last.units += r.units;
                if (is_before) last.first = r.first;
                continue;
            }
        }
        to.push_back(r);
    }
    if (t.was_cleared) join_gone();
    std::sort(t.holes.begin(), t.holes.end(), [](range const& a, range const& b) { return a.first.n < b.first.n; });
}

/// Merges the ranges in `gone` after the whole sequence was erased. The units between two ranges of an author are
/// erased too, so one range may include them. Ranges that are far apart stay separate, because a receiver looks up each
/// id in a range.
template <class C> void body<C>::join_gone() {
    constexpr std::uint32_t gap_max = 1024;
    auto& all = turn_->gone;
    std::sort(all.begin(), all.end(), [](range const& a, range const& b) {
        return a.first.author != b.first.author ? a.first.author < b.first.author : a.first.n < b.first.n;
    });
    std::size_t n = 0;
    for (auto& r : all)
        if (n && all[n - 1].first.author == r.first.author &&
            r.first.n <= all[n - 1].first.n + all[n - 1].units + gap_max)
            all[n - 1].units = r.first.n + r.units - all[n - 1].first.n;
        else
            all[n++] = r;
    all.resize(n);
}

template <class C> bool body<C>::is_undone() const {
    // If an entry already holds a part of this turn, the turn cannot be undone. keep_rest() has then emptied `removed`,
    // so the next line returns false.
    if (!turn_ || turn_->begin == none || turn_->removed.empty()) return false;
    if (turn_->has_given_ids) return false;
    auto left = authors_[me_].end - turn_->begin;
    for (auto& r : turn_->erased) {
        if (r.first.author != me_ || r.first.n < turn_->begin) return false;
        left -= r.units;
    }
    return left == 0;
}

template <class C> std::size_t body<C>::weigh() const {
    if (!has_changed()) return 0;
    auto& t = *turn_;
    auto places = t.erased.size() * 2 + 1;
    if (t.begin != none) places += authors_[me_].insertions.size() - t.insertions;
    auto content = t.typed.size() * sizeof(piece) + C::heap_bytes(t.typed.data(), t.typed.size());
    return 64 + content + places * 48 + std::min(places * 2, authors_.size()) * 20;
}

/// Writes the new units. Returns the first unit that did not fit into the entry.
template <class C> std::uint32_t body<C>::write_inserted(delta_writer& w, dot at) {
    auto& me = authors_[me_];
    auto& t = *turn_;
    auto next = std::span(me.insertions).subspan(t.insertions);
    auto hole = t.holes.begin();
    piece const* content = t.typed.data();
    auto left = t.typed.size();
    auto n = t.begin;
    while (n < me.end && (n == t.begin || !w.is_full())) {
        bool follows = next.empty() || next[0].n != n;
        auto from = follows ? insertion() : next[0];
        if (!follows) next = next.subspan(1);
        auto end = next.empty() ? me.end : next[0].n;
        while (hole != t.holes.end() && hole->first.n + hole->units <= n) ++hole;
        bool is_hole = hole != t.holes.end() && hole->first.n <= n;
        if (hole != t.holes.end()) end = std::min(end, is_hole ? hole->first.n + hole->units : hole->first.n);
        auto bytes = C::pieces(content, left, end - n);
        if (auto some = is_hole ? bytes : C::fitting(content, bytes, w.room()); some < bytes) {
            bytes = some;
            end = n + C::measure(content, bytes).units;
        }
        w.tag(is_hole ? op::inserts_erased : op::inserts, end - n,
              follows ? how_follows : from.under_right * how_under);
        if (!follows) {
            w.id(from.left);
            w.id(from.right);
        }
        if (is_hole)
            note_erased(at.slot(), {at.number(), {me_, n}, end - n, 0});
        else
            put(w.ops(), content, bytes);
        content += bytes;
        left -= bytes;
        n = end;
    }
    return n;
}

template <class C> bool body<C>::flush(dunlin::delta_writer& f) {
    if (!has_changed()) return false;
    forget_encoded();
    auto& t = *turn_;
    sort_erased();
    delta_writer w(*this, f, t.begin);
    std::size_t written = 0;
    for (; written < t.gone.size() && (written == 0 || !w.is_full()); ++written) {
        auto& r = t.gone[written];
        w.tag(op::erases, r.units);
        w.id(r.first);
        note_erased(f.at.slot(), {f.at.number(), r.first, r.units, 0});
    }
    // Write at least one new unit even if the delta is full: the erased ids above are encoded relative to its number.
    auto next = t.begin == none ? none : write_inserted(w, f.at);
    w.finish(t.begin);
    if (t.begin != none) authors_[me_].add_batch(f.at.number(), t.begin, next - t.begin);
    f.more = written < t.gone.size() || (next != none && next < authors_[me_].end);
    if (f.more)
        keep_rest(written, next);
    else
        t.clear();
    return true;
}

/// Keeps the changes that did not fit, for the next entry.
template <class C> void body<C>::keep_rest(std::size_t gone_written, std::uint32_t next) {
    auto& t = *turn_;
    t.erased.assign(t.gone.begin() + std::ptrdiff_t(gone_written), t.gone.end());
    for (auto r : t.holes) {
        auto end = r.first.n + r.units;
        if (end <= next) continue;
        r.first.n = std::max(r.first.n, next);
        t.erased.push_back({r.first, end - r.first.n});
    }
    t.drop(t.removed, t.removed.size());
    if (next == none) return;
    auto& me = authors_[me_];
    t.drop(t.typed, C::pieces(t.typed.data(), t.typed.size(), next - t.begin));
    while (t.insertions < me.insertions.size() && me.insertions[t.insertions].n < next) ++t.insertions;
    t.begin = next == me.end ? none : next;
}

} // namespace dunlin::sequence
