// Iteration: opens the objects of a query, or all objects of a type, a batch at a time.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../query.hpp"

namespace dunlin::service {

/// The batch is empty only at the end. Objects that were erased since their rows were read are left out.
call_start<opened_objects> next_objects(query_body const& query, std::shared_ptr<iteration_place> const& place);

} // namespace dunlin::service
