// Comparison budget: limits the share of its time that a node spends on comparisons in the background.
//
// All spaces of a node share one budget, for their own questions and for those of peers. Each page adds a pause to the
// end of the earlier pauses. The node that has asked for the page asks for its next page only when this pause is over.
// So nobody is refused, and those who share the budget take turns.
// Threads  Any thread may use it, because spaces may have executors of their own.
#pragma once
#include "comparison_pace.hpp"
#include <algorithm>
#include <atomic>

namespace dunlin {

class comparison_budget {
    using nanoseconds = std::chrono::nanoseconds;
    std::atomic<nanoseconds> paused_until_{nanoseconds::min()};

public:
    /// Each page counts as at least work_min, for its messages. A page that seems to have taken more than work_max has
    /// waited for something, such as a suspended machine.
    static constexpr nanoseconds work_min = std::chrono::milliseconds(1), work_max = std::chrono::seconds(10);

    /// Notes the time that a page has taken. Returns the time at which the next page may be asked for.
    nanoseconds charge(nanoseconds work, comparison_pace const& pace, nanoseconds now) {
        auto const pause = std::clamp(work, work_min, work_max) * pace.pause_factor;
        auto before = paused_until_.load();
        while (!paused_until_.compare_exchange_weak(before, std::max(before, now) + pause)) {}
        return std::max(before, now) + pause;
    }
};

} // namespace dunlin
