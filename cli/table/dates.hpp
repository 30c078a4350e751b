// Dates: reads dates as databases and spreadsheets write them, and writes them as in RFC 3339.
//
//   2026-12-24 18:00:00.5+01    24.12.2026 18:00    12/24/2026 6:00 PM    24-Dec-2026    December 24, 2026
//
// Each character of a cell must be a known part of its date.
#pragma once
#include "spelling.hpp"
#include <cstdint>

namespace cli {

/// The order of day and month that this date proves (see spelling::day_order), or 0. "3/4/2026" proves none.
char day_order_of(std::string_view text);
/// Returns nanoseconds since 1970. A date without a time begins at midnight, in UTC unless a zone is known. Throws
/// bad_cell.
std::int64_t read_date(std::string_view text, spelling const& of_file);
/// The same for a field that holds a date. It takes all years from 1 to 9999 (see dunlin::stored_date()).
std::int64_t read_day(std::string_view text, spelling const& of_file);
/// True for a date and a time without an offset. Throws bad_cell.
bool lacks_zone(std::string_view text);
/// Returns nanoseconds since midnight. Throws bad_cell.
std::int64_t read_time_of_day(std::string_view text);
/// The unit in which the largest number of a column is a time from 1973 to 2286. It is 0 if there is none.
std::int64_t likely_epoch_unit(double largest);
/// Converts a number since 1970 from one unit to another, which are powers of ten in nanoseconds. Throws bad_cell.
std::int64_t read_epoch(std::string const& text, std::int64_t unit, std::int64_t to_unit);
/// True for a whole number that is beyond the year 2261 in all larger units.
bool can_only_be_nanoseconds(std::string_view text);
std::string date_text(std::int64_t ns);
/// The same for the number of a field that holds a date.
std::string day_text(std::int64_t stored);

/// From 1 to 12 for the English name of a month, or for its beginning of at least three letters. Otherwise 0.
int month_number(std::string_view name);

} // namespace cli
