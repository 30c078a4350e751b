// Cells: turns the value of a field into the cell of a table, and back.
//
// A spreadsheet would take some texts for formulas, numbers or dates. These get an apostrophe in front, and lose it
// again when an export is read. Sets, maps, lists and structs are JSON in one cell.
#pragma once
#include "records.hpp"
#include "spelling.hpp"
#include <boost/json/object.hpp>
#include <dunlin/crdt/type/logical_type.hpp>
#include <dunlin/lib/space/core/schema/shapes.hpp>

namespace cli {

/// With a byte-order mark, without which Excel does not take the file for UTF-8.
std::string header_line(std::vector<dunlin::field_shape> const& fields);
std::string csv_line(std::string const& key, std::vector<dunlin::field_shape> const& fields,
                     boost::json::object const& value);

/// Removes the apostrophe, if csv_line() would have added it.
std::string unguarded(std::string text);
/// True for the words for a total that an export guards. Earlier exports depend on this list, so it cannot change.
bool names_a_sum(std::string_view text);
/// Such as date or json, for the values of the field (crdt/type/logical_type.hpp). It may be empty for a plain one.
std::string logical_name(dunlin::field_shape const& field);
/// True for the type of Python's `time`.
bool is_time_of_day(dunlin::logical_type const& type);
/// True if the field reads as 0, as false or as the start of 1970 while it is not written.
bool reads_as_zero(dunlin::field_shape const& field);
bool is_secret(dunlin::field_shape const& field);
bool holds_number(dunlin::field_shape const& field);
bool holds_time(dunlin::field_shape const& field);
/// True also for a variant, which may hold a text.
bool holds_text(dunlin::field_shape const& field);
/// True if the value of the field may be a JSON object.
bool holds_members(dunlin::field_shape const& field);
/// The nanoseconds in which the field counts its time.
std::int64_t time_unit(dunlin::field_shape const& field);
/// True if the cell has another value in an export than in other files.
bool is_escaped(std::string const& text, dunlin::field_shape const& field);

/// Returns null for no value. Throws bad_cell. The node checks whether the value fits the field.
boost::json::value value_of_cell(cell const& c, dunlin::field_shape const& field, spelling const& of_column);
/// The same for a value from read_document().
boost::json::value value_of_json(boost::json::value v, dunlin::field_shape const& field, spelling const& of_column);
/// The same for a member of a row that another program has written. A number or a boolean may be in quotes there.
boost::json::value value_of_member(boost::json::value v, dunlin::field_shape const& field, spelling of_column);

/// Stands for an optional that was set to no value. A plain null leaves its field unwritten, and so at its default.
boost::json::value stored_null();

} // namespace cli
