// Fields: the fields of a type as a node describes them, and their values as people read them.
#pragma once
#include "asking.hpp"
#include <dunlin/lib/space/core/schema/shapes.hpp>

namespace cli {

dunlin::struct_shapes ask_fields(connection& node, std::string const& space, std::string const& type);

/// The key as the type with these fields has it, such as a UUID with hyphens.
std::string normalized_key(std::vector<dunlin::field_shape> const& fields, std::string const& key);
/// Writes the value of a time or an expiry as in RFC 3339. Other values stay as they are.
boost::json::value with_date(dunlin::field_shape const& field, boost::json::value value);

} // namespace cli
