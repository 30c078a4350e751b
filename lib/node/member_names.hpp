// Names of members: ids of nodes in hex, as the roster has them for keys and as people type them.
#pragma once
#include "../../crdt/causal/writer.hpp"
#include <string>
#include <string_view>
#include <vector>

namespace dunlin {

std::string hex_of(node_id const& n);
bool read_hex(std::string_view text, node_id& n);

struct member_match {
    node_id node{};
    std::string problem; // continues "member 'ab12' "; empty if `node` was found
};
/// Finds the one present node whose id begins like this.
member_match match_member(std::string_view beginning, std::vector<node_id> const& present,
                          std::vector<node_id> const& removed);

} // namespace dunlin
