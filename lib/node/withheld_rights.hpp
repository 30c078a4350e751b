// Withheld rights: lets an operator release them (lib/space/features/ended_pockets.hpp).
#pragma once
#include "membership/node_parts.hpp"

namespace dunlin {

/// Releases the withheld rights of this node in all its spaces. Returns their sum when that is saved.
awaitable<std::int64_t> release_withheld(node_parts node);

} // namespace dunlin
