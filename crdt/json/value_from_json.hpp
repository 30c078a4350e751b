// Value from JSON: the bytes of a value (value.hpp), read from the JSON that value_to_json writes.
//
//   i, u   a whole number                  b  true, false           d  a number, "NaN", "Infinity", "-Infinity"
//   s      a string                        v  an object             a  null, or the value of one alternative
//   y      a list; bytes are {"$bytes":"base64"}, and so is a string that is not UTF-8
//
// JSON has fewer types than values have: 5 may be i, u or d. Kinds of members, elements and alternatives come from a
// value of the same type, or from the type itself. If neither is known, only values that allow one kind are accepted.
// Bounds  1 MiB per value; 32 levels; at most 256 MiB are examined while the alternatives of one value are tried.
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
std::optional<std::string> value_from_key(char kind, std::string_view name, std::string& problem);
/// The reverse of json_name. Returns nullopt if "$bytes:" is not followed by valid base64.
std::optional<std::string> bytes_of_name(std::string_view name);

/// Returns the value as JSON text for an error message. Long text is shortened.
std::string short_json(boost::json::value const& v);

} // namespace dunlin
