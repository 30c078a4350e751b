// Members: the instances of Python's classes, and the descriptors of their fields. Each request uses them many times,
// so they are in C++. python/dunlin/_object.py has the rest.
#pragma once
#include "mailbox.hpp"
#include "states.hpp"

namespace dunlin::python {

/// An instance of a subclass of dunlin.Object, for an opened object. `origin` is (its space, 0).
nb::object make_instance(nb::handle cls, any_field field, nb::handle origin);

/// The field of an instance that this space has given. Empty for any other.
std::optional<any_field> field_from(nb::handle space, nb::handle instance);

/// Gives a list.
for_python later_fields(std::vector<any_field> all);
/// True for a private copy of a transaction that has not ended.
bool is_open_copy(any_field const& f);

nb::object key_of(any_field const& f);

/// For a counter, or with `inside` for that member of a struct.
nb::object read_count(any_field const& f, field_form::member const* inside);
void store_count(any_field const& f, field_form::member const* inside, nb::handle count);

void bind_members(nb::module_& m);

} // namespace dunlin::python
