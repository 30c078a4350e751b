// Decision report: what `dunlin status`, `dunlin decisions` and `dunlin jobs` get from a node.
#pragma once
#include "../../net/mesh/tool.hpp"
#include "node_body.hpp"
#include <boost/json/value.hpp>

namespace dunlin {

/// Null if no node of the cluster uses decisions.
boost::json::value decisions_json(std::optional<decision_stats> const& stats);

/// Answers a tool's question that begins with "decisions" or "jobs". Returns false for any other question.
bool answer_about_decisions(node_body& node, std::vector<std::string> const& words,
                            std::function<void(tool_reply)> const& reply);

} // namespace dunlin
