// Tree: stores the units of a sequence in document order, as a B+tree of spans (unit.hpp).
//
// An inner node has up to 32 children, and knows the amount of shown content below each child. A leaf has up to 64
// spans, and holds the content of the shown spans in one contiguous buffer.
//
// Each leaf stores its content in document order. So a span needs no pointer to its content, a leaf is read in one
// pass, and erased content is freed at once. The cursor remembers the leaf and the span of the last access, and by how
// much the counts of that leaf have changed. The nodes above are updated only when the cursor leaves the leaf. So
// typing costs a few comparisons and one small memmove.
//
// An insert first adds to the leaf, even beyond its limit, and splits the leaf afterwards. So a split only divides
// content that is already counted, and the totals above the leaf stay right.
// Cost    Every operation is O(log n), or O(1) at the place of the previous operation.
// Size    A span takes 12 bytes plus its content, both with a third of spare capacity. A leaf takes 110 bytes.
#pragma once
#include "buffer.hpp"
#include "id_index.hpp"
#include "unit.hpp"
#include <algorithm>
#include <array>
#include <memory>
#include <vector>

namespace dunlin::sequence {

/// An immutable copy of the spans below a node of a tree.
struct frozen_spans {
    std::vector<span> spans;                                // of a leaf
    std::vector<std::shared_ptr<frozen_spans const>> below; // of an inner node
    std::size_t heap_bytes = 0;                             // with all below

