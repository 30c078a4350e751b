// Parse JSON: like boost::json::parse, but doubles are rounded exactly. So a number that dunlin has printed is read
// back as the same value. A number that would turn into another whole number is refused (exact_number.hpp).
#pragma once
#include <boost/json/value.hpp>
#include <boost/system/error_code.hpp>
#include <string>
#include <string_view>

namespace dunlin {

/// On an error, sets `ec` and returns null. Values may be nested up to 32 levels deep.
boost::json::value parse_json(std::string_view text, boost::system::error_code& ec);

/// Parses JSON that a person or another program has written. Skips a byte order mark, and refuses an object that has a
/// name twice. On an error, returns null and says in `problem` where it is, and its likely cause. The value uses
/// `memory`.
boost::json::value read_json(std::string_view text, std::string& problem, boost::json::storage_ptr memory = {});

/// True for any JSON document of up to 1,000 levels, whatever its numbers are.
bool is_json(std::string_view text);

} // namespace dunlin
