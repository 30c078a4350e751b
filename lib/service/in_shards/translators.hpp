// Translators: turn the messages with which releases up to 0.4 change a sharded object into write requests, and back.
// The arguments and results are values of sharding::encoded():
//
//   write TYPE    s key, s "create", "update" or "erase", s draft  ->  s snapshot, i time
//   TYPE.METHOD   s key, y arguments                               ->  y outcome
//   dunlin.tool   the words of the tool (../words.cpp)             ->  b failed, s text
//
//   draft   := {bytes name of the field, content}
//   content := u n, n x {u8 kind, bytes value}, u m, m x content
//
// The gateways of those releases send HTTP. Only a gateway can read that: see lib/gateway/forwarding.cpp.
#pragma once
#include "shards_place.hpp"

namespace dunlin::service {

void offer_older_writes(sharding::address const& in, dynamic_type type);
void offer_older_method(sharding::address const& in, std::string const& type, std::string const& name,
                        method_code const& code);

} // namespace dunlin::service
