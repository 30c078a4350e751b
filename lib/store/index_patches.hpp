// Index patches: what one index of the file lacks until the changed objects are saved. This class does no I/O.
//
// A patch has the present terms of an object, and the stored ones. It goes when a write has brought the row up to date.
// An object is doubtful if the file has no terms that can be used for it: its row is stale, or it is not certain. No
// query is answered while a doubtful object lacks a patch.
// Size  A patch takes about 400 bytes.
#pragma once
#include "../index/term_source.hpp"
#include "index_rows.hpp"
#include <map>
#include <set>

namespace dunlin {

/// The stored terms of an object. Those of a doubtful object are empty.
struct stored_terms {
    enum class stage : std::uint8_t { usable, stale, uncertain };
    stage is = stage::usable;
    object_terms terms{};

    bool is_doubtful() const { return is != stage::usable; }
    bool operator==(stored_terms const&) const = default;
};

class index_patches {
public:
    using name = std::pair<std::uint64_t, std::string>; // the hash and the key
    struct patch {
        std::uint64_t version;
        mutable object_terms terms;
        stored_terms stored;
        mutable std::map<std::string, bool> edits{}; // what `terms.values` lacks: a value, and whether it is there now

        /// `terms` with the edits.
        object_terms const& whole() const;
    };
    /// A term that the file and the patches do not have alike.
    struct difference {
        bool is_stored = false;
        std::optional<std::int64_t> ends_ms{}; // empty if the patch lacks the term
    };
    struct term_less {
        bool operator()(index_row const& a, index_row const& b) const { return index_order{false}(a, b); }
    };
    using differences = std::map<index_row, difference, term_less>;

    void put(index_patch made, stored_terms stored);
    /// Returns false if the object has no patch.
    bool change(name const& of, std::uint64_t version, term_changes const& changes);
    /// A commit has changed the stored terms.
    void saved(name const& of, stored_terms stored, std::uint64_t version);

    std::map<name, patch> const& all() const { return all_; }
    differences const& terms() const { return terms_; }
    /// How many terms the patches add.
    std::int64_t growth() const { return growth_; }
    std::set<std::pair<std::int64_t, name>> const& by_end() const { return by_end_; }
    std::size_t doubtful_bytes() const { return doubtful_bytes_; }

    /// Doubtful objects without a patch. The file may have more of them with hashes above `searched_to`.
    std::set<name> lacking;
    std::int64_t searched_to = -1;

private:
    std::map<name, patch> all_;
    differences terms_;
    std::set<std::pair<std::int64_t, name>> by_end_;
    std::int64_t growth_ = 0;
    std::size_t doubtful_bytes_ = 0;

    void add(name const& of, patch made);
    std::optional<patch> take(name const& of);
    void note_term(name const& of, patch const& one, std::string const& value, bool is_present);
    void account(name const& of, patch const& one, bool is_added);
};

} // namespace dunlin
