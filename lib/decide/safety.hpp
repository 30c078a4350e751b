// Safety: says when an entry of a space is on so many disks that the voters need not keep it, and a commit may depend
// on it.
//
// In `main`, a majority of the voters must have saved it, so that any majority can go on. Another space needs as many
// disks, or a majority of those that it should have if that is less.
// Threads  Use it on the executor of the space.
#pragma once
#include "../space/space_body.hpp"
#include "proposal.hpp"

namespace dunlin::deciding {

/// What the node knows of the copies of a named space.
struct kept_copies {
    std::size_t disks_due = 0; // it should have so many, even if it has fewer holders
    node_set unfilled{};       // these holders may not have all its data yet, and cannot pass on what they have
};

struct safety {
    node_set voters;
    kept_copies copies{};
    bool has_cluster = false; // a space that has just been opened does not know that yet

    bool holds(space_body& in, writer_id const& writer, std::uint64_t number) const;
    /// True if enough holders are linked to make an entry safe.
    bool is_in_reach(space_body& in) const;

private:
    bool are_enough(space_body& in, std::vector<node_id> nodes) const;
};

} // namespace dunlin::deciding
