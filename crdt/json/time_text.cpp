#include "time_text.hpp"
#include <algorithm>
#include <chrono>

namespace dunlin {

namespace {
bool is_decimal_digit(char c) { return c >= '0' && c <= '9'; }

/// In `form`, 0 stands for a digit, and T for what may stand between the date and the time.
bool has_form(std::string_view text, std::string_view form) {
    return std::ranges::equal(text, form, [](char c, char f) {
        return f == '0' ? is_decimal_digit(c) : f == 'T' ? c == 'T' || c == 't' || c == ' ' : c == f;
    });
}

int two_digits(std::string_view text, std::size_t at) { return (text[at] - '0') * 10 + text[at + 1] - '0'; }

std::optional<std::chrono::minutes> offset_from_utc(std::string_view text) {
    if (text == "Z" || text == "z") return std::chrono::minutes(0);
    if (!has_form(text, "+00:00") && !has_form(text, "-00:00")) return std::nullopt;
    auto hours = two_digits(text, 1), minutes = two_digits(text, 4);
    if (hours > 23 || minutes > 59) return std::nullopt;
    return std::chrono::minutes((text[0] == '-' ? -1 : 1) * (hours * 60 + minutes));
}

std::chrono::year_month_day date_at_start(std::string_view text) {
    using namespace std::chrono;
    return {year(two_digits(text, 0) * 100 + two_digits(text, 2)), month(unsigned(two_digits(text, 5))),
            day(unsigned(two_digits(text, 8)))};
}

constexpr std::int64_t ns_in_a_day = 86'400'000'000'000, whole_days_max = INT64_MAX / ns_in_a_day;
} // namespace

std::int64_t stored_date(std::int64_t days) {
    auto const whole = std::clamp(days, -whole_days_max, whole_days_max);
    return whole * ns_in_a_day + (days - whole);
}

std::optional<std::int64_t> days_of_date(std::int64_t stored) {
    constexpr std::int64_t first = -719'162, last = 2'932'896; // 0001-01-01 and 9999-12-31
    auto const days = stored / ns_in_a_day + stored % ns_in_a_day;
    return days >= first && days <= last && stored_date(days) == stored ? std::optional(days) : std::nullopt;
}

std::optional<std::int64_t> date_from_text(std::string_view text) {
    constexpr std::string_view form = "0000-00-00", midnight = "T00:00:00Z";
    if (text.ends_with(midnight)) text.remove_suffix(midnight.size());
    if (!has_form(text, form) || text.starts_with("0000") || !date_at_start(text).ok()) return std::nullopt;
    return stored_date(std::chrono::sys_days(date_at_start(text)).time_since_epoch().count());
}

std::optional<std::int64_t> time_from_text(std::string_view text) {
    using namespace std::chrono;
    constexpr std::string_view form = "0000-00-00T00:00:00";
    if (!has_form(text.substr(0, form.size()), form)) return std::nullopt;
    auto const date = date_at_start(text);
    auto const number = int(date.year());
    auto hour = two_digits(text, 11), minute = two_digits(text, 14), second = two_digits(text, 17);
    if (number < 1678 || number > 2261 || !date.ok() || hour > 23 || minute > 59 || second > 60) return std::nullopt;
    text.remove_prefix(form.size());
    std::int64_t fraction = 0;
    if (text.size() > 1 && text[0] == '.' && is_decimal_digit(text[1])) {
        text.remove_prefix(1);
        for (std::int64_t unit = 100'000'000; !text.empty() && is_decimal_digit(text[0]); unit /= 10) {
            fraction += unit * (text[0] - '0');
            text.remove_prefix(1);
        }
    }
    auto offset = offset_from_utc(text);
    if (!offset) return std::nullopt;
    auto whole = sys_days(date).time_since_epoch() + hours(hour) + minutes(minute) + seconds(second) - *offset;
    return nanoseconds(whole).count() + fraction;
}

} // namespace dunlin
