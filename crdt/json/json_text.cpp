#include "json_text.hpp"
#include "../type/type_ops.hpp"
#include <algorithm>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <charconv>
#include <cmath>
#include <cstring>

namespace dunlin {

std::string number_text(double d) {
    if (std::isnan(d)) return "NaN";
    if (std::isinf(d)) return d < 0 ? "-Infinity" : "Infinity";
    // Negative zero is written as -0.0, because many JSON parsers would read -0 as the integer 0.
    if (d == 0) return std::signbit(d) ? "-0.0" : "0";
    auto size = std::fabs(d);
    bool plain = size >= 1e-6 && size < 1e21;
    char digits[40]; // at most "-0.000001" and 16 digits more
    auto end = std::to_chars(digits, digits + sizeof digits, d,
                             plain ? std::chars_format::fixed : std::chars_format::scientific)
                   .ptr;
    std::string text(digits, end);
    if (!plain) { // shortens 1e+21 to 1e21, and 1e-07 to 1e-7
        auto at = text.find('e') + 1;
        if (text[at] == '+') text.erase(at, 1);
        if (text[at] == '-') ++at;
        if (text[at] == '0') text.erase(at, 1);
    }
    return text;
}

namespace {
/// How many of the first bytes need no escape. It tests eight at a time: subtracting n from a byte below n sets its
/// high bit.
std::size_t plain_bytes(boost::json::string_view text) {
    constexpr std::uint64_t ones = 0x0101010101010101;
    auto const any_below = [](std::uint64_t word, std::uint64_t n) { return (word - n * ones) & ~word & 0x80 * ones; };
    std::size_t at = 0;
    for (std::uint64_t word = 0; at + sizeof word <= text.size(); at += sizeof word) {
        std::memcpy(&word, text.data() + at, sizeof word);
        if (any_below(word, 0x20) | any_below(word ^ '"' * ones, 1) | any_below(word ^ '\\' * ones, 1)) break;
    }
    while (at < text.size() && std::uint8_t(text[at]) >= 0x20 && text[at] != '"' && text[at] != '\\') ++at;
    return at;
}

void write(std::string& out, boost::json::string_view text) {
    if (auto const needed = out.size() + text.size() + 2; needed > out.capacity())
        out.reserve(needed + needed / 8 + 64);
    out += '"';
    for (auto plain = plain_bytes(text); plain < text.size(); plain = plain_bytes(text)) {
        if (std::uint8_t(text[plain]) < 0x20) return void(out.append(boost::json::serialize(text), 1));
        out.append(text.data(), plain).append({'\\', text[plain]});
        text.remove_prefix(plain + 1);
    }
    out.append(text.data(), text.size()) += '"';
}

void write(std::string& out, boost::json::value const& v) {
    char const* between = "";
    if (auto list = v.if_array()) {
        out += '[';
        for (auto& one : *list) {
            out += std::exchange(between, ",");
            write(out, one);
        }
        out += ']';
    } else if (auto object = v.if_object()) {
        out += '{';
        for (auto& [name, one] : *object) {
            out += std::exchange(between, ",");
            write(out, boost::json::string_view(name));
            out += ':';
            write(out, one);
        }
        out += '}';
    } else if (auto text = v.if_string()) {
        write(out, boost::json::string_view(*text));
    } else if (auto whole = v.if_int64()) {
        out += std::to_string(*whole);
    } else if (auto number = v.if_double()) {
        out += number_text(*number);
    } else {
        out += boost::json::serialize(v);
    }
}
} // namespace

std::string json_text(boost::json::value const& v) {
    std::string out;
    write(out, v);
    return out;
}

std::string json_text(type_ops const& p, void const* v) {
    boost::json::value out;
    p.to_json(v, out);
    return json_text(out);
}

} // namespace dunlin
