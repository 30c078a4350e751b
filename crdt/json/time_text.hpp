// Time text: reads a point in time in the form of RFC 3339, such as 2026-12-24T18:00:00.5+01:00.
#pragma once
#include <cstdint>
#include <optional>
#include <string_view>

namespace dunlin {

/// Returns nanoseconds since 1970. Returns nothing if the text is no such time, or if its year is not from 1678 to
/// 2261. Digits below a nanosecond are dropped, and a leap second counts as the second after it.
std::optional<std::int64_t> time_from_text(std::string_view text);

} // namespace dunlin
