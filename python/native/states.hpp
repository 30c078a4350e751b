// States: all that a field holds, as one tree. Python code cannot run under the engine's lock, so a method that reads
// or writes several parts of a field in one step passes a state.
//
//   field                      its state in Python
//   value, counter, text       the value; None for a value that was never written. Writing also takes
//                              (value,) for a value that reads like one that was never written
//   expiry                     seconds since 1970, or None
//   set                        {element: None}
//   map, object                {key or name: state}
//   list of values             [value]
//   list of fields             [(Field, state)]; writing ignores the Field
#pragma once
#include "values.hpp"
#include <dunlin/lib/service/draft.hpp>

namespace dunlin::python {

using any_field = held<dynamic_field>;

using service::field_content;

struct field_state {
    field_content content;
    std::vector<any_field> fields; // the elements of its lists of fields, each before those inside of it
};

/// It needs the lock. `owner` is any field of the same node.
field_state read_state(any_field const& owner, dynamic_field const& field);
nb::object from_state(field_form const& form, field_state const& state);
/// The same for each member of a struct.
std::vector<nb::object> member_states(field_form const& form, field_state const& state);
/// These three refuse a value that a field would refuse, so that no write stops halfway.
field_content to_state(field_form const& form, nb::handle from);
dynamic_value storable_value(char kind, nb::handle from);
std::vector<dynamic_value> to_values(char kind, nb::handle from);
nb::list from_values(std::vector<dynamic_value> const& all);

} // namespace dunlin::python
