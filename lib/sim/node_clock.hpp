// Node clock: gives a simulated node a steady clock that only goes forward, and a wall clock that can be wrong.
//
// Unless a test has frozen it, the wall clock shows 2026-01-01 + virtual time * (1 + drift) + offset.
//
// The steady clock of each node starts at a different value, which depends on the seed and the name. So code that
// compares the steady times of two nodes fails here, as it would on real machines. A timer calls its handler in the
// process of its executor. If that process is killed, the handler never runs. The clock must outlive its timers.
// Threads  Use it on one thread only.
// Errors   make_timer throws std::logic_error if the executor is not a plain sim::executor, for example a strand.
#pragma once
#include "world.hpp"

namespace dunlin::sim {

class node_clock final : public clock {
    world& world_;
    nanoseconds steady_start_;
    nanoseconds offset_{};
    std::int64_t drift_ppm_ = 0;
    nanoseconds drift_since_{};
    std::optional<std::chrono::milliseconds> frozen_;
    nanoseconds slept_{};               // the steady clock does not count this time
    std::optional<nanoseconds> asleep_; // when the present sleep began
    nanoseconds late_jump_{};
    mutable std::size_t readings_before_jump_ = 0;

    nanoseconds drifted() const { return (world_.now() - drift_since_) / 1'000'000 * drift_ppm_; }

public:
    static constexpr std::chrono::milliseconds wall_start{1'767'225'600'000};

    node_clock(world& w, std::string_view name);

    nanoseconds steady_now() const override { return steady_start_ + asleep_.value_or(world_.now()) - slept_; }
    std::chrono::milliseconds wall_now() const override;
    std::unique_ptr<timer> make_timer(any_io_executor executor) override;

    /// Moves the wall clock forward, or back if `by` is negative.
    void jump(nanoseconds by) { offset_ += by; }
    /// Like jump(), once the wall clock has been read so many more times. Virtual time stands still within a handler,
    /// so only this lets a deadline pass between two of its lines. It replaces such a jump that has not come yet.
    void jump_after(std::size_t readings, nanoseconds by);
    bool has_jumped() const { return readings_before_jump_ == 0; }
    /// Makes the wall clock wrong by exactly `error` now. Drift adds to that.
    void skew(nanoseconds error);
    void drift(std::int64_t parts_per_million);
    /// The machine sleeps: its steady clock stands still, its wall clock goes on.
    void sleep() { asleep_ = world_.now(); }
    /// Ends the sleep, and returns how long it was.
    nanoseconds wake();
    /// Stops the wall clock. After thaw() it shows the right time again.
    void freeze() { frozen_ = wall_now(); }
    void thaw() { frozen_.reset(); }
};

} // namespace dunlin::sim
