// Space texts: the wording for objects, writers and replication events in error messages and alarms.
#pragma once
#include "../../../net/gossip/replication.hpp"
#include "../core/object/object.hpp"

namespace dunlin {

/// Names an object in a message, for example: player 'alice'
std::string object_text(object_type const& type, std::string_view key);
/// Names a writer in a message, for example: run 3 of node 0c2b63bf5dc7a2de957e6ec32fbd96fa
std::string writer_text(writer_id const& w);
/// The message that the operator gets about this action; empty for most actions.
std::string alarm_text(action const& a);

} // namespace dunlin
