// Decision report: what `dunlin status` and `dunlin decisions` get from a node.
#pragma once
#include "node_body.hpp"
#include <boost/json/value.hpp>

namespace dunlin {

/// Null if no node of the cluster uses decisions.
boost::json::value decisions_json(std::optional<decision_stats> const& stats);

} // namespace dunlin
