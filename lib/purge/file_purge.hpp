// File purge: removes from the file of this node all that its spaces have erased or overwritten so far. The steps are:
//
//   settle       waits until no state is being received, and the rows of dropped spaces are deleted
//   check        makes sure that there is room for the last step. It does so again just before that step
//   collect      frees erased elements of lists and trees, and the tombstones of counters, which keep erased keys.
//                Those of an ended run need a closing, so it requests one and tries again
//   checkpoint   writes all objects, so that the log up to now is not needed any more
//   rewrite      replaces the rows that have deltas (lib/purge/row_rewriter.hpp), one space after the other
//   scrub        cuts that log, and writes the file anew without its free room (store_file::scrub)
//
// Each step may be repeated, so a purge that has failed or was interrupted begins again.
#pragma once
#include "../node/membership/node_parts.hpp"

namespace dunlin {

/// Thrown by a step of a purge that must be tried again.
struct purge_obstacle {
    std::string why;
    std::chrono::milliseconds pause = std::chrono::seconds(10);
    bool lacks_room = false;
};

/// Throws a purge_obstacle if the node cannot save now.
void require_saving(node_parts node);

constexpr int usual_collection_retries = 7;

/// Returns one sentence for each thing that it cannot reach. `retries` limits the step `collect`. `check_wanted` is
/// awaited between the steps, and may throw.
awaitable<std::vector<std::string>> purge_file(node_parts node, int retries = usual_collection_retries,
                                               std::function<awaitable<void>()> check_wanted = {});

} // namespace dunlin
