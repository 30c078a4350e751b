// New dependencies: the set of writers that the next entry of this node must list as dependencies. A writer is in the
// set if this node has applied entries of it that none of our own entries depends on yet. A writer leaves the set when
// an entry of another writer in the set depends on these entries.
#pragma once
#include "../../../../crdt/causal/by_slot.hpp"
#include <algorithm>
#include <cstdint>

namespace dunlin {

class new_dependencies {
    by_slot<std::uint32_t> slots_;
    by_slot<bool> contains_;

public:
    void add(std::uint32_t slot) {
        if (slot >= contains_.size()) contains_.resize(slot + 1);
        if (contains_[slot]) return;
        contains_[slot] = true;
        slots_.push_back(slot);
    }
    void remove(std::uint32_t slot) {
        if (!contains(slot)) return;
        contains_[slot] = false;
        slots_.erase(std::find(slots_.begin(), slots_.end(), slot));
    }
    bool contains(std::uint32_t slot) const { return slot < contains_.size() && contains_[slot]; }
    std::size_t size() const { return slots_.size(); }

    /// Removes at most `most` writers, in the order in which they were added, and calls f(slot) for each.
    template <class F> void take(std::size_t most, F f) {
        auto end = slots_.begin() + std::ptrdiff_t(std::min(slots_.size(), most));
        std::for_each(slots_.begin(), end, [&](std::uint32_t slot) {
            contains_[slot] = false;
            f(slot);
        });
        slots_.erase(slots_.begin(), end);
    }
    template <class F> void remove_if(F f) {
        auto const removed = std::remove_if(slots_.begin(), slots_.end(), [&](std::uint32_t slot) {
            bool is = f(slot);
            if (is) contains_[slot] = false;
            return is;
        });
        slots_.erase(removed, slots_.end());
    }
};

} // namespace dunlin
