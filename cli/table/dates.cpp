#include "dates.hpp"
#include "numbers.hpp"
#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <dunlin/crdt/json/time_text.hpp>
#include <filesystem>
#include <optional>
#include <set>
#include <vector>

namespace cli {

namespace {
using namespace std::chrono;

struct date_parts {
    std::vector<std::string> words; // of the date, without the day of the week
    std::string time;               // in lower case
};

date_parts split_date(std::string_view text) {
    auto const all = lower_case(trimmed(text));
    auto end = std::min(all.find(':'), all.size());
    while (end < all.size() && end > 0 && is_digit(all[end - 1])) --end;
    date_parts parts{{}, all.substr(end)};
    for (std::size_t at = 0; at < end;) {
        auto const is_same = is_digit(all[at]) ? is_digit : is_letter;
        auto const from = at;
        while (at < end && is_same(all[at])) ++at;
        if (at == from)
            ++at;
        else
            parts.words.push_back(all.substr(from, at - from));
    }
    std::erase_if(parts.words, [](std::string const& w) {
        constexpr std::string_view fillers = " t at st nd rd th mon tue wed thu fri sat sun ";
        return fillers.find(" " + (w.ends_with("day") ? w.substr(0, 3) : w) + " ") != fillers.npos;
    });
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
    if (y < 0 || m < 0 || d < 0) throw no_date();
    year_month_day const date{year(y), month(unsigned(m)), day(unsigned(d))};
    if (!date.ok() || y == 0) throw bad_cell(text, "is not a valid calendar date");
    if (!order) throw bad_cell(text, "may have the day or the month first; say --dates dmy or --dates mdy");
    return date;
}

bool fits_nanoseconds(year_month_day date) { return date.year() >= year(1678) && date.year() <= year(2261); }

struct time_of_day {
    nanoseconds since_midnight{};
    std::optional<seconds> offset;
};

time_of_day time_in(std::string_view text, std::string_view rest) {
    auto const take = [&](std::string_view word) {
        return rest.starts_with(word) && (rest.remove_prefix(word.size()), true);
    };
    auto const digits = [&](std::size_t most) {
        auto const size = std::min(most, std::size_t(std::ranges::find_if_not(rest, is_digit) - rest.begin()));
        auto const taken = rest.substr(0, size);
        rest.remove_prefix(size);
        return taken;
    };
    auto const skip_spaces = [&] {
        while (take(" ") || take("\u202F") || take("\u00A0")) {}
    };
    auto hour = small_number(digits(2), 2);
    auto const minute = take(":") ? small_number(digits(2), 2) : -1,
               second = take(":") ? small_number(digits(2), 2) : 0;
    auto fraction = take(".") || take(",") ? std::string(digits(100)) : "";
    fraction.resize(9, '0');
    skip_spaces();
    bool const is_pm = take("pm");
    if (is_pm || take("am")) hour = hour < 1 || hour > 12 ? -1 : hour % 12 + (is_pm ? 12 : 0);
    skip_spaces();
    time_of_day found;
    if (take("z") || take("utc") || take("gmt")) found.offset = minutes(0);
    bool is_right = hour >= 0 && hour < 24 && minute >= 0 && minute < 60 && second >= 0 && second <= 60;
    if (bool const is_west = take("-"); is_west || take("+")) {
        auto const h = small_number(digits(2), 2);
        take(":");
        auto const m = rest.empty() ? 0 : small_number(digits(2), 2);
        auto const s = take(":") ? small_number(digits(2), 2) : 0; // zones had such offsets before about 1900
        is_right = is_right && h >= 0 && h < 24 && m >= 0 && m < 60 && s >= 0 && s < 60;
        found.offset = (is_west ? -1 : 1) * (hours(h) + minutes(m) + seconds(s));
    }
    if (!is_right || !rest.empty()) throw bad_cell(text, "has no time such as 18:00, 6:00:30 PM or 18:00:30.5+01:00");
    found.since_midnight = hours(hour) + minutes(minute) + seconds(second) + nanoseconds(small_number(fraction, 9));
    return found;
}

/// The library of g++ 12 has no time zones, so this asks the C library for the offsets before and after that day.
seconds offset_in_zone(std::string_view text, seconds local, std::string const& zone) {
    if (zone == "UTC") return {};
    if (auto const* const present = std::getenv("TZ"); !present || present != zone) {
        ::setenv("TZ", zone.c_str(), 1);
        ::tzset();
    }
    auto const offset_at = [](seconds utc) {
        std::time_t const t = utc.count();
        std::tm parts{};
        ::localtime_r(&t, &parts);
        return seconds(parts.tm_gmtoff);
    };
    std::set<seconds> possible{offset_at(local - days(1)), offset_at(local + days(1))};
    std::erase_if(possible, [&](seconds offset) { return offset_at(local - offset) != offset; });
    if (possible.size() == 1) return *possible.begin();
    throw bad_cell(text, (possible.empty() ? "does not exist in " : "exists twice in ") + zone +
                             ", because the clocks were changed; add its offset, such as +01:00");
}
} // namespace

int month_number(std::string_view name) {
    constexpr std::string_view months[] = {"january", "february", "march",     "april",   "may",      "june",
                                           "july",    "august",   "september", "october", "november", "december"};
    auto const* const found =
        std::ranges::find_if(months, [&](auto full) { return full.starts_with(lower_case(name)); });
    return name.size() < 3 || found == std::end(months) ? 0 : int(found - months) + 1;
}

bool is_zone(std::string const& name) {
    auto const* const folder = std::getenv("TZDIR");
    std::error_code ignored;
    return name == "UTC" ||
           (name.find('.') == name.npos &&
            std::filesystem::is_regular_file((folder ? folder : "/usr/share/zoneinfo") + ("/" + name), ignored));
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
    if (!of_file.zone.empty()) return (local - offset_in_zone(text, floor<seconds>(local), of_file.zone)).count();
    if (parts.time.empty()) return local.count();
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

std::string date_text(std::int64_t ns) {
    sys_time<nanoseconds> const at{nanoseconds(ns)};
    year_month_day const date(floor<days>(at));
    hh_mm_ss const time(at - floor<days>(at));
    char written[64];
    std::snprintf(written, sizeof written, "%04d-%02u-%02uT%02d:%02d:%02d.%09d", int(date.year()),
                  unsigned(date.month()), unsigned(date.day()), int(time.hours().count()), int(time.minutes().count()),
                  int(time.seconds().count()), int(time.subseconds().count()));
    std::string text(written);
    text.erase(text.find_last_not_of('0') + 1);
    if (text.ends_with('.')) text.pop_back();
    return text + "Z";
}

std::string day_text(std::int64_t stored) {
    auto const count = dunlin::days_of_date(stored);
    if (!count) return date_text(stored);
    year_month_day const date{sys_days(days(*count))};
    char written[64];
    std::snprintf(written, sizeof written, "%04d-%02u-%02uT00:00:00Z", int(date.year()), unsigned(date.month()),
                  unsigned(date.day()));
    return written;
}

} // namespace cli
