// Entry applier: applies the entries of peers, and replays those of the file.
//
// An entry is checked as a whole (peer_checks.hpp) and logged before any object sees it. Each delta is then joined into
// its object if that is in memory. Otherwise the delta waits as bytes, and the object is not loaded.
// Threads  Used only on the executor of the space.
#pragma once
#include "peer_checks.hpp"
#include "space_turns.hpp"

namespace dunlin {

class entry_applier {
public:
    entry_applier(space_context& context, space_types& types, space_log& log, space_objects& objects,
                  space_turns& turns, peer_checks const& checks)
        : context_(context), types_(types), log_(log), objects_(objects), turns_(turns), checks_(checks) {}

    /// Seals our turn, and applies an entry that connects to the heads. Returns false if it refuses the entry.
    bool absorb(entry const& e, entry_body const& body);
    /// Takes entries from a log row above the checkpoint row. The heads advance if they lack these entries. The deltas
    /// wait until their objects are loaded.
    void replay(std::uint64_t row, series const& s);
    /// Makes the deltas of the unsaved entries from this log position on pending again, after the space has dropped
    /// all pending deltas.
    void restore_pending(std::uint64_t from);

private:
    space_context& context_;
    space_types& types_;
    space_log& log_;
    space_objects& objects_;
    space_turns& turns_;
    peer_checks const& checks_;

    void join(entry const& e, entry_body const& body, std::uint64_t position);
    void keep_replayed(entry const& e, entry_body const& body, std::uint64_t row);
};

} // namespace dunlin
