// Scan: answers a query by examining objects: those that an index gives (narrowing.hpp), or all of the type. Other work
// of the node runs between its batches.
//
// An index in memory points at its objects, so these are examined in its order, and no key is copied. The rows of any
// other index, and those behind an object that is not in memory, are read a page at a time.
// Size     It keeps what a query_answer keeps, and a hash of each object that an index could give twice.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../space.hpp"
#include "../index_query.hpp"

namespace dunlin::service {

awaitable<index_page> scan(space in, object_type& type, query_plan plan, std::optional<sharding::query_moment> at = {});
/// The same, if one index in memory gives the rows after a few objects, which are in memory too.
std::optional<index_page> scan_at_once(space const& in, object_type& type, query_plan const& plan);
/// The objects that exist. It opens all at once, so that the store reads them together.
awaitable<std::vector<pinned>> open_rows(space const& in, object_type& type, std::span<index_row const> rows);

} // namespace dunlin::service
