// Documents: reads nested values as other programs write them, and loses no digit of a number.
#pragma once
#include "spelling.hpp"
#include <boost/json/value.hpp>
#include <optional>

namespace cli {

/// Like read_json. A number that a double might change stays as its digits, until its field is known.
boost::json::value read_document(std::string_view text, std::string& problem);
/// The digits, if the value is a number of such a document.
std::optional<std::string> digits_in(boost::json::value const& v);
/// Null unless the digits mean a whole number of 64 bits. Throws bad_cell.
boost::json::value exact_integer(std::string const& digits);

/// True for a single value in the Extended JSON of MongoDB, such as {"$oid":"..."}.
bool is_mongo_value(boost::json::value const& v);
/// Replaces these by plain values, at any depth. Throws bad_cell.
void unwrap_mongo_values(boost::json::value& v);

/// Turns a list or a dict as Python prints it into JSON: pandas writes ['a', None] into a cell.
std::string json_of_python(std::string_view text);

} // namespace cli
