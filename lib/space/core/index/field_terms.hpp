// Field terms: the values by which a query knows a field. They are its own, or are computed from them.
#pragma once
#include "../../../../crdt/type/struct.hpp"
#include "index_page.hpp"

namespace dunlin {

inline indexed_field field_for_query(struct_ops::member const& m) { return {m.offset, m.number, m.type, nullptr}; }
/// True for a string with a factory. While it has no value, its term is no valid string, so "" does not match it.
bool awaits_first_string(struct_ops const& type, indexed_field const& field);
/// `term` is key, key_number or nothing.
indexed_field key_for_query(term_kind term = term_kind::key);
/// Such as "title", "words(title)" or "$key".
std::string name_of_field(struct_ops const& type, indexed_field const& field);
/// The reverse.
std::optional<indexed_field> find_field(struct_ops const& type, std::string_view name);
/// The same, but it throws not_indexed if the type has no such field, or its values have no order.
indexed_field indexed_field_named(struct_ops const& type, std::string_view name);

/// The kind of its terms (crdt/bytes/value.hpp).
char kind_of_terms(indexed_field const& field);
/// The term for this text, if the field has strings.
inline std::string term_of_text(indexed_field const& field, std::string const& text) {
    return kind_of_terms(field) == 'a' ? "\1s" + text : text;
}
/// The reverse. Nothing for an optional without a string.
std::optional<bytes_view> text_in_term(char kind, bytes_view term);

/// Nothing unless the text is exactly how that number is written.
std::optional<std::int64_t> integer_in(bytes_view text);
/// The term "$number". A key that is no number, because it is older than the declaration, counts as 0.
std::string number_in_key(bytes_view key);
/// Makes the term "number(field)" of the term of a reference. An empty text comes first, and other texts last.
std::string numbered_term(char kind, std::string const& term);
/// The reverse.
std::string unnumbered_term(char kind, std::string const& term);

/// Appends the terms of the object with this key and these fields.
void add_terms_of(indexed_field const& field, struct_ops const& type, bytes_view key, void const* fields,
                  std::vector<std::string>& to);

/// The name of a unique field is what no two objects may share. Usually that is its value. If it ignores case, or has
/// partners, it is a computed string. That is empty if one of the fields has no value.
std::string unique_name_in(struct_ops const& type, void const* fields, struct_ops::member const& m);
/// The same from the value of a field without partners.
std::string unique_name_for(struct_ops::member const& m, std::string value);
char kind_of_unique_name(struct_ops::member const& m);
indexed_field field_of_unique_name(struct_ops::member const& m);

/// Several values as one, which sorts by each in turn.
void append_to_tuple(bytes_view value, bool is_reversed, std::string& tuple);
std::vector<std::string> split_tuple(bytes_view tuple);

} // namespace dunlin
