// Tool import: creates objects from their JSON, for `dunlin import`. The rows are a list of [key, object].
//
// A check tries each row on an object that belongs to no space. A write creates each object that does not exist, in an
// atomic of its own, and answers when all are saved. So an import that was interrupted can be repeated. The answers:
//
//   {"created":8,"skipped":1,"empty":1}                `empty`: the row has no value, so it makes no object
//   {"row":3,"field":"score","problem":"..."}          the first row that is wrong, counted from 0
//
// An object that is too large for an atomic is written in one turn. If its JSON is too large for a message, it comes as
// rows [key, {"":[id, at, base64]}] (row_pieces.hpp), and then [key, {"":[id, size]}] stands for the whole row.
//
// Threads  Used only on the executor of the space.
#pragma once
#include "../../net/mesh/tool.hpp"
#include "../any_objects.hpp"

namespace dunlin {

void import_rows(any_objects const& in, object_type& type, bool writes, std::string const& rows,
                 std::function<void(tool_reply)> reply);

} // namespace dunlin
