// Job entry: a job as an object of the space `main`. Its key is the name of its queue, a slash, and its id.
//
// The program writes `order`, and the node that runs the job writes `progress`. A progress counts only for the order
// with the same serial number. So a late note of a worker neither changes a new order, nor brings a cancelled one back.
// A reminder may be replaced during its run, often by its own function. `begun` keeps that run until it has succeeded.
//
// Folder lib/jobs/: jobs, and work that is due at intervals. Read next: job_worker.hpp.
#pragma once
#include "../../crdt/bytes/value_struct.hpp"
#include "../../crdt/latest.hpp"
#include "../../crdt/object.hpp"
#include "../../crdt/set.hpp"
#include "../jobs.hpp"
#include "schedule.hpp"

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

/// A push with an id has this (job_ids.hpp), and so does a dead letter that was split off a reminder.
struct given_job_id {
    std::string id;
    std::uint64_t stamp = 0;    // of the push
    std::int64_t unique_ms = 0; // 0 once it has been a dead letter: the job then has no part in the id any more
    bool is_apart = false;      // another job has that id, so failed(), retry() and cancel() name this one by its key
};
BOOST_DESCRIBE_STRUCT(given_job_id, (), (id, stamp, unique_ms, is_apart))

/// Only a reminder that keeps a local time of day has this.
struct job_zone {
    std::uint64_t serial = 0; // of its order
    std::string name;
    std::int64_t local_ms = 0; // one of its times
};
BOOST_DESCRIBE_STRUCT(job_zone, (), (serial, name, local_ms))

struct job_entry {
    latest<job_order> order, begun;
    latest<job_progress> progress;
    latest<given_job_id> given;
    latest<job_zone> zone;
    set<std::string> marks; // job_marks.hpp

    bool is_reminder() const { return order->serial > 1 && given->id.empty(); }
    bool is_unique() const { return given->unique_ms > 0; }
    bool has_replaced_run() const { return order->serial && begun->serial && begun->serial != order->serial; }
    /// The order that runs next.
    job_order const& present_order() const { return has_replaced_run() ? begun.value() : order.value(); }
    job_progress progress_of(job_order const& o) const {
        if (progress->serial == o.serial) return progress.value();
        return {o.serial, o.due_ms, o.is_timed ? o.due_ms : 0, 0, false, {}};
    }
    job_progress present_progress() const { return progress_of(present_order()); }
    /// The present order, with the time of its next run.
    job_order present_run() const {
        auto run = present_order();
        run.due_ms = present_progress().due_ms;
        return run;
    }
    /// Of an order with a period. Nothing if this system lacks its zone.
    std::optional<job_schedule> schedule() const {
        if (zone->serial != order->serial) return job_schedule{order->due_ms, order->period_ms};
        auto found = time_zone::find(zone->name);
        return found ? std::optional(job_schedule{zone->local_ms, order->period_ms, std::move(found)}) : std::nullopt;
    }
    /// The attempt is the number of failures plus `added_attempts`.
    queued_job shown(std::string_view id, std::uint64_t added_attempts) const {
        auto p = present_progress();
        return {given->id.empty() ? std::string(id) : given->id, present_order().payload,
                job_queue::time_point(std::chrono::milliseconds(p.due_ms)), p.failures + added_attempts,
                std::move(p.error)};
    }
};
DUNLIN_OBJECT_AS("dunlin.job", job_entry, order, progress, given, marks, begun, zone)

} // namespace dunlin
