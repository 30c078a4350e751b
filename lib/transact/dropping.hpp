// Dropping: deletes a replica that has transactional objects, and may be the last one. The voters keep recent commits
// too, and would give them to a later space of the same name.
// Threads  Await it on the executor of the node.
#pragma once
#include "../node/node_body.hpp"

namespace dunlin::transacting {

/// Without a majority of the voters, it fails before it deletes anything.
awaitable<void> drop_with_commits(std::weak_ptr<node_body> node, std::shared_ptr<space_body> replica, drop_options how);

} // namespace dunlin::transacting