    template <class F> void each(F const& f) const {
        for (auto const& one : spans) f(one);
        for (auto const& one : below) one->each(f);
    }
};

template <class Content> class tree {
public:
    using piece = typename Content::piece;
    static constexpr std::uint32_t leaf_spans = 64, fanout = 32;
    /// The greatest number of pieces that one call may insert.
    static constexpr std::uint32_t chunk = Content::leaf_pieces / 4;

    struct inner;
    struct node {
        inner* parent = nullptr;
        std::uint32_t slot = 0; // index among the children of the parent
        bool is_young = false;  // first_old() has found no old unit below this node, and skips it until age() is called
        std::shared_ptr<frozen_spans const> frozen; // until a span below this node changes
    };
    struct leaf : node {
        leaf* previous = nullptr;
        leaf* next = nullptr;
        std::uint32_t number = 0; // index in leaves_
        extent held;
        buffer<span> spans;
        buffer<piece> content;
    };
    /// A place between two units: behind the first `offset` units of a span.
    struct place {
        leaf* at;
        std::uint32_t index, offset;

        explicit operator bool() const { return at != nullptr; }
        sequence::span const& span() const { return at->spans[index]; }
        bool operator==(place const&) const = default;
    };

    tree();
    ~tree();
    tree(tree&& other) noexcept;
    tree& operator=(tree&& other) noexcept;

    extent const& total() const { return total_; }
    leaf const* first() const { return first_; }

    /// The place behind the shown unit before `position`; the start if `position` is 0. Moves the cursor.
    place behind(std::uint32_t position) const;
    /// The place before the shown unit at `position`. Moves the cursor.
    place before(std::uint32_t position) const {
        auto p = behind(position + 1);
        --p.offset;
        return p;
    }
    /// The place before this unit. Null if the unit is not in the tree.
    place find(unit_id id) const;
    /// The beginning of the next span. Null if p is in the last span.
    static place next(place p) {
        if (p.index + 1 < p.at->spans.size()) return {p.at, p.index + 1, 0};
        return {p.at->next, 0, 0};
    }
    place begin() const { return {first_, 0, 0}; }
    place end() const {
        auto n = last_->spans.size();
        return n ? place{last_, n - 1, last_->spans[n - 1].length} : place{last_, 0, 0};
    }
    /// The unit before a place, or `edge`.
    static unit_id unit_before(place const& p) {
        if (p.offset) return p.span().at(p.offset - 1);
        auto l = p.index ? p.at : p.at->previous;
        if (!l) return edge;
        auto& s = l->spans[p.index ? p.index - 1 : l->spans.size() - 1];
        return s.at(s.length - 1);
    }
    /// The beginning of the span that follows the cursor's span. Null at the end.
    place behind_cursor() const { return next({at_, index_, 0}); }
    /// If p is at the end of a span, returns the start of the next span (null after the last one). Otherwise returns p.
    static place forward(place p) { return p.at->spans.empty() ? place{} : p.offset < p.span().length ? p : next(p); }
    /// True if a is before b. Both are places before a unit.
    static bool is_before(place const& a, place const& b);
    /// Binary search: the first span for which `is_before(place)` is false, or null if there is none. The predicate
    /// must be true for all spans before that span, and false for all spans behind it.
    template <class F> place first_not(F is_before) const {
        auto first_leaf = [](node* n, bool is_leaf) {
            while (!is_leaf) {
                auto p = static_cast<inner*>(n);
                is_leaf = p->above_leaves;
                n = p->children[0];
            }
            return static_cast<leaf*>(n);
        };
        auto at = root_;
        for (bool is_leaf = root_ == first_; !is_leaf;) {
            auto p = static_cast<inner*>(at);
            is_leaf = p->above_leaves;
            std::uint32_t low = 0, high = p->count;
            while (low + 1 < high) {
                auto middle = (low + high) / 2;
                (is_before(place{first_leaf(p->children[middle], is_leaf), 0, 0}) ? low : high) = middle;
            }
            at = p->children[low];
        }
        auto l = static_cast<leaf*>(at);
        std::uint32_t low = 0, high = l->spans.size();
        while (low < high) {
            auto middle = (low + high) / 2;
            if (is_before(place{l, middle, 0}))
                low = middle + 1;
            else
                high = middle;
        }
        return low < l->spans.size() ? place{l, low, 0} : place{l->next, 0, 0};
    }
    /// Finds the first span from `from` on whose first unit is old, that is, satisfies `is_old(id)`. Null if there is
    /// none. Nodes without an old unit are marked, and later calls skip them. So a unit must not be old when it is
    /// inserted, and when a unit becomes old you must call `age`, which clears the marks above its leaf.
    template <class F> place first_old(place const& from, F is_old); // nodes.hpp
    static void age(leaf& l) {
        for (node* n = &l; n; n = n->parent) n->is_young = false;
    }
    /// The number of pieces that the leaf of p holds before p.
    static std::uint32_t content_before(place const& p) {
        std::uint32_t units = p.span().is_shown() ? p.offset : 0;
        for (std::uint32_t n = 0; n < p.index; ++n) units += p.at->spans[n].shown();
        return offset_of(*p.at, units);
    }
    /// How much is shown before this place.
    extent shown_before(place const& p) const;
    /// Converts an offset in UTF-8 or UTF-16 to the position of a shown unit. An offset inside a unit gives that unit.
    enum class measured_in { utf8, utf16 };
    std::uint32_t position_of(std::uint32_t offset, measured_in in) const;
    extent extent_before(std::uint32_t position) const { return shown_before(behind(position)); }
    /// Calls f(pieces, count) for the content of these units, once for each leaf. The content is not copied.
    template <class F> void read(std::uint32_t position, std::uint32_t units, F f) const {
        if (units == 0) return;
        leaf const* l = behind(position + 1).at;
        for (auto from = position - start_; units; l = l->next, from = 0) {
            auto now = std::min(units, l->held.units - from);
            auto begin = offset_of(*l, from), end = offset_of(*l, from + now);
            if (now) f(static_cast<piece const*>(l->content.data() + begin), end - begin);
            units -= now;
        }
    }

    /// Calls f(leaf) for the leaves that show something. It skips whole nodes of markers.
    template <class F> void each_with_content(F const& f) const {
        flush();
        each_with_content(*root_, root_ == first_, f);
    }
    /// A copy of all spans. It shares the nodes that have not changed with the copy before.
    std::shared_ptr<frozen_spans const> frozen() const { return frozen(*root_, root_ == first_); }

    /// Moves the content of the leaves with these units to new memory. The result owns the old memory.
    std::shared_ptr<void const> relocate(std::uint32_t position, std::uint32_t units) {
        struct old_buffers : std::vector<buffer<piece>> {
            ~old_buffers() {
                for (auto& one : *this) Content::free(one.data(), one.size());
            }
        };
        auto const old = std::make_shared<old_buffers>();
        auto* l = units ? behind(position + 1).at : nullptr;
        for (auto first = start_; l && first < position + units; first += l->held.units, l = l->next) {
            auto const& content = old->emplace_back(std::move(l->content));
            put_content(*l, 0, content.data(), content.size());
        }
        return old;
    }

    /// Inserts units, and their content if they are shown (at most `chunk` pieces). Moves the cursor to them.
    void insert(place const& to, span const& fresh, piece const* from, std::uint32_t pieces, extent const& size);
    static constexpr std::uint32_t anywhere = ~std::uint32_t(0);
    /// `extend` is the fast path for typing. If the id before `fresh` is the last unit of the cursor's span, it appends
    /// the new units to that span and returns true. The caller must know that no unit belongs in between. `position` is
    /// the position that the new units must get, or `anywhere`.
    bool extend(std::uint32_t position, unit_id fresh, piece const* from, std::uint32_t pieces, extent const& size) {
        if (index_ >= at_->spans.size() || at_->content.size() + pieces > Content::leaf_pieces) return false;
        auto& s = at_->spans[index_];
        if (!s.is_shown() || s.author() != fresh.author || s.n + s.length != fresh.n) return false;
        if (position != anywhere && (start_ == unknown || start_ + before_ + s.length != position)) return false;
        put_content(*at_, offset_of(*at_, before_ + s.length), from, pieces);
        s.length += size.units;
        thaw(*at_);
        at_->held += size;
        pending_ += size;
        total_ += size;
        if (where_) where_->set(fresh, size.units, at_->number);
        return true;
    }
    /// Changes the state of `units` units of one span. They lose their content, which is appended to `copy`, if given.
    void erase(place const& from, std::uint32_t units, state s, buffer<piece>* copy = nullptr);
    /// Shows erased units of one span again.
    void show(place const& from, std::uint32_t units, piece const* content, std::uint32_t pieces);
    /// Removes units of one span for good.
    void remove(place const& from, std::uint32_t units);
    /// These read and replace the content of the shown unit at `position`. Only for content with one piece per unit.
    piece const& operator[](std::uint32_t position) const {
        auto p = before(position);
        return at_->content[before_ + p.offset];
    }
    void write(place const& at, piece const& now) {
        auto& one = at.at->content[content_before(at)];
        Content::free(&one, 1);
        one = now;
        Content::keep(&one, 1);
    }

    /// Records whether the unit behind `p` was inserted directly behind the unit before `p`.
    static void lean(place const& p, bool it_does) {
        if (p && p.offset == 0) p.at->spans[p.index].leans(it_does);
    }

    class builder; // nodes.hpp

    std::size_t heap_bytes() const;
    /// For tests: aborts if the tree is inconsistent.
    void check() const;
    /// For tests: the number of units, spans and nodes that the searches for neighbours have visited.
    std::uint32_t steps() const { return steps_; }
    void count_step() const { ++steps_; }

private:
    static constexpr std::uint32_t unknown = ~std::uint32_t(0);

    leaf* add_leaf(leaf* after);
    void enter(place const& p) const {
        if (p.at != at_ || p.index != index_) move_to(p);
    }
    void move_to(place const& p) const;
    void rest() const;
    void flush() const;
    void hide(place const& from, std::uint32_t units, buffer<piece>* copy = nullptr);
    void grow(extent const& by);
    void shrink(extent const& by);
    static void raise(node const& from, extent const& by);
    void fit(leaf& l);
    void split(leaf& l, bool at_end);
    std::uint32_t cut_of(leaf& l, bool at_end);
    void insert_child(inner* p, std::uint32_t at, node* child, extent const& held);
    void build_nodes();
    void make_root(node* child, extent const& held, bool above_leaves);
    void remove_child(inner* p, std::uint32_t at);
    void drop_leaf(leaf& l);
    void join_small(leaf& l);
    void rewrite(leaf& l, place const& from, std::uint32_t units, span middle);
    void index_all() const;
    template <class F> place first_old_below(node& n, bool is_leaf, std::uint32_t from, F is_old);
    template <class F> void each_inner(F f) const;
    template <class F> static void each_with_content(node const& n, bool is_leaf, F const& f) {
        if (is_leaf) return f(static_cast<leaf const&>(n));
        auto const& p = static_cast<inner const&>(n);
        for (std::uint32_t k = 0; k < p.count; ++k)
            if (p.units[k]) each_with_content(*p.children[k], p.above_leaves, f);
    }
    static std::shared_ptr<frozen_spans const> frozen(node& n, bool is_leaf);
    /// Call it for each leaf whose spans change. A node has no frozen copy unless all nodes below it have one.
    static void thaw(leaf& l) {
        if (l.frozen) [[unlikely]]
            forget_frozen(l);
    }
    [[gnu::noinline]] static void forget_frozen(leaf& l) {
        for (node* n = &l; n && n->frozen; n = n->parent) n->frozen.reset();
    }
    void free_all();
    static void put_content(leaf& l, std::uint32_t at, piece const* from, std::uint32_t pieces) {
        l.content.insert(at, from, pieces);
        Content::keep(l.content.data() + at, pieces);
    }
    static std::uint32_t offset_of(leaf const& l, std::uint32_t units) {
        return l.held.bytes ? Content::pieces(l.content.data(), l.content.size(), units) : units;
    }

    node* root_ = nullptr; // an inner node if there is more than one leaf
    leaf* first_ = nullptr;
    leaf* last_ = nullptr;
    extent total_;
    mutable std::uint32_t steps_ = 0;
    // The cursor. at_ is its leaf, and start_ counts the shown units before that leaf. index_ is a span of the leaf,
    // and before_ counts the shown units of the leaf before that span. Reading also moves the cursor.
    mutable leaf* at_ = nullptr;
    mutable std::uint32_t start_ = 0, index_ = 0, before_ = 0;
    mutable extent pending_; // changes in at_ that are not yet counted in the nodes above it
    std::vector<leaf*> leaves_;
    std::vector<std::uint32_t> unused_;       // free indices in leaves_
    mutable std::unique_ptr<id_index> where_; // finds the leaf of a unit; made when it is first needed
};

template <class Content> struct tree<Content>::inner : node {
    bool above_leaves = true;
    std::uint32_t count = 0;
    // The arrays have room for one extra child, because a node is split only after it has become too large.
    std::array<std::uint32_t, fanout + 1> units, bytes, wide;
    std::array<node*, fanout + 1> children;

    void put(std::uint32_t at, node* child, extent const& held) {
        children[at] = child;
        units[at] = held.units;
        bytes[at] = held.bytes;
        wide[at] = held.wide;
        child->parent = this;
        child->slot = at;
    }
    extent held(std::uint32_t at) const { return {units[at], bytes[at], wide[at]}; }
    extent held_by_all() const {
        extent all;
        for (std::uint32_t n = 0; n < count; ++n) all += held(n);
        return all;
    }
};

} // namespace dunlin::sequence
