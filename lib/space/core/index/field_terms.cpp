#include "field_terms.hpp"
#include "../../../../crdt/text.hpp"
#include "../../../../crdt/type/description.hpp"
#include "../../../../crdt/type/index_values.hpp"
#include "../../../../crdt/type/register_ops.hpp"
#include "../../../../net/explain.hpp"
#include "../../../error.hpp"
#include "../../../index/unicode.hpp"
#include <charconv>

namespace dunlin {

namespace {
/// In the order of term_kind.
constexpr std::array<std::string_view, 8> term_names{"",        "fold(", "words(",  "unique(",
                                                     "number(", "$key",  "$number", "$all"};

char kind_for_query(type_ops const& type) { return type.kind() == "A" ? 's' : index_kind(type); }

void fold_term(char kind, std::string& term) {
    if (text_in_term(kind, term)) term = folded_case(term); // the head of an optional has no capital
}

void add_own_values(indexed_field const& field, struct_ops const& type, void const* fields,
                    std::vector<std::string>& to) {
    void const* const at = static_cast<char const*>(fields) + field.offset;
    if (encoder out; field.put) {
        field.put(at, out);
        to.push_back(out.take());
    } else if (field.type->kind()[0] == 'A') {
        auto old = type.converts_to_text() ? type.unseeded_text(fields, type.at_offset(field.offset)) : std::nullopt;
        to.push_back(old ? std::move(*old) : static_cast<text const*>(at)->str());
    } else if (!field.type->live(at) && awaits_first_string(type, field)) {
        to.emplace_back("\xff");
    } else {
        add_index_values(*field.type, at, to);
    }
}

void add_computed_values(indexed_field const& field, struct_ops const& type, void const* fields,
                         std::vector<std::string>& to) {
    auto const kind = kind_for_query(*field.type);
    std::vector<std::string> all;
    add_own_values(field, type, fields, all);
    if (field.term == term_kind::words) {
        std::string joined;
        for (auto const& one : all) joined.append(text_in_term(kind, one).value_or("")) += ' ';
        all = words_in(joined);
    } else {
        for (auto& one : all)
            if (field.term == term_kind::number)
                one = numbered_term(kind, one);
            else
                fold_term(kind, one);
        std::ranges::sort(all);
    }
    std::move(all.begin(), std::unique(all.begin(), all.end()), std::back_inserter(to));
}

/// Returns false for an optional without a value. Making a field optional does not change the name.
bool append_to_name(struct_ops::member const& m, std::string value, bool folds, std::string& name) {
    auto const kind = m.type->kind()[1];
    auto term = sortable_value(kind, std::move(value));
    if (kind == 'a' && term.size() < 2) return false;
    if (folds) fold_term(kind, term);
    append_to_tuple(bytes_view(term).substr(kind == 'a' ? 2 : 0), false, name);
    return true;
}
} // namespace

bool awaits_first_string(struct_ops const& type, indexed_field const& field) {
    auto const& said = type.at_offset(field.offset).description;
    return field.type->kind() == "Rs" && said && said->has_factory;
}

indexed_field key_for_query(term_kind term) {
    return {0, 0, &raw_register(term == term_kind::key_number ? 'i' : 's'), nullptr, true, term};
}

std::string name_of_field(struct_ops const& type, indexed_field const& field) {
    std::string name(term_names.at(std::size_t(field.term)));
    return field.is_key() ? name : name + type.at_offset(field.offset).name + (name.empty() ? "" : ")");
}

std::optional<indexed_field> find_field(struct_ops const& type, std::string_view name) {
    for (auto const& m : type.members())
        if (m.name == name && kind_for_query(*m.type)) return field_for_query(m);
    for (std::size_t k = 1; k < term_names.size(); ++k) {
        if (!name.starts_with(term_names.at(k))) continue;
        if (auto const key = key_for_query(term_kind(k)); key.is_key() && name == term_names.at(k)) return key;
        for (auto const& m : type.members()) {
            auto field = field_for_query(m);
            field.term = term_kind(k);
            bool const fits = field.term != term_kind::unique_name || (m.rules && m.rules->has_computed_name());
            if (fits && kind_for_query(*m.type) && name_of_field(type, field) == name) return field;
        }
    }
    return std::nullopt;
}

indexed_field indexed_field_named(struct_ops const& type, std::string_view name) {
    if (auto const found = find_field(type, name)) return *found;
    std::string others;
    for (auto const& m : type.members())
        if (kind_for_query(*m.type)) others += (others.empty() ? "; it has " : ", ") + printable(m.name);
    throw boost::system::system_error(reworded(node_errc::not_indexed, "'" + printable(type.name()) +
                                                                           "' has no field '" + printable(name) +
                                                                           "' that a query can use" + others));
}

char kind_of_terms(indexed_field const& field) {
    if (field.term == term_kind::nothing) return 0;
    if (field.term == term_kind::words || field.term == term_kind::unique_name) return 's';
    auto const kind = field.own_kind ? field.own_kind : kind_for_query(*field.type);
    return kind ? kind : '?';
}

std::optional<bytes_view> text_in_term(char kind, bytes_view term) {
    if (kind == 's') return term;
    return kind == 'a' && term.starts_with("\1s") ? std::optional(term.substr(2)) : std::nullopt;
}

std::optional<std::int64_t> integer_in(bytes_view text) {
    std::int64_t number = 0;
    std::from_chars(text.data(), text.data() + text.size(), number);
    return std::to_string(number) == text ? std::optional(number) : std::nullopt;
}

std::string number_in_key(bytes_view key) {
    std::int64_t number = 0;
    std::from_chars(key.data(), key.data() + key.size(), number);
    encoder out;
    out.i(number);
    return out.take();
}

std::string numbered_term(char kind, std::string const& term) {
    auto const text = text_in_term(kind, term).value_or("");
    if (text.empty()) return term;
    auto const head = term.substr(0, term.size() - text.size());
    return integer_in(text) ? head + '\1' + number_in_key(text) : head + '\2' + std::string(text);
}

std::string unnumbered_term(char kind, std::string const& term) {
    auto const text = text_in_term(kind, term).value_or("");
    if (text.empty()) return term;
    auto const head = term.substr(0, term.size() - text.size());
    return head + (text[0] == '\1' ? std::to_string(decoder(text.substr(1)).i()) : std::string(text.substr(1)));
}

void add_terms_of(indexed_field const& field, struct_ops const& type, bytes_view key, void const* fields,
                  std::vector<std::string>& to) {
    switch (field.term) {
    case term_kind::value:
        return add_own_values(field, type, fields, to);
    case term_kind::unique_name:
        return to.push_back(unique_name_in(type, fields, type.at_offset(field.offset)));
    case term_kind::key:
        return void(to.emplace_back(key));
    case term_kind::key_number:
        return to.push_back(number_in_key(key));
    case term_kind::nothing:
        return void(to.emplace_back());
    default:
        add_computed_values(field, type, fields, to);
    }
}

std::string unique_name_for(struct_ops::member const& m, std::string value) {
    if (!m.rules->has_computed_name()) return value;
    std::string name;
    append_to_name(m, std::move(value), m.rules->ignores_case, name);
    return name;
}

std::string unique_name_in(struct_ops const& type, void const* fields, struct_ops::member const& m) {
    auto const* const base = static_cast<char const*>(fields);
    auto const value_of = [&](auto const& one) {
        return static_cast<register_ops const*>(one.type)->shown(base + one.offset);
    };
    if (m.rules->has_computed_name() && !m.type->live(base + m.offset) && !m.type->has_default()) return {};
    auto name = unique_name_for(m, value_of(m));
    for (auto const& partner : m.rules->partners) {
        auto const& other = *std::ranges::find(type.members(), partner, &struct_ops::member::name);
        if (name.empty() || !append_to_name(other, value_of(other), false, name)) return {};
    }
    return name;
}

char kind_of_unique_name(struct_ops::member const& m) { return m.rules->has_computed_name() ? 's' : m.type->kind()[1]; }

indexed_field field_of_unique_name(struct_ops::member const& m) {
    auto field = field_for_query(m);
    if (m.rules->has_computed_name()) field.term = term_kind::unique_name;
    return field;
}

// A part is a mask, and then these bytes with that mask: the value, with 0 as 0 1, and then 0 0.
void append_to_tuple(bytes_view value, bool is_reversed, std::string& tuple) {
    char const mask = is_reversed ? '\xFF' : '\0';
    tuple += mask;
    for (char const c : value) {
        tuple += char(c ^ mask);
        if (!c) tuple += char(1 ^ mask);
    }
    tuple.append(2, mask);
}

std::vector<std::string> split_tuple(bytes_view tuple) {
    std::vector<std::string> all;
    for (decoder in(tuple); in.ok() && !in.done();) {
        auto const mask = in.u8();
        for (auto& part = all.emplace_back(); in.ok();) {
            auto const c = char(in.u8() ^ mask);
            if (!c && in.u8() == mask) break;
            part += c;
        }
    }
    return all;
}

} // namespace dunlin
