#include "job_ids.hpp"

namespace dunlin {

namespace {
constexpr int counter_bits = 16; // see node_decisions::next_job_stamp()

/// True if the later of the two pushes is within the time of the earlier one, and the id was not freed between them.
bool is_same_use(job_id_entry const& id, first_push const& first, job_entry const& job) {
    auto const after_ms = std::int64_t(job.given->stamp >> counter_bits) - std::int64_t(first.stamp >> counter_bits);
    return first.serial && after_ms < first.unique_ms && -after_ms < job.given->unique_ms &&
           (first.stamp > id.freed.value()) == (job.given->stamp > id.freed.value());
}

bool repeats_push(job_id_entry const& id, first_push const& first, job_entry const& job) {
    if (!is_same_use(id, first, job)) return false;
    return first.is_done || std::tie(job.given->stamp, job.order->serial) > std::tie(first.stamp, first.serial);
}
} // namespace

std::string key_ending(std::uint64_t number) {
    encoder all;
    all.u64(number);
    return "#" + to_hex(all.view().substr(0, key_ending_bytes / 2));
}

std::string_view without_key_ending(std::string_view key) {
    bool const has_one = key.size() > key_ending_bytes && key[key.size() - key_ending_bytes] == '#';
    return key.substr(0, key.size() - (has_one ? key_ending_bytes : 0));
}

first_push const* repeated_push(job_id_entry const& id, job_entry const& job) {
    for (auto const* const use : {&id.first.value(), &id.former.value()})
        if (repeats_push(id, *use, job)) return use;
    return nullptr;
}

bool has_other_payload(first_push const& first, job_entry const& job) {
    return first.payload && first.payload != hash64(job.order->payload);
}

void note_push(ref<job_id_entry> const& id, job_entry const& job, std::int64_t now_ms, bool is_done) {
    constexpr std::chrono::hours for_late{1}; // a repeat may reach the owner long after its push
    auto const precedes = [&](first_push const& use) {
        return job.given->stamp < use.stamp && !is_same_use(*id, use, job);
    };
    if (precedes(id->former.value())) return;
    bool const is_former = is_same_use(*id, id->former.value(), job) || precedes(id->first.value());
    auto& noted = is_former ? id->former : id->first;
    auto const known = noted.value();
    if (!is_former && known.serial && !is_same_use(*id, known, job)) id->former = known;
    auto own = known;
    if (known.serial != job.order->serial && !repeats_push(*id, known, job))
        own = {job.given->stamp, job.order->serial, job.given->unique_ms, false, hash64(job.order->payload)};
    own.is_done = is_done;
    if (is_done || own.serial != known.serial) noted = own;
    auto const waits_ms = is_done ? 0 : std::max<std::int64_t>(job.present_progress().next_ms - now_ms, 0);
    id->ends.keep(std::chrono::milliseconds(waits_ms + own.unique_ms) + for_late);
}

void free_id(ref<job_id_entry> const& id, job_entry const& job, std::int64_t now_ms,
             std::optional<std::uint64_t> stamp) {
    note_push(id, job, now_ms, true);
    id->freed =
        std::max({id->freed.value(), stamp.value_or((std::uint64_t(now_ms) << counter_bits) - 1), job.given->stamp});
}

} // namespace dunlin
