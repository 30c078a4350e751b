// State: writes the whole state of a sequence (body<Content>) as bytes. Only body.cpp includes this.
//
// A state has the shown content, the authors, the spans in document order, and what is remembered about insertions and
// erases. bytes/codec.hpp explains the notation. columns.hpp explains `v`, `w`, landmarks and the expected numbers.
//   state      := bytes content | u8 255 | u a, a x author | a x starts | a x batches | u s, spans
//                 | a x insertions | u e, e x erased
//   author     := u writer, u number, u end, u common
//   starts     := u k, k x v {n minus the previous n}
//   batches    := u k | k x v landmark | k x v units | k x w {number minus the expected one}
//   spans      := s x v {0: as expected; or landmark + 1} | authors of the spans that are not as expected
//                 | s x v {4 * units + state}
//   authors    := u r, r x {v author, v how many}
//   insertions := k x {u how, [how & 1: id left], [how & 2: id right]}
//   id         := u 0 | u author + 1, w {n of the insertion minus n of this id}
//   erased     := u writer, obsolete, fresh
//   obsolete, fresh := u k | k x v {4 * units + step + 1} | authors | k x w {number minus the expected one}
//                     | k x w {n minus the previous n}
// The authors are sorted. `starts` says where the remembered insertions of an author begin. A span with 0 units reaches
// to the end of its insertion. If how & 4 is set, the insertion's `under_right` is not as guessed.
//
// The content comes first, and can be read alone. Numbers of one sort stand together, so they compress well. The
// original neighbours of an insertion are usually the nearest older units on its left and right. In that case the
// insertion takes one byte (see `guess`). The state of a sequence without authors is four zeros.
//
// A state for digests has only the shown units (ops_context.hpp):
//   digest     := bytes content | {writer, u number, u n, u units} for each range of consecutive ids
#pragma once
#include "body.hpp"
#include "columns.hpp"
#include "delta.hpp"
#include <tuple>

