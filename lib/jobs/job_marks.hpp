// Job marks: tell how often a process has ended while a job ran.
//
// A worker saves a mark in the job before an attempt. It takes the mark back when the attempt or its ownership ends. So
// a mark of a run that is over shows a crash. Silence does not prove that a run is over; an entry of a later run does.
#pragma once
#include "../space/space_body.hpp"
#include "job_entry.hpp"

namespace dunlin {

/// A crash does not tell which job has caused it. So a job has less company with each crash.
enum class job_caution : std::uint8_t {
    none,
    suspect, // it does not run beside a job that is `alone`
    in_turn, // the node runs one such job at a time. A crash is a failure, but not the last one
    alone,   // no job of its queue runs beside it, and no suspect of another. A crash sets it aside
};

struct job_crashes {
    std::uint64_t count = 0;
    job_caution strictest = job_caution::none; // of the attempts that have crashed
};

std::string job_mark(writer_id const& run, std::uint64_t serial, job_caution caution);
job_crashes crashes_of(job_entry const& job, space_body& main);

/// Writes an entry, by which the other nodes see that the earlier runs of this node are over.
void announce_worker(std::shared_ptr<space_body> const& main);

} // namespace dunlin
