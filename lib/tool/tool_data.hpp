// Tool data: answers the requests of tools about many objects, in any open or sharded space:
//
//   ["types", space]                                ["player"]
//   ["fields", space, type]                         see lib/schema/shapes.hpp
//   ["keys", space, type, prefix, after, how]       {"keys":[],"objects":[],"more":false}; how: "keys" or "objects"
//   ["usage", space, type, after]                   see lib/space/usage.hpp; an empty type means all
//   ["erase", space, type, key]                     {"erased":1}, or 0 if there was no such object
//   ["import", space, type, how, rows]              see tool_import.hpp; how: "check" or "write"
//   ["get", space, type, key]                       the object, or null
//   ["set", space, type, key, operations, words]    see tool_objects.hpp
//   ["watch", space, type, key, seen]               the same
//   ["start-jobs"]                                  {"started":true}, or false if they were not paused
//
// A request about one object of a sharded space travels to a holder, as the call `dunlin.tool`. So do the rows of an
// import, divided by their shards.
// Threads  Call it on the executor of the node. The reply comes there too.
#pragma once
#include "../../net/mesh/tool.hpp"
#include "../node/node_body.hpp"

namespace dunlin {

/// Returns false if it is none of these requests.
bool answer_about_data(node_body& node, std::vector<std::string> const& words,
                       std::function<void(tool_reply)> const& reply);
void offer_to_tools(sharding::offers& to);

} // namespace dunlin
