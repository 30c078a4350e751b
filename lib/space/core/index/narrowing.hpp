// Narrowing: the ways in which indexes can give the objects that a query must examine.
//
// A way uses the index of one field, so that each new combination of conditions does not make a new index. An "or"
// takes one way for each of its parts. lib/service/in_space/scan.cpp tries the ways, and follows the shortest.
#pragma once
#include "query_plan.hpp"

namespace dunlin {

/// The rows of an index, or else a list of keys.
struct row_supply {
    query_plan plan{};
    std::optional<std::vector<std::string>> keys{};
    bool is_ordered = false; // by the first field of the query's order, or by the keys if it has none
    bool is_exact = false;   // it has just the objects that meet the condition
    bool has_tuples = false; // it is ordered by all of several fields
};
/// Each object that meets the condition is in at least one of them.
using narrowing = std::vector<row_supply>;

/// The most promising come first.
std::vector<narrowing> narrowings_of(examination const& query, index_range const& page);
/// All objects, in the order of the page. That is the shortest way if most of them meet the condition.
std::optional<row_supply> all_in_order(examination const& query, index_range const& page);
/// True if it has no conditions but negated ones. Most objects usually meet these, so they need no index.
bool only_excludes(query_expression const& where);

/// An index that knows how many objects meet a condition, or how many fail it.
struct counting_index {
    row_supply rows;
    bool has_others;
};
std::optional<counting_index> index_to_count(query_expression const& where);
/// True if there is a way. `counts_joins`: when the joins have been resolved.
bool can_narrow(query_expression const& e, bool counts_joins);

} // namespace dunlin
