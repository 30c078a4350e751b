// Index shape: finds the terms of an object, and says under which definition the file keeps an index.
//
// A definition names the fields with their kinds, so another program finds its own members by it:
//   definition := u8 is_counted, fields, fields        the second are the filters
//   fields     := u n, n x {bytes name, bytes kind, bytes rounding}
#pragma once
#include "../../../index/object_terms.hpp"
#include "../object/object.hpp"
#include "index_page.hpp"

namespace dunlin {

bool is_same_index(index_shape const& a, index_shape const& b);
/// Empty if the index cannot be kept in a file.
std::string definition_of(index_shape const& shape, struct_ops const& type);
/// Nothing if this struct lacks a field, or shows other values for it.
std::optional<index_shape> shape_of(bytes_view definition, struct_ops const& type);
/// The name for operators, such as "city,score", "author,created+price", "count:tags" or "count".
std::string index_title(bytes_view definition);

/// The terms of a certain object do not depend on the time, also if it has expired. Call it between turns.
void read_terms(index_shape const& shape, object const& o, object_terms& into);
/// True if the object meets the conditions of a query. It may have changed since its row was read.
bool is_selected(object const& o, index_shape const& shape, index_range range);

} // namespace dunlin
