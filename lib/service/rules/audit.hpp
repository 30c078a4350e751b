// Audit: finds what breaks the rules, for `dunlin verify`. It erases no object. Each call checks one page, and returns
// JSON whose `next` is the cursor of the following page, or null. The first cursor is empty.
// Threads  Await these on the executor of `main`.
#pragma once
#include "places.hpp"

namespace dunlin::rules {

/// {"fields":[[space,type,field]],"undeclared":[[space,type]]}: the unique fields and the cascades in these scopes.
awaitable<std::string> guarded_fields(space main, std::vector<query_scope> scopes);
/// {"duplicates":[[key,other key]],"orphans":[[key,key of the target]],"next":null}
awaitable<std::string> audit_field(space main, scoped_field where, std::string cursor);
/// {"unused":[[space,key]],"freed":0,"unchecked":0,"next":null}: the unique values that are reserved for a missing
/// object. A value is unchecked while a possible holder is away, or if its space is not among the scopes.
awaitable<std::string> audit_values(space decisions, std::vector<query_scope> scopes, bool frees, std::string cursor);

} // namespace dunlin::rules
