// Column types: chooses the Python type for each column of a table, for `dunlin classes`. SQLite lets a column hold any
// value, and a dump declares nothing. So all cells are read, and a type is chosen only if an import takes each of them.
#pragma once
#include "database.hpp"
#include <optional>

namespace cli {

struct column_type {
    std::string name;    // as in an annotation, without None
    std::string guess{}; // a sentence that says why it may be wrong; empty if the database declares it
    std::uint64_t values = 0, nulls = 0, blanks = 0; // a blank is a text without letters
    std::optional<std::size_t> places{}, max_length{};
    bool has_lists = false;    // each value is a list in a dump
    bool is_too_large = false; // some value

    bool takes_blanks() const { return name == "str" || name == "bytes" || name == "dunlin.Text"; }
};

std::vector<column_type> column_types_of(database& file, database_table const& t);
/// The default of the column as arguments of dunlin.field(). Empty if it has none, or if it cannot be translated.
std::string default_in_python(database_table::column const& c, column_type const& type);

} // namespace cli
