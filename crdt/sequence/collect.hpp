// Collect: decides when the markers of erased units are freed. Only body.cpp includes this.
//
// A marker can be freed when no node can refer to it any more. That depends on two stages that each entry reaches:
//   stable   Every node that can still write has the entry. So the author of every later delta knew it.
//   settled  Every such node has announced that the entry is stable.
//
// These are the rules:
//   - When an insertion is stable, its neighbours are forgotten, because nothing can be concurrent to it any more.
//   - When an erase is stable, its marker is obsolete. A new unit then names the first neighbour behind the marker
//     instead of the marker.
//   - When an erase is settled, its marker is freed, unless a unit that is not stable names it as its neighbour.
//
// So when a marker is freed, no node names it in new deltas, and all earlier deltas that named it have arrived. Each of
// these rules is needed. Without any one of them, nodes diverge in some histories (tests/crdt/sequence_model_test.cpp).
//
// A list may show a unit again that was erased (crdt/list.hpp). The unit may then be erased once more, and its marker
// is obsolete when all these erases are stable.
//
// A node that still has obsolete markers between the neighbours L and R may get a unit from a node that has freed them.
// The receiver then takes as R the first unit behind L that the author must have known. That is a stable unit, or one
// that the delta declares as known (op::covered).
#pragma once
#include "body.hpp"
#include "cell.hpp"

