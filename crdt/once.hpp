// type: kind M
// Once: remembers which requests were done, so that a repeated request does nothing (idempotency guard).
//
// Concurrent  if two nodes accept one id before either has heard of the other, both return true. After that, accept
//             returns false on every node that has heard of it.
//
// For example, a field `once<std::string, std::chrono::hours, 24> requests` remembers ids for 24 hours:
//   node.atomic([&] {
//       if (!account->requests.accept(request_id)) return false;      // done already, here or at a peer
//       account->balance.deposit(n);
//       return true;
//   });
//
// The field is a map from slices of time to sets of ids. A slice is an eighth of the declared time.
//
// An id is kept for the declared time, and at most a quarter longer if accept() is called again. Each accept() of a new
// id removes the expired slices by an ordinary erase, so all nodes keep the same ids, whatever their clocks say. If a
// clock is wrong by less than an eighth of the time, no id is forgotten too early.
// State   It keeps a set for each slice that has ids.
// Size    It takes 16 bytes, 200 per slice, and for each id about 40 bytes plus the id itself.
// Cost    accept() needs up to ten table lookups. Its delta has 5 bytes and the id, and 3 bytes per writer if a slice
//         has expired.
// Errors  They are those of a set.
// Source  Idempotent receiver (Hohpe, Woolf 2003). The field's owner (field.hpp) supplies the time. In a field that
//         belongs to no space, the time is 0.
#pragma once
#include "map.hpp"
#include "set.hpp"
#include <chrono>

namespace dunlin {

template <class T = std::string, class Unit = std::chrono::hours, std::int64_t Count = 24> class once
    : public map<std::int64_t, set<T>> {
    using slices = map<std::int64_t, set<T>>;
    static_assert(Count > 0, "the Count of a once must be above 0: it says how long values are remembered");

public:
    using argument = typename set<T>::argument;
    static constexpr std::chrono::milliseconds keep = Unit(Count);
    static constexpr std::int64_t slice_ms = keep.count() < 8 ? 1 : keep.count() / 8;
    /// A slice expires when it is more than this many slices old: 8 make up the declared time, and 1 more allows for
    /// clocks that differ.
    static constexpr std::int64_t slices_kept = 9;

    /// Records the id and returns true, unless this node still remembers an earlier accept of it. In that case, returns
    /// false and changes nothing.
    bool accept(argument id) {
        if (contains(id)) return false;
        auto now = slice();
        forget(now);
        slices::operator[](now)->insert(id);
        return true;
    }
    bool contains(argument id) const {
        for (auto [slice, ids] : static_cast<slices const&>(*this))
            if (ids.contains(id)) return true;
        return false;
    }
    /// The number of ids that are kept. O(slices).
    std::size_t size() const {
        std::size_t n = 0;
        for (auto [slice, ids] : static_cast<slices const&>(*this)) n += ids.size();
        return n;
    }

    // These functions of the map are deleted, so that only accept() adds or erases a slice.
    void operator[](std::int64_t) = delete;
    void erase(std::int64_t) = delete;

private:
    std::int64_t slice() const { return this->is_attached() ? this->head().up->now_ms(this->head()) / slice_ms : 0; }
    void forget(std::int64_t now) {
        std::vector<std::int64_t> over;
        for (auto [slice, ids] : static_cast<slices const&>(*this))
            if (slice < now - slices_kept) over.push_back(slice);
        for (auto slice : over) slices::erase(slice);
    }
};

} // namespace dunlin
