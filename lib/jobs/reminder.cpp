#include "reminder.hpp"
#include "../../net/system/crypto.hpp"

namespace dunlin {

namespace {
constexpr std::int64_t day_ms = 24LL * 60 * 60 * 1000;

/// Programs declare their schedules at each start, with the first time of all, or with one of today or tomorrow.
bool keeps_schedule(job_entry const& job, job_order const& wanted, job_schedule const& times, std::int64_t now_ms) {
    if (!wanted.period_ms || job.order->period_ms != wanted.period_ms) return false;
    if (job.order->due_ms == wanted.due_ms) return true;
    auto const present_ms = job.progress_of(job.order.value()).due_ms;
    bool const begins_earlier = now_ms < wanted.due_ms && wanted.due_ms < present_ms && present_ms == job.order->due_ms;
    auto const near_ms = std::max(times.after(times.after(now_ms)), now_ms + 2 * day_ms);
    return times.has(present_ms) && !begins_earlier && std::max(present_ms, wanted.due_ms) <= near_ms;
}

/// Nodes may declare a new schedule without knowing of each other. With one number, a run at one counts for all.
std::uint64_t serial_of_schedule(std::uint64_t serial_before, job_schedule const& times) {
    encoder all;
    all.u64(serial_before);
    all.u64(std::uint64_t(serial_before ? times.anchor_ms : times.anchor_ms % times.period_ms));
    all.u64(std::uint64_t(times.period_ms));
    return hash64(all.view()) | 2;
}
} // namespace

void set_reminder(job_entry& job, due_time const& due, std::string const& payload, std::int64_t period_ms,
                  std::int64_t now_ms, std::uint64_t random) {
    job_order order{random | 2, payload, due.instant().time_since_epoch().count(), period_ms, true};
    job_schedule times{order.due_ms, period_ms};
    if (due.zone() && period_ms && period_ms % day_ms == 0)
        times = {due.local().time_since_epoch().count(), period_ms, due.zone()};
    auto const before = job.present_progress();
    bool const is_kept = keeps_schedule(job, order, times, now_ms);
    if (is_kept) {
        order.serial = job.order->serial;
        order.due_ms = job.order->due_ms;
        if (before.is_set_aside) job.progress = job_progress{before.serial, before.due_ms, 0, 0, false, {}};
    } else {
        if (period_ms) order.serial = serial_of_schedule(job.order->serial, times);
        // A run that the old schedule still owes is not lost with it.
        bool const is_owed =
            period_ms && job.order->period_ms && !before.failures && before.due_ms <= now_ms && order.due_ms > now_ms;
        if (is_owed && !job.begun->serial) job.begun = job.present_run();
        if (before.is_set_aside && job.begun->serial) job.begun = job_order();
        if (!job.begun->serial && !job.marks.empty()) job.marks.clear();
    }
    if (times.zone || job.zone->serial)
        job.zone = times.zone ? job_zone{order.serial, times.zone->name(), times.anchor_ms} : job_zone();
    job.order = std::move(order);
}

} // namespace dunlin
