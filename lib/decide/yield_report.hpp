// Yield report: the alarm that lists what a group had decided alone, before it met a senior one (rank.hpp).
#pragma once
#include "space_values.hpp"

namespace dunlin::deciding {

/// Reads all records of the space, a page at a time. Then raises the alarm.
void report_yield(std::shared_ptr<space_body> const& space, std::uint64_t junior_rank, std::uint64_t senior_rank);

} // namespace dunlin::deciding
