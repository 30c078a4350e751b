// Iteration: opens the objects of a query, or all objects of a type, a batch at a time.
// Threads  Used only on the executor of the space.
#pragma once
#include "../query.hpp"
#include "shard_queries.hpp"

namespace dunlin::service {

struct iteration {
    sharding::index_query of; // without fields: all objects, in the order of their hashes
    std::shared_ptr<iteration_place> place;
    bool has_limit;
};

/// The batch is empty only at the end. Objects that were erased since their rows were read are left out.
call_start<opened_objects> next_objects(space const& in, iteration next);

} // namespace dunlin::service
