#include "numbers.hpp"
#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <dunlin/crdt/bytes/value.hpp>
#include <dunlin/crdt/json/json_text.hpp>

namespace cli {

namespace {
struct number_parts {
    std::string sign, digits, exponent; // `digits` has the separators too, with a space for all but point and comma
};

number_parts parts_of(std::string_view text) {
    std::string all(trimmed(text));
    for (std::string_view const group : {"\u00A0", "\u202F", "\u2019", "'"})
        for (auto at = all.find(group); at != all.npos; at = all.find(group, at)) all.replace(at, group.size(), " ");
    if (all.starts_with("\u2212")) all.replace(0, 3, "-");
    std::size_t const first = all.starts_with('-') || all.starts_with('+') ? 1 : 0;
    auto const end = std::min(all.find_first_of("eE"), all.size());
    return {all.starts_with('-') ? "-" : "", all.substr(first, end - first), all.substr(end)};
}

bool are_digits(std::string_view text) { return std::ranges::all_of(text, is_digit); }

/// Accepts groups of three, with one separator. Returns false for anything else.
bool remove_groups(std::string& whole) {
    auto const first = std::size_t(std::ranges::find_if_not(whole, is_digit) - whole.begin());
    if (first == whole.size()) return true;
    char const separator = whole[first];
    if (first == 0 || first > 3 || whole[0] == '0' || std::string_view(" .,").find(separator) == std::string::npos)
        return false;
    for (auto at = first; at < whole.size(); at += 4)
        if (whole[at] != separator || at + 4 > whole.size() || !are_digits(whole.substr(at + 1, 3))) return false;
    std::erase(whole, separator);
    return true;
}

/// Empty if the text is no number with this decimal sign.
std::string read_with(number_parts const& n, char decimal) {
    auto const at = std::min(n.digits.find(decimal), n.digits.size());
    auto whole = n.digits.substr(0, at);
    auto const fraction = n.digits.substr(std::min(at + 1, n.digits.size()));
    std::string_view power(n.exponent);
    power.remove_prefix(std::min<std::size_t>(power.size(), power.find_first_of("+-") == 1 ? 2 : 1));
    bool const is_number = remove_groups(whole) && are_digits(fraction) && !(whole + fraction).empty() &&
                           are_digits(power) && power.empty() == n.exponent.empty();
    return is_number ? n.sign + (whole.empty() ? "0" : whole) + (fraction.empty() ? "" : "." + fraction) + n.exponent
                     : "";
}

/// The size of a number is digits times 10^power. The digits neither begin nor end with 0.
struct magnitude {
    std::string digits;
    long power = 0;

    explicit magnitude(std::string const& plain) {
        constexpr long power_max = 100'000;
        auto const end = std::min(plain.find_first_of("eE"), plain.size());
        digits = plain.substr(0, end);
        std::erase_if(digits, [](char c) { return !is_digit(c); });
        digits.erase(0, digits.find_first_not_of('0'));
        if (digits.empty()) return;
        if (end < plain.size()) power = std::clamp(std::strtol(&plain[end + 1], nullptr, 10), -power_max, power_max);
        if (auto const point = plain.find('.'); point < end) power -= long(end - point - 1);
        for (; digits.ends_with('0'); ++power) digits.pop_back();
    }
    bool operator==(magnitude const&) const = default;
};
} // namespace

char decimal_sign_of(std::string_view text) {
    if (text.size() > 400) return 0;
    auto const parts = parts_of(text);
    bool const takes_point = !read_with(parts, '.').empty(), takes_comma = !read_with(parts, ',').empty();
    return takes_point == takes_comma ? char(0) : takes_point ? '.' : ',';
}

std::string plain_number(std::string_view text, char decimal) {
    if (text.size() > 400) throw bad_cell(text, "is too long for a number");
    auto const parts = parts_of(text);
    auto const with_point = read_with(parts, '.'), with_comma = read_with(parts, ',');
    if (with_point.empty() && with_comma.empty())
        throw bad_cell(text, "is not a number such as -1234.5; leave out units and currencies, or empty the cell");
    if (decimal && (decimal == '.' ? with_point : with_comma).empty())
        throw bad_cell(text, std::string("is not a number with a decimal ") + (decimal == '.' ? "point" : "comma") +
                                 "; correct it, or change --decimal");
    if (with_point.empty() || with_comma.empty() || with_point == with_comma)
        return with_point.empty() ? with_comma : with_point;
    if (decimal) return decimal == '.' ? with_point : with_comma;
    throw bad_cell(text, "may be " + with_point + " or " + with_comma + "; say --decimal point or --decimal comma");
}

std::string whole_digits(std::string const& plain, int power) {
    magnitude const n(plain);
    if (n.digits.empty()) return "0";
    auto const zeros = n.power + power;
    if (zeros < 0 || std::ssize(n.digits) + zeros > 20) return {};
    return (plain.starts_with('-') ? "-" : "") + n.digits + std::string(std::size_t(zeros), '0');
}

double double_of(std::string const& plain, bool rounds) {
    auto const value = dunlin::number_of(plain.data(), plain.data() + plain.size());
    if (!std::isfinite(value)) throw bad_cell(plain, "is too large");
    magnitude const written(plain);
    auto const shortest = dunlin::number_text(value);
    if (rounds || written == magnitude(shortest)) return value;
    // A format such as %.17g prints 0.1 as 0.10000000000000001. But all digits before the point count.
    auto const count =
        std::ssize(written.digits) + (plain.find_first_of("eE") == plain.npos ? std::max(written.power, 0L) : 0);
    std::string printed(std::size_t(count) + 16, '\0');
    std::snprintf(printed.data(), printed.size(), "%.*e", int(count) - 1, value);
    if (written == magnitude(printed)) return value;
    throw bad_cell(plain, "would become " + shortest + "; say --round, or use a field that holds a string");
}

} // namespace cli
