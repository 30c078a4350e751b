#include "states.hpp"
#include <cmath>
#include <dunlin/dunlin.hpp>

namespace dunlin::python {

namespace {
using service::letter_of;

bool is_one_of(char letter, std::string_view all) { return all.find(letter) != all.npos; }

field_content read_content(any_field const& owner, dynamic_field const& field, std::vector<any_field>& fields) {
    auto const& form = field.form();
    auto const letter = letter_of(form);
    field_content state;
    if (letter == '{') {
        state.parts.reserve(form.members.size());
        for (auto const& member : form.members) state.parts.push_back(read_content(owner, field[member], fields));
    } else if (letter == 'M') {
        state.values = field.values();
        for (auto const& key : state.values) state.parts.push_back(read_content(owner, field.at(key), fields));
    } else if (form.child) {
        for (std::size_t at = 0; at < field.size(); ++at) {
            fields.push_back(owner.with(field.field_at(at)));
            state.parts.push_back(read_content(owner, field.field_at(at), fields));
        }
    } else if (is_one_of(letter, "SL")) {
        state.values = field.values();
    } else if (letter == 'A') {
        state.values.emplace_back(field.view<text>().str());
    } else if (letter == 'E') {
        auto const ms = field.view<expiry>().deadline_ms();
        if (ms != never_ms) state.values.emplace_back(double(ms) / 1000);
    } else if (!is_one_of(letter, "RXNPT") || field.exists()) {
        state.values.push_back(field.get());
    } else {
        field.require_own_default();
    }
    return state;
}

nb::object from_content(field_form const& form, field_content const& state, any_field const*& next) {
    auto const letter = letter_of(form);
    if (letter == 'L') {
        auto all = from_values(state.values);
        for (std::size_t at = 0; at < state.parts.size(); ++at) {
            auto element = *next++;
            all.append(nb::make_tuple(std::move(element), from_content(*form.child, state.parts[at], next)));
        }
        return all;
    }
    if (!is_one_of(letter, "{MS")) return state.values.empty() ? nb::none() : from_value(state.values[0]);
    nb::dict all;
    for (std::size_t at = 0; at < form.members.size(); ++at)
        all[form.members[at].name.c_str()] = from_content(*form.members[at].form, state.parts[at], next);
    for (std::size_t at = 0; at < state.values.size(); ++at)
        all[from_value(state.values[at])] = form.child ? from_content(*form.child, state.parts[at], next) : nb::none();
    return all;
}

field_content to_content(field_form const& form, nb::handle from) {
    auto const letter = letter_of(form);
    field_content state;
    if (from.is_none()) return state;
    if (letter == '{') {
        for (auto const& member : form.members)
            state.parts.push_back(to_content(*member.form, nb::object(from[member.name.c_str()])));
    } else if (letter == 'M') {
        state.values = to_values(form.value_kind, from);
        for (auto const key : from) state.parts.push_back(to_content(*form.child, nb::object(from[key])));
    } else if (form.child) {
        for (auto const pair : from) state.parts.push_back(to_content(*form.child, nb::object(pair[1])));
    } else if (is_one_of(letter, "SL")) {
        state.values = to_values(form.value_kind, from);
    } else if (letter == 'A') {
        state.values.push_back(to_value('s', from));
    } else {
        state.is_blank = nb::isinstance<nb::tuple>(from);
        auto const value = state.is_blank ? nb::object(from[0]) : nb::borrow(from);
        state.values.push_back(storable_value(letter == 'E' ? 'd' : form.value_kind, value));
    }
    return state;
}
} // namespace

field_state read_state(any_field const& owner, dynamic_field const& field) {
    field_state state;
    state.content = read_content(owner, field, state.fields);
    return state;
}

nb::object from_state(field_form const& form, field_state const& state) {
    auto const* next = state.fields.data();
    return from_content(form, state.content, next);
}

std::vector<nb::object> member_states(field_form const& form, field_state const& state) {
    auto const* next = state.fields.data();
    std::vector<nb::object> all;
    all.reserve(form.members.size());
    for (auto const& member : form.members)
        all.push_back(from_content(*member.form, state.content.parts[all.size()], next));
    return all;
}

field_content to_state(field_form const& form, nb::handle from) {
    auto content = to_content(form, from);
    service::check_content(form, content);
    return content;
}

dynamic_value storable_value(char kind, nb::handle from) {
    auto value = to_value(kind, from);
    value.bytes_of_kind(kind);
    return value;
}

std::vector<dynamic_value> to_values(char kind, nb::handle from) {
    std::vector<dynamic_value> all;
    for (auto const one : from) all.push_back(storable_value(kind, one));
    return all;
}

nb::list from_values(std::vector<dynamic_value> const& all) {
    nb::list made;
    for (auto const& value : all) made.append(from_value(value));
    return made;
}

} // namespace dunlin::python
