// Space observer: the events by which features follow a space. It is the only way in which the parts of a space call a
// feature. lib/space/features/space_features.hpp lists the features, and says how to add one.
//
// A feature overrides the events that it needs. Most events come in the middle of the space's own work. So a feature
// must not change objects or end the turn in an event, unless the event allows it. It notes what has happened, and
// posts the rest (space_context::post).
//
//   a turn of the program   object_flushed*  entry_logged  object_changed*  turn_ended  changes_ended
//   an entry of a peer      entry_coming  entry_logged  (delta_arrived  cold_object_changed?)*  object_changed*
//                           changes_ended
//   a state of a peer       object_changed*  state_joined  changes_ended  rows_replaced  changes_ended
//
// The reserved objects of the space itself, such as the schema, have events too. Their type names begin with "dunlin.".
// Threads  All events come on the executor of the space.
#pragma once
#include "../../../net/gossip/replication.hpp"
#include "../core/object/object.hpp"
#include "stored_space.hpp"

namespace dunlin {

enum class change_cause : std::uint8_t {
    entry,    // a turn of this node, or an entry of a peer
    state,    // the join of a peer's state
    time,     // a deadline or a lease: the object shows other content, but nothing was written
    ephemeral // an ephemeral value, which is never saved
};

struct object_change {
    change_cause cause;
    bool remote = false;                             // a peer has made the change
    std::uint64_t members = struct_ops::all_members; // a bit for each field that may have changed
    dot at{};                                        // the entry, if that is the cause
    bytes_view delta{};                              // the object's part of that entry, if a peer has made it
};

class space_observer {
public:
    // ---- changes
    /// An object in memory may have changed, or was erased: object::shows() tells. It has the whole entry by now.
    virtual void object_changed(object&, object_change const&) {}
    /// An object that is not in memory has changed, by a peer's entry or by an ephemeral value. To see it, load it.
    /// This event does not come for an unknown object. state_joined() reports that one when a peer has sent it.
    virtual void cold_object_changed(object_type&, std::string_view /*key*/, object_change const&) {}
    /// The running turn erases the object, or a load has found an erase among its deltas. `bytes` is its size before.
    /// This comes only in a space with a file.
    virtual void object_erased(object&, std::size_t /*bytes*/) {}
    /// Any objects of the type may have changed, and the space cannot name them. `erased`: some may be erased.
    virtual void type_changed(object_type&, bool /*erased*/) {}
    /// A peer's state was joined. `changed` has the objects that it has changed in the file, for the types that are
    /// watched, by the name of the type.
    virtual void state_joined(std::map<std::string, changes_by_key> const& /*changed*/) {}
    /// Any row of the file may have changed, by a join or because the file was read again.
    virtual void rows_replaced() {}
    /// The changes that were reported so far are complete. Now they may be shown to the program.
    virtual void changes_ended() {}

    // ---- entries
    /// An entry of a peer has passed its checks, and is not in the log yet. A feature may load objects here.
    virtual void entry_coming(entry const&, entry_body const&) {}
    /// An entry of this node or of a peer is in the log. The objects do not have a peer's entry yet.
    virtual void entry_logged(entry const&, bool /*remote*/) {}
    /// The delta of a peer's entry for one object is about to be joined, or kept until the object is loaded.
    virtual void delta_arrived(object_type&, std::string_view /*key*/, bytes_view /*delta*/, entry const&) {}
    /// The turn has set these ephemeral values in the object. `erased`: it has erased the object before.
    virtual void object_flushed(object&, std::vector<ephemeral_update>&, bool /*erased*/, std::uint64_t /*stamp*/) {}
    /// The turn was sealed or rolled back. It may have been empty. Its objects are still in memory.
    virtual void turn_ended() {}
    /// More entries are on this node's disk. A feature may change objects here, and the program may stop the space.
    virtual void entries_saved() {}
    /// More disks may have copies of some entries, or the members have changed.
    virtual void copies_changed() {}
    /// The heads have taken a new closing.
    virtual void runs_closed() {}

    // ---- objects in memory and their rows
    /// The program has used a struct for the first time.
    virtual void type_declared(object_type&) {}
    /// All objects of the type are about to move to new addresses. A feature must unpin them, and may change them.
    virtual void type_moving(object_type&) {}
    /// An empty object has come into memory. If it has a row, object_loaded() follows.
    virtual void object_made(object&) {}
    virtual void object_loaded(object&) {}
    /// The row of an object of this type cannot be read.
    virtual void object_unknown(object_type&) {}
    /// Returns true to put off the eviction of the object. A feature may change the object here.
    virtual bool keeps(object&) { return false; }
    /// The object is about to leave memory. No event about it may follow.
    virtual void object_evicted(object&) {}
    /// The row of an object whose type has indexes is about to be written. A feature adds the object's terms.
    virtual void add_terms(object const&, row_terms&) {}
    /// A row was queued for the file. `ends_ms` is its first deadline, or 0.
    virtual void row_queued(std::int64_t /*ends_ms*/) {}
    /// The store has answered the write of an object, so its queue is shorter.
    virtual void row_saved() {}

    // ---- peers and time
    virtual void peer_up(peer_number, node_id const&) {}
    virtual void peer_down(peer_number) {}
    /// The failure detector suspects the peer, or does not any more.
    virtual void peer_suspected(peer_number, bool /*is*/) {}
    /// A link was opened or closed, or this process was suspended. So news of peers may be missing for a while.
    virtual void contact_changed() {}
    /// Returns true if the message belongs to this feature. The replication gets all others.
    virtual bool receive(peer_number /*from*/, space_message&) { return false; }
    /// Comes only while there are links: about once a second, or once a minute in a space that sleeps. A feature may
    /// change objects here.
    virtual void tick() {}
    /// When the feature needs a tick, if it cannot wait for the usual one. It gets at most ten a second. This is asked
    /// after each tick, and by gossip_runner::schedule().
    virtual instant tick_due() { return instant::max(); }
    /// The space has caught up with the cluster.
    virtual void synced() {}

    // ---- the life of the space, in this order. Only a space with a file has file_found() and started()
    virtual void file_found(stored_space const&) {}
    /// The log is replayed, and this run has its writer.
    virtual void run_began() {}
    virtual void started() {}
    virtual void file_failed() {}
    /// The node or the space ends. This is the last moment at which a feature may change objects.
    virtual void draining() {}
    virtual void shut_out() {}
    /// A feature cancels its timers here, and answers all callers that wait.
    virtual void stopped() {}

protected:
    ~space_observer() = default;
};

} // namespace dunlin
