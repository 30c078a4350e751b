// Names: finds the field that the name of a column means, and the column that has the keys.
#pragma once
#include "rows.hpp"

namespace cli {

/// Without letter case, spaces, hyphens and underscores: "E-Mail" is "email".
std::string bare_name(std::string_view name);
/// Prefers the exact name. Null if there is no such field, or more than one.
dunlin::field_shape const* field_named(std::vector<dunlin::field_shape> const& fields, std::string_view name);
/// The position of the key among the names, or their count.
std::size_t key_position(std::vector<std::string> const& names, file_hints const& hints);
/// The same, but it throws if no column has the keys, or if two may have them.
std::size_t only_key_position(std::vector<std::string> const& names, file_hints const& hints, place at);
/// True if a field has the name of the key's column, and no other column is for that field.
bool key_fills_field(std::vector<dunlin::field_shape> const& fields, std::vector<std::string> const& names,
                     std::string const& key, file_hints const& hints);
bool is_ignored(std::string_view name, file_hints const& hints);
/// Says which fields there are, and how to go on.
std::string no_such_field(std::string const& type, std::vector<dunlin::field_shape> const& fields,
                          std::string const& name);

constexpr char const* unnamed_column_text =
    "a column has no name, like the index of pandas; leave it out with --ignore '', or say --key '' if it has the keys";
constexpr char const* no_utf8_text = "the text is not UTF-8; save the file as 'CSV UTF-8', or convert it with iconv";

// The two formats of read_rows().
void read_json_lines(std::istream& in, file_hints const& hints, fields_of_type const& fields,
                     std::function<void(row&&)> const& take);
void read_table(std::istream& in, file_hints const& hints, std::vector<dunlin::field_shape> const& fields,
                std::map<std::string, std::string>& columns, std::function<void(row&&)> const& take);

} // namespace cli
