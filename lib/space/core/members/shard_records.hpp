// Shard records: the objects in which nodes say what they have of a sharded space.
#pragma once
#include "../../../../crdt/flag.hpp"
#include "../../../../crdt/latest.hpp"
#include "../../../../crdt/map.hpp"
#include "../../../../crdt/object.hpp"
#include "../../../../crdt/set.hpp"
#include <map>
#include <set>

namespace dunlin::sharding {

/// In the roster's space. The key is a node id in hex, "/" and the name of the sharded space. The object without a node
/// id is common to all nodes: its `shards` are those that were founded.
struct shards_entry {
    latest<std::uint32_t> count;
    latest<std::string> zone;
    flag draining;
    set<std::uint32_t> shards; // those for which the node takes calls
    flag leaving;              // it drains only because this run is leaving, so the next run does not
};
DUNLIN_OBJECT_AS("dunlin.shards", shards_entry, count, zone, draining, shards, leaving)

struct shard_record {
    std::uint32_t count = 0; // 0: there is no record
    std::string zone{};
    bool is_draining = false;
    std::set<std::uint32_t> shards{};
    bool is_leaving = false;
    bool operator==(shard_record const&) const = default;
};

struct shard_records {
    shard_record common;
    std::map<node_id, shard_record> of_nodes;
};

/// In each shard. A holder with a file adds its stay when it has caught up. That change depends on all that it had
/// then. So a copy that shows the present stay of its node is whole, whatever has happened to the file since. A node
/// reads only its own mark, because what it knows about the stays of others may be old.
struct whole_copies {
    map<std::string, latest<std::uint64_t>> stays; // by the node id in hex
};
DUNLIN_OBJECT_AS("dunlin.copies", whole_copies, stays)
/// The stay of a node whose copy was restored for a new cluster. No real stay has this number.
inline constexpr std::uint64_t restored_stay = 0;

} // namespace dunlin::sharding
