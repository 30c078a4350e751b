// Table: the fields of one class, with their codecs. It makes the rows that all calls for writing take, and the copies
// of plain(). Its subclass (python/dunlin/_table.py) owns the codecs, and converts each field that has none here. That
// also gets each value that has failed here, because it knows the words for the error.
#include "bindings.hpp"
#include "codec.hpp"
#include <dunlin/crdt/type/description.hpp>
#include <dunlin/lib/space/core/object/programs.hpp>

namespace dunlin::python {

namespace {
struct table {
    struct column {
        nb::handle name;
        codec const* of;   // of its value, or of the elements of its set or list; may be null
        nb::handle empty;  // the native of its default, or None
        bool is_only_read; // the subclass converts what is written
    };
    nb::handle self;
    dynamic_type type;
    std::vector<column> columns; // one for each member of the type
    nb::handle positions, marker;
};

void make_table(nb::pointer_and_handle<table> self, dynamic_type type, nb::tuple const& columns,
                nb::dict const& positions, nb::handle marker) {
    table made{self.h, type, {}, positions, marker};
    for (auto const one : columns)
        made.columns.push_back(
            {nb::object(one[0]), nb::cast<codec const*>(one[1]), nb::object(one[2]), nb::cast<bool>(one[3])});
    if (made.columns.size() != type.form().members.size()) throw nb::value_error("each field needs a column");
    new (self.p) table(std::move(made));
}

/// A subclass of int may be the result of +=, which a field refuses.
std::optional<field_content> single_value(table const& t, std::size_t at, nb::handle value) {
    auto const& form = *t.type.form().members[at].form;
    bool const is_marked = PyLong_Check(value.ptr()) && !PyLong_CheckExact(value.ptr()) && !PyBool_Check(value.ptr());
    bool const is_single = std::string_view("RXNFC").find(service::letter_of(form)) != std::string_view::npos;
    if (!t.columns[at].of || t.columns[at].is_only_read || !is_single || is_marked || value.is(t.marker))
        return std::nullopt;
    try {
        field_content content{{t.columns[at].of->write(value, codec::writing::stored)}, {}};
        content.values[0].bytes_of_kind(form.value_kind);
        return content;
    } catch (nb::python_error const& e) {
        if (!e.matches(PyExc_ValueError)) throw;
        return std::nullopt;
    }
}

/// `space` is the name of the one whose references it may have.
service::draft row_of(table const& t, nb::dict const& values, nb::str const& space) {
    service::draft row{t.type, {}};
    row.fields.reserve(values.size());
    for (auto const [name, value] : values) {
        auto* const position = PyDict_GetItem(t.positions.ptr(), name.ptr());
        if (!position) t.self.attr("refuse_name")(name);
        auto const at = nb::cast<std::size_t>(nb::handle(position));
        auto const& member = t.type.form().members.at(at);
        auto content = single_value(t, at, value);
        row.fields.emplace_back(&member, content ? std::move(*content)
                                                 : to_state(*member.form, t.self.attr("state_of")(name, value, space)));
    }
    return row;
}

nb::object copy_of(table::column const& column, char letter, nb::handle state) {
    constexpr auto how = codec::reading::copy;
    if (letter != 'S' && letter != 'L') {
        auto const native = state.is_none() ? column.empty : state;
        return native.is_none() ? column.of->blank(how) : column.of->read_native(native, how);
    }
    nb::list all;
    if (!state.is_none())
        for (auto const native : state) all.append(column.of->read_native(native, how));
    return letter == 'S' ? nb::object(nb::set(all)) : all;
}

/// `field` is a Field, or a Snapshot (python/dunlin/_snapshot.py).
std::vector<nb::object> states_in(table const& t, nb::handle field) {
    if (any_field* f = nullptr; nb::try_cast(field, f) && f && &f->get().form() == &t.type.form())
        return member_states(t.type.form(),
                             f->read([&](dynamic_field const& d) { return d.require_not_gone(), read_state(*f, d); }));
    auto const state = field.attr("state")();
    std::vector<nb::object> all;
    for (auto const& column : t.columns) all.push_back(state.is_none() ? state : state.attr("get")(column.name));
    return all;
}

/// Adds the fields of an object to `copy`.
nb::dict add_copies(table const& t, nb::handle object, nb::handle field, nb::dict copy) {
    auto const states = states_in(t, field);
    for (std::size_t at = 0; at < t.columns.size(); ++at) {
        auto const& column = t.columns[at];
        auto const& part = states[at];
        auto const& member = t.type.form().members[at];
        if (programs::has_secrets_of_peers() && programs::is_secret_of_peers(t.type.form().name, member.id) &&
            nb::cast<bool>(t.self.attr("hides_secrets")())) {
            copy[column.name] = t.marker;
            continue;
        }
        nb::object value;
        try {
            if (column.of) value = copy_of(column, service::letter_of(*member.form), part);
        } catch (nb::python_error const& e) {
            if (!e.matches(PyExc_Exception)) throw;
        }
        copy[column.name] = value.is_valid() ? value : t.self.attr("copy_of")(object, column.name, part);
    }
    return copy;
}

std::vector<std::string> required_fields(table const& t) {
    std::vector<std::string> names;
    for (auto const& m : t.type.form().members)
        if (m.description && needs_first_value(*m.description, *m.form->ops)) names.push_back(m.name);
    return names;
}
} // namespace

void bind_table(nb::module_& m) {
    bind_class<service::draft>(m, "Values");
    m.def("has_secrets_of_peers", programs::has_secrets_of_peers);
    nb::class_<table>(m, "Table")
        .def("__init__", make_table)
        .def("row", row_of)
        .def("add_copies", add_copies)
        .def("required", required_fields);
}

} // namespace dunlin::python
