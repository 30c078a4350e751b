// Query words: reads a query from the parameters of a URL, or from the words of the tool.
//
//   where.F=V   any.F=V, once for each value   null.F   from.F=V   above.F=V   to.F=V   below.F=V
//
// A value is written as in a key of a map. Only `null` finds an optional without a value.
// Errors  A wrong field throws not_indexed, and a wrong value bad_call.
#pragma once
#include "../query.hpp"

namespace dunlin::service {

using query_word = std::pair<std::string, std::string>;

/// The field of a parameter such as `where.city`; nothing if that is no condition.
std::optional<std::string_view> field_in_condition(std::string_view parameter);
/// The struct that the program has declared under this name; null if there is none.
struct_ops const* declared_type(query_scope const& in, std::string const& name);

/// Like indexed_field_named(), but throws bad_call for a secret field.
indexed_field public_field(struct_ops const& type, std::string_view name);
/// Sorts the conditions by the fields in `first`, so that the order of the words does not make another index.
conditions read_conditions(struct_ops const& type, std::vector<query_word> words,
                           std::vector<std::string> const& first);
std::string read_sortable(struct_ops const& type, std::string_view field, std::string_view text);

/// The value of a row, or null if the plan has no values.
std::string value_json(query_plan const& plan, index_row const& row);
/// [{"value":…,"count":…},…]
std::string counts_json(query_plan const& plan, index_page const& page);

} // namespace dunlin::service
