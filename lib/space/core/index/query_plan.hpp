// Query plan: turns the conditions of a query into an index, and a range of it.
//
// Equal values and lists of values become the groups of the index, and the order becomes its last field. So such a
// query reads only its own rows. The other conditions become filters: bounds of another field than that of the order,
// and each further condition on a set. A query passes the rows that its filters refuse.
// Bounds  A query has at most 16 conditions, and a list at most 10,000 values. Beyond that it throws bad_call.
#pragma once
#include "index_page.hpp"

namespace dunlin {

enum class comparison_with : std::uint8_t { at_least, above, at_most, below };

/// Where the rows of a query come from.
enum class row_origin : std::uint8_t {
    index,          // it is built if it is missing
    existing_index, // otherwise the query fails with not_indexed
    scan            // all objects are read
};

struct query_plan {
    index_shape shape{};
    index_range range{};
    row_origin origin = row_origin::index;
    char kind = 0; // of the values of its rows; 0 if they have none

    /// These take sortable values (crdt/type/index_values.hpp). An upper bound leaves out missing optionals.
    void set_greatest(std::string value);
    void set_after(std::string key, std::string value);
};

/// What all selected objects must fulfil. The values are sortable. A set fulfils a condition if one element does.
class conditions {
public:
    row_origin origin = row_origin::index;

    void add_equal(indexed_field const& field, std::string value);
    void add_one_of(indexed_field const& field, std::vector<std::string> values);
    void add_bound(indexed_field const& field, comparison_with how, std::string value);
    bool empty() const { return all_.empty(); }

    /// The field of the last condition gives the order. After a list of values, the keys give it.
    query_plan plan() const;
    query_plan plan_order(indexed_field const& by, bool descending) const;
    query_plan plan_counts(indexed_field const& by) const;

private:
    struct condition {
        indexed_field field;
        value_test test;
        bool is_equality = false;
    };
    std::vector<condition> all_;

    void add(condition one);
    query_plan plan_first(std::size_t count, indexed_field const& last, bool takes_bounds) const;
};

} // namespace dunlin
