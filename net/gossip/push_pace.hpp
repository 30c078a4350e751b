// Push pace: decides whether a new entry is pushed at once, or waits a moment to share one message with later entries.
//
// A node is busy if it has made 12 entries in the last full period of 50 ms, and its last entry is less than 25 ms old.
// At that rate, the next entry is likely to come within the delay. Only then do entries wait.
//
// A program may look busy because it writes, waits until a peer has the change, and writes again. Waiting would slow it
// down a hundred times. This shows when an entry stays alone although many were expected. Then nothing waits for a
// second.
// Threads  It uses no clock, and needs no executor.
#pragma once
#include <chrono>
#include <cstddef>

namespace dunlin {

class push_pace {
public:
    using nanoseconds = std::chrono::nanoseconds;
    /// How long the first entry of a batch waits. The timer may add a little.
    static constexpr std::chrono::microseconds delay{4500};

    /// `busy_entries`: so many entries in a period make the node busy.
    explicit push_pace(std::size_t busy_entries) : busy_entries_(busy_entries) {}

    /// Counts a new entry, and returns whether it should wait.
    bool waits(nanoseconds now) {
        if (now >= period_began_ + period) {
            before_ = now < period_began_ + 2 * period ? count_ : 0;
            count_ = 0;
            period_began_ = now;
        }
        ++count_;
        bool const follows_closely = now < last_entry_ + idle_after;
        last_entry_ = now;
        return before_ >= busy_entries_ && follows_closely && now >= not_before_;
    }
    /// A batch of so many entries has waited for the whole delay.
    void waited(std::size_t entries, nanoseconds now) {
        auto const expected = before_ / std::size_t(period / delay);
        if (entries == 1 && expected >= many) not_before_ = now + pause;
    }

private:
    static constexpr std::chrono::milliseconds period{50}, idle_after{25}, pause{1000};
    static constexpr std::size_t many = 8;

    std::size_t busy_entries_;
    std::size_t count_ = 0, before_ = 0; // the entries of this period, and of the one before
    nanoseconds period_began_{}, last_entry_{}, not_before_{};
};

} // namespace dunlin
