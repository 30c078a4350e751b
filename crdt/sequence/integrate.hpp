// Integrate: finds the place in the sequence for a unit x from another node (Fugue). Only body.cpp includes this.
//
// The units form a tree, in which each unit hangs on its parent. Let L and R be the neighbours that an author saw when
// it inserted x. If R had been inserted directly behind L, x hangs on R and stands before R. Otherwise x hangs on L and
// stands behind L. Units that hang on the same side of the same unit are sorted by author. So the text that one author
// types at one place stays together.
//
// If L and R are also neighbours on this node, x goes between them. Otherwise all units in the gap between them were
// inserted concurrently with x. If the parent of a unit y in the gap is also in the gap, y is on the same side of x as
// its parent. If the parent is outside the gap:
//   y hangs on the same unit as x, at the same side     the order of the authors decides
//   y hangs on L, and x on R                            x comes later
//   y hangs on R, and x on L                            x comes first
//   y hangs on a unit left of L                         x comes first
// So the units that belong before x form a prefix of the gap, and a binary search finds the place of x. No code walks
// along the gap, however long it is. `tree::first_old` finds its end, and `ancestors` finds the highest ancestor of y
// in the gap.
#pragma once
#include "body.hpp"
#include "nodes.hpp"

namespace dunlin::sequence {

template <class C> std::uint32_t body<C>::author_of(dot first) {
    if (auto n = by_first_.find(authors_, first); n != none) return n;
    authors_.emplace_back().first = first;
    return std::uint32_t(authors_.size()) - 1;
}

template <class C> bool body<C>::is_less(std::uint32_t a, std::uint32_t b, writers const* table) const {
    auto x = authors_[a].first, y = authors_[b].first;
    if (x.slot() == y.slot() || !table) return x < y;
    return table->id(x.slot()) < table->id(y.slot());
}

/// Finds the first unit from `after` on that the author of x must have known, and makes it the right neighbour of x. A
/// malicious delta can name a right neighbour that stands on the left. Such a neighbour is ignored.
template <class C> typename body<C>::place body<C>::find_right(place const& after, insertion& x, op const& o) {
    auto named = x.right == edge || !after ? place{} : tree_.find(x.right);
    if (named && !tree::is_before(after, named)) named = {};
    auto known = first_known(after, named, o.covered);
    if (auto freed = o.delta ? first_freed(after, known ? known : named, *o.delta) : place{}) known = freed;
    if (named && !known) return named;
    x.right = known ? known.span().at(known.offset) : edge;
    x.under_right = false;
    return known;
}

/// Decides which units in a gap stand before the new unit x. A unit is on the same side of x as its parent, if the
/// parent is in the gap too.
template <class C> class body<C>::gap {
    body& of_;
    std::uint32_t author_;
    insertion const& x_;
    place left_, right_; // the units on both sides of the gap; null at the start or end of the sequence
    writers const* table_;

    bool has(unit_id u) const {
        of_.tree_.count_step();
        auto at = u == edge ? place{} : of_.tree_.find(u);
        return at && (!left_ || tree::is_before(left_, at)) && (!right_ || tree::is_before(at, right_));
    }
    bool is_author_before(unit_id u) const { return !of_.is_less(author_, u.author, table_); }

    /// u is an insertion that begins in the gap. Returns its highest ancestor that also begins in the gap.
    unit_id climb(unit_id u) {
        for (std::uint32_t n = 0; n < short_walk; ++n) {
            auto parent = ancestors::parent(of_.authors_, u);
            if (!has(parent)) return u;
            u = parent;
        }
        if (!of_.above_) of_.above_ = std::make_unique<ancestors>();
        return of_.above_->highest(of_.authors_, u, [this](unit_id y) { return has(y); });
    }
    /// True if u belongs before the new unit x. u must be in the gap, and its insertion must begin left of the gap.
    bool is_rest_before(unit_id u) const {
        auto first = of_.authors_[u.author].remembered(u.n).n;
        bool is_on_left = x_.left.author == u.author && x_.left.n >= first && x_.left.n < u.n;
        return is_on_left && (x_.under_right || is_author_before(u));
    }

public:
    gap(body& of, std::uint32_t author, insertion const& x, place left, place right, writers const* table)
        : of_(of), author_(author), x_(x), left_(left), right_(right), table_(table) {}

    bool is_before_new(unit_id u) {
        unit_id const first{u.author, of_.authors_[u.author].remembered(u.n).n};
        if (first != u && !has(first)) return is_rest_before(u);
        auto top = climb(first);
        auto y = of_.authors_[top.author].remembered(top.n);
        if (y.left == x_.left && y.right == x_.right) return is_author_before(top);
        if (has(y.holder())) return is_rest_before(y.holder());
        if (y.under_right) return x_.under_right;
        return y.left == x_.left && (x_.under_right || is_author_before(top));
    }
};

template <class C> typename body<C>::place body<C>::place_of(op const& o, insertion& x, writers const* table) {
    auto left = x.left == edge ? place{} : tree_.find(x.left);
    auto from = left ? place{left.at, left.index, left.offset + 1} : tree_.begin();
    auto after = tree::forward(from);
    if (after ? after.span().at(after.offset) == x.right : x.right == edge) return from;

    auto const right = find_right(after, x, o);
    if (after == right) return from;
    // The gap has the units between the two neighbours of x. Usually none of them has the same parent as x, and x goes
    // directly beside its parent. The first and the last unit of the gap are enough to detect this case.
    auto const end = right ? right : tree_.end();
    auto first = after.span().at(after.offset), last = tree::unit_before(end);
    if (authors_[first.author].alone(first.author, first.n).left != x.left) return from;
    if (x.under_right && authors_[last.author].alone(last.author, last.n).right != x.right) return end;

    gap between(*this, o.what.first.author, x, left, right, table);
    if (!between.is_before_new(first)) return from;
    if (between.is_before_new(last)) return end;
    return tree_.first_not([&](place const& p) {
        if (!tree::is_before(after, p)) return true;
        return (!right || tree::is_before(p, right)) && between.is_before_new(p.span().at(0));
    });
}

/// True if x directly follows the span of the cursor.
template <class C> bool body<C>::is_next(unit_id x) const {
    auto next = tree_.behind_cursor();
    return next ? next.span().at(0) == x : x == edge;
}

template <class C> void body<C>::integrate(op const& o, writers const* table) {
    auto id = o.what.first;
    auto& me = authors_[id.author];
    insertion x{id.n, o.left, o.right, o.under_right};
    bool follows = o.follows && !me.insertions.empty();
    if (follows && o.kind == op::inserts && o.pieces <= tree::chunk && is_next(me.insertions.back().right)) {
        auto size = C::measure(o.content, o.pieces);
        if (tree_.extend(tree::anywhere, id, o.content, o.pieces, size)) return void(me.end = id.n + o.what.units);
    }
    if (follows) x = {id.n, {id.author, id.n - 1}, me.insertions.back().right, false};
    // Replace a neighbour that does not exist yet by `edge`. Only a malicious delta names such a unit.
    for (auto one : {&x.left, &x.right})
        if (*one != edge && one->n >= authors_[one->author].end) *one = edge;
    if (x.right == edge) x.under_right = false;
    auto to = place_of(o, x, table);
    if (!follows) me.insertions.push_back(x);
    bool leans = tree::unit_before(to) == x.left;
    me.end = id.n + o.what.units;
    if (o.kind == op::inserts_erased)
        return tree_.insert(to, span(id, o.what.units, state::erased, leans), nullptr, 0, {});
    auto content = o.content;
    for (auto pieces = o.pieces; pieces;) {
        auto now = C::cut(content, pieces, tree::chunk);
        auto size = C::measure(content, now);
        tree_.insert(to, span(id, size.units, state::shown, leans), content, now, size);
        content += now;
        pieces -= now;
        id.n += size.units;
        leans = true;
        if (!pieces) break;
        to = tree_.find({id.author, id.n - 1});
        ++to.offset;
    }
}

/// Calls f(place, units) for the parts of a range that are still there. f may change them.
template <class C> template <class F> void body<C>::each_span(range r, F f) {
    for (auto id = r.first, end = unit_id{id.author, id.n + r.units}; id.n < end.n;) {
        auto at = tree_.find(id);
        auto units = at ? std::min(end.n - id.n, at.span().length - at.offset) : 1;
        if (at) f(at, units);
        id.n += units;
    }
}

template <class C> void body<C>::erase_units(range r) {
    if (erased_) erased_->push_back(r);
    each_span(r, [&](place const& at, std::uint32_t units) {
        if (at.span().is_shown()) tree_.erase(at, units, state::erased);
    });
}

} // namespace dunlin::sequence
