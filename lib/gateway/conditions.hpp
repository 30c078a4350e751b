// Conditions: the header fields If-Match and If-None-Match (RFC 9110, section 13). They are checked at this node only.
#pragma once
#include "response.hpp"

namespace dunlin::web {

/// The ETag of an object with this JSON. It is the same on every node.
std::string entity_tag(std::string_view json);

/// Returns true if the request may go on. Otherwise writes the answer, which is 304, 412 or 400, to `a`. `tag` is empty
/// if the resource has no ETag.
bool check_conditions(request const& q, bool exists, std::string_view tag, response& a);
/// The same for a read that `a` has answered already.
void check_conditions(request const& q, response& a);

} // namespace dunlin::web
