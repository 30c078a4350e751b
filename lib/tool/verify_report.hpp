// Verify report: answers the two questions of `dunlin verify` (docs/verify.md).
//
//   ["verify", "begin"]    begins to compare all spaces with all linked peers, and answers with the report
//   ["verify", "report"]   answers with the report
//
// Threads  Called on the executor of the node. Each space is asked on its own executor.
#pragma once
#include "../node/node_status.hpp"

namespace dunlin {

awaitable<std::string> verify_report(node_body& node, bool begins);

} // namespace dunlin
