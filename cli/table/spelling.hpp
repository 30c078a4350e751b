// Spelling: how a file writes its numbers and dates. Each column has one spelling, which one cell alone may not show.
#pragma once
#include <cstdint>
#include <stdexcept>
#include <string>

namespace cli {

/// Says what is wrong with a cell. The caller adds its line and its column.
struct bad_cell : std::runtime_error {
    bad_cell(std::string_view text, std::string const& problem)
        : std::runtime_error("'" + std::string(text.substr(0, 100)) + "' " + problem) {}
};

/// The program that has written a file, if its form or an option shows that.
enum class written_by : std::uint8_t { unknown, exporter, postgresql, other };

struct spelling {
    char decimal = 0;            // '.' or ','; 0: not known
    char day_order = 0;          // 'd' if the day comes before the month, 'm' if it comes after it; 0: not known
    std::string zone;            // for times without an offset; empty: not known
    std::int64_t epoch_unit = 0; // of times that are numbers, in nanoseconds; 0: not known
    bool rounds = false;         // a number may become the nearest double
    written_by writer = written_by::unknown;
    std::int64_t duration_unit = 0; // of durations that are numbers, in nanoseconds; 0: not known
};

constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF"; // in UTF-8

inline bool is_digit(char c) { return c >= '0' && c <= '9'; }
inline bool is_letter(char c) { return (c | 0x20) >= 'a' && (c | 0x20) <= 'z'; }

inline std::string lower_case(std::string_view text) {
    std::string out(text);
    for (char& c : out) c = is_letter(c) ? char(c | 0x20) : c;
    return out;
}

inline std::string_view trimmed(std::string_view text) {
    auto const first = text.find_first_not_of(" \t\r\n");
    return first == text.npos ? "" : text.substr(first, text.find_last_not_of(" \t\r\n") - first + 1);
}

} // namespace cli
