#include "tree.hpp"
#include "cell.hpp"
#include "nodes.hpp"

namespace dunlin::sequence {

template <class C> tree<C>::tree() { at_ = first_ = last_ = add_leaf(nullptr), root_ = first_; }

template <class C> tree<C>::~tree() { free_all(); }

template <class C> tree<C>::tree(tree&& other) noexcept
    : root_(std::exchange(other.root_, nullptr)), first_(std::exchange(other.first_, nullptr)),
      last_(std::exchange(other.last_, nullptr)), total_(other.total_), at_(other.at_), start_(other.start_),
      index_(other.index_), before_(other.before_), pending_(other.pending_), leaves_(std::move(other.leaves_)),
      unused_(std::move(other.unused_)), where_(std::move(other.where_)) {
    other.leaves_.clear();
}

template <class C> tree<C>& tree<C>::operator=(tree&& other) noexcept {
    if (this == &other) return *this;
    this->~tree();
    return *new (this) tree(std::move(other));
}

// ---- cursor ---------------------------------------------------------------------------------------------------------

template <class C> void tree<C>::raise(node const& from, extent const& by) {
    auto slot = from.slot;
    for (auto p = from.parent; p; slot = p->slot, p = p->parent) {
        p->units[slot] += by.units;
        if (by.bytes | by.wide) {
            p->bytes[slot] += by.bytes;
            p->wide[slot] += by.wide;
        }
    }
}

template <class C> void tree<C>::flush() const {
    if (pending_ == extent()) return;
    raise(*at_, pending_);
    pending_ = extent();
}

template <class C> void tree<C>::rest() const {
    flush();
    at_ = first_;
    start_ = index_ = before_ = 0;
}

template <class C> void tree<C>::grow(extent const& by) {
    at_->held += by;
    pending_ += by;
    total_ += by;
}

template <class C> void tree<C>::shrink(extent const& by) {
    at_->held -= by;
    pending_ -= by;
    total_ -= by;
}

template <class C> void tree<C>::move_to(place const& p) const {
    if (p.at != at_) {
        flush();
        at_ = p.at;
        start_ = p.at == first_ ? 0 : unknown;
        index_ = before_ = 0;
    }
    auto spans = at_->spans.data();
    if (p.index < index_ / 2) index_ = before_ = 0;
    while (index_ < p.index) before_ += spans[index_++].shown();
    while (index_ > p.index) before_ -= spans[--index_].shown();
}

template <class C> typename tree<C>::place tree<C>::behind(std::uint32_t position) const {
    if (position == 0) {
        if (at_ != first_) rest();
        index_ = before_ = 0;
        return {first_, 0, 0};
    }
    if (start_ == unknown || position <= start_ || position - start_ > at_->held.units) {
        flush();
        std::uint32_t start = 0;
        auto below = root_;
        for (bool is_leaf = root_ == first_; !is_leaf;) {
            auto p = static_cast<inner*>(below);
            std::uint32_t n = 0;
            while (start + p->units[n] < position) start += p->units[n++];
            below = p->children[n];
            is_leaf = p->above_leaves;
        }
        at_ = static_cast<leaf*>(below);
        start_ = start;
        index_ = before_ = 0;
    }
    auto spans = at_->spans.data();
    auto in_leaf = position - start_;
    auto index = index_, before = before_;
    while (in_leaf <= before) before -= spans[--index].shown();
    for (std::uint32_t end; (end = before + spans[index].shown()) < in_leaf; ++index) before = end;
    index_ = index;
    before_ = before;
    return {at_, index, in_leaf - before};
}

// ---- changes --------------------------------------------------------------------------------------------------------

/// Replaces units of one span by `middle`, which may be empty. Merges neighbouring spans whose ids are consecutive. The
/// cursor must be at the span of `from`. Afterwards it is at the first span that was touched.
template <class C> void tree<C>::rewrite(leaf& l, place const& from, std::uint32_t units, span middle) {
    thaw(l);
    auto spans = l.spans.data();
    auto first = from.index, behind = first + 1;
    bool at_end = from.offset && from.offset + units == spans[first].length;
    // Fast path for backspace: the units at the end of this span become the start of the next span.
    if (at_end && middle.length && behind < l.spans.size() && middle.continues(spans[behind])) {
        spans[first].length -= units;
        spans[behind].n -= units;
        spans[behind].length += units;
        spans[behind].leans(true);
        return;
    }
    std::array<span, 5> fresh;
    std::uint32_t n = 0;
    auto put = [&](span const& s) {
        if (s.length == 0) return;
        if (n && fresh[n - 1].continues(s))
            fresh[n - 1].length += s.length;
        else
            fresh[n++] = s;
    };
    auto old = spans[first];
    if (first > 0) {
        put(spans[--first]);
        before_ -= spans[first].shown();
        index_ = first;
    }
    put(old.part(0, from.offset));
    put(middle);
    auto rest = old.part(from.offset + units, old.length - from.offset - units);
    if (middle.length == 0) rest.leans(false);
    put(rest);
    if (behind < l.spans.size()) {
        auto next = spans[behind++];
        if (middle.length + rest.length == 0) next.leans(false);
        put(next);
    }
    auto was = behind - first;
    if (n > was)
        l.spans.open(behind, n - was);
    else if (n < was)
        l.spans.erase(first + n, was - n);
    std::copy_n(fresh.begin(), n, l.spans.data() + first);
}

template <class C>
void tree<C>::insert(place const& to, span const& fresh, piece const* from, std::uint32_t pieces, extent const& size) {
    enter(to);
    auto& l = *at_;
    thaw(l);
    auto index = to.index;
    if (fresh.is_shown()) {
        auto units = before_ + (l.spans.empty() || !to.span().is_shown() ? 0 : to.offset);
        put_content(l, offset_of(l, units), from, pieces);
        grow(size);
    }
    if (to.offset == 0 && index > 0 && l.spans[index - 1].continues(fresh)) {
        auto& s = l.spans[--index];
        index_ = index;
        before_ -= s.shown();
        s.length += fresh.length;
    } else if (l.spans.empty()) {
        l.spans.push_back(fresh);
    } else if (auto& s = l.spans[index]; to.offset == s.length && s.continues(fresh)) {
        s.length += fresh.length;
    } else if (to.offset == 0) {
        l.spans.insert(index, fresh);
    } else {
        before_ += s.is_shown() ? to.offset : 0;
        index_ = ++index;
        auto rest = s.part(to.offset, s.length - to.offset);
        s.length = to.offset;
        auto at = l.spans.open(index, rest.length ? 2 : 1);
        at[0] = fresh;
        if (rest.length) at[1] = rest;
    }
    bool is_last = index + 1 == l.spans.size();
    if (!is_last)
        l.spans[index + 1].leans(false);
    else if (l.next)
        l.next->spans[0].leans(false);
    if (where_) where_->set(fresh.at(0), fresh.length, l.number);
    if (l.spans.size() > leaf_spans || l.content.size() > C::leaf_pieces) split(l, is_last && !l.next);
}

/// Frees the content of units, if they have any.
template <class C> void tree<C>::hide(place const& from, std::uint32_t units, buffer<piece>* copy) {
    enter(from);
    if (!from.span().is_shown()) return;
    auto& l = *at_;
    auto begin = offset_of(l, before_ + from.offset);
    auto pieces = l.held.bytes ? C::pieces(l.content.data() + begin, l.content.size() - begin, units) : units;
    shrink(l.held.bytes ? C::measure(l.content.data() + begin, pieces) : extent{units, 0, 0});
    if (copy) // `copy` now owns the content
        copy->insert(copy->size(), l.content.data() + begin, pieces);
    else
        C::free(l.content.data() + begin, pieces);
    l.content.erase(begin, pieces);
    l.content.trim();
}

template <class C> void tree<C>::erase(place const& from, std::uint32_t units, state s, buffer<piece>* copy) {
    hide(from, units, copy);
    auto& l = *at_;
    rewrite(l, from, units, from.span().part(from.offset, units).in(s));
    fit(l);
}

template <class C>
void tree<C>::show(place const& from, std::uint32_t units, piece const* content, std::uint32_t pieces) {
    enter(from);
    auto& l = *at_;
    put_content(l, offset_of(l, before_), content, pieces);
    grow(C::measure(content, pieces));
    rewrite(l, from, units, from.span().part(from.offset, units).in(state::shown));
    fit(l);
}

template <class C> void tree<C>::remove(place const& from, std::uint32_t units) {
    hide(from, units);
    auto& l = *at_;
    rewrite(l, from, units, from.span().part(0, 0));
    fit(l);
}

/// Splits a leaf that has grown too large; joins or removes one that has become small.
template <class C> void tree<C>::fit(leaf& l) {
    if (l.spans.size() > leaf_spans || l.content.size() > C::leaf_pieces)
        split(l, false);
    else if (l.spans.empty())
        drop_leaf(l);
    else if (l.spans.size() < leaf_spans / 8)
        join_small(l);
}

// ---- places ---------------------------------------------------------------------------------------------------------

template <class C> void tree<C>::index_all() const {
    where_ = std::make_unique<id_index>();
    for (auto l = first_; l; l = l->next)
        for (auto& s : l->spans) where_->set(s.at(0), s.length, l->number);
}

template <class C> typename tree<C>::place tree<C>::find(unit_id id) const {
    if (index_ < at_->spans.size() && at_->spans[index_].has(id)) return {at_, index_, id.n - at_->spans[index_].n};
    auto l = first_;
    if (root_ != first_) {
        if (!where_) index_all();
        auto number = where_->find(id);
        l = number < leaves_.size() ? leaves_[number] : nullptr;
        if (!l) return {};
    }
    for (std::uint32_t n = 0; n < l->spans.size(); ++n)
        if (l->spans[n].has(id)) return {l, n, id.n - l->spans[n].n};
    return {};
}

template <class C> bool tree<C>::is_before(place const& a, place const& b) {
    if (a.at == b.at) return a.index != b.index ? a.index < b.index : a.offset < b.offset;
    node const *x = a.at, *y = b.at;
    for (; x->parent != y->parent; x = x->parent, y = y->parent) {}
    return x->slot < y->slot;
}

template <class C> extent tree<C>::shown_before(place const& p) const {
    flush();
    extent all;
    auto& l = *p.at;
    if (!l.spans.empty()) {
        for (std::uint32_t n = 0; n < p.index; ++n) all.units += l.spans[n].shown();
        if (p.span().is_shown()) all.units += p.offset;
        if (l.held.bytes) all = C::measure(l.content.data(), offset_of(l, all.units));
    }
    auto slot = l.slot;
    for (auto up = l.parent; up; slot = up->slot, up = up->parent)
        for (std::uint32_t n = 0; n < slot; ++n) all += up->held(n);
    return all;
}

template <class C> std::uint32_t tree<C>::position_of(std::uint32_t offset, measured_in in) const {
    auto size = [&](extent const& x) { return in == measured_in::utf8 ? x.utf8() : x.utf16(); };
    if (size(total_) == total_.units) return offset;
    if (offset >= size(total_)) return total_.units;
    flush();
    extent before;
    node* below = root_;
    for (bool is_leaf = root_ == first_; !is_leaf;) {
        auto p = static_cast<inner*>(below);
        std::uint32_t n = 0;
        for (auto with = before; size(with += p->held(n)) <= offset; ++n) before = with;
        below = p->children[n];
        is_leaf = p->above_leaves;
    }
    auto& l = *static_cast<leaf*>(below);
    std::uint32_t low = 0, high = l.held.units; // the answer is the last unit that begins at the offset or before
    while (high - low > 1) {
        auto middle = (low + high) / 2;
        auto with = before;
        with += C::measure(l.content.data(), offset_of(l, middle));
        (size(with) <= offset ? low : high) = middle;
    }
    return before.units + low;
}

template class tree<code_points>;
template class tree<cells>;

} // namespace dunlin::sequence
