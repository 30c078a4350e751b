// Metrics: formats the statistics of a node for Prometheus, and answers the probes of Kubernetes.
// docs/operating/monitoring.md lists all metrics. Use these functions to answer the usual HTTP paths:
//
//   /metrics   metrics_text(node.stats())
//   /livez     live_answer(node.readiness())
//   /readyz    ready_answer(node.readiness())
//
// Names of spaces and peers come from users. In labels they are escaped, or shown in base64 if they are not UTF-8.
// A node with more than 100 spaces shows most of them as one sum. Its counters must not fall when a space is closed, so
// metrics_text() remembers the last figures of such a node. Pass the statistics in the order in which you took them.
#pragma once
#pragma push_macro("slots") // Qt defines these two
#pragma push_macro("emit")
#undef slots
#undef emit
#include "../crdt/bytes/boost_version.hpp"
#include "stats.hpp"

namespace dunlin {

/// The content type of metrics_text().
constexpr char const* metrics_type = "text/plain; version=0.0.4; charset=utf-8";
std::string metrics_text(node_stats const& s);

struct probe_answer {
    bool ok = false; // true: answer with HTTP status 200; false: with 503
    std::string text;
};
/// A node counts as live unless it has stopped, or only a restart can make it ready.
probe_answer live_answer(readiness r);
probe_answer ready_answer(readiness r);

} // namespace dunlin

#pragma pop_macro("emit")
#pragma pop_macro("slots")
