// Joins: turns each condition through a reference into a list of keys, by further queries. That is done at the caller,
// so the two types may be in different spaces, or in shards, and a transaction sees its own changes in both.
//
// A join begins on the side that its indexes narrow more. If that is the other type, its result is the list. Otherwise
// it collects what the own objects refer to, and tests only those.
//
// If the list would be long, a page is found the other way round: it takes the own objects in its order, a batch at a
// time, and tests what these refer to.
// Bounds   A list has at most 100,000 keys. Beyond that, any other query than a page fails with memory_full.
// Threads  Await it on the executor of the scope.
#pragma once
#include "../../query.hpp"

namespace dunlin::rules {

/// The same query without joins.
awaitable<query_body> resolve_joins(query_body query);
awaitable<index_page> read_with_joins(query_body query);
/// A type that a join from this scope can reach. Null if the program has not declared it.
struct_ops const* joinable_type(query_scope const& in, std::string const& name);

} // namespace dunlin::rules