namespace dunlin::sequence {

constexpr std::uint8_t state_mark = 255;

template <class C> std::vector<std::uint32_t> body<C>::sorted_authors(dunlin::state_writer& s) const {
    std::vector<std::uint32_t> order;
    for (std::uint32_t n = 0; n < authors_.size(); ++n)
        if (authors_[n].first) order.push_back(n);
    std::sort(order.begin(), order.end(), [&](std::uint32_t a, std::uint32_t b) {
        auto x = authors_[a].first, y = authors_[b].first;
        return x.slot() == y.slot() ? x < y : s.index(x.slot()) < s.index(y.slot());
    });
    return order;
}

/// The spans in document order. Spans of neighbouring leaves are merged if their ids are consecutive.
template <class C> std::vector<placed_span> body<C>::all_spans() const {
    std::vector<placed_span> all;
    for (auto l = tree_.first(); l; l = l->next)
        for (auto& s : l->spans)
            if (!all.empty() && all.back().continues(s))
                all.back().length += s.length;
            else
                all.push_back({s, nullptr});
    return all;
}

/// Guesses the original neighbours of the first unit of each insertion: the nearest older units. Among the units of one
/// author, a smaller n is older. Units of other authors always count as older.
template <class C> class body<C>::guess {
    struct piece_of {
        unit_id first;
        std::uint32_t units;
        insertion const* begins; // the insertion that begins with `first`, or null

        bool is_later_than(piece_of const& o) const { return first.author == o.first.author && first.n > o.first.n; }
        bool is_earlier_than(piece_of const& o) const { return first.author == o.first.author && first.n < o.first.n; }
    };

public:
    struct neighbours {
        unit_id left = edge, right = edge;
        insertion const* right_begins = nullptr; // the insertion that begins with `right`
    };

private:
    std::vector<author> const& authors_;
    std::vector<std::vector<neighbours>> results_; // the guessed neighbours, by author and insertion
    /// Two stacks. lefts_ has the pieces that may be the left neighbour of a later piece. rights_ has the pieces whose
    /// right neighbour is not found yet.
    std::vector<piece_of> lefts_, rights_;

    neighbours& result_of(piece_of const& p) {
        return results_[p.first.author][std::size_t(p.begins - authors_[p.first.author].insertions.data())];
    }
    void add(piece_of const& p) {
        for (; !rights_.empty() && !rights_.back().is_earlier_than(p); rights_.pop_back()) {
            auto& r = result_of(rights_.back());
            r.right = p.first;
            r.right_begins = p.begins;
        }
        while (!lefts_.empty() && lefts_.back().is_later_than(p)) lefts_.pop_back();
        if (p.begins) {
            if (!lefts_.empty()) {
                auto& l = lefts_.back();
                result_of(p).left = {l.first.author, l.first.n + l.units - 1};
            }
            rights_.push_back(p);
        }
        lefts_.push_back(p);
    }

public:
    guess(std::vector<placed_span> const& spans, std::vector<author> const& authors) : authors_(authors) {
        for (auto& a : authors) results_.emplace_back(a.insertions.size());
        for (auto& s : spans) {
            auto& log = authors_[s.author()].insertions;
            auto next = !s.in ? log.data() : s.in->n == s.n ? s.in : s.in + 1, last = log.data() + log.size();
            for (auto n = s.n, end = s.n + s.length; n < end;) {
                auto begins = next != last && next->n == n ? next++ : nullptr;
                auto to = next == last ? end : std::min(next->n, end);
                add({{s.author(), n}, to - n, begins});
                n = to;
            }
        }
    }
    /// The guessed neighbours of the k-th insertion of an author.
    neighbours const& operator()(std::uint32_t author, std::size_t k) const { return results_[author][k]; }
    /// Guesses insertion::under_right for the k-th insertion of an author: true if its right neighbour seems to have
    /// been inserted directly behind its left neighbour.
    bool is_under(std::uint32_t author, std::size_t k) const {
        auto& x = authors_[author].insertions[k];
        auto& g = results_[author][k];
        if (x.right == edge) return false;
        if (x.right != g.right) return authors_[x.right.author].alone(x.right.author, x.right.n).left == x.left;
        if (g.right_begins) return g.right_begins->left == x.left;
        auto& log = authors_[x.right.author].insertions;
        bool is_known = !log.empty() && log[0].n <= x.right.n;
        return x.left == (is_known ? unit_id{x.right.author, x.right.n - 1} : edge);
    }
};

// ---- writing --------------------------------------------------------------------------------------------------------

/// Each transaction and each save encodes the whole object, also if only another field has changed. So the bytes of a
/// long history are kept.
template <class C> void body<C>::encode(dunlin::state_writer& s) const {
    constexpr std::size_t kept_bytes_least = 256;
    encoder content;
    tree_.each_with_content([&](auto const& l) { put(content, l.content.data(), l.content.size()); });
    s.out.bytes(content.view());
    if (s.live_only()) return encode_digest(s, all_spans());
    if (has_changed()) return encode_history(s);
    auto const indices = [&] {
        std::vector<std::uint32_t> all;
        for (auto& a : authors_)
            if (a.first) all.push_back(s.index(a.first.slot()));
        for (auto& e : erasers_) all.push_back(s.index(e.slot));
        return all;
    };
    if (cache_ && !cache_->encoded.empty() && cache_->indices == indices()) return s.out.raw(cache_->encoded);
    auto const start = s.out.size();
    encode_history(s);
    if (s.out.size() - start < kept_bytes_least) return;
    caches().encoded = s.out.view().substr(start);
    caches().indices = indices();
}

template <class C> void body<C>::encode_history(dunlin::state_writer& s) const {
    auto& out = s.out;
    auto spans = all_spans();
    auto order = sorted_authors(s);
    if (order.empty()) return out.raw({"\0\0\0", 3});
    out.u8(state_mark);
    out.u(order.size());
    std::uint32_t rank = 0;
    for (auto a : order) {
        auto& one = authors_[a];
        one.index = rank++;
        for (auto x : {std::uint64_t(s.index(one.first.slot())), one.first.number(), std::uint64_t(one.end),
                       std::uint64_t(one.common)})
            out.u(x);
    }
    for (auto a : order) {
        auto& log = authors_[a].insertions;
        out.u(log.size());
        for (std::size_t n = 0; n < log.size(); ++n) put_v(out, log[n].n - (n ? log[n - 1].n : 0));
    }
    for (auto a : order) encode_batches(out, authors_[a]);
    encode_spans(out, spans);
    guess const guessed(spans, authors_);
    for (auto a : order) encode_insertions(out, a, guessed);
    encode_erased(s);
    for (auto a : order) authors_[a].index = 0;
}

template <class C> void body<C>::encode_spans(encoder& out, std::vector<placed_span>& spans) const {
    out.u(spans.size());
    outline way(authors_);
    author_runs unexpected;
    encoder lengths;
    for (auto& x : spans) {
        if (way.expected() == x.at(0)) {
            way.go_on();
            put_v(out, 0);
        } else {
            put_v(out, way.name(x.at(0)) + 1);
            unexpected.add(authors_[x.author()].index);
        }
        x.in = way.in();
        put_v(lengths, std::uint64_t(x.length == way.left() ? 0 : x.length) << 2 | std::uint64_t(x.state()));
        way.pass(x.length);
    }
    unexpected.write(out);
    out.raw(lengths.view());
}

template <class C> void body<C>::encode_digest(dunlin::state_writer& s, std::vector<placed_span> const& spans) const {
    auto write = [&](span const& run) {
        auto first = authors_[run.author()].first;
        s.name(first.slot());
        for (auto x : {first.number(), std::uint64_t(run.n), std::uint64_t(run.length)}) s.out.u(x);
    };
    std::optional<span> run;
    for (auto& x : spans) {
        if (!x.is_shown()) continue;
        if (run && run->continues(x)) {
            run->length += x.length;
            continue;
        }
        if (run) write(*run);
        run = x;
    }
    if (run) write(*run);
}

template <class C> void body<C>::encode_insertions(encoder& out, std::uint32_t a, guess const& guessed) const {
    auto& log = authors_[a].insertions;
    for (std::size_t k = 0; k < log.size(); ++k) {
        auto& x = log[k];
        auto& g = guessed(a, k);
        out.u((g.left != x.left) | (g.right != x.right) << 1 | (guessed.is_under(a, k) != x.under_right) << 2);
        for (auto [id, is_guessed] : {std::pair(x.left, g.left == x.left), std::pair(x.right, g.right == x.right)}) {
            if (is_guessed) continue;
            out.u(id == edge ? 0 : authors_[id.author].index + 1);
            if (id != edge) put_w(out, std::int64_t(x.n) - id.n);
        }
    }
}

template <class C> void body<C>::encode_batches(encoder& out, author const& a) {
    out.u(a.batches.size());
    landmarks named(a);
    for (auto& x : a.batches) put_v(out, named.name(x.n));
    for (auto& x : a.batches) put_v(out, x.units);
    batch last{0, 0, 1};
    for (auto& x : a.batches) {
        put_w(out, std::int64_t(x.number - last.behind(x.n)));
        last = x;
    }
}

template <class C> void body<C>::encode_erased(dunlin::state_writer& s) const {
    std::vector<std::pair<std::uint32_t, eraser const*>> order;
    for (auto& e : erasers_) order.emplace_back(s.index(e.slot), &e);
    std::sort(order.begin(), order.end());
    s.out.u(order.size());
    inserting_entries const inserting(authors_);
    for (auto& [index, e] : order) {
        s.out.u(index);
        for (auto list : {&e->obsolete, &e->fresh}) encode_erasures(s.out, free_entry(inserting.of(e->slot)), *list);
    }
}

template <class C> void body<C>::encode_erasures(encoder& out, free_entry next, std::vector<erasure> const& all) const {
    out.u(all.size());
    for (auto& x : all) put_v(out, std::uint64_t(x.units) << 2 | std::uint64_t(x.step + 1));
    author_runs owners;
    for (auto& x : all) owners.add(authors_[x.first.author].index);
    owners.write(out);
    for (auto& x : all) {
        put_w(out, std::int64_t(x.number - next.expected()));
        next.pass(x);
    }
    std::int64_t last = 0;
    for (auto& x : all) put_w(out, std::int64_t(x.first.n) - std::exchange(last, x.first.n));
}

} // namespace dunlin::sequence