namespace dunlin::sequence {

/// Joins two erasures of one writer, if they can be written as one.
inline bool erasure::join(erasure const& next) {
    if (first.author != next.first.author) return false;
    bool is_behind = first.n + units == next.first.n, is_before = next.first.n + next.units == first.n;
    if (!is_behind && !is_before) return false;
    auto way = is_behind ? 1 : -1;
    bool in_one = step == 0 && next.step == 0 && number == next.number;
    bool one_each =
        number + units == next.number && (units == 1 || step == way) && (next.units == 1 || next.step == way);
    if (!in_one && !one_each) return false;
    if (is_before) first = next.first;
    if (one_each) step = way;
    units += next.units;
    return true;
}

/// Removes and returns the part that was erased by the entries up to `up_to`.
inline erasure erasure::cut(std::uint64_t up_to) {
    auto done = *this;
    if (step && up_to - number + 1 < units) done.units = std::uint32_t(up_to - number + 1);
    units -= done.units;
    number += done.units;
    if (step < 0)
        done.first.n += units;
    else
        first.n += done.units;
    return done;
}

inline void author::forget(std::uint32_t up_to) {
    common = up_to;
    auto old = batches.begin();
    while (old != batches.end() && (old + 1 == batches.end() ? end : old[1].n) <= common) ++old;
    batches.erase(batches.begin(), old);
    if (!batches.empty() && batches[0].n < common) {
        auto entries = (common - batches[0].n) / batches[0].units;
        batches[0].number += entries;
        batches[0].n += entries * batches[0].units;
    }
    auto known = insertions.begin();
    while (insertions.end() - known > 1 && known[1].n <= common) ++known;
    insertions.erase(insertions.begin(), known);
}

template <class C> void body<C>::collect(version_vector const& stable, version_vector const& settled) {
    require(!has_changed(), "a sequence is collected between two turns");
    is_typing_ = false;
    shortcuts_.reset();
    tree_.age_all();
    for (auto& a : authors_) {
        auto up_to = a.first ? a.through(stable[a.first.slot()]) : 0;
        if (up_to > a.common) {
            a.forget(up_to);
            has_collected_ = true;
        }
        bool is_gone = a.end && a.common == a.end && !tree_.find({std::uint32_t(&a - authors_.data()), a.end - 1});
        // If the author's last unit is freed, no delta can continue the author's last insertion.
        if (is_gone) a.insertions.clear();
    }
    bool any = false;
    auto const later = erased_later(stable);
    for (auto& e : erasers_) {
        mark_obsolete(e, stable[e.slot], later);
        any |= !e.obsolete.empty() && e.obsolete[0].number <= settled[e.slot];
    }
    if (any) {
        auto const named = named_units();
        for (auto& e : erasers_) remove_obsolete(e, settled[e.slot], named);
    }
    // Removes writers that have no erases left, because an encoded state must not list them.
    std::erase_if(erasers_, [](auto& e) { return e.fresh.empty() && e.obsolete.empty(); });
    if (any) free_spare_memory();
}

/// Shrinks the containers that have grown with the markers. They would otherwise keep their memory.
template <class C> void body<C>::free_spare_memory() {
    auto shrink = [](auto& v) {
        if (v.capacity() > 2 * v.size() + 8) v.shrink_to_fit();
    };
    for (auto& a : authors_) {
        shrink(a.insertions);
        shrink(a.batches);
    }
    for (auto& e : erasers_) {
        shrink(e.obsolete);
        shrink(e.fresh);
    }
    tree_.free_index();
}

/// The sorted ids of the units whose erase is not stable yet. Only for lists; empty for a text.
template <class C> std::vector<std::uint64_t> body<C>::erased_later(version_vector const& stable) const {
    std::vector<std::uint64_t> all;
    if constexpr (!std::is_same_v<C, cells>) return all;
    for (auto& e : erasers_)
        for (auto x : e.fresh) {
            if (x.number <= stable[e.slot]) x.cut(stable[e.slot]);
            for (std::uint32_t k = 0; k < x.units; ++k)
                all.push_back(std::uint64_t(x.first.author) << 32 | (x.first.n + k));
        }
    std::sort(all.begin(), all.end());
    return all;
}

/// The part of `mark_obsolete` for lists. Skips units that are shown again, or have another erase that is not stable.
template <class C> void body<C>::mark_each_obsolete(eraser& e, erasure done, std::vector<std::uint64_t> const& later) {
    while (done.units) {
        auto one = done;
        if (done.step) {
            one = done.cut(done.number);
        } else {
            one.units = 1;
            ++done.first.n;
            --done.units;
        }
        auto p = tree_.find(one.first);
        auto key = std::uint64_t(one.first.author) << 32 | one.first.n;
        if (!p || p.span().is_shown() || std::binary_search(later.begin(), later.end(), key)) continue;
        if (p.span().state() == state::erased) tree_.erase(p, 1, state::obsolete);
        if (e.obsolete.empty() || !e.obsolete.back().join(one)) e.obsolete.push_back(one);
    }
}

/// Marks as obsolete the units that this writer has erased in its entries up to `up_to`.
template <class C>
void body<C>::mark_obsolete(eraser& e, std::uint64_t up_to, std::vector<std::uint64_t> const& later) {
    auto at = e.fresh.begin();
    for (; at != e.fresh.end() && at->number <= up_to; ++at) {
        auto done = at->cut(up_to);
        if constexpr (std::is_same_v<C, cells>) {
            mark_each_obsolete(e, done, later);
        } else {
            each_span({done.first, done.units}, [&](place const& p, std::uint32_t units) {
                if (p.span().state() == state::erased) tree_.erase(p, units, state::obsolete);
            });
            if (e.obsolete.empty() || !e.obsolete.back().join(done)) e.obsolete.push_back(done);
        }
        if (at->units) break;
    }
    e.fresh.erase(e.fresh.begin(), at);
}

/// Returns the sorted ids of the units whose markers must stay, because an insertion still has them as neighbours. Such
/// an insertion is not stable yet, or its author's next delta may continue it.
template <class C> std::vector<std::uint64_t> body<C>::named_units() const {
    std::vector<std::uint64_t> all;
    auto add = [&](unit_id x) { all.push_back(std::uint64_t(x.author) << 32 | x.n); };
    for (std::uint32_t k = 0; k < authors_.size(); ++k) {
        auto& a = authors_[k];
        for (auto& i : a.insertions) {
            if (i.right != edge) add(i.right);
            if (i.left != edge && i.n >= a.common) add(i.left);
        }
        if (a.common > 0 && a.common < a.end) add({k, a.common - 1}); // left neighbour of the first unstable unit
    }
    std::sort(all.begin(), all.end());
    return all;
}

template <class C>
void body<C>::remove_obsolete(eraser& e, std::uint64_t up_to, std::vector<std::uint64_t> const& named) {
    std::vector<erasure> kept;
    auto at = e.obsolete.begin();
    for (; at != e.obsolete.end() && at->number <= up_to; ++at) {
        auto done = at->cut(up_to);
        auto next = std::lower_bound(named.begin(), named.end(), std::uint64_t(done.first.author) << 32 | done.first.n);
        for (auto id = done.first; id.n < done.first.n + done.units;) {
            auto end = done.first.n + done.units;
            if (next != named.end() && *next >> 32 == id.author) end = std::min(end, std::uint32_t(*next));
            each_span({id, end - id.n}, [&](place const& p, std::uint32_t units) { tree_.remove(p, units); });
            id.n = end;
            if (end == done.first.n + done.units) break;
            if (tree_.find(id)) kept.push_back({done.number, id, 1, 0});
            ++id.n;
            while (next != named.end() && *next < (std::uint64_t(id.author) << 32 | id.n)) ++next;
        }
        if (at->units) break;
    }
    kept.insert(kept.end(), at, e.obsolete.end());
    e.obsolete = std::move(kept);
}

} // namespace dunlin::sequence
