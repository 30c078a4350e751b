#include "decimal.hpp"
#include <charconv>

namespace dunlin {

namespace {
constexpr char decimal_above_zero = '\xC0', decimal_below_zero = '\x40';
constexpr int exponent_bias = 256;

/// 0.digits * 10^exponent. Zero has no digits.
struct decimal_parts {
    bool is_negative = false;
    std::int64_t exponent = 0;
    std::string digits;

    bool is_valid() const {
        return !digits.empty() && digits.find_first_not_of("0123456789") == digits.npos && digits.front() != '0' &&
               digits.back() != '0' && exponent <= decimal::digits_max &&
               std::ssize(digits) - exponent <= decimal::digits_max;
    }
};

std::string inverted_if(bool is_negative, std::string bytes) {
    if (is_negative)
        for (char& c : bytes) c = char(~c);
    return bytes;
}

std::optional<decimal_parts> parts_in_bytes(bytes_view bytes) {
    if (bytes.size() < 5 || (bytes[0] != decimal_above_zero && bytes[0] != decimal_below_zero)) return std::nullopt;
    bool const is_negative = bytes[0] == decimal_below_zero;
    auto const size = inverted_if(is_negative, std::string(bytes.substr(1)));
    decimal_parts parts{is_negative, std::uint8_t(size[0]) * 256 + std::uint8_t(size[1]) - exponent_bias,
                        size.substr(2, size.size() - 3)};
    return size.back() == '\0' && parts.is_valid() ? std::optional(std::move(parts)) : std::nullopt;
}

/// Removes a sign, and returns whether it was a minus.
bool cut_minus(std::string_view& text) {
    bool const is_minus = text.starts_with('-');
    if (is_minus || text.starts_with('+')) text.remove_prefix(1);
    return is_minus;
}

std::optional<decimal_parts> parts_in_text(std::string_view text) {
    decimal_parts parts;
    parts.is_negative = cut_minus(text);
    if (auto const e = text.find_first_of("eE"); e != text.npos) {
        auto power = text.substr(e + 1);
        bool const is_down = cut_minus(power);
        std::uint32_t by = 0;
        auto const [stop, error] = std::from_chars(power.data(), power.data() + power.size(), by);
        if (error != std::errc() || stop != power.data() + power.size()) return std::nullopt;
        parts.exponent = is_down ? -std::int64_t(by) : std::int64_t(by);
        text = text.substr(0, e);
    }
    auto const point = std::min(text.find('.'), text.size());
    parts.digits = std::string(text).erase(point, 1);
    if (parts.digits.empty()) return std::nullopt;
    auto const zeros = std::min(parts.digits.find_first_not_of('0'), parts.digits.size());
    parts.exponent += std::int64_t(point) - std::int64_t(zeros);
    parts.digits.erase(0, zeros);
    parts.digits.erase(parts.digits.find_last_not_of('0') + 1);
    return parts.digits.empty() || parts.is_valid() ? std::optional(std::move(parts)) : std::nullopt;
}

decimal decimal_sum(decimal const& x, decimal const& y, bool subtracts) {
    auto a = parts_in_bytes(x.bytes()).value_or(decimal_parts());
    auto b = parts_in_bytes(y.bytes()).value_or(decimal_parts());
    b.is_negative = b.is_negative != subtracts;
    // Both get the same places, and one more in front for the carry.
    auto const high = std::max(a.exponent, b.exponent) + 1;
    for (auto* const one : {&a, &b}) one->digits.insert(0, std::size_t(high - one->exponent), '0');
    auto const size = std::max(a.digits.size(), b.digits.size());
    for (auto* const one : {&a, &b}) one->digits.resize(size, '0');
    if (a.digits < b.digits) std::swap(a, b);
    int const sign = a.is_negative == b.is_negative ? 1 : -1;
    int carry = 0;
    for (auto k = size; k--;) {
        int const digit = a.digits[k] - '0' + sign * (b.digits[k] - '0') + carry;
        carry = digit < 0 ? -1 : digit / 10;
        a.digits[k] = char('0' + digit - 10 * carry);
    }
    return decimal((a.is_negative ? "-0." : "0.") + a.digits + "e" + std::to_string(high));
}
} // namespace

decimal decimal::plus(decimal const& other) const { return decimal_sum(*this, other, false); }
decimal decimal::minus(decimal const& other) const { return decimal_sum(*this, other, true); }

decimal::decimal(std::string_view text) {
    auto const read = from_text(text);
    if (!read) throw_out_of_bound("a decimal looks like -12.50, and has at most 255 digits on each side of its point");
    *this = *read;
}

std::optional<decimal> decimal::from_text(std::string_view text) {
    auto const parts = parts_in_text(text);
    if (!parts) return std::nullopt;
    decimal made;
    if (parts->digits.empty()) return made;
    auto const exponent = parts->exponent + exponent_bias;
    auto const size = std::string{char(exponent / 256), char(exponent % 256)} + parts->digits + '\0';
    made.bytes_ =
        (parts->is_negative ? decimal_below_zero : decimal_above_zero) + inverted_if(parts->is_negative, size);
    return made;
}

std::optional<decimal> decimal::from_bytes(bytes_view bytes) {
    decimal made;
    if (bytes != made.bytes_ && !parts_in_bytes(bytes)) return std::nullopt;
    made.bytes_ = bytes;
    return made;
}

std::string decimal::text() const {
    auto parts = parts_in_bytes(bytes_);
    if (!parts) return "0";
    auto& [is_negative, exponent, digits] = *parts;
    if (exponent <= 0)
        digits.insert(0, "0." + std::string(std::size_t(-exponent), '0'));
    else if (exponent < std::ssize(digits))
        digits.insert(std::size_t(exponent), 1, '.');
    else
        digits.resize(std::size_t(exponent), '0');
    return is_negative ? '-' + digits : digits;
}

} // namespace dunlin
