// Merge: gives one private copy of a data file all changes of another.
//
// The spaces of two lone nodes exchange the messages of the replication directly. Real links would change the roster,
// and could reach the cluster. Neither node makes a change of its own, so a member can be restored from the result.
#pragma once
#include "copy.hpp"

namespace cli {

/// Opens all spaces of the node, and keeps it from erasing expired objects and from closing runs. Returns the spaces
/// that were closed.
std::set<std::string> hold_still(lone_node& node);
/// `source` was made beside `target`, and both hold still. An empty `only` stands for all spaces. Returns the name of a
/// space in which the target still lacks changes, because the exchange has stalled.
std::optional<std::string> merge_into(lone_node& target, lone_node& source, std::set<std::string> const& only = {});
/// Closes these spaces again, and stops the node. Its file then has everything, without a WAL.
void finish_merge(lone_node& target, std::set<std::string> const& closed);

} // namespace cli
