// Query answer: collects the rows, the counts or the sums of a query from objects that come in any order.
// Bounds  It keeps the rows that it skips or returns. finish() throws memory_full beyond 100,000 groups.
#pragma once
#include "../../../../crdt/type/table.hpp"
#include "../../../index/value_sums.hpp"
#include "examiner.hpp"
#include "index_shape.hpp"
#include <boost/unordered/unordered_flat_map.hpp>

namespace dunlin {

class query_answer {
public:
    static constexpr std::size_t groups_max = 100'000;
    /// All but the rows.
    index_page page;

    query_answer(index_shape shape, index_range range) : shape_(std::move(shape)), range_(std::move(range)) {}

    /// What an index has just said of an object.
    enum class known : std::uint8_t { nothing, to_exist, to_be_selected };

    void add(object const& o, known is = known::nothing);
    /// Adds the counts or the sums of other objects.
    void add(index_page const& groups);
    /// Takes an object out of the counts.
    void remove(object const& o);
    /// No row behind this one matters for the page. Null while any may.
    index_row const* last_row() const { return rows_.size() > rows_needed(range_) ? &rows_.front() : nullptr; }
    bool is_too_large() const { return groups_.size() > groups_max; }
    /// See term_reader::work.
    std::size_t take_work() { return std::exchange(examiner_.terms.work, 0) + std::exchange(measured_.work, 0); }
    index_page finish();

private:
    struct value_hash {
        using is_transparent = void;
        std::size_t operator()(bytes_view value) const { return hash_bytes(value); }
    };
    index_shape shape_;
    index_range range_;
    examiner examiner_;
    term_reader measured_; // the value of a row may be in the other reader
    object_terms terms_;
    std::vector<index_row> rows_; // once there is a last_row(): a heap, with that on top
    boost::unordered_flat_map<std::string, value_sums, value_hash, std::equal_to<>> groups_;
    char measured_kind_ =
        shape_.examined && shape_.examined->measured ? kind_of_terms(*shape_.examined->measured) : '\0';

    template <class F> void each_value(object const& o, known is, F f);
    void add_row(bytes_view key, bytes_view value);
    value_sums& group_of(bytes_view value);
};

} // namespace dunlin
