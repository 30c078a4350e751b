// Declared value: what a dynamic type says about a value beyond its kind, as in variant<time>. Other nodes do not learn
// this. dynamic_type.cpp, which owns the declarations, implements it.
// Threads  Any thread may use it.
#pragma once
#include "../../../../crdt/type/operation.hpp"
#include <optional>

namespace dunlin {

struct declared_value {
    std::string name; // without what is inside
    char kind = 0;
    char inner = 0;         // the kind inside a variant or a vector, and otherwise `kind`; 0: not known
    bool has_times = false; // it is a time, or a variant or a vector of times
    std::string sample{};   // a value that has each member, element and alternative; empty: not known

    bool operator==(declared_value const&) const = default;
};

/// The values that a member of a dynamic type holds, perhaps in maps and lists. Empty if there is no such declaration.
std::optional<declared_value> declared_value_of(type_ops const& type, std::string const& member);

/// Like apply(), but it reads a variant, a vector or a struct as a dynamic type has declared it.
void apply_as_declared(type_ops const& type, void* value, operation const& what, kind_registry const* kinds);

} // namespace dunlin
