// Type requests: answers the requests at /v1/SPACE/TYPE that need no indexed field:
//
//   ?cursor=HASH                       a page of keys in the order of their hashes
//   ?prefix=ada/&after=KEY&objects     a page of keys in their order, and perhaps their objects
//   ?count, ?prefix=ada/&count         how many there are
//   ?fields                            the fields of the type (lib/space/core/schema/shapes.hpp)
//   ?usage                             one step of the sizes of its objects
//
// Threads  It runs on the executor of the space.
#pragma once
#include "../any_objects.hpp"
#include "permit.hpp"
#include "response.hpp"
#include "target.hpp"

namespace dunlin::web {

/// If `only` is set, the client learns nothing of the keys that it does not allow.
awaitable<void> answer_type_request(query_scope in, target& t, std::shared_ptr<permit> only, response& a);

} // namespace dunlin::web
