// Conditions: the header fields If-Match and If-None-Match (RFC 9110, section 13).
#pragma once
#include "../service/write_request.hpp"
#include "response.hpp"

namespace dunlin::web {

using service::entity_tag;

/// A weak tag, which begins with W/, counts only in If-None-Match.
refusal read_conditions(request const& q, service::write_condition& to);
refusal failed_condition(bool is_if_match);
/// For a read that `a` has answered already. It may turn that answer into 304, 412 or 400.
void check_conditions(request const& q, response& a);

} // namespace dunlin::web
