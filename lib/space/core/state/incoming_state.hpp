// Incoming state: checks the pieces of a state that a peer sends, and turns them into rows for the file.
// state_sender.hpp sends the pieces and describes their bytes.
//
// read() checks each piece as a whole. Each object in the piece becomes one row. The last pieces contain the entries
// that the peer applied during the transfer. Their deltas are appended to the rows without being decoded.
//
// The space writes the rows to its file, so a state may be larger than memory. This class keeps only the heads of the
// state, and a version vector for each piece. If the space has no file, this class keeps the rows too.
//
// If the state is written in place (first_state.hpp), the space does not read all rows again at the end. So this class
// also notes which objects have changed, and when the first one expires.
// Errors   read() returns false for a malformed piece. The transfer must then be given up.
// Threads  Used only on the executor of the space.
#pragma once
#include "../entries/entry_delta.hpp"
#include "../object/object_codec.hpp"
#include "join_progress.hpp"

namespace dunlin {

/// The checks that only the space can make on a piece of a received state.
class state_checks {
public:
    /// Checks the heads with which the state begins. Returns false if the state must be refused.
    virtual bool accepts(heads const& of_state) = 0;
    /// Checks an entry that was sent after the objects of the state. `before`: heads that include the earlier entries
    /// of its author.
    virtual bool accepts(entry const& e, entry_body const& body, heads const& before) = 0;
    /// Learns the fields of the objects that follow, from the peer's schema object.
    virtual void learn_schema(object const& schema) = 0;
    /// False if too many objects are in memory to continue receiving a state in place (first_state.hpp). No object can
    /// be evicted during such a transfer.
    virtual bool has_room_for_state() const = 0;

protected:
    ~state_checks() = default;
};

class incoming_state {
public:
    /// `in_place`: the state is written directly into the rows of the space (first_state.hpp).
    incoming_state(writers& table, object_codec const& codec, state_checks& checks, bool is_in_place)
        : heads(table), in_place(is_in_place), codec_(codec), checks_(checks) {}

    /// What the file must store for one piece. `reach` must be saved before the rows in `list`.
    struct rows {
        version_vector reach; // the entries that the rows may include; set only if `in_place`
        std::vector<store_write> list;
    };
    /// Checks the next piece, and adds to `out` the rows that the file must store for it. These rows are stored under
    /// the space number `space`. `now_ms` is the wall clock.
    [[nodiscard]] bool read(bytes_view piece, std::uint32_t space, std::int64_t now_ms, rows& out);
    /// The name of the row with the peer's schema object. `space`: the number under which the file stores the state.
    object_name schema_row(std::uint32_t space) const;
    /// Learns the fields of the received objects from the stored row of the peer's schema. This is needed when a join
    /// continues after a restart. Returns false if the row cannot be read.
    [[nodiscard]] bool learn_schema(object_state const& row);
    /// True if all objects of the state have been received.
    bool whole() const { return begun_ && !ranges_.empty() && ranges_.back().last == std::int64_t(hash_max); }
    /// True if the state includes all entries up to the heads stored in `join`. Also true if those heads are
    /// unreadable.
    bool covers(join_progress const& join) const;
    bool covers(dunlin::heads const& other, std::uint32_t except) const;
    /// Notes, for the watches of the type, that an object which is not in memory has changed.
    void note_change(object_type const& type, std::string const& key, bool erased);

    dunlin::heads heads; // the heads of the state, including the last entry received
    bool const in_place;
    /// Received objects that the space joins in its last step: those in memory here, or all if there is no file.
    std::map<type_and_key, object_state> objects;
    std::map<std::string, changes_by_key> changed; // for the watches, by the name of the type
    // The next two members are used only for a state that is written in place.
    std::set<type_and_key> late;   // objects in `changed` that got deltas from the entries sent after the objects
    std::int64_t first_end_ms = 0; // the earliest deadline in the received rows; 0: there is none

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
