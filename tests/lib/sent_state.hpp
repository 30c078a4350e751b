// Sent state: a fixture that makes the pieces of a peer's state. Its checks accept every piece.
//
// In `file`, the space's own rows have the space number 1. Received rows that wait to be joined have the number 9.
#pragma once
#include "stored_lamps.hpp"
#include <dunlin/lib/state/incoming_state.hpp>
#include <dunlin/lib/state/state_sender.hpp>

namespace dunlin {

struct sent_state : stored_lamps, state_checks {
    heads of_peer{table};

    sent_state() { of_peer.adopt(slot, {3, 1, {1}, {}}); }

    bool accepts(heads const&) override { return true; }
    bool accepts(entry const&, entry_body const&, heads const&) override { return true; }
    void learn_schema(object const&) override {}
    bool has_room_for_state() const override { return true; }

    std::string heads_piece() const {
        encoder out;
        out.u8(std::uint8_t(piece_kind::heads));
        of_peer.write_whole(out);
        return out.take();
    }
    /// Returns a piece that has all objects of the state: one lamp with this key, lit by the peer.
    std::string lamp_piece(std::string const& key) {
        encoder out;
        out.u8(std::uint8_t(piece_kind::objects));
        out.u(1);
        write_writer(out, peer);
        out.u(3);
        out.u(hash_max);
        out.bytes({});
        out.u(1);
        out.bytes(lamps.name);
        out.bytes(key);
        out.bytes(codec.encode_for_peers(*lit_once(key, slot)));
        return out.take();
    }
};

} // namespace dunlin
