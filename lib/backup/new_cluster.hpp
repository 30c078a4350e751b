// New cluster: changes restored data so that a new cluster can begin with it. The node must have no links yet.
// Errors  All are procedures of the node, and throw system_error.
#pragma once
#include "../node/membership/node_parts.hpp"
#include "backup_file.hpp"

namespace dunlin {

/// Works on the open spaces:
///   - All rights of bounded counters go to this node. Returns true if there were any.
///   - The decisions keep their records, but have no voters. Their epoch grows, so tokens and sequences jump.
///   - Jobs whose work may be missing are due again (lib/jobs/ended_job.hpp).
///   - With `pauses_jobs`, no job runs until `dunlin jobs start`.
awaitable<bool> renew_for_new_cluster(node_parts node, bool pauses_jobs);
/// The log does not show who has these rights. Without it, new peers get the state.
awaitable<void> cut_log_of_restored(node_parts node);

/// Marks the copies of this node as whole. All shards count as founded, so none begins empty while its node is away.
awaitable<void> adopt_restored_shards(node_parts node, backup_contents sharded);

} // namespace dunlin
