// Scan: answers a query by reading all objects of its type. Each page of objects becomes a small index, and the answers
// of these are merged.
// Bounds   It keeps the rows that it skips or returns. Counts by value fail with memory_full beyond 100,000 values.
// Threads  Used only on the executor of the space.
#pragma once
#include "../space.hpp"
#include "../space/core/index/query_plan.hpp"

namespace dunlin::service {

awaitable<index_page> scan(space in, object_type& type, query_plan plan);

} // namespace dunlin::service
