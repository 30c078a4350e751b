#include "job_ids.hpp"

namespace dunlin {

namespace {
/// True if the later of the two pushes is within the time of the earlier one.
bool is_same_use(first_push const& first, job_entry const& job) {
    constexpr int counter_bits = 16; // see node_decisions::next_job_stamp()
    auto const after_ms = std::int64_t(job.given->stamp >> counter_bits) - std::int64_t(first.stamp >> counter_bits);
    return first.serial && after_ms < first.unique_ms && -after_ms < job.given->unique_ms;
}

bool repeats_push(first_push const& first, job_entry const& job) {
    if (!is_same_use(first, job)) return false;
    return first.is_done || std::tie(job.given->stamp, job.order->serial) > std::tie(first.stamp, first.serial);
}
} // namespace

bool is_repeated_push(job_id_entry const& id, job_entry const& job) {
    return repeats_push(id.first.value(), job) || repeats_push(id.former.value(), job);
}

void note_push(ref<job_id_entry> const& id, job_entry const& job, std::int64_t now_ms, bool is_done) {
    constexpr std::chrono::hours for_late{1}; // a repeat may reach the owner long after its push
    auto const precedes = [&](first_push const& use) { return job.given->stamp < use.stamp && !is_same_use(use, job); };
    if (precedes(id->former.value())) return;
    bool const is_former = is_same_use(id->former.value(), job) || precedes(id->first.value());
    auto& noted = is_former ? id->former : id->first;
    auto const known = noted.value();
    if (!is_former && known.serial && !is_same_use(known, job)) id->former = known;
    auto own = repeats_push(known, job) ? known : first_push{job.given->stamp, job.order->serial, job.given->unique_ms};
    own.is_done = is_done;
    if (is_done || own.serial != known.serial) noted = own;
    auto const waits_ms = is_done ? 0 : std::max<std::int64_t>(job.present_progress().next_ms - now_ms, 0);
    id->ends.keep(std::chrono::milliseconds(waits_ms + own.unique_ms) + for_late);
}

} // namespace dunlin
