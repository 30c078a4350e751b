// Index values: the values by which an index finds a field, for code that knows only its kind.
//
// An index compares bytes. So it takes each value in a sortable form: -0.0 becomes 0.0, and the content of an optional
// loses its length. A missing optional comes first.
#pragma once
#include "frozen_rows.hpp"
#include "type_ops.hpp"

namespace dunlin {

/// The kind of these values (bytes/value.hpp). 0 if the type cannot be indexed.
char index_kind(type_ops const& type);
/// True for a set, which has an index value for each element. All other types have exactly one.
bool has_elements(type_ops const& type);
/// Appends the values in their sortable form.
void add_index_values(type_ops const& type, void const* field, std::vector<std::string>& to);

/// The elements of a set, as its snapshots share them. Nothing if it has fewer than `least`, or has changes of the
/// running turn.
std::optional<frozen_rows> shared_elements(type_ops const& type, void const* field, std::size_t least);
std::string sortable_value(char kind, std::string bytes);
/// The reverse of sortable_value().
std::string plain_value(char kind, std::string sortable);

/// Empty if the program sees all values as they are stored. Otherwise it tells apart the ways to read them: defaults,
/// and roundings such as that of an int and that of a short.
std::string reading_of(type_ops const& type);
/// The kind inside of an optional, as far as the program's type shows it; otherwise 0.
char optional_kind(type_ops const& type);

} // namespace dunlin
