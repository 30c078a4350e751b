// Time text: reads a point in time in the form of RFC 3339, such as 2026-12-24T18:00:00.5+01:00.
#pragma once
#include <cstdint>
#include <optional>
#include <string_view>

namespace dunlin {

/// Returns nanoseconds since 1970. Returns nothing if the text is no such time, or if its year is not from 1678 to
/// 2261. Digits below a nanosecond are dropped, and a leap second counts as the second after it.
std::optional<std::int64_t> time_from_text(std::string_view text);

/// The number that is stored for a date, from its days since 1970: the nanoseconds to its midnight in UTC. Those reach
/// from 1677-09-22 to 2262-04-11, and each day beyond counts as one nanosecond. So all dates keep their order, and a
/// reader of times sees the nearest date that it knows.
std::int64_t stored_date(std::int64_t days);
/// The inverse. Returns nothing unless the number stands for a date from the year 1 to 9999.
std::optional<std::int64_t> days_of_date(std::int64_t stored);
/// The stored number for 2026-12-24, or for its midnight in UTC.
std::optional<std::int64_t> date_from_text(std::string_view text);

/// The logical type of a time of day. It needs no word of its own.
inline constexpr std::string_view time_of_day_words = "duration min 0 max 86399999999999";

} // namespace dunlin
