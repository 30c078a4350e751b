// States: all that a field holds, as one tree. Python code cannot run under the engine's lock, so a method that reads
// or writes several parts of a field in one step passes a state.
//
//   field                      its state in Python
//   value, counter, text       the value; None for a value that was never written
//   expiry                     seconds since 1970, or None
//   set                        {element: None}
//   map, object                {key or name: state}
//   list of values             [value]
//   list of fields             [(Field, state)]; writing ignores the Field
#pragma once
#include "values.hpp"

namespace dunlin::python {

using any_field = held<dynamic_field>;

struct field_state {
    std::vector<dynamic_value> values; // the one value, the elements, or the keys
    std::vector<field_state> parts;
    std::vector<any_field> fields; // of a list of fields

    bool operator==(field_state const& other) const { return values == other.values && parts == other.parts; }
};

/// These two need the lock. `owner` is any field of the same node. A value or a text is assigned, and any other field
/// is replaced.
field_state read_state(any_field const& owner, dynamic_field const& field);
void write_state(dynamic_field const& field, field_state const& state);

nb::object from_state(field_form const& form, field_state const& state);
/// These three refuse a value that a field would refuse, so that no write stops halfway.
field_state to_state(field_form const& form, nb::handle from);
dynamic_value storable_value(char kind, nb::handle from);
std::vector<dynamic_value> to_values(char kind, nb::handle from);
nb::list from_values(std::vector<dynamic_value> const& all);

} // namespace dunlin::python
