// Later kind: lets a later release add a type of field that older programs can still keep, join and relay.
//
// The kind of such a field is a name in angle brackets, followed by an older kind, as in <list>MuRs. That older kind is
// said to stand `behind` the name. It must be a register, a set or a map (type_ops.hpp explains the letters):
//   later  := '<' name '>' behind
//   behind := R value | X value | N value | V value | S value | G value | W value | M value kind
//
// A program that does not know the name treats the field as the kind that follows the name. So deltas, states, digests,
// erases and bounds are the same on all nodes, and older programs need no new code. To add a kind, follow the rules in
// docs/internals/wire.md, "Kinds of later releases".
#pragma once
#include "type_ops.hpp"

namespace dunlin {

/// Turns the operations `behind` into those of a later kind: prefixes their kind with `<name>`, and returns them. They
/// are changed in place, so no other code may have seen them yet.
std::unique_ptr<type_ops const> later_kind(std::string_view name, std::unique_ptr<type_ops const> behind);

} // namespace dunlin
