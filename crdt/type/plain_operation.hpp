// Plain operation: reads the most common text of an operation without making a tree of JSON.
//
// A text is plain if it has one operation, whose value is missing, a string, or a whole number of at most 18 digits.
// Its strings are ASCII without escapes. For any other text, the general parser gives the operations or the error.
#pragma once
#include "operation.hpp"
#include <optional>

namespace dunlin {

/// Returns what read_operations() would return, or nothing if the text is not plain. Throws like read_path().
std::optional<operation> read_plain_operation(std::string_view json);

} // namespace dunlin
