#include "states.hpp"
#include <cmath>
#include <dunlin/dunlin.hpp>

namespace dunlin::python {

namespace {
/// The first letter of its kind, and '{' for a struct.
char letter_of(field_form const& form) { return form.members.empty() ? form.ops->kind()[0] : '{'; }

bool is_one_of(char letter, std::string_view all) { return all.find(letter) != all.npos; }

void write_deadline(expiry& field, double seconds) {
    using namespace std::chrono;
    if (std::isinf(seconds)) return field.never();
    milliseconds const now(field.head().up->now_ms(field.head()));
    field(round<milliseconds>(duration<double>(seconds)) - now);
}

void write_value(dynamic_field const& field, dynamic_value const& value) {
    switch (letter_of(field.form())) {
    case 'C':
        field.as<counter>() += value.as<std::int64_t>();
        break;
    case 'B':
        field.as<bounded_counter>().deposit(value.as<std::int64_t>());
        break;
    case 'A':
        field.as<text>() = value.bytes();
        break;
    case 'E':
        write_deadline(field.as<expiry>(), value.as<double>());
        break;
    case 'S':
        field.insert(value);
        break;
    default:
        field.set(value);
    }
}

void fill_field(dynamic_field const& field, field_state const& state) {
    auto const letter = letter_of(field.form());
    for (std::size_t at = 0; at < state.parts.size(); ++at) {
        auto const part = letter == '{'   ? field[field.form().members.at(at)]
                          : letter == 'M' ? field.at(state.values.at(at))
                                          : field.insert_field(at);
        fill_field(part, state.parts[at]);
    }
    if (letter == 'M' || state.values.empty()) return;
    if (letter == 'L') return field.insert_at(0, state.values);
    for (auto const& value : state.values) write_value(field, value);
}
} // namespace

field_state read_state(any_field const& owner, dynamic_field const& field) {
    auto const& form = field.form();
    auto const letter = letter_of(form);
    field_state state;
    if (letter == '{') {
        for (auto const& member : form.members) state.parts.push_back(read_state(owner, field[member]));
    } else if (letter == 'M') {
        state.values = field.values();
        for (auto const& key : state.values) state.parts.push_back(read_state(owner, field.at(key)));
    } else if (form.child) {
        for (std::size_t at = 0; at < field.size(); ++at) {
            state.fields.push_back(owner.with(field.field_at(at)));
            state.parts.push_back(read_state(owner, state.fields.back().get()));
        }
    } else if (is_one_of(letter, "SL")) {
        state.values = field.values();
    } else if (letter == 'A') {
        state.values.emplace_back(field.view<text>().str());
    } else if (letter == 'E') {
        auto const ms = field.view<expiry>().deadline_ms();
        if (ms != never_ms) state.values.emplace_back(double(ms) / 1000);
    } else if (!is_one_of(letter, "RXN") || field.exists()) {
        state.values.push_back(field.get());
    } else {
        field.require_own_default();
    }
    return state;
}

void write_state(dynamic_field const& field, field_state const& state) {
    if (!is_one_of(letter_of(field.form()), "RXNFAB")) field.erase();
    fill_field(field, state);
}

nb::object from_state(field_form const& form, field_state const& state) {
    auto const letter = letter_of(form);
    if (letter == 'L') {
        auto all = from_values(state.values);
        for (std::size_t at = 0; at < state.parts.size(); ++at)
            all.append(nb::make_tuple(any_field(state.fields[at]), from_state(*form.child, state.parts[at])));
        return all;
    }
    if (!is_one_of(letter, "{MS")) return state.values.empty() ? nb::none() : from_value(state.values[0]);
    nb::dict all;
    for (std::size_t at = 0; at < form.members.size(); ++at)
        all[form.members[at].name.c_str()] = from_state(*form.members[at].form, state.parts[at]);
    for (std::size_t at = 0; at < state.values.size(); ++at)
        all[from_value(state.values[at])] = form.child ? from_state(*form.child, state.parts[at]) : nb::none();
    return all;
}

field_state to_state(field_form const& form, nb::handle from) {
    auto const letter = letter_of(form);
    field_state state;
    if (from.is_none()) return state;
    if (letter == '{') {
        for (auto const& member : form.members)
            state.parts.push_back(to_state(*member.form, nb::object(from[member.name.c_str()])));
    } else if (letter == 'M') {
        state.values = to_values(form.value_kind, from);
        for (auto const key : from) state.parts.push_back(to_state(*form.child, nb::object(from[key])));
    } else if (form.child) {
        for (auto const pair : from) state.parts.push_back(to_state(*form.child, nb::object(pair[1])));
    } else if (is_one_of(letter, "SL")) {
        state.values = to_values(form.value_kind, from);
    } else if (letter == 'A') {
        state.values.push_back(to_value('s', from));
    } else {
        state.values.push_back(storable_value(letter == 'E' ? 'd' : form.value_kind, from));
    }
    return state;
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
