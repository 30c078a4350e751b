#include "job_ids.hpp"

namespace dunlin {

namespace {
std::int64_t ms_after_first_push(job_id_entry const& id, job_entry const& job) {
    constexpr int counter_bits = 16; // see node_decisions::next_job_stamp()
    return std::int64_t(job.given->stamp >> counter_bits) - std::int64_t(id.first->stamp >> counter_bits);
}
} // namespace

bool is_repeated_push(job_id_entry const& id, job_entry const& job) {
    auto const& first = id.first.value();
    if (!first.serial || std::abs(ms_after_first_push(id, job)) >= job.given->unique_ms) return false;
    return first.is_done || std::tie(job.given->stamp, job.order->serial) > std::tie(first.stamp, first.serial);
}

void note_push(ref<job_id_entry> const& id, job_entry const& job, std::int64_t now_ms, bool is_done) {
    constexpr std::chrono::hours for_late{1}; // a repeat may reach the owner long after its push
    auto const unique_ms = job.given->unique_ms;
    if (ms_after_first_push(*id, job) <= -unique_ms) return; // the id was used anew since
    auto const known = id->first.value();
    auto own = is_repeated_push(*id, job) ? known : first_push{job.given->stamp, job.order->serial};
    own.is_done = is_done;
    if (is_done || own.serial != known.serial) id->first = own;
    auto const waits_ms = is_done ? 0 : std::max<std::int64_t>(job.present_progress().next_ms - now_ms, 0);
    id->ends.keep(std::chrono::milliseconds(waits_ms + unique_ms) + for_late);
}

} // namespace dunlin
