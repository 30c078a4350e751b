// Node status: what a node reports about itself, as statistics and as JSON.
#pragma once
#include "node_body.hpp"
#include <boost/json/value.hpp>

namespace dunlin {

node_stats stats_of(node_body& node);
std::string status_of(node_body& node);
/// Like status_of(), with the digest of the space `main`.
awaitable<std::string> status_with_digest(node_body& node);
awaitable<std::string> schema_of(node_body& node);

/// The latest alarm comes first.
boost::json::array alarms_json(recent_alarms const& alarms);
/// Null if no node of the cluster uses decisions.
boost::json::value decisions_json(std::optional<decision_stats> const& stats);
/// Each shard with its holders; and only how many are in each state.
boost::json::object shards_json(std::vector<sharded_stats> const& all);
boost::json::object shard_summary_json(std::vector<sharded_stats> const& all);

} // namespace dunlin
