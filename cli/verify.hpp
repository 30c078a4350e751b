// Verify: the command `dunlin verify`, which lets a node compare its objects with all its peers
// (docs/operating/verify.md).
#pragma once
#include "commands.hpp"

namespace cli {

/// Prints the report as JSON, if the call wants that. The progress and a summary for people go to standard error.
/// Returns the exit status: 0 if the nodes are equal, 3 if they differ, and 1 if they could not be compared.
int verify(call const& c);
/// Null if the node has no unique fields and no cascades.
boost::json::value check_rules(connection& node, bool frees);
/// The same at each node of the cluster.
int verify_cluster(call const& c);

} // namespace cli
