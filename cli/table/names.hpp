// Names: finds the field that the name of a column means, and the column that has the keys.
#pragma once
#include "rows.hpp"
#include <unordered_map>

namespace cli {

/// Without letter case, white space, hyphens and underscores: "E-Mail" is "email".
std::string bare_name(std::string_view name);
/// Prefers the exact name. Null if there is no such field, or more than one.
dunlin::field_shape const* field_named(std::vector<dunlin::field_shape> const& fields, std::string_view name);
/// The position of the key among the names, or their count.
std::size_t key_position(std::vector<std::string> const& names, file_hints const& hints);
/// The same, but it throws if no column has the keys, or if two may have them.
std::size_t only_key_position(std::vector<std::string> const& names, file_hints const& hints, place at);

/// What the name of a column means, with --as and --ignore.
struct column_meaning {
    std::string name;                           // as --as has changed it
    dunlin::field_shape const* field = nullptr; // null if the column is ignored
    bool is_ignored = false;
    bool has_parts = false; // a field or --as has a name such as NAME.part
    bool is_renamed = false;
};

/// Matches each name once, because JSON repeats its names in each row.
class column_matcher {
public:
    column_matcher(std::vector<dunlin::field_shape> const& fields, file_hints const& hints);
    /// The result is valid until the next call.
    column_meaning const& meaning_of(std::string const& name);
    /// The same for all columns of a table, in which --as may name a column by its number.
    std::vector<column_meaning> meanings_of(std::vector<std::string> const& names);
    /// Throws if --as has named a column that none of the calls has seen.
    void require_all_renamed(place at) const;

private:
    std::vector<dunlin::field_shape> const& fields_;
    file_hints const& hints_;
    std::unordered_map<std::string, column_meaning> known_;
    std::map<std::string, std::string> unused_ = hints_.renamed;

    column_meaning match(std::string const& name) const;
    column_meaning renamed(std::string const& column);
};

bool is_ignored(std::string_view name, file_hints const& hints);
/// Says which fields there are, and how to go on.
std::string no_such_field(std::string const& type, std::vector<dunlin::field_shape> const& fields,
                          std::string const& name);

constexpr char const* unnamed_column_text =
    "a column has no name, like the index of pandas; leave it out with --ignore '', or say --key '' if it has the keys";
constexpr char const* encoding_advice =
    "name the encoding of the file, such as --encoding windows-1252 or --encoding UTF-16, or save it as UTF-8";

// The two formats of read_rows().
void read_json_lines(std::istream& in, file_hints const& hints, fields_of_type const& fields,
                     std::function<void(row&&)> const& take);
void read_table(std::istream& in, file_hints const& hints, std::vector<dunlin::field_shape> const& fields,
                std::map<std::string, std::string>& columns, std::function<void(row&&)> const& take);

} // namespace cli
