// Value from JSON: reads the JSON that value_to_json writes, and returns the bytes of the value (value.hpp).
//
// Each kind of value has this form in JSON:
//   i, u   a whole number, also as a string of digits. For i also a time (RFC 3339), which means nanoseconds since 1970
//   b      true or false
//   d      a number, "NaN", "Infinity" or "-Infinity". A float takes the nearest value that it can hold
//   n      a string such as "12.50", or a whole number
//   s      a string, or {"$bytes":"base64"} if the string is not UTF-8
//   v      an object
//   a      null, or the value of one alternative
//   y      an array for a list, and {"$bytes":"base64"} for other bytes
//
// JSON has fewer types than values have: 5 may be i, u or d. So the kinds of members, elements and alternatives are
// taken from a value of the same type, or from the type itself. If neither is known, JSON is accepted only if it fits
// exactly one kind.
// Bounds  A value has at most 1 MiB and 32 levels. At most 256 MiB are examined while the alternatives of one value are
//         tried.
#pragma once
#include "../bytes/value.hpp"
#include <functional>
#include <optional>
#include <string>

namespace dunlin {

/// What is known of the type of a value.
struct value_hint {
    std::string like{};                      // the bytes of a value of this type; empty: none is known
    std::function<bool(bytes_view)> holds{}; // true if the type can hold these bytes. Null: the type is not known
};

/// On an error, returns nothing and says in `problem` which value is wrong, and what is possible.
std::optional<std::string> value_from_json(char kind, boost::json::value const& from, value_hint const& of,
                                           std::string& problem);
/// The reverse of value_to_key.
std::optional<std::string> value_from_key(char kind, std::string_view name, std::string& problem,
                                          value_type_test type = {});
/// The reverse of json_name. Returns nullopt if "$bytes:" is not followed by valid base64.
std::optional<std::string> bytes_of_name(std::string_view name);

/// Returns the value as JSON text for an error message. Long text is shortened.
std::string short_json(boost::json::value const& v);

} // namespace dunlin
