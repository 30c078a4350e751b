// Python names: the names that `dunlin classes` gives to the tables and columns of a database. They follow from its
// schema alone, so an import finds them again. Whatever the database has, each is a plain identifier, and is not taken.
#pragma once
#include "database.hpp"

namespace cli {

struct python_names {
    std::string type;
    std::string key{};                 // of the annotation Key
    std::vector<std::string> fields{}; // for each column
    /// For a join table: the set that stands for it in the class to which the column `owner` refers.
    std::string set{};
    std::size_t owner = 0;
};

/// By the name of the table.
std::map<std::string, python_names> python_names_of(std::vector<database_table> const& tables);
/// True if the key of the table needs a field besides its Key: it is a reference, or a name that stands alone.
bool key_needs_field(database_table const& t);
/// "Unit Price" and "UnitPrice" are unit_price. It is empty for a name without letters and digits.
std::string snake_case(std::string_view name);
/// A string of Python on one line, which is also safe in a comment.
std::string python_string(std::string_view text);

} // namespace cli
