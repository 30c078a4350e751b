// Iteration: opens the objects of a query, or all objects of a type, a batch at a time.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../query.hpp"

namespace dunlin::service {

/// The result gets each key of the type that this node creates from now on.
std::shared_ptr<skipped_keys> begin_loop(query_scope const& in, struct_ops const& type);
/// The batch is empty only at the end. It leaves out objects that were erased since their rows were read, and those
/// that this node has created since the first batch.
call_start<opened_objects> next_objects(query_body const& query, std::shared_ptr<iteration_place> const& place);

} // namespace dunlin::service
