// Integer keys: they are stored as text, and so are references to them. This lets a query sort both as numbers.
//
// A query that its keys would order gets the hidden order "$number". An order or a bound of a reference uses the terms
// "number(field)". So the index has other values than the caller's rows, and query_body translates between them.
// A caller names "number(field)" itself if the declaration could not know the keys of the target.
// Rows with equal values of an order stay in the order of the bytes of their keys.
#pragma once
#include "query_plan.hpp"

namespace dunlin {

bool has_integer_keys(struct_ops const& type);

struct numbered_rows {
    /// Empty if the keys give the order. All rows then have the value `constant`.
    std::vector<field_order> orders{};
    std::string constant{};
    char measured_kind = 0; // not 0: the rows are sums, and only their least and greatest terms are translated

    index_row in_index(index_row const& shown) const;
    void show(index_page& page) const;
};

/// True if it orders, bounds or measures a reference to integer keys.
bool compares_references(struct_ops const& type, query_wish const& wish);
/// Like plan_query(), but compares these and integer keys as numbers.
query_plan plan_with_numbers(struct_ops const& type, query_wish const& wish);

} // namespace dunlin
