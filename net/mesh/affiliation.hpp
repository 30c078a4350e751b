// Affiliation: decides whether two nodes that have the same key belong together. An address proves nothing, because
// platforms give it to one program after the other.
//
// After the handshake, each node sends its affiliation, and then its verdict as one byte. The link is used only if both
// verdicts are 1. So neither node adds the other to its roster unless both do.
//
//   affiliation := u64 cluster | u64 peer name | u flags
#pragma once
#include "../../crdt/bytes/codec.hpp"
#include <optional>

namespace dunlin {

/// What a node says about itself, and about the other node.
struct affiliation {
    std::uint64_t cluster = 0;   // the identity of its cluster; 0 if it has none yet
    std::uint64_t peer_name = 0; // a hash of the first host name among its join addresses, or 0
    bool knows = false;          // the other is in its roster, or an operator has joined the two
    bool names = false;          // one of its join addresses leads to the other, or it is alone and has none
    bool newly_names = false;    // and that address has never led to a member of its own cluster
    bool is_established = false; // its cluster has several disks, and decisions
    bool is_blank = false;       // it has just begun empty and alone, as a member does that has lost its disk
    bool may_have_erred = false; // a stale name may have led it into its cluster, so its names prove no intent

    bool operator==(affiliation const&) const = default;
    std::string write() const;
    static std::optional<affiliation> read(bytes_view bytes);
};

/// The order of the arguments does not matter.
bool belong_together(affiliation const& a, affiliation const& b);

} // namespace dunlin
