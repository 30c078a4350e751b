// Dropping: deletes a space for good. The voters keep its recent commits too, and must not give them to a later space
// of the same name.
// Threads  Await it on the executor of the node.
#pragma once
#include "../node/node_body.hpp"

namespace dunlin::transacting {

/// What the executor of the space knows of it.
struct dropped_copy {
    bool has_commits = false, is_synced = false;
};

/// If the space may have commits, and the voters have no majority, it fails before it deletes anything.
awaitable<void> drop_for_good(std::weak_ptr<node_body> node, std::shared_ptr<space_body> replica, drop_options how,
                              dropped_copy known);

} // namespace dunlin::transacting
