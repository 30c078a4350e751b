// Stored type: all that the lines of a schema (schema.hpp) say of one type, in each of its versions.
//
// A node may hold no shard of a sharded space. So the schema of `main` also has the types of each sharded space, under
// names that begin with sharded_prefix().
#pragma once
#include "../../../../crdt/set.hpp"
#include "../../../../crdt/type/description.hpp"

namespace dunlin {

inline constexpr std::string_view sharded_head = "dunlin.in ";
/// Empty for an empty name.
inline std::string sharded_prefix(std::string const& sharded_space) {
    return sharded_space.empty() ? "" : std::string(sharded_head) + sharded_space + " ";
}

struct stored_field {
    std::string name, kind;
    std::vector<kind_registry::described> versions{}; // the oldest first; only those that this release can read
};

struct stored_type {
    std::vector<stored_field> fields;
    std::set<std::string> own_fields; // the names of those of dunlin (crdt/type/field_rules.hpp)

    stored_type(set<std::string> const& lines, std::string const& name);
    /// Null if there is none.
    stored_field const* find(std::string const& name, std::string const& kind) const;
};

/// The names of the types that begin with the prefix, without it. Those of dunlin are left out.
std::set<std::string> stored_type_names(set<std::string> const& lines, std::string const& prefix);
/// The sharded spaces that a class of this name has named as its home.
std::vector<std::string> stored_homes(set<std::string> const& lines, std::string const& type);

} // namespace dunlin
