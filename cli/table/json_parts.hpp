// JSON parts: cuts JSON into the texts of its parts, without reading these. So a file of any size needs little memory,
// and each number keeps its digits.
// Errors  runtime_error. Whoever uses a part finds what is wrong inside of it.
#pragma once
#include <functional>
#include <istream>
#include <string>
#include <vector>

namespace cli {

/// Passes on each object of a JSON list, or of JSON Lines. One has at most 512 MiB.
void each_json_object(std::istream& in, std::function<void(std::string const&)> const& take);
/// The names of the members of an object, and the texts of their values.
std::vector<std::pair<std::string, std::string_view>> json_members(std::string_view object);
/// The content of a JSON string.
std::string json_string(std::string_view text);

} // namespace cli
