// Filling: turns the JSON of a field into the operations that give an empty field this value.
#pragma once
#include "../../../../crdt/type/operation.hpp"
#include "shapes.hpp"

namespace dunlin {

/// Calls `change` for each operation. Presences and ephemerals are left out, and null stands for no value. A value
/// {"$either":[5,"5"]} is the first of the two that the field takes. Throws bad_operation, or what `change` throws.
void fill_field(struct_shapes const& shapes, std::string_view type, std::string const& field,
                boost::json::value const& value, std::function<void(operation const&)> const& change,
                bool is_verbatim = false);

} // namespace dunlin
