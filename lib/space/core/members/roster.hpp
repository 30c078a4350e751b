// Roster: the list of the nodes in the cluster. It consists of ordinary objects in the space `dunlin`, which every node
// has. The roster does not say which nodes are running.
//
// A node adds every new node that is linked to it. A node may use the other spaces only when it is in the roster and
// the roster is on disk. So a crash cannot make the cluster forget a node that has entries (closing.hpp).
//
// A member is a node with a file. Only members count for receipt::copies(). When a node without a file stops, stop()
// removes it from the roster. Each node updates its own address, and writes nothing if it restarts with the same one.
//
// A member that will never return is removed (removals.hpp). The record of its removal stays for ever. If a node adds
// the removed member again, that has no effect.
//
// Folder lib/space/core/members/: who is in the cluster, who was removed, and which runs of nodes have ended. Read
// next: removals.hpp (nodes that will not return) and closing.hpp (runs that have ended).
#pragma once
#include "../../../../crdt/flag.hpp"
#include "../../../../crdt/latest.hpp"
#include "../../../../crdt/map.hpp"
#include "../../../../crdt/maximum.hpp"
#include "../../../../crdt/object.hpp"
#include "../../../../crdt/set.hpp"

namespace dunlin {

struct roster_entry { // object key: the node id in hex
    latest<std::string> name;
    latest<std::string> address;
    flag member;
};
DUNLIN_OBJECT_AS("dunlin.node", roster_entry, name, address, member)

/// Releases 0.2 to 0.6 have stored one for each node. It is never read, and is erased with its node.
struct reader_entry { // object key: the node id in hex
    latest<std::uint64_t> kinds;
};
DUNLIN_OBJECT_AS("dunlin.reader", reader_entry, kinds)

/// Marks a guest: a node without a file. The node writes this object itself. A new node is neither a guest nor a member
/// until it has recorded whether it has a file.
struct guest_entry { // object key: the node id in hex
    flag here;
};
DUNLIN_OBJECT_AS("dunlin.guest", guest_entry, here)

/// Marks a node that knows no cluster yet (lib/node/membership/founding.hpp).
struct newcomer_entry { // object key: the node id in hex
    flag waits;
    map<std::string, latest<std::string>> answers; // join address -> hex id of the node there, or empty
};
DUNLIN_OBJECT_AS("dunlin.newcomer", newcomer_entry, waits, answers)

/// Says that an empty node has met one with another protocol, so a cluster exists (lib/node/membership/founding.hpp).
struct foreign_entry {        // object key: "cluster" for a newcomer, "alone" for a node without `join`
    latest<std::string> node; // describes that node, for errors
};
DUNLIN_OBJECT_AS("dunlin.foreign", foreign_entry, node)

/// Only for a member with options::disk, zone or disposable, or a node that is leaving. The node writes this object
/// itself, before it says that it is a member.
struct disk_entry { // object key: the node id in hex
    latest<std::string> name;
    latest<std::string> zone;
    flag disposable;
    flag probation;                // see lib/node/membership/probation.hpp; any node may clear it
    latest<std::int64_t> served_s; // the part of the probation that earlier runs have served
    flag ending;                   // the node is leaving, or its disk ends with this run
};
DUNLIN_OBJECT_AS("dunlin.disk", disk_entry, name, zone, disposable, probation, served_s, ending)

/// See lib/node/membership/cluster_identity.hpp.
struct cluster_entry { // object key: "cluster"
    maximum<std::uint64_t> identity;
};
DUNLIN_OBJECT_AS("dunlin.cluster", cluster_entry, identity)
/// When the identity was chosen, since 1970.
inline std::chrono::seconds time_of_identity(std::uint64_t identity) {
    return std::chrono::seconds(std::uint32_t(~identity >> 32));
}

/// No program can open a lost space until an operator has restored or dropped it (lib/tool/space_commands.cpp).
enum class space_loss : std::uint8_t {
    none,
    lost,    // its last holder was removed, and the archive keeps what it had
    replaced // the archive may replace that with what the members have now
};

/// Says that a node holds a space (lib/node/membership/space_directory.hpp).
struct holder_entry {               // object key: the node id, and a hash of the space's name, both in hex
    latest<std::string> space;      // empty in the entry that says that the node has listed all its spaces
    latest<std::uint64_t> stay;     // random, and never 0; new each time that the node takes the space
    latest<std::int64_t> since_ms;  // when it did that, if the space had other holders; 0 once it has their data
    latest<std::int64_t> began_ms;  // when it did that, if it is disposable and knew no other holder
    latest<std::uint64_t> kept_for; // a stay; not 0 if the program of the node has not opened the space
    /// Tells the spaces of one name apart. In the terms: each copy with a lower number must be deleted.
    maximum<std::uint64_t> incarnation;

    // Only in the terms of the space, whose key has "/" in place of the node id:
    latest<std::uint32_t> copies, least; // what a program and the library have asked for, or 0
    set<std::string> declined;           // hex ids of the members that have dropped it
    latest<std::uint32_t> loss;          // a space_loss
    set<std::uint64_t> dropped;          // only in files of 0.6: the copies for these stays must be deleted
};
DUNLIN_OBJECT_AS("dunlin.holder", holder_entry, space, stay, since_ms, began_ms, kept_for, incarnation, copies, least,
                 declined, loss, dropped)

/// What the program of a node declares (lib/node/node_program.hpp). The node writes this object itself.
struct program_entry { // object key: the node id in hex
    set<std::string> fields;
};
DUNLIN_OBJECT_AS("dunlin.program", program_entry, fields)

struct removed_entry {                             // object key: the id of the removed node in hex
    latest<std::string> heir;                      // hex id of the node that gets the removed node's rights to spend
    map<std::string, latest<std::string>> answers; // node id in hex -> its progress in this removal (removals.hpp)
    map<std::string, latest<std::string>> ends;    // id of the heir -> final list of the removed node's entries
    flag has_estate; // the heir has yet to take the named spaces in which the node may have had rights
};
DUNLIN_OBJECT_AS("dunlin.removed", removed_entry, heir, answers, ends, has_estate)

/// Records that a node is silent: the other nodes have no link to it. The record is erased when the node is back.
struct silent_entry { // object key: the node id in hex
    latest<std::int64_t> since_ms;
    latest<std::uint64_t> others; // how many nodes were linked to the node that wrote this, plus itself
    flag stopped;                 // it has said that it stops, so it is not just cut off
};
DUNLIN_OBJECT_AS("dunlin.silent", silent_entry, since_ms, others, stopped)

} // namespace dunlin
