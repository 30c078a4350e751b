// Author: records who has inserted the units of a sequence, and what must be remembered about these insertions.
//
// An author is a writer, together with the number of its first entry in this sequence. So the ids of one author follow
// each other, whatever else the writer does. And a sequence that is erased and made anew never repeats an id.
//
// An insertion consists of units that were typed one after the other. It records the original neighbours of its first
// unit.
//
// A batch consists of consecutive entries that each inserted the same number of units. It records which entry inserted
// which unit.
//
// Insertions and batches stay for ever. Only a state of release 0.2 may lack those of its older units (freed.hpp).
#pragma once
#include "../causal/dot.hpp"
#include "unit.hpp"
#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>
#include <vector>

namespace dunlin::sequence {

struct insertion {
    std::uint32_t n; // number of the first unit; the insertion ends where the next one begins
    unit_id left, right;
    bool under_right; // `right` was itself inserted directly behind `left`

    /// The unit on which this insertion hangs: its parent in the tree of integrate.hpp.
    unit_id holder() const { return under_right ? right : left; }
    bool operator==(insertion const&) const = default;
};

struct batch {
    std::uint64_t number;   // the number of the batch's first entry
    std::uint32_t n, units; // the number of its first unit; how many units each entry has inserted

    /// Returns the number of the entry that inserts unit `end`, assuming that the batch continues that far.
    std::uint64_t behind(std::uint32_t end) const { return number + (end - n) / units; }
    bool operator==(batch const&) const = default;
};

/// Units that one writer has erased: all in one entry, or one unit in each entry.
struct erasure {
    std::uint64_t number; // the number of the first entry that erased some of the units
    unit_id first;
    std::uint32_t units;
    std::int32_t step; // 0: one entry erased all; 1 or -1: each entry erased one unit, forwards or backwards

    bool join(erasure const& next);
    erasure cut(std::uint64_t up_to);
    bool operator==(erasure const&) const = default;
};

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

struct eraser {
    std::uint32_t slot;
    /// This writer's erases, sorted by entry number. Only release 0.2 moves them from `fresh` to `obsolete`.
    std::vector<erasure> obsolete{}, fresh{};
};

class author {
public:
    dot first;                       // the author's first entry; empty until its first turn is sealed
    std::uint32_t end = 0;           // the number of its next unit
    std::uint32_t common = 0;        // release 0.2 has dropped the insertions of the units below this number
    std::uint32_t covered = 0;       // the sender of some delta knew the units below this number; not stored
    mutable std::uint32_t index = 0; // the author's index in the delta or state that is being written
    std::vector<insertion> insertions;
    std::vector<batch> batches;

    /// The units below this number are called old: every node has them, or the sender of some delta knew them. A delta
    /// may insert before an old unit without naming that unit as the right neighbour (freed.hpp).
    std::uint32_t old_end() const { return std::max(common, covered); }
    /// The insertion of a unit, or null if it is not remembered.
    insertion const* find(std::uint32_t n) const {
        auto at = std::upper_bound(insertions.begin(), insertions.end(), n,
                                   [](std::uint32_t x, insertion const& i) { return x < i.n; });
        return at == insertions.begin() ? nullptr : &at[-1];
    }
    /// The insertion of a unit. If it is not remembered, returns one that begins at n and has no neighbours.
    insertion remembered(std::uint32_t n) const {
        auto i = find(n);
        return i ? *i : insertion{n, edge, edge, false};
    }
    /// Returns an insertion that describes only unit n, with the neighbours that the unit had when it was typed. `self`
    /// is this author's index.
    insertion alone(std::uint32_t self, std::uint32_t n) const {
        auto i = find(n);
        if (!i) return {n, edge, edge, false};
        return i->n == n ? *i : insertion{n, {self, n - 1}, i->right, false};
    }
    /// Records that the entry `number` has inserted `units` units, beginning with unit n.
    void add_batch(std::uint64_t number, std::uint32_t n, std::uint32_t units) {
        if (!batches.empty()) {
            auto& last = batches.back();
            auto before = n - last.n;
            if (units == last.units && before % units == 0 && number - last.number == before / units) return;
        }
        batches.push_back({number, n, units});
    }
    /// Appends the part of batch b that begins with unit `from`. `behind` is the first unit after the batch.
    void add_later(batch b, std::uint32_t behind, std::uint32_t from) {
        if (behind <= from) return;
        if (b.n < from) {
            auto entries = (from - b.n) / b.units;
            b.number += entries;
            b.n += entries * b.units;
        }
        if (!batches.empty()) {
            auto& last = batches.back();
            auto before = b.n - last.n;
            if (b.units == last.units && before % b.units == 0 && b.number - last.number == before / b.units) return;
        }
        batches.push_back(b);
    }
    /// Returns how many units the author has inserted in its entries up to and including `number`.
    std::uint32_t through(std::uint64_t number) const {
        auto at = std::upper_bound(batches.begin(), batches.end(), number,
                                   [](std::uint64_t x, batch const& b) { return x < b.number; });
        if (number < first.number()) return 0;
        if (at == batches.begin()) return batches.empty() ? end : at->n; // no batch is kept for stable entries
        auto limit = at == batches.end() ? end : at->n;
        auto& b = at[-1];
        auto units = (number - b.number + 1) * b.units;
        return units < limit - b.n ? b.n + std::uint32_t(units) : limit;
    }
    std::size_t heap_bytes() const {
        return insertions.capacity() * sizeof(insertion) + batches.capacity() * sizeof(batch);
    }
};

/// Finds an author by its first entry, quickly even if there are thousands of authors.
class author_index {
    static constexpr std::uint32_t recent = 16; // the latest authors match most often, so they are compared one by one
    struct hash {
        std::size_t operator()(dot d) const noexcept { return d.slot() * std::size_t(0x9E3779B97F4A7C15) ^ d.number(); }
    };
    boost::unordered_flat_map<dot, std::uint32_t, hash> known_;
    std::uint32_t count_ = 0; // the first count_ authors are in `known_`, if they have a first entry

public:
    static constexpr std::uint32_t none = ~std::uint32_t(0);

    /// The index of the author in `all`, or `none`. `all` only grows.
    std::uint32_t find(std::vector<author> const& all, dot first) {
        for (; count_ + recent < all.size(); ++count_)
            if (all[count_].first) known_.emplace(all[count_].first, count_);
        for (auto n = std::uint32_t(all.size()); n-- > count_;)
            if (all[n].first == first) return n;
        auto at = known_.find(first);
        return at == known_.end() ? none : at->second;
    }
    /// Call this when this node's own author has written its first entry.
    void named(std::uint32_t author, dot first) {
        if (author < count_) known_.emplace(first, author);
    }
    std::size_t heap_bytes() const { return known_.bucket_count() * (sizeof(dot) + sizeof(std::uint32_t) + 1); }
};

} // namespace dunlin::sequence
