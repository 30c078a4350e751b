// Causes: the ordinary entries of a space that a commit must not overtake. These are all that its caller has applied.
//
// A commit may depend only on entries that are safe (lib/decide/safety.hpp). Otherwise the loss of one machine could
// block the space for ever. So it waits for that, but only for a moment, and only if enough holders are there.
// Threads  Used only on the executor of the node.
#pragma once
#include "../decide/commit_feed.hpp"

namespace dunlin::transacting {

/// The last entry of each ordinary writer, unless the commits that the space has already depend on it.
id_vector new_causes(space_body& in, writer_id const& common);
/// Returns those that have become safe.
awaitable<id_vector> make_safe(std::shared_ptr<space_body> in, deciding::safety rule, id_vector causes);

} // namespace dunlin::transacting
