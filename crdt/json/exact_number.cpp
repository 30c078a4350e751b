#include "exact_number.hpp"
#include "../bytes/value.hpp"
#include <algorithm>
#include <charconv>
#include <cmath>

namespace dunlin {

namespace {
/// A magnitude: 0.digits times ten to the power of `point`. The digits neither begin nor end with 0.
struct decimal_digits {
    std::string digits;
    std::int64_t point = 0;

    explicit decimal_digits(std::string_view text) {
        auto const mantissa = text.substr(0, text.find_first_of("eE"));
        bool is_fraction = false;
        for (char const c : mantissa) {
            is_fraction = is_fraction || c == '.';
            if (c == '.' || c == '-') continue;
            if (!is_fraction) ++point;
            if (c == '0' && digits.empty())
                --point;
            else
                digits += c;
        }
        digits.erase(digits.find_last_not_of('0') + 1);
        auto const power = text.substr(std::min(text.find_first_not_of("eE+", mantissa.size()), text.size()));
        int exponent = power.empty() ? 0 : std::numeric_limits<int>::max(); // it stays so if it is out of range
        std::from_chars(power.data(), power.data() + power.size(), exponent);
        point = digits.empty() ? 0 : point + exponent;
    }
    bool operator==(decimal_digits const&) const = default;
};

constexpr int whole_digits_max = 309; // of a double

/// Without a precision, these are the fewest digits that read back as `d`.
template <class... Precision> decimal_digits digits_of_double(double d, Precision... precision) {
    char text[whole_digits_max + 16];
    auto const* const end = std::to_chars(text, std::end(text), d, std::chars_format::scientific, precision...).ptr;
    return decimal_digits(std::string_view(text, std::size_t(end - text)));
}

/// Null if the number has a fraction, or more than 64 bits.
boost::json::value integer_of(decimal_digits const& number, bool is_negative) {
    if (number.point < std::ssize(number.digits) || number.point > 20) return nullptr;
    std::string text = is_negative ? "-0" : "0";
    text.append(number.digits).append(std::size_t(number.point) - number.digits.size(), '0');
    auto const reads = [&](auto& to) {
        return std::from_chars(text.data(), text.data() + text.size(), to).ec == std::errc();
    };
    if (std::int64_t n = 0; reads(n)) return n;
    if (std::uint64_t n = 0; reads(n)) return n;
    return nullptr;
}
} // namespace

bool denotes(std::string_view text, double d) {
    decimal_digits const written(text);
    auto const count = int(std::clamp<std::size_t>(written.digits.size(), 1, whole_digits_max));
    return written == digits_of_double(d) || written == digits_of_double(d, count - 1);
}

boost::json::value exact_number(std::string_view text) {
    double const nearest = number_of(text.data(), text.data() + text.size());
    if (!std::isfinite(nearest)) return nullptr;
    if (nearest != std::trunc(nearest)) return nearest;
    if (std::abs(nearest) >= 0x1p53) {
        decimal_digits const written(text);
        auto integer = integer_of(written, nearest < 0);
        if (!integer.is_null() && written != digits_of_double(nearest, whole_digits_max)) return integer;
    }
    return denotes(text, nearest) ? boost::json::value(nearest) : boost::json::value();
}

} // namespace dunlin
