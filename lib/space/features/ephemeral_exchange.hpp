// Ephemeral exchange: sends and receives the ephemeral values of a space (crdt/ephemeral.hpp). These values are kept in
// a table in memory (net/gossip/ephemeral_table.hpp). They are never part of an entry, and never stored in the file.
//
// When the program sets a value, object_flushed() gets it. turn_ended() puts it into the table, from which it is sent
// to the peers.
//
// When a peer sends a value, receive() checks whether it is newer than the one in the table. If so, the object gets the
// value if it is in memory, watches are notified, and the value is passed on to the other peers.
//
// Objects in memory show the values that the table holds, and no others. An object that is loaded later shows the
// newest ones. A value that the table drops is no longer shown.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../net/gossip/ephemeral_table.hpp"
#include "space_parts.hpp"
#include <boost/json/fwd.hpp>

namespace dunlin {

class ephemeral_exchange final : public space_observer {
public:
    explicit ephemeral_exchange(space_parts const& parts)
        : context_(parts.context), types_(parts.types.registry), stamps_(parts.log.stamps()), objects_(parts.objects),
          turns_(parts.turns), gossip_(parts.gossip), table_({.bytes = parts.context.setup.memory_bytes / 8}) {}

    /// Called when the link to `p` has nothing else to send. Sends the next values that this peer lacks.
    void idle(peer_number p);
    /// Adds the ephemeral fields that the program's struct does not have.
    void show_undeclared(object const& o, boost::json::object& out) const;
    ephemeral_table const& table() const { return table_; }

    // ---- events
    void object_flushed(object& o, std::vector<ephemeral_update>& values, bool erased, std::uint64_t stamp) override;
    void turn_ended() override {
        if (!collected_.empty()) publish();
        if (!gone_in_turn_.empty()) dropped(std::exchange(gone_in_turn_, {}));
    }
    /// The lowest bit of an object's delta says that it erases writes. Other erases come as ephemeral values.
    void delta_arrived(object_type& type, std::string_view key, bytes_view delta, entry const& e) override {
        if (decoder(delta).u() & 1) erased(type, key, e.stamp, e.writer);
    }
    /// Copies the values that the table has for the object into its ephemeral fields.
    void object_made(object& o) override;
    bool receive(peer_number from, space_message& content) override;
    void peer_up(peer_number p, node_id const& node) override;
    void peer_down(peer_number p) override;
    void tick() override;
    instant tick_due() override { return table_.needs_tick() ? next_tick_ : instant::max(); }
    /// Sends each peer the values that it lacks, in at most 16 messages.
    void draining() override;

private:
    struct change {
        object* of;
        ephemeral_update update;
    };
    space_context& context_;
    type_registry& types_;
    stamp_clock& stamps_;
    space_objects& objects_;
    space_turns& turns_;
    gossip_runner& gossip_;
    ephemeral_table table_;
    std::vector<change> collected_;
    instant next_tick_{};
    std::vector<ephemeral_table::place> gone_in_turn_; // dropped values of objects in the running turn

    bool may_have(object_type const& type, std::string_view key) const;
    void publish();
    void erased(object_type const& type, std::string_view key, std::uint64_t stamp, writer_id const& by);
    void take(ephemeral_value&& c, peer_number from);
    void show(object& o, std::uint32_t field, bytes_view below);
    void dropped(std::vector<ephemeral_table::place> const& all);
    void changed(object_type& type, std::string_view key, std::uint32_t field, bool remote);
    void ask_links();
};

} // namespace dunlin
