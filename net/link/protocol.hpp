// The protocol number. Nodes, tools and Python workers work together only if theirs are equal.
#pragma once
#include <cstdint>
#include <string_view>

namespace dunlin {

/// Raise it in each release that changes a message, or a rule that all nodes must share. Users must then stop all nodes
/// for the upgrade (docs/operating/upgrading.md). Releases up to 0.6 have the numbers 1 and 2.
constexpr std::uint32_t protocol_number = 3;

/// The version in CMakeLists.txt, without its last part. Only the errors of other nodes show it.
constexpr std::string_view release_name = "0.7";

} // namespace dunlin
