// Query answer: collects the rows, the counts or the sums of a query from objects that come in any order.
// Bounds  It keeps the rows that it skips or returns. finish() throws memory_full beyond 100,000 groups.
#pragma once
#include "../../../index/value_sums.hpp"
#include "examiner.hpp"
#include "index_shape.hpp"
#include <map>

namespace dunlin {

class query_answer {
public:
    static constexpr std::size_t groups_max = 100'000;
    /// All but the rows.
    index_page page;

    query_answer(index_shape shape, index_range range) : shape_(std::move(shape)), range_(std::move(range)) {}

    void add(object const& o);
    /// Adds the counts or the sums of other objects.
    void add(index_page const& groups);
    /// Takes an object out of the counts.
    void remove(object const& o);
    /// No row behind this one matters for the page. Null while any may.
    index_row const* last_row() const { return rows_.size() > rows_needed(range_) ? &rows_.front() : nullptr; }
    bool is_too_large() const { return groups_.size() > groups_max; }
    /// See examiner::work.
    std::size_t take_work() { return std::exchange(examiner_.work, 0); }
    index_page finish();

private:
    index_shape shape_;
    index_range range_;
    examiner examiner_;
    object_terms terms_;
    std::vector<index_row> rows_; // a heap, with the last one on top
    std::map<std::string, value_sums> groups_;

    std::vector<std::string>& values_of(object const& o);
    void add_row(index_row row);
};

} // namespace dunlin
