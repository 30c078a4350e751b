// Member names: a member of the cluster is named by its node id in hex. The roster uses these names as keys, and people
// type them in commands.
#pragma once
#include "../../../../crdt/causal/writer.hpp"
#include <string>
#include <string_view>
#include <vector>

namespace dunlin {

/// The reverse of hex_of().
bool read_hex(std::string_view text, node_id& n);

struct member_match {
    node_id node{};
    /// Why no node was found; empty if `node` was found. The caller puts "member 'ab12' " before this text.
    std::string problem;
};
/// Finds the node in `present` whose id starts with `beginning`. Exactly one node must match.
member_match match_member(std::string_view beginning, std::vector<node_id> const& present,
                          std::vector<node_id> const& removed);

} // namespace dunlin
