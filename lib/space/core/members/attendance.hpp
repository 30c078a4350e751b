// Attendance: tracks when each node of the roster was last heard. It also decides which nodes must be removed after a
// long silence.
//
// Nodes restart often and would forget who is silent. So a silence that has lasted a minute is recorded in the roster
// (silent_entry in roster.hpp). The linked node with the smallest id writes this record. If it does not, the next node
// does so a minute later. The record is erased when the silent node is back. Nodes that see different parts of the
// network may contradict each other: one node erases the record that another one wrote. Then the node that wrote it
// waits longer each time before it writes the record again.
//
// If several nodes become silent within half a minute, the network may be cut. The nodes on the other side then see
// this side as silent too. So only the larger side removes the other. If both sides have the same size, the side with
// the smallest node id does. Nodes that have said that they stop are on no side, if three or more have stayed.
//
// Times are milliseconds since 1970.
// State    It keeps 100 bytes for each node of the roster.
// Threads  It starts no thread and needs no executor.
#pragma once
#include "../../../../crdt/causal/writer.hpp"
#include <chrono>
#include <map>
#include <set>

namespace dunlin {

class attendance {
public:
    using ms = std::chrono::milliseconds;
    struct line { // what the roster records about a silent node
        ms since{0};
        /// How many nodes the author of the record reached when it wrote the record, including itself.
        std::uint64_t others = 0;
        bool has_stopped = false;
    };

    attendance(node_id const& self, ms now) : self_(self), begun_(now) {}

    void linked(node_id const& n, ms now);
    void unlinked(node_id const& n, ms last_heard);
    /// The linked node has said that it stops. Returns true if that is news.
    bool stops(node_id const& n);
    /// The nodes that have said so, and are not back.
    std::set<node_id> stopped() const;
    /// Called when the wall clock has jumped. All nodes that are not linked count as last heard at `now`.
    void clock_was_set(ms now);
    /// Call this after each read of the roster. `roster` has its nodes, and `lines` has its records of silent nodes.
    void read_roster(std::set<node_id> const& roster, std::map<node_id, line> const& lines, ms now);

    /// The last contact with `n`: as this node saw it or as the roster records it, whichever is later. 0: unknown.
    ms last_heard(node_id const& n, ms now) const;
    bool all_there() const;
    /// The records of silent nodes that this node must write to the roster now. A result with `since` == 0 means that
    /// the node is back, and that its record must be erased.
    std::map<node_id, line> news(ms now) const;
    /// The nodes from which nobody has heard for at least `for_so_long`.
    std::set<node_id> silent(ms now, ms for_so_long) const;
    /// The nodes that have been silent for at least `most`, and that this node must remove now. If the network may be
    /// cut, only the larger side removes nodes. With `on_any_side`, the caller judges that itself.
    std::set<node_id> gone(ms now, ms most, bool on_any_side = false) const;

private:
    struct presence {
        bool linked = false, stops = false;
        ms heard{0};         // the last contact; 0: none since this node started
        ms patience{60'000}; // how long the peer must be silent before this node records that in the roster
        line in_roster;
    };
    static constexpr ms patience_max{3'600'000}, together{30'000};
    node_id self_;
    ms begun_;
    std::map<node_id, presence> all_;

    std::uint64_t here() const; // the number of linked nodes, plus this one
    /// The number of linked nodes with a smaller id. The higher it is, the longer this node waits before it records a
    /// silence or removes a node. So usually only the node with the smallest id does these things.
    int rank() const;
};

} // namespace dunlin
