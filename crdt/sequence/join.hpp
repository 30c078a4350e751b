// Join: merges another whole state into a body, as if its changes had come as deltas. Only body.cpp includes this.
//
// First, units that only the other state has are inserted like the units of a delta, each after its neighbours. Then
// the erases that only the other state has are applied. A body that has never held any unit of the sequence starts
// from a copy of the other state. So does a body that has data which the other state has freed (freed.hpp).
#pragma once
#include "body.hpp"
#include "state.hpp"

namespace dunlin::sequence {

template <class C> class body<C>::joiner {
    body& to_;
    body const& from_;
    version_vector const& mine_;
    writers const* table_;
    struct progress {
        std::uint32_t here; // the author's index in to_
        std::uint32_t next; // the author's first unit that is not integrated yet
        bool is_open = false;
    };
    std::vector<progress> authors_; // indexed like from_.authors_

    bool is_there(unit_id x) const { return x == edge || x.n < authors_[x.author].next; }
    unit_id here(unit_id x) const { return x == edge ? edge : unit_id{authors_[x.author].here, x.n}; }

    /// x is the right neighbour of a unit that is being copied from from_. Returns the id of x in to_. If to_ no longer
    /// has x, returns the first unit after x that to_ has, or `edge`. That unit can serve as the neighbour, because
    /// the author of the copied unit knew it too.
    unit_id right_of(unit_id x) const {
        for (auto at = x == edge ? place{} : from_.tree_.find(x); at; at = tree::next(at)) {
            auto id = at.span().at(at.offset);
            if (is_there(id) && to_.tree_.find(here(id))) return here(id);
        }
        return edge;
    }
    /// Integrates the next units of an author. If another unit must be integrated first, returns it; else `edge`.
    unit_id step(std::uint32_t author) {
        auto& p = authors_[author];
        auto& its = from_.authors_[author];
        auto& me = to_.authors_[p.here];
        auto at = from_.tree_.find({author, p.next});
        if (!at) { // the unit was erased, and all nodes know that
            me.end = std::max(me.end, ++p.next);
            return edge;
        }
        auto x = its.alone(author, p.next);
        auto i = its.find(p.next);
        for (auto need : {x.left, x.right})
            if (!is_there(need) && !authors_[need.author].is_open) return need;
        op o;
        o.kind = at.span().is_shown() ? op::inserts : op::inserts_erased;
        auto behind = i ? std::upper_bound(its.insertions.begin(), its.insertions.end(), p.next,
                                           [](auto n, auto& k) { return n < k.n; })
                        : its.insertions.begin();
        auto end = behind == its.insertions.end() ? its.end : behind->n;
        o.what = {{p.here, p.next}, std::min(at.span().length - at.offset, end - p.next)};
        o.follows = i && i->n != p.next && !me.insertions.empty() && me.end == p.next;
        o.left = here(x.left);
        o.right = right_of(x.right);
        o.under_right = x.under_right && o.right == here(x.right);
        if (o.kind == op::inserts) {
            auto before = from_.tree_.content_before(at);
            o.content = at.at->content.data() + before;
            o.pieces = C::pieces(o.content, at.at->content.size() - before, o.what.units);
        }
        me.end = p.next;
        to_.integrate(o, table_);
        p.next = me.end;
        return edge;
    }
    void integrate_all() {
        std::vector<unit_id> left; // a stack of goals: integrate each id and all earlier units of its author
        for (std::uint32_t a = 0; a < authors_.size(); ++a) {
            if (authors_[a].next >= from_.authors_[a].end) continue;
            left.push_back({a, from_.authors_[a].end - 1});
            while (!left.empty()) {
                auto& p = authors_[left.back().author];
                if (p.next > left.back().n) {
                    p.is_open = false;
                    left.pop_back();
                    continue;
                }
                p.is_open = true;
                auto first = step(left.back().author);
                if (first != edge) left.push_back(first);
            }
        }
    }

public:
    joiner(body& to, body const& from, version_vector const& mine, writers const* table)
        : to_(to), from_(from), mine_(mine), table_(table) {
        for (auto& a : from_.authors_) {
            auto here = to_.author_of(a.first);
            auto known = to_.units_seen(a, mine_);
            to_.authors_[here].end = known;
            authors_.push_back({here, known});
        }
    }
    void operator()() {
        std::vector<std::uint32_t> begin;
        for (auto& p : authors_) begin.push_back(p.next);
        integrate_all();
        for (std::uint32_t a = 0; a < authors_.size(); ++a) {
            auto& its = from_.authors_[a];
            for (std::size_t k = 0; k < its.batches.size(); ++k) {
                auto behind = k + 1 < its.batches.size() ? its.batches[k + 1].n : its.end;
                to_.authors_[authors_[a].here].add_later(its.batches[k], behind, begin[a]);
            }
        }
        for (auto& e : from_.erasers_)
            for (auto list : {&e.obsolete, &e.fresh})
                for (auto x : *list) {
                    if (x.number <= mine_[e.slot]) x.cut(mine_[e.slot]);
                    if (x.units == 0) continue;
                    x.first = here(x.first);
                    to_.erase_units({x.first, x.units});
                    to_.note_erased(e.slot, x);
                }
    }
};

template <class C> void body<C>::join(body const& other, join_context const& j) {
    require(!has_changed() && !other.has_changed(), "sequences are joined between two turns");
    is_typing_ = false;
    forget_encoded();
    auto const lost = loss_against(other, j.mine, j.theirs);
    if (authors_.empty() && lost == loss::nothing) return copy(other);
    if (other.loss_against(*this, j.theirs, j.mine) <= lost) return joiner(*this, other, j.mine, j.table)();
    auto const ours = std::exchange(*this, body());
    for (auto& a : ours.authors_) authors_.emplace_back().first = a.first;
    me_ = ours.me_;
    copy(other);
    joiner(*this, ours, j.theirs, j.table)();
}

/// Copies a state into a body without units. The authors that are here already keep their indices.
template <class C> void body<C>::copy(body const& other) {
    std::vector<std::uint32_t> indices;
    for (auto& a : other.authors_) indices.push_back(author_of(a.first));
    auto here = [&](unit_id x) { return x == edge ? edge : unit_id{indices[x.author], x.n}; };
    for (std::size_t k = 0; k < indices.size(); ++k)
        for (auto& i : (authors_[indices[k]] = other.authors_[k]).insertions)
            i = {i.n, here(i.left), here(i.right), i.under_right};
    has_collected_ = other.has_collected_;
    erasers_ = other.erasers_;
    for (auto& e : erasers_)
        for (auto list : {&e.obsolete, &e.fresh})
            for (auto& x : *list) x.first = here(x.first);
    std::vector<span> spans;
    for (auto& s : other.all_spans()) spans.emplace_back(here(s.at(0)), s.length, s.state(), s.leans());
    build(spans, other.all_content());
}

} // namespace dunlin::sequence
