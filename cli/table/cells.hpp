// Cells: turns the value of a field into the cell of a table, and back.
//
// A spreadsheet would take some texts for formulas, numbers or dates. These get an apostrophe in front, and lose it
// again when they are read. Sets, maps, lists and structs are JSON in one cell.
#pragma once
#include "records.hpp"
#include "spelling.hpp"
#include <boost/json/object.hpp>
#include <dunlin/lib/schema/shapes.hpp>

namespace cli {

/// With a byte-order mark, without which Excel does not take the file for UTF-8.
std::string header_line(std::vector<dunlin::field_shape> const& fields);
std::string csv_line(std::string const& key, std::vector<dunlin::field_shape> const& fields,
                     boost::json::object const& value);

/// Removes the apostrophe, if csv_line() would have added it.
std::string unguarded(std::string text);
/// True for the words with which spreadsheets begin a row of sums.
bool names_a_sum(std::string_view text);
bool holds_number(dunlin::field_shape const& field);
bool holds_time(dunlin::field_shape const& field);
/// Returns null for no value. Throws bad_cell. The node checks whether the value fits the field.
boost::json::value value_of_cell(cell const& c, dunlin::field_shape const& field, dialect const& d,
                                 spelling const& of_file);

} // namespace cli
