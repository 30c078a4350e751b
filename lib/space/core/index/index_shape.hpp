// Index shape: finds the terms of an object, and says under which definition the file keeps an index.
//
// A definition names the fields with their kinds, so another program finds its own members by it:
//   definition := u8 is_counted, fields, fields        the second are the filters
//   fields     := u n, n x {bytes name, bytes kind, bytes rounding}
#pragma once
#include "../../../../crdt/type/frozen_rows.hpp"
#include "../../../index/object_terms.hpp"
#include "../object/object.hpp"
#include "index_page.hpp"

namespace dunlin {

bool is_same_index(index_shape const& a, index_shape const& b);
/// Empty if the index cannot be kept in a file.
std::string definition_of(index_shape const& shape, struct_ops const& type);
/// Nothing if this struct lacks a field, or shows other values for it.
std::optional<index_shape> shape_of(bytes_view definition, struct_ops const& type);
/// The name for operators, such as "city,score", "author,created+price", "priority/-created" or "count:tags".
std::string index_title(bytes_view definition);

/// The terms of a certain object do not depend on the time, also if it has expired. Call it between turns.
/// With `elements`, these are the terms that it would have if its indexed set had just these.
void read_terms(index_shape const& shape, object const& o, object_terms& into,
                std::vector<std::string> const* elements = nullptr);
/// The shared_elements() of the set among the fields, if there is one.
std::optional<frozen_rows> indexed_elements(index_shape const& shape, object const& o, std::size_t least);
std::optional<index_row> selected_row(object const& o, index_shape const& shape, index_range const& range);
/// True if the object meets the conditions of a query. It may have changed since its row was read.
inline bool is_selected(object const& o, index_shape const& shape, index_range const& range) {
    return selected_row(o, shape, range).has_value();
}

} // namespace dunlin
