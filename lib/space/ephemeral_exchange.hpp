// Ephemeral exchange: sends and receives the ephemeral values of a space (crdt/ephemeral.hpp). These values are kept in
// a table in memory (net/gossip/ephemeral_table.hpp). They are never part of an entry, and never stored in the file.
//
// When the program sets a value, collect() takes it from the field. end_turn() puts it into the table, from which it is
// sent to the peers.
//
// When a peer sends a value, receive() checks whether it is newer than the one in the table. If so, the object gets the
// value if it is in memory, watches are notified, and the value is passed on to the other peers.
//
// Objects in memory show the values that the table holds, and no others. An object that is loaded later shows the
// newest ones. A value that the table drops is no longer shown.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../net/gossip/ephemeral_table.hpp"
#include "../../net/system/seams.hpp"
#include "../object/type_registry.hpp"
#include <boost/json/fwd.hpp>

namespace dunlin {

/// What the exchange needs from its space.
class ephemeral_host {
public:
    /// Returns the object, or null if it is not in memory.
    virtual object* in_memory(object_type& type, std::string_view key) = 0;
    virtual void end_running_turn() = 0;
    /// Reports a stamp from a peer. `impossible`: the stamp is so far ahead that no clock can have made it.
    virtual void see_stamp_of_peer(std::uint64_t stamp, bool impossible) = 0;
    /// Ephemeral fields of this object have changed.
    virtual void ephemerals_changed(object_type& type, std::string_view key, std::uint64_t members, bool remote) = 0;
    virtual void send_ephemerals(peer_number to, word::ephemerals&& values) = 0;
    /// Calls idle() as soon as the link has nothing else to send.
    virtual void when_link_is_idle(peer_number p) = 0;

protected:
    ~ephemeral_host() = default;
};

class ephemeral_exchange {
public:
    ephemeral_exchange(type_registry& types, clock& clock, ephemeral_host& host, std::size_t bytes_max)
        : types_(types), clock_(clock), host_(host), table_({.bytes = bytes_max}) {}
    void own(writer_id const& w) { own_ = w; }

    // ---- values of this program
    /// Fields put their new values here when they are flushed.
    std::vector<ephemeral_update>& flushed() { return flushed_; }
    /// Takes the values in flushed(), which belong to `o`, and keeps them for end_turn(). `erased`: the turn erased the
    /// object before it set these values.
    void collect(object& o, bool erased, std::uint64_t stamp);
    /// Sends the values that collect() has gathered.
    void end_turn();

    // ---- values of others
    void receive(peer_number from, word::ephemerals& received);
    /// An entry has erased the object.
    void erased(object_type const& type, std::string_view key, std::uint64_t stamp, writer_id const& by);

    // ---- links
    void peer_up(peer_number p, node_id const& node);
    void peer_down(peer_number p);
    /// Called when the link to `p` has nothing else to send. Sends the next values that this peer lacks.
    void idle(peer_number p);
    /// Call it once a second.
    void tick();
    /// Called after the last entry was sent, before the links are closed. Sends each peer the values that it lacks, in
    /// at most 16 messages.
    void send_all();

    /// Copies the values that the table has for a newly created or loaded object into its ephemeral fields.
    void show(object& o);
    /// Adds the ephemeral fields that the program's struct does not have.
    void show_undeclared(object const& o, boost::json::object& out) const;
    ephemeral_table const& table() const { return table_; }

private:
    struct change {
        object* of;
        ephemeral_update update;
    };
    type_registry& types_;
    clock& clock_;
    ephemeral_host& host_;
    writer_id own_;
    ephemeral_table table_;
    std::vector<change> collected_;
    std::vector<ephemeral_update> flushed_;
    std::vector<ephemeral_table::place> gone_in_turn_; // dropped values of objects in the running turn

    bool may_have(object_type const& type, std::string_view key) const;
    void publish();
    void take(ephemeral_value&& c, peer_number from);
    void show(object& o, std::uint32_t field, bytes_view below);
    void dropped(std::vector<ephemeral_table::place> const& all);
    void changed(object_type& type, std::string_view key, std::uint32_t field, bool remote);
    void ask_links();
};

} // namespace dunlin
