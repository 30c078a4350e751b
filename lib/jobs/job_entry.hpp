// Job entry: a job as an object of the space `main`. Its key is the name of its queue, a slash, and its id.
//
// The program writes `order`, and the node that runs the job writes `progress`. A progress counts only for the order
// with the same serial number. So a late note of a worker neither changes a new order, nor brings a cancelled one back.
//
// Folder lib/jobs/: jobs, and work that is due at intervals. Read next: job_worker.hpp.
#pragma once
#include "../../crdt/bytes/value_struct.hpp"
#include "../../crdt/latest.hpp"
#include "../../crdt/object.hpp"
#include "../../crdt/set.hpp"
#include "../jobs.hpp"

namespace dunlin {

struct job_order {
    std::uint64_t serial = 0; // differs from that of earlier orders with this id; 0: there is no order
    std::string payload;
    std::int64_t due_ms = 0, period_ms = 0;
    bool is_timed = false; // if not, the job is due at once, even if the clock of its node was ahead
};
BOOST_DESCRIBE_STRUCT(job_order, (), (serial, payload, due_ms, period_ms, is_timed))

struct job_progress {
    std::uint64_t serial = 0;
    std::int64_t due_ms = 0;  // of the present run, if the job has a period
    std::int64_t next_ms = 0; // when the next attempt may begin
    std::uint64_t failures = 0;
    bool is_set_aside = false;
    std::string error;
};
BOOST_DESCRIBE_STRUCT(job_progress, (), (serial, due_ms, next_ms, failures, is_set_aside, error))

/// Only a push with an id has this (job_ids.hpp).
struct given_job_id {
    std::string id;
    std::uint64_t stamp = 0; // of the push
    std::int64_t unique_ms = 0;
};
BOOST_DESCRIBE_STRUCT(given_job_id, (), (id, stamp, unique_ms))

struct job_entry {
    latest<job_order> order;
    latest<job_progress> progress;
    latest<given_job_id> given;
    set<std::string> marks; // job_marks.hpp

    job_progress present_progress() const {
        if (progress->serial == order->serial) return progress.value();
        return {order->serial, order->due_ms, order->is_timed ? order->due_ms : 0, 0, false, {}};
    }
    /// The attempt is the number of failures plus `added_attempts`.
    queued_job shown(std::string_view id, std::uint64_t added_attempts) const {
        auto p = present_progress();
        return {given->id.empty() ? std::string(id) : given->id, order->payload,
                job_queue::time_point(std::chrono::milliseconds(p.due_ms)), p.failures + added_attempts,
                std::move(p.error)};
    }
};
DUNLIN_OBJECT_AS("dunlin.job", job_entry, order, progress, given, marks)

/// The first moment after `now_ms` that is a whole number of periods after `due_ms`.
inline std::int64_t next_period(std::int64_t due_ms, std::int64_t period_ms, std::int64_t now_ms) {
    return due_ms + period_ms * (1 + std::max<std::int64_t>(now_ms - due_ms, 0) / period_ms);
}

} // namespace dunlin
