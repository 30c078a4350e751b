// Withheld rights: what a node does for its operators about them (escrow/ended_pockets.hpp).
#pragma once
#include "../features/ended_pockets.hpp"
#include <boost/json/fwd.hpp>

namespace dunlin {

class node_body;

/// Writes the report as it appears in the status.
void show_withheld(ended_pockets::report const& withheld, boost::json::object& out);

/// Releases the withheld rights of this node in all its spaces. Calls `done` on the node's executor when the releases
/// are saved, unless the node is destroyed before.
void release_withheld(node_body& of, ended_pockets::release_handler done);

} // namespace dunlin
