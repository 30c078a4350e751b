// Index rows: plain structs for what the store writes and reads of indexes (store_indexes.hpp).
#pragma once
#include "../index/index_range.hpp"
#include "../index/object_terms.hpp"
#include "lasting_hash.hpp"

namespace dunlin {

struct index_id {
    std::uint32_t space = 0, type = 0;
    std::uint64_t definition = 0; // its lasting_hash
    auto operator<=>(index_id const&) const = default;
};

/// What an index keeps: each term, the number of terms for each value, or only the number of all.
enum class index_layout : std::uint8_t { terms, counts, total };

/// An index of the file, as of the last commit.
struct index_info {
    index_id id;
    std::string definition; // the store does not look into it
    index_layout layout = index_layout::terms;
    std::int64_t built_to = -1; // it has the objects up to this hash
    std::uint64_t terms = 0;
    std::uint64_t stale_marks = 0; // how often a row has become stale since the file was opened

    bool is_built() const;
};

/// The terms that go with the write of a row. The row becomes stale in each index of its type that is missing here.
/// They are encoded, because freeing many small allocations on another thread is slow.
struct row_terms {
    std::uint64_t version = 0; // the write replaces the patches of lower versions
    std::size_t indexes = 0;
    encoder bytes{};

    void add(std::uint64_t definition, object_terms const& terms);
    std::optional<object_terms> of(std::uint64_t definition) const;
};

/// Makes an empty index unless there is one, or drops one. Its rows are deleted by later commits.
struct index_write {
    enum class action : std::uint8_t { create, replace, drop };
    index_info index;
    action does = action::create;
};

/// The terms of stored rows. They are taken only if the row is still the same.
struct terms_write {
    struct row {
        std::uint64_t hash;
        std::string key;
        std::uint64_t sum; // object_state::sum; 0 for an object without a row
        object_terms terms;
        std::int64_t id = 0; // object_state::id
    };
    index_id index;
    std::vector<row> rows{};
    std::int64_t built_from = -1, built_to = -1; // these are all objects with hashes above the first, up to the second
    bool checks = false;       // if the index has other terms, it is dropped, and the result is object_damaged
    std::uint64_t version = 0; // the list_page::version of the first rows
};

/// The terms of an object that is newer than its row. Queries use them in place of the stored ones.
struct index_patch {
    std::uint64_t hash;
    std::string key;
    std::uint64_t version; // 0: the row has these terms, or gets them by the one write that is queued
    object_terms terms;
    std::optional<term_changes> changes{}; // in place of `terms`: how they differ from the last patch
};

} // namespace dunlin
