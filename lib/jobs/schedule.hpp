// Schedule: the times at which a repeating reminder is due.
#pragma once
#include "../time_zone.hpp"
#include <cstdint>

namespace dunlin {

/// All times that are a whole number of periods before or after the anchor. With a zone, these are local times.
struct job_schedule {
    std::int64_t anchor_ms = 0, period_ms = 0;
    std::optional<time_zone> zone{};

    /// The first of them that is later than the instant `ms`.
    std::int64_t after(std::int64_t ms) const {
        using std::chrono::milliseconds;
        if (!zone) return ms + period_ms - (((ms - anchor_ms) % period_ms) + period_ms) % period_ms;
        auto const shown = zone->local(std::chrono::sys_time<milliseconds>(milliseconds(ms))).time_since_epoch();
        // The clocks may have skipped the time before, which then comes late.
        for (auto local = job_schedule{anchor_ms, period_ms}.after(shown.count()) - period_ms;; local += period_ms) {
            auto const due = zone->at(std::chrono::local_time<milliseconds>(milliseconds(local))).time_since_epoch();
            if (due.count() > ms) return due.count();
        }
    }
    bool has(std::int64_t ms) const { return after(ms - 1) == ms; }
};

} // namespace dunlin
