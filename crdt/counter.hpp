// type: kind C
// Counter: a number in which all concurrent additions count (positive-negative counter, resettable, exact).
//
// Concurrent  additions add up. A reset or an erase cancels exactly the additions that it has seen; others still count.
//
// A counter has a `counter::slot` for each writer. It holds the writer's sum, the number of the writer's last entry,
// and an epoch: the number of the entry at which the sum last started from 0. It also has a base: the number and the
// sum that a reset has seen and cancelled. The value of the counter is the total of (sum - base sum) over all slots.
//
// When two slots of a writer are joined, the one with the later epoch wins. Within an epoch, the later number decides
// the sum, and the later base number decides the base. The slot's writer starts a new epoch only if the base number
// equals the number. When the closed runs of a node are folded (merged), the slot of the last run gets their sum and
// the greatest number. A reset of that slot covers all these runs.
//
// A delta and a state are encoded as follows (notation: bytes/codec.hpp):
//   delta := u 4 * bases + 2 * new epoch + added | [i sum] | bases x {u writer, u number, u number - epoch, i sum}
//   state := u slots x {u 2 * writer + based, u number, u number - epoch, i sum, [u number - base number, i base sum]}
//
// State   A single slot is stored inline, and several are stored in an array. A cancelled slot is a tombstone: it is
//         not live, and not in digests. It stays until its writer has seen the reset (tombstone_walk), because a delta
//         has the writer's whole sum. So if a node has seen a slot but no longer has it, the slot was cancelled, and a
//         join removes it on the other side too.
// Size    A counter takes 40 bytes, and 56 more for each writer after the first.
// Cost    += and reading are O(1), and need no allocation and no function call. A delta has 2 to 4 bytes.
// Errors  out_of_bound if this writer's own sum would not fit into 64 bits; then nothing has changed. The total is kept
//         in 128 bits. value() saturates, in the same way on every node.
// Source  embedded counters: Baquero, Almeida, Lerche 2016 (PaPoC). The rule for concurrent resets is dunlin's own.
//         Tests compare it with a model that keeps sets of operations.
#pragma once
#include "type/type_ops.hpp"
#include <limits>

namespace dunlin {

__extension__ using wide_int = __int128;
/// The nearest number that fits into 64 bits.
constexpr std::int64_t saturated(wide_int n) {
    constexpr auto least = std::numeric_limits<std::int64_t>::min(), most = std::numeric_limits<std::int64_t>::max();
    return n < least ? least : n > most ? most : std::int64_t(n);
}

class counter : public field {
public:
    struct slot {
        dot at;                  // the writer, and its entry that last changed the sum
        std::uint64_t epoch = 0; // number of the entry at which `sum` last started from 0
        std::int64_t sum = 0;
        std::uint64_t base_number = 0; // the writer's last entry that a reset has cancelled; 0: none
        std::int64_t base_sum = 0;
        bool cancelled() const { return base_number == at.number(); }
    };

    counter() = default;
    counter(counter&& other);
    ~counter() {
        if (many_) delete body_;
    }

    counter& operator+=(std::int64_t n) {
        touch();
        // Unless wide_ is set, total_ is within near_max of 0. If the addition overflows, `sum` is therefore further
        // than near_max from 0, and the check below calls add_wide().
        auto sum = std::int64_t(std::uint64_t(total_) + std::uint64_t(n));
        if (!wide_ && sum < near_max && sum > -near_max) [[likely]]
            total_ = sum;
        else
            add_wide(n);
        return *this;
    }
    counter& operator-=(std::int64_t n);
    counter& operator++() { return *this += 1; }
    counter& operator--() { return *this += -1; }
    /// Returns the value before the change.
    std::int64_t operator++(int) {
        auto before = total_;
        ++*this;
        return before;
    }
    std::int64_t operator--(int) {
        auto before = total_;
        --*this;
        return before;
    }
    /// Cancels all additions that this node has seen. O(writers) when the turn is sealed.
    void reset();
    /// True if the running turn has called reset().
    bool was_reset() const { return erased_; }

    /// Returns the total. It saturates at the limits of std::int64_t. O(1).
    std::int64_t value() const { return total_; }
    operator std::int64_t() const { return total_; }
    counter& operator=(std::int64_t) = delete; // assigning would undo concurrent additions: use += or reset()

    static type_ops const& of();

private:
    friend class counter_ops;
    friend class struct_ops;
    static constexpr std::int64_t near_max = std::int64_t(1) << 61;
    struct body {
        std::vector<slot> slots;   // sorted by writer
        wide_int pending = 0;      // sum of this turn's additions; used only if wide_ is set
        std::int64_t reach = 0;    // no partial sum of the slots is further from 0 than this; unused if wide_
        std::int64_t borrowed = 0; // the number of an earlier field (changed_from.hpp); no state has it
    };
    struct single {
        dot at;
        std::uint64_t epoch;
        std::int64_t sum;
    };

    static constexpr std::uint32_t nobody = (1u << 19) - 1;
    std::uint32_t many_ : 1 = 0;       // the slots are in body_, and one_ is not used
    std::uint32_t wide_ : 1 = 0;       // sums may overflow 64 bits, so additions use the 128-bit body_->pending
    std::uint32_t erased_ : 1 = 0;     // the counter was reset in this turn
    std::uint32_t is_kept_ : 1 = 0;    // this turn writes its sum even if that is 0
    std::uint32_t marked_ : 1 = 0;     // no slot was cancelled since the last tombstone_walk
    std::uint32_t self_ : 19 = nobody; // this node's writer, once known
    std::int64_t total_ = 0;           // the result of value(); saturated
    union {
        single one_{}; // the only slot, unless many_ is set; there is no slot if one_.at is none
        body* body_;
    };

    template <class F> void each(F f) const {
        if (many_)
            for (auto& s : body_->slots) f(s);
        else if (one_.at)
            f(slot{one_.at, one_.epoch, one_.sum, 0, 0});
    }
    slot find(std::uint32_t writer) const;
    void put(slot const& s);
    void own(std::uint32_t writer) { self_ = writer & nobody; }
    std::int64_t borrowed() const { return many_ ? body_->borrowed : 0; }
    /// Call it only between two turns.
    void borrow(std::int64_t n);
    bool is_reset() const { return erased_; }
    void own_body();
    void add_wide(wide_int n);
    void recount();
    void recount(slot const& before, slot const& after);
    wide_int settled() const;
    wide_int pending() const;
    void settle_turn();
};
static_assert(sizeof(counter) == 40);

} // namespace dunlin
