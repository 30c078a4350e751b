// Values: converts between Python objects and the values of fields. It runs no Python code. Values of the kinds y, v
// and a are bytes here, which python/dunlin/_values.py reads and writes.
#pragma once
#include "engine.hpp"

namespace dunlin::python {

/// Throws TypeError, OverflowError, or ValueError for a value that would read back as another.
dynamic_value to_value(char kind, nb::handle from);
nb::object from_value(char kind, bytes_view bytes);
inline nb::object from_value(dynamic_value const& v) { return from_value(v.kind(), v.bytes()); }

/// The names and kinds of the members of a struct, as this program writes them, at every level of a value.
struct value_layout {
    std::string name; // of a member
    char kind;
    std::vector<value_layout> parts; // the members, or what an optional or a tuple holds

    bool describes(bytes_view value) const;
};

/// Python runs `page.visits += 1` as a read, an addition and an assignment. So a read gives a Counter: an int that
/// remembers its field. Adding to it gives one that also remembers the difference, and only that is assigned.
nb::object make_count(std::int64_t value, std::uint64_t field);
/// Returns the difference, once. Throws TypeError for any other value.
std::int64_t take_difference(nb::handle count, std::uint64_t field);

void bind_values(nb::module_& m);

} // namespace dunlin::python
