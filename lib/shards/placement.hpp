// Placement: says which shard has a key, and which nodes should hold a shard. All nodes compute the same from the same
// candidates. If they disagree for a while, that costs traffic, but no data.
// Threads  These functions only compute.
//
// Folder lib/shards/: sharded spaces, whose shards are ordinary spaces that only some members hold. Read next:
// shard_keeper.hpp (taking and leaving shards), and call_router.hpp (calls travel to the data).
#pragma once
#include "../../crdt/causal/writer.hpp"
#include <string>
#include <vector>

namespace dunlin::sharding {

struct candidate {
    node_id node{};
    std::string zone;   // empty: a zone of its own
    std::string disk{}; // empty: a disk of its own
    bool stands_in = false;
    bool operator==(candidate const&) const = default;
};

/// If the key has a part in braces, only the first such part counts. Stored data depends on this function.
std::uint32_t shard_of_key(std::string_view key, std::uint32_t shards);
/// The name of the space that is this shard: "devices#17".
std::string space_of_shard(std::string const& sharded, std::uint32_t shard);
/// The first `copies` candidates by rendezvous hash, spread as evenly as possible over disks, and then over zones.
/// A stand-in is chosen only if no other candidate adds a disk.
std::vector<node_id> wanted_holders(std::vector<candidate> const& all, std::string const& space, std::size_t copies);

} // namespace dunlin::sharding
