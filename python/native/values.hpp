// Values: converts between the values of fields and "natives": Python's numbers and strings, the text of a decimal, and
// bytes for all other kinds. It runs no Python code. codec.hpp makes natives of the other types.
#pragma once
#include "engine.hpp"

namespace dunlin::python {

/// Takes the result of a C function of Python, and throws its error.
nb::object checked_object(PyObject* made);
[[noreturn]] void throw_other_type(char const* wanted, nb::handle got);
/// For a handler: turns the errors with which Python refuses a value into BadValue.
[[noreturn]] void rethrow_as_bad_value();

/// Throws BadValue for a value of another type, and for one that would read back as another.
dynamic_value to_value(char kind, nb::handle from);
nb::object from_value(char kind, bytes_view bytes);
inline nb::object from_value(dynamic_value const& v) { return from_value(v.kind(), v.bytes()); }

/// Python runs `page.visits += 1` as a read, an addition and an assignment. So a read gives a Counter: an int that
/// remembers its field. Adding to it gives one that also remembers the difference, and only that is assigned.
nb::object make_count(std::int64_t value, std::uint64_t field);
/// Returns the difference, once. Throws TypeError for any other value.
std::int64_t take_difference(nb::handle count, std::uint64_t field);

void bind_values(nb::module_& m);

} // namespace dunlin::python
