// The state that indexes.hpp keeps for each type, each index, and each waiting query. Private to the indexes.
#pragma once
#include "indexes.hpp"

namespace dunlin {

struct index_question {
    index_range range;
    /// For a watch: the version of the index that it reported last. The question waits for a later version. 0 for a
    /// query that accepts any version.
    std::uint64_t version;
    std::uint64_t until; // the number of the last load that was queued when the question was asked
    page_handler handler;
    bool given_up = false;
    bool looks_anyway = false;                    // `version` was already old when asked: any row may have moved
    std::pair<std::size_t, std::size_t> window{}; // the places that `range` selected at the last check
};

struct field_index {
    indexed_type& of;
    indexed_fields fields;
    std::uint64_t members; // the bits of these fields
    object_index rows{};
    enum { none, reading, whole } is = none;
    bool wanted = false;     // read() was called at least once, so page() and rank() may rebuild the index
    bool lacks = false;      // some objects are unknown, because their rows are damaged
    std::uint64_t round = 0; // counts the reads of the whole index; answers for an earlier round are ignored
    std::uint64_t version = 1;
    std::int64_t hidden_ms =
        std::numeric_limits<std::int64_t>::min(); // the latest deadline of the objects left out as expired
    std::size_t moved_from = all, moved_to = 0;   // the range of positions that changed since the last answers
    std::vector<std::shared_ptr<index_question>> waiting{};
    static constexpr std::size_t all = ~std::size_t(0);

    void all_moved() {
        ++version;
        moved_from = 0;
        moved_to = all;
    }
};

/// The indexes of a type, and the objects that must be loaded for them.
struct indexed_type {
    object_type& type;
    std::vector<std::unique_ptr<field_index>> all;
    load_queue loads{indexes::loads_max};
};

} // namespace dunlin
