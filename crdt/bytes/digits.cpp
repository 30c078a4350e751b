#include "digits.hpp"

namespace dunlin {

namespace {
/// The digits of base64 for 62 and 63. The other digits are the same in both alphabets.
struct last_digits {
    int of_62, of_63;
};
constexpr last_digits standard_digits{'+', '/'}, url_digits{'-', '_'};

/// If x is one of the `count` numbers that begin at `from`, moves it to those that begin at `to`. Otherwise returns 0.
int shifted(int x, int from, int count, int to) {
    int inside = ((from - 1 - x) & (x - from - count)) >> 31; // all ones if both differences are negative
    return inside & (x - from + to);
}

char base64_digit(int value, last_digits last) {
    auto const above = [value](int limit, int step) { return ((limit - value) >> 31) & step; };
    return char(value + 'A' + above(25, 'a' - 'Z' - 1) + above(51, '0' - 'z' - 1) + above(61, last.of_62 - '9' - 1) +
                above(62, last.of_63 - last.of_62 - 1));
}

/// Returns -1 if `c` is no digit.
int base64_value(std::uint8_t c, last_digits last) {
    int plus_one = shifted(c, 'A', 26, 1) | shifted(c, 'a', 26, 27) | shifted(c, '0', 10, 53) |
                   shifted(c, last.of_62, 1, 63) | shifted(c, last.of_63, 1, 64);
    return plus_one - 1;
}

std::size_t base64_length(std::size_t bytes) { return (4 * bytes + 2) / 3; }

std::string write_base64(bytes_view bytes, last_digits last) {
    std::string out;
    out.reserve(base64_length(bytes.size()) + 2); // with room for padding
    out.resize(base64_length(bytes.size()));
    auto* next = out.data();
    unsigned bits = 0, count = 0;
    for (char c : bytes) {
        bits = bits << 8 | std::uint8_t(c);
        for (count += 8; count >= 6; count -= 6) *next++ = base64_digit(int(bits >> (count - 6) & 63), last);
    }
    if (count) *next = base64_digit(int(bits << (6 - count) & 63), last);
    return out;
}

bool read_base64(std::string_view text, last_digits last, std::span<std::uint8_t> out) {
    if (text.size() != base64_length(out.size())) return false;
    auto next = out.begin();
    unsigned bits = 0, count = 0;
    int all = 0; // negative if any character is no digit
    for (char c : text) {
        int value = base64_value(std::uint8_t(c), last);
        all |= value;
        bits = bits << 6 | unsigned(value & 63);
        count += 6;
        if (count < 8) continue;
        count -= 8;
        *next++ = std::uint8_t(bits >> count);
    }
    auto unused = bits & ((1u << count) - 1);
    return all >= 0 && unused == 0;
}
} // namespace

std::string to_hex(bytes_view bytes) {
    static constexpr char digits[] = "0123456789abcdef";
    std::string out;
    for (char c : bytes) {
        out.push_back(digits[std::uint8_t(c) >> 4]);
        out.push_back(digits[std::uint8_t(c) & 15]);
    }
    return out;
}

std::string to_base64(bytes_view bytes) {
    auto out = write_base64(bytes, standard_digits);
    while (out.size() % 4) out += '=';
    return out;
}

std::optional<std::string> from_base64(std::string_view text) {
    if (text.size() % 4) return std::nullopt;
    for (int k = 0; k < 2 && text.ends_with('='); ++k) text.remove_suffix(1);
    std::string out(text.size() * 3 / 4, '\0');
    if (!read_base64(text, standard_digits, {reinterpret_cast<std::uint8_t*>(out.data()), out.size()}))
        return std::nullopt;
    return out;
}

std::string to_base64url(bytes_view bytes) { return write_base64(bytes, url_digits); }

bool from_base64url(std::string_view text, std::span<std::uint8_t> out) { return read_base64(text, url_digits, out); }

} // namespace dunlin
