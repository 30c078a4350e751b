// Space labels: chooses the spaces that have series of their own in the metrics, and sums up the others.
//
// Prometheus takes a counter that falls for one that has begun again at 0, and then counts all of it once more. So a
// space never leaves the sum: it gets no label later, and what it has counted stays when it is closed.
#pragma once
#include "../stats.hpp"

namespace dunlin {

/// A node labels all its spaces until it has more than this. Each takes almost 2 KB of a scrape.
constexpr std::size_t few_spaces_max = 100;
/// From then on, it labels only so many. One scrape of a Python folder has those of all its workers.
constexpr std::size_t labelled_spaces_max = 20;
/// The name of the sum.
constexpr std::string_view other_spaces = "dunlin.others";

/// The spaces as the metrics show them. Any thread may call it.
std::vector<space_stats> labelled_spaces(node_stats const& node);

} // namespace dunlin
