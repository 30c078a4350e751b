// Reminder: what remind() writes into a job that may exist already.
#pragma once
#include "job_entry.hpp"

namespace dunlin {

/// `random` becomes the serial number of an order without a period.
void set_reminder(job_entry& job, due_time const& due, std::string const& payload, std::int64_t period_ms,
                  std::int64_t now_ms, std::uint64_t random);

} // namespace dunlin
