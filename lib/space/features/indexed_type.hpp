// The state that indexes.hpp keeps for each type, each index, and each waiting query. Private to the indexes.
#pragma once
#include "indexes.hpp"
#include "stored_index.hpp"
#include <deque>

namespace dunlin {

struct index_question {
    index_range range;
    std::optional<index_page> last; // of a watch, which waits for other rows
    std::uint64_t until;            // the number of the last load that was queued when the question was asked
    page_handler handler;
    bool given_up = false;
    bool is_at_file = false;
};

struct field_index {
    /// `progressed` is called when its builder has ended a pass.
    field_index(space_parts const& parts, indexed_type& type, index_shape fields, std::function<void()> progressed);

    indexed_type& of;
    index_shape shape;
    std::string title;
    std::uint64_t members = 0; // the bits of its fields
    bool wanted = false;       // a query has read it in this run

    // ---- in the file
    index_builder builder;
    stored_index stored;
    std::int64_t next_end_ms = never_ms; // then its answers may change by themselves
    bool is_posted = false;

    // ---- in memory
    object_index rows;
    set_follower sets; // for a whole copy, or for the watches if there is none
    enum { none, reading, whole } is = none;
    bool lacks = false;      // some objects are unknown, because their rows are damaged
    std::uint64_t round = 0; // counts the reads of the whole index; answers for an earlier round are ignored
    std::size_t listed = 0;  // objects, by the running read
    /// Set while terms of the file are on their way: the objects that have changed since they were read.
    std::optional<std::set<std::string, std::less<>>> newer;
    std::int64_t hidden_ms =
        std::numeric_limits<std::int64_t>::min(); // the latest deadline of the objects left out as expired
    std::size_t work = 0;                         // what its queries have cost in the file, or would have; in rows
    bool is_large = false;                        // it is not worth reading all objects for the memory
    bool stays = false;                           // a caller needs it there, because it cannot wait
    std::size_t unpaid_rows = 0;          // of the copy that it has outgrown; the file does not count unsaved terms
    std::size_t too_many_rows = SIZE_MAX; // so many have not fitted

    // ---- queries
    struct change {
        std::string key;
        object_terms terms;
    };
    std::uint64_t version = 1;
    bool is_watched = false;
    std::deque<change> recent; // each has raised the version by one, up to the present
    bool is_stalled = false;   // a read has failed, and the watches wait for the timer
    bool awaits_builder = false;
    std::vector<std::shared_ptr<index_question>> waiting;

    void all_moved() {
        ++version;
        recent.clear();
    }
};

/// The indexes of a type, and the objects that must be loaded for them.
struct indexed_type {
    object_type& type;
    std::vector<std::unique_ptr<field_index>> all;
    load_queue loads;
    std::uint64_t version = 1;                                       // see row_terms
    boost::unordered_flat_map<std::uint64_t, std::string> holders{}; // see indexes::last_holder()
};

} // namespace dunlin
