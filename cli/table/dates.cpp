#include "dates.hpp"
#include "numbers.hpp"
#include <absl/time/time.h>
#include <algorithm>
#include <charconv>
#include <chrono>
#include <dunlin/crdt/json/time_text.hpp>
#include <dunlin/lib/time_zone.hpp>
#include <optional>
#include <utility>
#include <vector>

namespace cli {

namespace {
using namespace std::chrono;

/// Takes the parts of a date or a time from the front of a text in lower case.
struct date_scanner {
    std::string_view rest;

    bool take(std::string_view word) { return rest.starts_with(word) && (rest.remove_prefix(word.size()), true); }
    bool take_any(std::initializer_list<std::string_view> words) {
        return std::ranges::any_of(words, [this](auto word) { return take(word); });
    }
    bool take_spaces() {
        auto const size = rest.size();
        while (take_any({" ", "\u00A0", "\u202F", "\u3000"})) {}
        return rest.size() < size;
    }
    std::string_view take_while(bool (*is_part)(char), std::size_t most = SIZE_MAX) {
        auto const size = std::min(most, std::size_t(std::ranges::find_if_not(rest, is_part) - rest.begin()));
        return std::exchange(rest, rest.substr(size)).substr(0, size);
    }
    std::optional<weekday> take_weekday() {
        constexpr std::string_view names[] = {"sunday",   "monday", "tuesday", "wednesday",
                                              "thursday", "friday", "saturday"};
        auto ahead = *this;
        auto const word = ahead.take_while(is_letter);
        auto const* const found = std::ranges::find_if(names, [&](auto name) { return name.starts_with(word); });
        if (word.size() < 3 || found == std::end(names)) return std::nullopt;
        *this = ahead;
        take(".");
        take(",");
        take_spaces();
        return weekday(unsigned(found - names));
    }
};

struct date_parts {
    std::vector<std::string> words; // three numbers or names; none if the text has another form
    std::optional<weekday> named_day;
    std::string time; // all that follows the date, in lower case
};

date_parts split_date(std::string_view text) {
    auto const all = lower_case(trimmed(text));
    date_scanner in{all};
    date_parts parts;
    parts.named_day = in.take_weekday();
    constexpr std::string_view units[][2] = {{"年", "년"}, {"月", "월"}, {"日", "일"}};
    for (auto const& unit : units) {
        bool const is_number = !in.rest.empty() && is_digit(in.rest[0]);
        if (parts.words.emplace_back(in.take_while(is_number ? is_digit : is_letter)).empty()) return {};
        if (is_number && parts.words.back().size() <= 2) in.take_any({"st", "nd", "rd", "th"});
        if (parts.words[0].size() == 4) in.take_any({unit[0], unit[1]});
        in.take(".");
        in.take(",");
        if (parts.words.size() == 3) break;
        in.take_spaces();
        in.take_any({"-", "/"});
        in.take_spaces();
    }
    bool const has_space = in.take_spaces();
    if (!parts.named_day) parts.named_day = in.take_weekday();
    // Without its spaces, the hyphen would begin an offset.
    if (((has_space && in.take("- ")) || in.take_any({"at ", "t"})) && in.rest.empty()) return {};
    in.take_spaces();
    parts.time = in.rest;
    return parts;
}

/// -1 unless the word has from 1 to `most` digits.
int small_number(std::string_view word, std::size_t most) {
    bool const is = !word.empty() && word.size() <= most && std::ranges::all_of(word, is_digit);
    return is ? std::stoi(std::string(word)) : -1;
}

char proven_order(date_parts const& p) {
    if (p.words.size() != 3) return 0;
    auto const a = small_number(p.words[0], 2), b = small_number(p.words[1], 2);
    return a < 0 || b < 0 || (a > 12) == (b > 12) ? char(0) : a > 12 ? 'd' : 'm';
}

year_month_day day_of(std::string_view text, date_parts const& p, char order) {
    auto const no_date = [&] { return bad_cell(text, "is not a date such as 2026-12-24 18:00:00+01:00"); };
    if (p.words.size() != 3) throw no_date();
    auto const& w = p.words;
    bool const year_leads = w[0].size() == 4 && is_digit(w[0][0]);
    if (!year_leads && small_number(w[2], 2) >= 0) throw bad_cell(text, "has a year of two digits; write all four");
    auto const first = w[year_leads ? 1 : 0], second = w[year_leads ? 2 : 1];
    if (year_leads || month_number(first))
        order = 'm';
    else if (month_number(second) || first == second)
        order = 'd';
    else if (!order)
        order = proven_order(p);
    else if (proven_order(p) && proven_order(p) != order)
        throw bad_cell(text, std::string("is not a date with the ") + (order == 'd' ? "day" : "month") +
                                 " first; correct it, or change --dates");
    auto const &of_month = order == 'm' ? first : second, &of_day = order == 'm' ? second : first;
    auto const y = small_number(w[year_leads ? 0 : 2], 4), d = small_number(of_day, 2);
    auto const m = month_number(of_month) ? month_number(of_month) : small_number(of_month, 2);
    if (y < 0 || m < 0 || d < 0 || w[year_leads ? 0 : 2].size() != 4) throw no_date();
    year_month_day const date{year(y), month(unsigned(m)), day(unsigned(d))};
    if (!date.ok() || y == 0) throw bad_cell(text, "is not a valid calendar date");
    if (!order) throw bad_cell(text, "may have the day or the month first; say --dates dmy or --dates mdy");
    if (p.named_day && p.named_day != weekday(date)) throw bad_cell(text, "names a wrong day of the week; correct it");
    return date;
}

bool fits_nanoseconds(year_month_day date) { return date.year() >= year(1678) && date.year() <= year(2261); }

struct time_of_day {
    nanoseconds since_midnight{};
    std::optional<seconds> offset;
};

time_of_day time_in(std::string_view text, std::string_view rest) {
    date_scanner in{rest};
    auto const number = [&] { return small_number(in.take_while(is_digit, 2), 2); };
    bool is_pm = in.take_any({"오후", "下午", "午後"}), is_am = !is_pm && in.take_any({"오전", "上午", "午前"});
    in.take_spaces();
    auto hour = number();
    auto const minute = in.take(":") ? number() : -1;
    bool const has_seconds = in.take(":");
    auto const second = has_seconds ? number() : 0;
    std::string fraction(has_seconds && in.take_any({".", ","}) ? in.take_while(is_digit) : "0");
    if (fraction.find_first_not_of('0', 9) != fraction.npos)
        throw bad_cell(text, "is finer than a nanosecond; round it to nine digits");
    bool is_right = !fraction.empty();
    fraction.resize(9, '0');
    in.take_spaces();
    if (!is_pm && !is_am) {
        is_pm = in.take_any({"pm", "p.m."});
        is_am = !is_pm && in.take_any({"am", "a.m."});
    }
    if (is_pm || is_am) hour = hour < 1 || hour > 12 ? -1 : hour % 12 + (is_pm ? 12 : 0);
    in.take_spaces();
    is_right = is_right && hour >= 0 && hour < 24 && minute >= 0 && minute < 60 && second >= 0 && second <= 60;
    time_of_day found;
    bool const is_zulu = in.take("z");
    if (is_zulu || in.take_any({"utc", "gmt"})) found.offset = minutes(0);
    if (bool const is_west = in.rest.starts_with('-'); !is_zulu && in.take_any({"-", "+"})) {
        auto const h = number();
        auto const of_minutes = in.take(":") || !in.rest.empty() ? in.take_while(is_digit) : "00";
        auto const m = of_minutes.size() == 2 ? small_number(of_minutes, 2) : -1;
        auto const s = in.take(":") ? number() : 0; // zones had such offsets before about 1900
        is_right = is_right && h >= 0 && h < 16 && m >= 0 && m < 60 && s >= 0 && s < 60; // 17:00-19:00 is a period
        found.offset = (is_west ? -1 : 1) * (hours(h) + minutes(m) + seconds(s));
    }
    if (!is_right || !in.rest.empty())
        throw bad_cell(text, "has no time such as 18:00, 6:00:30 PM or 18:00:30.5+01:00, but '" +
                                 std::string(rest.substr(0, 100)) + "'; correct or delete that");
    found.since_midnight = hours(hour) + minutes(minute) + seconds(second) + nanoseconds(small_number(fraction, 9));
    return found;
}

sys_time<nanoseconds> instant_in_zone(std::string_view text, local_time<nanoseconds> local, std::string const& name) {
    dunlin::time_zone const zone(name);
    auto const count = zone.times_shown(floor<seconds>(local));
    if (count == 1) return zone.at(local);
    throw bad_cell(text, (count ? "exists twice in " : "does not exist in ") + name +
                             ", because the clocks were changed; add its offset, such as +01:00");
}

std::string rfc_3339_text(absl::Time time) {
    return absl::FormatTime("%E4Y-%m-%dT%H:%M:%E*SZ", time, absl::UTCTimeZone());
}
} // namespace

int month_number(std::string_view name) {
    constexpr std::string_view months[] = {"january", "february", "march",     "april",   "may",      "june",
                                           "july",    "august",   "september", "october", "november", "december"};
    auto const* const found =
        std::ranges::find_if(months, [&](auto full) { return full.starts_with(lower_case(name)); });
    return name.size() < 3 || found == std::end(months) ? 0 : int(found - months) + 1;
}

char day_order_of(std::string_view text) { return proven_order(split_date(text)); }

std::int64_t read_date(std::string_view text, spelling const& of_file) {
    auto const parts = split_date(text);
    auto const date = day_of(text, parts, of_file.day_order);
    if (!fits_nanoseconds(date))
        throw bad_cell(text, "is not between the years 1678 and 2261; a field for dates takes all years");
    auto const time = parts.time.empty() ? time_of_day() : time_in(text, parts.time);
    nanoseconds const local = sys_days(date).time_since_epoch() + time.since_midnight;
    if (time.offset) return (local - *time.offset).count();
    if (of_file.zone == "UTC" || (of_file.zone.empty() && parts.time.empty())) return local.count();
    if (!of_file.zone.empty())
        return instant_in_zone(text, local_time<nanoseconds>(local), of_file.zone).time_since_epoch().count();
    throw bad_cell(text, "has no time zone; say --zone UTC, or a zone such as --zone Europe/Berlin");
}

std::int64_t read_day(std::string_view text, spelling const& of_file) {
    auto const parts = split_date(text);
    auto const date = day_of(text, parts, of_file.day_order);
    auto const time = parts.time.empty() ? time_of_day() : time_in(text, parts.time);
    auto const in_utc = time.since_midnight - time.offset.value_or(seconds()); // it is the same day everywhere
    if (in_utc % days(1) != nanoseconds()) throw bad_cell(text, "must be a date without a time, such as 2026-12-24");
    return dunlin::stored_date(sys_days(date).time_since_epoch().count() + in_utc / days(1));
}

bool lacks_zone(std::string_view text) {
    auto const time = split_date(text).time;
    return !time.empty() && !time_in(text, time).offset;
}

std::int64_t read_time_of_day(std::string_view text) {
    auto const time = time_in(text, lower_case(trimmed(text)));
    if (time.offset) throw bad_cell(text, "has a time zone, which a time of day cannot keep; use a field for strings");
    if (time.since_midnight >= days(1)) throw bad_cell(text, "is not before midnight");
    return time.since_midnight.count();
}

std::int64_t likely_epoch_unit(double largest) {
    for (std::int64_t const unit : {1'000'000'000, 1'000'000, 1000})
        if (auto const ns = largest * double(unit); ns >= 1e17 && ns < 1e19) return unit;
    return 0;
}

std::int64_t read_epoch(std::string const& text, std::int64_t unit, std::int64_t to_unit) {
    auto const digits =
        whole_digits(plain_number(text, '.'), unit == to_unit ? 0 : int(std::to_string(unit).size()) - 1);
    std::int64_t n = 0;
    if (std::from_chars(digits.data(), digits.data() + digits.size(), n).ec != std::errc())
        throw bad_cell(text, "is not a time from 1678 to 2261 in whole nanoseconds; correct it, or change --epoch");
    return unit == to_unit ? n : n / to_unit;
}

bool can_only_be_nanoseconds(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of("-0"), text.size()));
    return text.size() >= 17 && std::ranges::all_of(text, is_digit);
}

std::string date_text(std::int64_t ns) { return rfc_3339_text(absl::FromUnixNanos(ns)); }

std::string day_text(std::int64_t stored) {
    auto const count = dunlin::days_of_date(stored);
    return count ? rfc_3339_text(absl::FromUnixSeconds(seconds(days(*count)).count())) : date_text(stored);
}

} // namespace cli
