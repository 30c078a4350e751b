// Kept result: the result of a transaction with an id, as an object of `main`. It is part of the commit, so a repeat
// at any node finds it.
//
// Its line in the schema of `main` also tells each node that the cluster uses transactions.
#pragma once
#include "../../crdt/expiry.hpp"
#include "../../crdt/latest.hpp"
#include "../../crdt/object.hpp"
#include "../../crdt/transactional.hpp"

namespace dunlin::transacting {

struct kept_result { // its key: a hash of the id
    latest<std::string> bytes;
    latest<bool> is_purged;
    expiry ends;
    transactional rule;
};
DUNLIN_OBJECT_AS("dunlin.result", kept_result, bytes, is_purged, ends, rule)

} // namespace dunlin::transacting
