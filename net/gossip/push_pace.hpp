// Push pace: decides whether a new entry is pushed at once, or waits a moment to share one message with later entries.
//
// A period is ten push delays, usually 50 ms. A node is busy if it has made 12 entries in the last full period, and its
// last entry is less than half a period old. At that rate, the next entry is likely to come within the delay. Only then
// do entries wait.
//
// A program may look busy because it writes, waits until a peer has the change, and writes again. Waiting would slow it
// down a hundred times. This shows when an entry stays alone although many were expected. Once may be the end of a
// burst. If it happens twice in a row, nothing waits for 20 periods.
// Threads  It uses no clock, and needs no executor.
#pragma once
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace dunlin {

class push_pace {
public:
    using nanoseconds = std::chrono::nanoseconds;

    /// `busy_entries`: so many entries in a period make the node busy. With a `push_delay` of 0, nothing waits.
    push_pace(std::size_t busy_entries, nanoseconds push_delay)
        : busy_entries_(busy_entries), period_(delays_in_period * push_delay) {}

    /// Each peer costs a packet, so pushes that go to many peers are gathered for several push delays.
    static unsigned delays_for(std::size_t peers) { return unsigned(std::clamp<std::size_t>(peers / 2, 1, 4)); }

    /// The entries of shards go to different peers, so fewer of them share a packet.
    static unsigned delays_for_shards(std::size_t links) { return unsigned(std::clamp<std::size_t>(links / 2, 1, 5)); }

    void push_to(std::size_t peers) { delays_ = delays_for(peers); }
    void push_shards_to(std::size_t links) { delays_ = delays_for_shards(links); }

    /// How long the first entry of a batch waits. It is less than the push delays, because the timer adds a little.
    nanoseconds delay() const { return delays_ * period_ / (delays_in_period + 1); }

    /// Counts a new entry, and returns whether it should wait.
    bool waits(nanoseconds now) {
        if (now >= period_began_ + period_) {
            before_ = now < period_began_ + 2 * period_ ? count_ : 0;
            count_ = 0;
            period_began_ = now;
        }
        ++count_;
        bool const follows_closely = now < last_entry_ + period_ / 2;
        last_entry_ = now;
        return before_ >= busy_entries_ && follows_closely && now >= not_before_;
    }
    /// A batch of so many entries has ended its wait.
    void waited(std::size_t entries, nanoseconds now) {
        auto const expected = delays_ * before_ / (delays_in_period + 1);
        bool const is_alone = entries == 1 && expected >= many;
        if (std::exchange(was_alone_, is_alone) && is_alone) not_before_ = now + periods_in_pause * period_;
    }
    /// Whether a batch that has just got an entry waits for the rest of its delay. That costs a wake-up, and saves a
    /// packet for each peer only if another entry comes.
    bool is_worth_waiting(nanoseconds rest, std::size_t peers) const {
        return 2 * rest * std::int64_t(peers) > 3 * usual_gap();
    }
    /// A little before the next batch will be due, if one has just left.
    nanoseconds next_due(nanoseconds now) const { return now + usual_gap() * 4 / 5 + delay(); }
    /// True if another entry is likely to come within a period.
    bool expects_entry(nanoseconds now) const { return before_ > 1 && now < last_entry_ + period_ / 2; }

private:
    static constexpr unsigned delays_in_period = 10, periods_in_pause = 20, many = 8;

    std::size_t busy_entries_;
    nanoseconds period_;
    unsigned count_ = 0, before_ = 0; // the entries of this period, and of the one before
    unsigned delays_ = 1;
    bool was_alone_ = false; // the last batch
    nanoseconds period_began_{}, last_entry_{}, not_before_{};

    nanoseconds usual_gap() const { return period_ / std::int64_t(std::max<std::size_t>(before_, 1)); }
};

} // namespace dunlin
