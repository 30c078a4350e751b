// Duration text: reads a length of time as ISO 8601, Python, Django, pandas and PostgreSQL write it.
//
//   P1DT2H30M    -PT0.5S    8:00:00    1 02:30:00.25    -1 day, 23:00:00    3 days
#pragma once
#include <cstdint>
#include <optional>
#include <string_view>

namespace dunlin {

/// Returns nanoseconds. Returns nothing for other text, for more than 292 years, and for months and years, which have
/// no fixed length.
std::optional<std::int64_t> duration_from_text(std::string_view text);

} // namespace dunlin
