// Shard records: the objects in which nodes say what they have of a sharded space.
#pragma once
#include "../../../../crdt/causal/writer.hpp"
#include "../../../../crdt/flag.hpp"
#include "../../../../crdt/latest.hpp"
#include "../../../../crdt/map.hpp"
#include "../../../../crdt/object.hpp"
#include "../../../../crdt/set.hpp"
#include <map>
#include <set>

namespace dunlin::sharding {

/// In the roster's space. The key is a node id in hex, "/" and the name of the sharded space. The object without a node
/// id is common to all nodes. Records that release 0.3 has stored have only the first four fields.
struct shards_entry {
    latest<std::uint32_t> count;
    latest<std::string> zone;
    flag draining;
    set<std::uint32_t> shards;     // those for which the node takes calls. Common: those that were founded
    flag leaving;                  // it drains only because this run is leaving, so the next run does not
    latest<std::uint32_t> copies;  // the option of the node. Common: the choice of an operator, or 0
    latest<std::int64_t> since_ms; // when the space was first named with this count; 0 if that is not known
    flag written;                  // some shard has had an object
    latest<std::string> fields;    // the schema lines of the types that the node declares, separated by line ends
    flag stands_in;                // its program does not name the space (lib/shards/stand_in.hpp)
    // Only in the common object:
    flag dropped;
    flag misplaced;             // some node may have objects outside of their shards
    set<std::uint32_t> emptied; // the lost shards that have last begun again
    flag restoring, restored;   // a restore of these has begun, or has ended
};
DUNLIN_OBJECT_AS("dunlin.shards", shards_entry, count, zone, draining, shards, leaving, copies, since_ms, written,
                 fields, dropped, misplaced, emptied, restoring, restored, stands_in)

struct shard_record {
    std::uint32_t count = 0; // 0: there is no record
    std::string zone{};
    bool is_draining = false;
    std::set<std::uint32_t> shards{};
    bool is_leaving = false;
    std::uint32_t copies = 0;
    std::int64_t since_ms = 0;
    bool is_written = false;
    std::string fields{};
    bool is_dropped = false, is_misplaced = false;
    std::set<std::uint32_t> emptied{};
    bool is_restoring = false, is_restored = false;
    bool stands_in = false;

    static shard_record in(shards_entry const& e);
    /// For the record of a node.
    bool is_of_older_release() const { return count && !copies; }
    bool operator==(shard_record const&) const = default;
};

/// What a sharded space is, for the whole cluster.
struct shard_definition {
    std::uint32_t count = 0; // 0: the name is free
    std::int64_t since_ms = 0;
    bool is_written = false; // also if that is not known
};

struct shard_records {
    shard_record common;
    std::map<node_id, shard_record> of_nodes;

    /// The record of a node, or an empty one.
    shard_record const& of(node_id const& n) const;
    /// Nodes that were apart may have begun with different counts. Then a count with data wins, then the earlier one,
    /// and then that of more nodes. So a node that returns empty changes nothing, although its write is the latest.
    shard_definition definition() const;
    bool has_data() const { return !common.is_dropped && definition().is_written; }
    /// The choice of an operator, or else the option of most of these nodes, or of all if none of them has a record.
    /// Stand-ins count only if no such node names the space.
    /// It is 0 if only release 0.3 has named the space.
    std::uint32_t copies(std::set<node_id> const& members) const;
};

/// Sorts records by their keys in the roster's space.
std::map<std::string, shard_records> by_sharded_space(std::map<std::string, shard_record> rows);

/// True if a key can have a shard below `count` with the `other` count, and a different one with `count`.
inline bool misplaces_keys(std::uint32_t other, std::uint32_t count) { return other % count != 0; }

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
