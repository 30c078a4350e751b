// Resilience: says whether the cluster would survive the loss of one more machine.
#pragma once
#include "../stats.hpp"

namespace dunlin {

class node_body;

/// Why it would not, as the rest of a sentence. Empty if it would, or if fewer than three machines are expected. `s`
/// must have its peers, decisions and shards.
std::string why_one_loss_away(node_body& node, node_stats const& s);

} // namespace dunlin
