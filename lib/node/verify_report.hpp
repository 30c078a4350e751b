// Verify report: answers the two questions of `dunlin verify` (docs/verify.md).
//
//   ["verify", "begin"]    begins to compare all spaces with all linked peers, and answers with the report
//   ["verify", "report"]   answers with the report
//
// Threads  Called on the executor of the node. Each space is asked on its own executor.
#pragma once
#include "node_body.hpp"

namespace dunlin {

/// Calls `done` with the report as JSON, unless the node is destroyed first.
void verify_report(node_body& node, bool begin, std::function<void(std::string)> done);

} // namespace dunlin
