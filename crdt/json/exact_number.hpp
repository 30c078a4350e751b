// Exact number: reads a number of JSON so that it never turns into another whole number.
//
// A double cannot hold most fractions, so 0.1 means the nearest double. But 9007199254740993.0 or 1e-999 would be
// rounded to a whole number that nobody has written, and a field of integers would accept that.
#pragma once
#include <boost/json/value.hpp>
#include <string_view>

namespace dunlin {

/// True if all digits of `text` are right for the finite `d`, whose sign is ignored. So 1e23 denotes the double that
/// is nearest to it, but 9007199254740993 denotes none.
bool denotes(std::string_view text, double d);

/// Returns a double, or an integer if only that holds the number. Null if it would become another whole number, or
/// infinity. `text` must be a number of JSON.
boost::json::value exact_number(std::string_view text);

} // namespace dunlin
