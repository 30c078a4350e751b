#include "body.hpp"
#include "../error.hpp"
#include "delta.hpp"
#include "delta_reader.hpp"
#include "freed.hpp"
#include "history.hpp"
#include "integrate.hpp"
#include "join.hpp"
#include "state.hpp"
#include "state_reader.hpp"

namespace dunlin::sequence {

template <class C> void body<C>::turn::clear() {
    begin = none;
    was_cleared = has_given_ids = false;
    auto const clear_pieces = [](buffer<piece>& b) {
        C::free(b.data(), b.size());
        b.resize_down(0);
        if (b.heap_bytes() > 1024) b.trim();
    };
    auto const clear_ranges = [](std::vector<range>& r) {
        r.clear();
        if (r.capacity() > 64) r.shrink_to_fit();
    };
    // Not loops, which would cost each keystroke some dozens of instructions.
    clear_pieces(typed);
    clear_pieces(removed);
    clear_ranges(erased);
    clear_ranges(gone);
    clear_ranges(holes);
}

// ---- local changes --------------------------------------------------------------------------------------------------

template <class C> void body<C>::begin_turn() {
    if (!turn_) turn_ = std::make_unique<turn>();
    if (turn_->begin != none) return;
    if (me_ == none || authors_[me_].end >= units_max) {
        me_ = std::uint32_t(authors_.size());
        authors_.emplace_back();
    }
    turn_->begin = authors_[me_].end;
    turn_->insertions = std::uint32_t(authors_[me_].insertions.size());
}

template <class C> void body<C>::insert(std::uint32_t position, piece const* from, std::size_t pieces) {
    if (position > size()) throw_out_of_bound("sequence: there is no such position");
    if (pieces > units_max - size()) throw_out_of_bound("sequence: at most 2^30 units");
    if (pieces == 0) return;
    if (!turn_ || turn_->begin == none) begin_turn();
    for (auto left = std::uint32_t(pieces); left;) {
        auto now = C::cut(from, left, tree::chunk);
        position += insert_some(position, from, now);
        from += now;
        left -= now;
    }
}

template <class C> void body<C>::note_typed(piece const* from, std::uint32_t pieces) {
    auto& all = turn_->typed;
    all.insert(all.size(), from, pieces);
    C::keep(all.data() + all.size() - pieces, pieces);
}

template <class C> std::uint32_t body<C>::insert_some(std::uint32_t position, piece const* from, std::uint32_t pieces) {
    auto& me = authors_[me_];
    auto size = C::measure(from, pieces);
    if (is_typing_ && tree_.extend(position, {me_, me.end}, from, pieces, size)) {
        note_typed(from, pieces);
        me.end += size.units;
        return size.units;
    }
    auto to = tree_.behind(position);
    auto after = tree::forward(to);
    auto left = position ? to.span().at(to.offset - 1) : edge;
    auto right = after ? after.span().at(after.offset) : edge;
    bool follows = left == unit_id{me_, me.end - 1} && !me.insertions.empty() && me.insertions.back().right == right;
    if (!follows) me.insertions.push_back({me.end, left, right, after && (after.offset || after.span().leans())});
    tree_.insert(to, span({me_, me.end}, size.units, state::shown, true), from, pieces, size);
    note_typed(from, pieces);
    me.end += size.units;
    is_typing_ = true;
    return size.units;
}

template <class C> void body<C>::erase(std::uint32_t position, std::uint32_t units) {
    if (position > size() || units > size() - position) throw_out_of_bound("sequence: there are not so many units");
    if (units == 0) return;
    if (!turn_) turn_ = std::make_unique<turn>();
    is_typing_ = false;
    while (units) {
        auto from = tree_.before(position);
        auto now = std::min(units, from.span().length - from.offset);
        turn_->erased.push_back({from.span().at(from.offset), now});
        tree_.erase(from, now, state::erased, &turn_->removed);
        units -= now;
    }
    turn_->was_cleared |= size() == 0;
}

template <class C> void body<C>::rollback() {
    if (!turn_) return;
    is_typing_ = false;
    auto content = turn_->removed.data();
    auto left = turn_->removed.size();
    for (auto& r : turn_->erased)
        for (std::uint32_t done = 0; done < r.units;) {
            auto at = tree_.find({r.first.author, r.first.n + done});
            auto now = std::min(r.units - done, at.span().length - at.offset);
            auto pieces = C::cut(content, C::pieces(content, left, now), tree::chunk);
            now = C::measure(content, pieces).units;
            tree_.show(at, now, content, pieces);
            content += pieces;
            left -= pieces;
            done += now;
        }
    if (turn_->begin != none) {
        auto& me = authors_[me_];
        while (me.end > turn_->begin) {
            auto at = tree_.find({me_, me.end - 1});
            auto now = std::min(me.end - turn_->begin, at.offset + 1);
            tree_.remove({at.at, at.index, at.offset + 1 - now}, now);
            me.end -= now;
        }
        auto first = me.insertions.begin() + turn_->insertions;
        // The insertion that is undone may stand between a unit and one that was inserted directly after that unit.
        // These two become neighbours again. The flag span::leans of the second one records this, so set it again.
        for (auto& i : std::vector<insertion>(first, me.insertions.end()))
            if (i.under_right) tree::lean(tree_.find(i.right), true);
        me.insertions.erase(first, me.insertions.end());
    }
    turn_->clear();
}

// ---- anchors --------------------------------------------------------------------------------------------------------

template <class C> typename body<C>::anchor body<C>::hold(std::uint32_t position, bool behind_left) const {
    if (position > size()) throw_out_of_bound("sequence: there is no such position");
    if (position == (behind_left ? 0 : size())) return {edge, behind_left};
    auto at = tree_.before(behind_left ? position - 1 : position);
    return {at.span().at(at.offset), behind_left};
}

template <class C> std::optional<std::uint32_t> body<C>::position(anchor const& a) const {
    if (a.beside == edge) return a.is_behind ? 0 : size();
    auto at = tree_.find(a.beside);
    if (!at) return {};
    return tree_.shown_before(at).units + (a.is_behind && at.span().is_shown());
}

template <class C> std::optional<unit_id> body<C>::find(dot author, std::uint32_t n) const {
    auto k = author ? by_first_.find(authors_, author) : me_;
    if (k == none || authors_[k].first != author || n >= authors_[k].end) return {};
    return unit_id{k, n};
}

template <class C> version body<C>::seen() const {
    keep_new_ids();
    std::vector<dot> first_entries;
    for (auto& a : authors_) first_entries.push_back(a.first);
    version v(std::move(first_entries));
    for (auto leaf = tree_.first(); leaf; leaf = leaf->next)
        for (auto& s : leaf->spans)
            if (s.is_shown()) v.append({s.author(), s.n, s.length});
    return v;
}

// ---- the rest -------------------------------------------------------------------------------------------------------

template <class C> eraser& body<C>::eraser_of(std::uint32_t slot) {
    auto at = std::lower_bound(erasers_.begin(), erasers_.end(), slot, [](auto& e, auto s) { return e.slot < s; });
    return at != erasers_.end() && at->slot == slot ? *at : *erasers_.insert(at, eraser{slot});
}

template <class C> void body<C>::note_erased(std::uint32_t slot, erasure const& x) {
    auto& all = eraser_of(slot).fresh;
    all.push_back(x);
    // Merges as far as possible, so that deltas and a join of states give the same list.
    while (all.size() > 1 && all[all.size() - 2].join(all.back())) all.pop_back();
}

template <class C> void body<C>::decode(dunlin::state_reader& l, char kind) { state_reader{*this, l, kind}.read(); }

template <class C> void body<C>::each_slot(slot_set& s) const {
    for (auto& a : authors_)
        if (a.first) s.add(a.first.slot());
    for (auto& e : erasers_) s.add(e.slot);
}

template <class C> std::size_t body<C>::heap_bytes() const {
    auto bytes = tree_.heap_bytes() + authors_.capacity() * sizeof(author) + by_first_.heap_bytes();
    for (auto& a : authors_) bytes += a.heap_bytes();
    for (auto& e : erasers_) bytes += sizeof e + (e.obsolete.capacity() + e.fresh.capacity()) * sizeof(erasure);
    if (aside_ && aside_->unread) bytes += aside_->unread->bytes.size();
    if (aside_) bytes += sizeof(aside) + (aside_->whole ? sizeof(body) + aside_->whole->heap_bytes() : 0);
    if (cache_) bytes += sizeof(cache) + cache_->encoded.size() + (cache_->frozen ? cache_->frozen->heap_bytes() : 0);
    if (above_) bytes += sizeof(ancestors) + above_->heap_bytes();
    if (turn_) {
        bytes += sizeof(turn) + turn_->typed.heap_bytes() + turn_->removed.heap_bytes();
        for (auto r : {&turn_->erased, &turn_->gone, &turn_->holes}) bytes += r->capacity() * sizeof(range);
    }
    return bytes;
}

template <class C> void body<C>::check() const {
    tree_.check();
    for (auto l = tree_.first(); l; l = l->next)
        for (auto& s : l->spans)
            require(s.author() < authors_.size() && s.n + s.length <= authors_[s.author()].end,
                    "a unit without author");
}

template class body<code_points>;
template class body<cells>;

} // namespace dunlin::sequence
