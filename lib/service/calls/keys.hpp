// Keys: lists them in the order that users see. A place sorts keys by their bytes, so integer keys need a query.
// Threads  Call these on the executor of the scope.
#pragma once
#include "../place.hpp"

namespace dunlin::service {

/// True if the program declares the type with integer keys, and the request has no prefix, which would be text.
bool lists_numbers(query_scope const& in, keys_request const& r);
awaitable<key_page> list_keys(query_scope in, keys_request r);
awaitable<std::size_t> count_keys(query_scope in, count_request r);

} // namespace dunlin::service
