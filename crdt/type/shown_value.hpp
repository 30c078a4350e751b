// Shown value: the one value that a counter, a flag or a register shows, for code that knows only its kind.
#pragma once
#include "type_ops.hpp"

namespace dunlin {

/// The kind of that value (bytes/value.hpp). 0 if the type shows no single value, or one that changes by itself.
char shown_kind(type_ops const& type);
/// Writes the value, or that of an empty field. Equal numbers have equal bytes, so -0.0 becomes 0.0.
void put_shown_value(type_ops const& type, void const* field, encoder& out);

} // namespace dunlin
