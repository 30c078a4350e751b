// Query plan: turns the conditions of a query into an index, and a range of it.
//
// Equal values and lists of values become the groups of the index, and the order becomes its last field. So such a
// query reads only its own rows. The other conditions become filters: bounds of another field than that of the order,
// and each further condition on a set. A query passes the rows that its filters refuse.
//
// Any other query becomes an examination: narrowing.hpp finds indexes that give its objects, and each is then tested.
#pragma once
#include "expression.hpp"
#include <span>

namespace dunlin {

/// Where the rows of a query come from.
enum class row_origin : std::uint8_t {
    index,          // it is built if it is missing
    existing_index, // otherwise the query fails with not_indexed
    scan            // all objects are read
};

struct numbered_rows;

struct query_plan {
    index_shape shape{};
    index_range range{};
    row_origin origin = row_origin::index;
    char kind = 0; // of the values of its rows; 0 if they have none, and 't' for a tuple
    /// If set, the index has other values than the rows (integer_keys.hpp). `range.after` has that of a row.
    std::shared_ptr<numbered_rows const> numbered{};

    /// These take sortable values (crdt/type/index_values.hpp). An upper bound leaves out missing optionals.
    void set_least(std::string value);
    void set_greatest(std::string value);
    void set_after(std::string key, std::string value);
};

/// A query as its caller has put it together.
struct query_wish {
    std::vector<query_expression> where{}; // all must hold
    std::vector<field_order> orders{};     // or the groups of counts and sums
    index_range page{};                    // its `from` and `to` are bounds of the first value of a row
    row_origin origin = row_origin::index;
    std::optional<indexed_field> measured{};
    bool examines = false; // also if one index of all its fields would do

    /// Without an order, the last condition gives the rows their values if it is a bound or an equality. Otherwise this
    /// is null, and the keys give the order.
    indexed_field const* value_field() const;
    /// Makes conditions of `from` and `to`.
    void settle_bounds();
};

/// Throws not_indexed if the query would have to read all objects, and is no scan.
query_plan plan_query(struct_ops const& type, query_wish const& wish);
[[noreturn]] void throw_not_narrowed(struct_ops const& type, query_expression const& where);
[[noreturn]] void throw_missing_index(struct_ops const& type, index_shape const& shape);

value_test bound_test(indexed_field const& field, comparison_with how, std::string value);
void narrow_bounds(value_test& all, value_test const& other);

/// The conditions that one index can answer. The values are sortable. A set fulfils a condition if one element does.
class conditions {
public:
    row_origin origin = row_origin::index;

    /// Nothing if some part is of another form.
    static std::optional<conditions> of(std::span<query_expression const> all, row_origin origin);
    void add_equal(indexed_field const& field, std::string value);
    void add_one_of(indexed_field const& field, std::vector<std::string> values);
    void add_bound(indexed_field const& field, comparison_with how, std::string value);
    bool empty() const { return all_.empty(); }

    /// The field of the last condition gives the order. After a list of values, the keys give it.
    query_plan plan() const;
    /// Nothing if the last condition is a bound.
    std::optional<query_plan> plan_by_keys() const;
    query_plan plan_order(indexed_field const& by, bool descending) const;
    /// The values of its rows are tuples if there are several orders. It ignores the direction of the first.
    query_plan plan_orders(std::span<field_order const> orders) const;
    query_plan plan_counts(indexed_field const& by) const;

private:
    struct condition {
        indexed_field field;
        value_test test;
        bool is_equality = false;
    };
    std::vector<condition> all_;

    bool add(query_expression const& e);
    query_plan plan_first(std::size_t count, indexed_field const& last, bool takes_bounds) const;
};

} // namespace dunlin
