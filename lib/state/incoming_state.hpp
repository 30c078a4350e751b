// Incoming state: the state of a space while it is received from a peer. state_sender.hpp sends it and has the grammar.
//
//   piece ── read() ─▶ checked as a whole ─▶ rows: one for each object
//                                        └▶ deltas of later entries: appended to those rows, not decoded
//
// The space writes the rows to its file. So a state may be larger than memory: only its heads and a vector for each
// piece are kept here. Without a file, the rows stay here.
// If the state is written in place (first_state.hpp), its rows are not all read again when it is complete. So this
// class also notes which objects have changed, and when the first one expires.
// Errors   read() is false for a malformed piece. Then the transfer has to be given up.
// Threads  the executor of the space.
#pragma once
#include "../entries/entry_delta.hpp"
#include "../object/object_codec.hpp"
#include "join_progress.hpp"

namespace dunlin {

/// The checks of a piece that only the space can make.
class state_checks {
public:
    /// Checks the heads with which the state begins. Returns false if the state must be refused.
    virtual bool accepts(heads const& of_state) = 0;
    /// Checks an entry that was sent after the objects of the state. `before`: heads that include the earlier entries
    /// of its author.
    virtual bool accepts(entry const& e, entry_body const& body, heads const& before) = 0;
    /// Learns the fields of the objects that follow, from the peer's schema object.
    virtual void learn_schema(object const& schema) = 0;
    /// False if too many objects are in memory. No object can be evicted while a state is received in place.
    virtual bool has_room_for_state() const = 0;

protected:
    ~state_checks() = default;
};

class incoming_state {
public:
    /// `in_place`: the state is written directly into the rows of the space (first_state.hpp).
    incoming_state(writers& table, object_codec const& codec, state_checks& checks, bool is_in_place)
        : heads(table), in_place(is_in_place), codec_(codec), checks_(checks) {}

    /// What the file must store for one piece: first `reach`, then the rows in `list`.
    struct rows {
        version_vector reach; // the entries that the rows may include; set only if `in_place`
        std::vector<store_write> list;
    };
    /// Reads the next piece. `space`: the space number under which the file stores its rows. `now_ms`: the wall clock.
    [[nodiscard]] bool read(bytes_view piece, std::uint32_t space, std::int64_t now_ms, rows& out);
    /// The name of the row with the peer's schema object. `space`: the number under which the file stores the state.
    object_name schema_row(std::uint32_t space) const;
    /// Learns the fields of the objects from the schema row. Needed after a restart. False if the row cannot be read.
    [[nodiscard]] bool learn_schema(object_state const& row);
    /// True if no piece with objects is missing.
    bool whole() const { return begun_ && !ranges_.empty() && ranges_.back().last == std::int64_t(hash_max); }
    /// True if the state includes all entries up to the heads stored in `join`. Also true if those heads are
    /// unreadable.
    bool covers(join_progress const& join) const;
    bool covers(dunlin::heads const& other, std::uint32_t except) const;
    /// Notes, for the watches of the type, that an object which is not in memory has changed.
    void note_change(object_type const& type, std::string const& key, bool erased);

    dunlin::heads heads; // the heads of the state, including the last entry received
    bool const in_place;
    std::map<type_and_key, object_state> objects; // holds the rows if the space has no file
    /// Changes for watches: type -> key -> whether the object is erased. A watch reports only a limited number of keys,
    /// so this map does not grow much beyond that limit.
    std::map<std::string, std::map<std::string, bool>> changed;
    // The next two are used only for a state that is written in place.
    std::set<type_and_key> late;   // objects in `changed` that got deltas from the entries sent after the objects
    std::int64_t first_end_ms = 0; // the first deadline in the rows, or 0

private:
    struct range { // the range of hashes in one piece
        version_vector as_of;
        std::int64_t last = 0; // upper end of the range, inclusive
    };
    object_codec const& codec_;
    state_checks& checks_;
    bool begun_ = false;
    std::vector<range> ranges_; // in the order of `last`
    std::string parts_;         // the parts of a large piece that have arrived so far

    object_type& schema_type() const;
    bool read_schema(bytes_view state);
    bool read_part(decoder& in, std::uint32_t space, std::int64_t now_ms, rows& out);
    bool read_objects(decoder& in, std::uint32_t space, rows& out);
    bool read_entries(decoder& in, std::uint32_t space, std::int64_t now_ms, rows& out);
    void add_delta(entry const& e, entry_body const& body, object_delta const& d, std::uint32_t space,
                   std::int64_t now_ms, rows& out);
    void add(object_type& type, std::string_view key, store_write&& write, rows& out);
    object_name name_of(object_type& type, std::string_view key, std::uint32_t space) const;
    void ends(std::int64_t at_ms);
    range const* range_of(std::uint64_t hash) const;
};

} // namespace dunlin
