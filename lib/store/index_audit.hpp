// Index audit: finds out whether the two tables of an index have the same terms, while writes go on.
//
// It adds up the hashes of the terms in index_object, and subtracts those in index_term. Both tables are read in steps.
// A write corrects the sum for the parts that were read already. So in the end, the sum is that of one moment.
// Threads  Only the thread that uses the store_file. Private to lib/store/.
#pragma once
#include "index_rows.hpp"

namespace dunlin {

class index_audit {
public:
    explicit index_audit(index_layout layout) : layout_(layout) {}

    std::int64_t objects_to = -1; // the objects up to this hash were read
    index_row next_term;          // the terms before this one were read

    void read_object(bytes_view key, object_terms const& terms);
    /// `number` is that of its key in index_term.
    void read_term(bytes_view value, bytes_view key, std::int64_t number);
    void written(std::uint64_t hash, bytes_view key, object_terms const& old, object_terms const& now);
    /// Call it when both tables were read. `terms` is the count in index_def.
    bool is_sound(std::uint64_t terms) const { return terms_ == terms && (!sum_ || layout_ == index_layout::total); }

private:
    index_layout layout_;
    std::uint64_t terms_ = 0, sum_ = 0;

    std::uint64_t hash_of_term(bytes_view value, bytes_view key, std::int64_t ends_ms) const;
};

} // namespace dunlin
