// Nodes: how the leaves and inner nodes of a tree are made, split, joined and checked. Only tree.cpp and body.cpp
// include this.
#pragma once
#include "../error.hpp"
#include "tree.hpp"

namespace dunlin::sequence {

/// Calls f(inner) for each inner node, parents before their children. f may delete the node.
template <class C> template <class F> void tree<C>::each_inner(F f) const {
    std::vector<inner*> left;
    if (root_ != first_ && root_) left.push_back(static_cast<inner*>(root_));
    while (!left.empty()) {
        auto one = left.back();
        left.pop_back();
        if (!one->above_leaves)
            for (std::uint32_t n = 0; n < one->count; ++n) left.push_back(static_cast<inner*>(one->children[n]));
        f(one);
    }
}

template <class C> void tree<C>::free_all() {
    each_inner([](inner* one) { delete one; });
    for (auto l : leaves_) {
        if (l) C::free(l->content.data(), l->content.size());
        delete l;
    }
}

template <class C> typename tree<C>::leaf* tree<C>::add_leaf(leaf* after) {
    auto l = std::make_unique<leaf>();
    l->number = std::uint32_t(leaves_.size());
    if (unused_.empty()) {
        leaves_.push_back(l.get());
    } else {
        l->number = unused_.back();
        unused_.pop_back();
        leaves_[l->number] = l.get();
    }
    l->previous = after;
    if (after) {
        l->next = after->next;
        after->next = l.get();
        (l->next ? l->next->previous : last_) = l.get();
    }
    return l.release();
}

// ---- nodes ----------------------------------------------------------------------------------------------------------

/// Returns how many spans stay in a leaf that is being split. If the leaf has too much content, may cut a span in two.
template <class C> std::uint32_t tree<C>::cut_of(leaf& l, bool at_end) {
    auto count = l.spans.size();
    if (l.content.size() <= C::leaf_pieces) return at_end ? count - 2 : count / 2;
    auto stay = l.held.units / 2;
    if (at_end) stay += l.held.units / 4;
    std::uint32_t index = 0, before = 0;
    while (before + l.spans[index].shown() <= stay) before += l.spans[index++].shown();
    if (before == stay && index > 0) return index;
    auto whole = l.spans[index];
    l.spans[index].length = stay - before;
    l.spans.insert(index + 1, whole.part(stay - before, whole.length - (stay - before)));
    return index + 1;
}

template <class C> void tree<C>::split(leaf& l, bool at_end) {
    rest();
    auto stay = cut_of(l, at_end);
    auto& q = *add_leaf(&l);
    q.spans.reserve(l.spans.size() - stay);
    q.spans.insert(0, l.spans.data() + stay, l.spans.size() - stay);
    l.spans.resize_down(stay);
    std::uint32_t units = 0;
    for (auto& s : l.spans) units += s.shown();
    auto keep = offset_of(l, units);
    q.content.insert(0, l.content.data() + keep, l.content.size() - keep);
    q.held = l.held.bytes ? C::measure(q.content.data(), q.content.size()) : extent{q.content.size(), 0, 0};
    l.content.resize_down(keep);
    if (at_end) l.content.trim();
    if (where_)
        for (auto& s : q.spans) where_->set(s.at(0), s.length, q.number);
    l.held -= q.held;
    if (l.parent)
        l.parent->put(l.slot, &l, l.held);
    else
        make_root(&l, l.held, true);
    insert_child(l.parent, l.slot + 1, &q, q.held);
}

template <class C> void tree<C>::make_root(node* child, extent const& held, bool above_leaves) {
    auto root = std::make_unique<inner>();
    root->above_leaves = above_leaves;
    root->count = 1;
    root->put(0, child, held);
    root_ = root.release();
}

template <class C> void tree<C>::insert_child(inner* p, std::uint32_t at, node* child, extent const& held) {
    for (auto n = p->count++; n > at; --n) p->put(n, p->children[n - 1], p->held(n - 1));
    p->put(at, child, held);
    if (p->count <= fanout) return;
    auto q = std::make_unique<inner>();
    q->above_leaves = p->above_leaves;
    auto stay = at == fanout ? fanout - 2 : fanout / 2;
    for (auto n = stay; n < p->count; ++n) q->put(n - stay, p->children[n], p->held(n));
    q->count = p->count - stay;
    p->count = stay;
    if (p->parent)
        p->parent->put(p->slot, p, p->held_by_all());
    else
        make_root(p, p->held_by_all(), false);
    auto all = q->held_by_all();
    insert_child(p->parent, p->slot + 1, q.release(), all);
}

template <class C> void tree<C>::remove_child(inner* p, std::uint32_t at) {
    --p->count;
    for (auto n = at; n < p->count; ++n) p->put(n, p->children[n + 1], p->held(n + 1));
    if (p->count == 0) { // p is not the root, because the root has at least two children
        remove_child(p->parent, p->slot);
        delete p;
        return;
    }
    while (root_ != first_ && static_cast<inner*>(root_)->count == 1) {
        auto old = static_cast<inner*>(root_);
        root_ = old->children[0];
        root_->parent = nullptr;
        root_->slot = 0;
        bool is_leaf = old->above_leaves;
        delete old;
        if (is_leaf) break;
    }
}

/// Removes a leaf without spans, unless it is the only one.
template <class C> void tree<C>::drop_leaf(leaf& l) {
    if (!l.parent) return;
    thaw(l);
    rest();
    (l.previous ? l.previous->next : first_) = l.next;
    (l.next ? l.next->previous : last_) = l.previous;
    // rest() moves the cursor to the first leaf. If that was `l`, this second call moves it to the new first leaf.
    rest();
    remove_child(l.parent, l.slot);
    leaves_[l.number] = nullptr;
    unused_.push_back(l.number);
    delete &l;
}

/// Merges a leaf that has few spans with the next leaf, if the result is small.
template <class C> void tree<C>::join_small(leaf& l) {
    if (!l.next) return;
    auto& q = *l.next;
    if (l.spans.size() + q.spans.size() > leaf_spans / 2 || l.content.size() + q.content.size() > C::leaf_pieces / 2)
        return;
    rest();
    if (where_)
        for (auto& s : q.spans) where_->set(s.at(0), s.length, l.number);
    age(l);
    auto moved = q.held, gone = extent();
    gone -= moved;
    raise(q, gone);
    raise(l, moved);
    l.held += moved;
    q.held = extent();
    l.content.insert(l.content.size(), q.content.data(), q.content.size());
    std::uint32_t from = 0;
    if (!l.spans.empty() && l.spans[l.spans.size() - 1].continues(q.spans[0])) {
        l.spans[l.spans.size() - 1].length += q.spans[0].length;
        from = 1;
    }
    l.spans.insert(l.spans.size(), q.spans.data() + from, q.spans.size() - from);
    drop_leaf(q);
}

// ---- old units ------------------------------------------------------------------------------------------------------

/// The recursive part of first_old: searches the spans or the children of a node, from index `from` on.
template <class C> template <class F>
typename tree<C>::place tree<C>::first_old_below(node& n, bool is_leaf, std::uint32_t from, F is_old) {
    count_step();
    if (n.is_young) return {};
    if (is_leaf) {
        auto& l = static_cast<leaf&>(n);
        for (auto k = from; k < l.spans.size(); ++k, count_step())
            if (is_old(l.spans[k].at(0))) return {&l, k, 0};
    } else {
        auto& p = static_cast<inner&>(n);
        for (auto k = from; k < p.count; ++k)
            if (auto found = first_old_below(*p.children[k], p.above_leaves, 0, is_old)) return found;
    }
    n.is_young = from == 0;
    return {};
}

template <class C> template <class F> typename tree<C>::place tree<C>::first_old(place const& from, F is_old) {
    if (!from || is_old(from.span().at(from.offset))) return from;
    auto found = first_old_below(*from.at, true, from.index + 1, is_old);
    for (node* n = from.at; !found && n->parent; n = n->parent)
        found = first_old_below(*n->parent, false, n->slot + 1, is_old);
    return found;
}

// ---- building, measuring, checking ----------------------------------------------------------------------------------

/// Makes a tree from its spans in document order. Their content must stay valid until the builder is destroyed.
template <class C> class tree<C>::builder {
    static constexpr std::uint32_t spans_max = leaf_spans * 7 / 8, pieces_max = C::leaf_pieces * 7 / 8;
    tree& to_;
    std::vector<span> spans_; // the spans collected for the leaf that is being filled
    piece const* content_ = nullptr;
    std::uint32_t pieces_ = 0;

    void end_leaf() {
        if (spans_.empty()) return;
        auto l = to_.last_;
        if (!l->spans.empty()) l = to_.last_ = to_.add_leaf(l);
        l->spans.reserve(std::uint32_t(spans_.size()));
        l->spans.insert(0, spans_.data(), std::uint32_t(spans_.size()));
        l->content.reserve(pieces_);
        if (pieces_) put_content(*l, 0, content_, pieces_);
        l->held = C::measure(l->content.data(), pieces_);
        to_.total_ += l->held;
        spans_.clear();
        pieces_ = 0;
    }

public:
    explicit builder(tree& to) : to_(to) {
        thaw(*to.last_);
        spans_.reserve(spans_max);
    }
    builder(builder const&) = delete;
    ~builder() {
        end_leaf();
        to_.build_nodes();
    }
    void add(span s, piece const* from, std::uint32_t pieces) {
        if (spans_.size() == spans_max) end_leaf();
        while (pieces_ + pieces > pieces_max) {
            auto now = C::cut(from, pieces, pieces_max - pieces_);
            if (now) {
                auto units = C::measure(from, now).units;
                add(s.part(0, units), from, now);
                s = s.part(units, s.length - units);
                from += now;
                pieces -= now;
            }
            end_leaf();
        }
        if (pieces_ == 0) content_ = from;
        pieces_ += pieces;
        spans_.push_back(s);
    }
};

template <class C> void tree<C>::build_nodes() {
    if (first_ == last_) return;
    std::vector<std::pair<node*, extent>> level;
    for (auto l = first_; l; l = l->next) level.emplace_back(l, l->held);
    for (bool above_leaves = true; level.size() > 1; above_leaves = false) {
        std::vector<std::pair<node*, extent>> above;
        for (auto& [child, held] : level) {
            if (above.empty() || static_cast<inner*>(above.back().first)->count >= fanout * 7 / 8) {
                above.emplace_back(new inner, extent());
                static_cast<inner*>(above.back().first)->above_leaves = above_leaves;
            }
            auto p = static_cast<inner*>(above.back().first);
            p->put(p->count++, child, held);
            above.back().second += held;
        }
        level = std::move(above);
    }
    root_ = level[0].first;
}

template <class C> std::shared_ptr<frozen_spans const> tree<C>::frozen(node& n, bool is_leaf) {
    if (n.frozen) return n.frozen;
    auto const copy = std::make_shared<frozen_spans>();
    if (is_leaf) {
        auto const& spans = static_cast<leaf const&>(n).spans;
        copy->spans.assign(spans.begin(), spans.end());
    } else {
        auto const& p = static_cast<inner const&>(n);
        copy->below.reserve(p.count);
        for (std::uint32_t k = 0; k < p.count; ++k)
            copy->heap_bytes += copy->below.emplace_back(frozen(*p.children[k], p.above_leaves))->heap_bytes;
    }
    copy->heap_bytes += sizeof(frozen_spans) + 56 + copy->spans.size() * sizeof(span);
    return n.frozen = copy;
}

template <class C> std::size_t tree<C>::heap_bytes() const {
    std::size_t bytes = leaves_.capacity() * sizeof(leaf*) + unused_.capacity() * sizeof(std::uint32_t);
    if (where_) bytes += sizeof(id_index) + where_->heap_bytes();
    for (auto l = first_; l; l = l->next)
        bytes += sizeof(leaf) + 8 + l->spans.heap_bytes() + l->content.heap_bytes() +
                 C::heap_bytes(l->content.data(), l->content.size());
    each_inner([&](inner*) { bytes += sizeof(inner) + 8; });
    return bytes;
}

template <class C> void tree<C>::check() const {
    flush();
    auto must = [](bool holds) { require(holds, "the tree of a sequence is damaged"); };
    extent all;
    leaf* previous = nullptr;
    for (auto l = first_; l; previous = l, l = l->next) {
        std::uint32_t units = 0, before = 0;
        for (std::uint32_t n = 0; n < l->spans.size(); ++n) {
            auto& s = l->spans[n];
            must(s.length > 0 && (n == 0 || !l->spans[n - 1].continues(s)));
            units += s.shown();
            if (n < index_) before += s.shown();
            if (where_) must(where_->find(s.at(0)) == l->number && where_->find(s.at(s.length - 1)) == l->number);
        }
        must(l->previous == previous && leaves_[l->number] == l && (l->next || last_ == l));
        must(l->spans.size() <= leaf_spans && l->content.size() <= C::leaf_pieces);
        must(l->held == C::measure(l->content.data(), l->content.size()) && l->held.units == units);
        must(!l->parent || (l->parent->children[l->slot] == l && l->parent->held(l->slot) == l->held));
        must(l->spans.size() > 0 || !l->parent);
        if (l == at_)
            must(index_ <= l->spans.size() && before_ == before && (start_ == unknown || start_ == all.units));
        if (l->next && l->parent) must(is_before({l, 0, 0}, {l->next, 0, 0}));
        all += l->held;
    }
    must(all == total_);
    each_inner([&](inner* p) {
        must(p->count > 0 && p->count <= fanout &&
             (p->parent ? p->parent->held(p->slot) == p->held_by_all() : p == root_));
    });
}

} // namespace dunlin::sequence
