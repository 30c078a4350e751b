#include "json_text.hpp"
#include "../type/type_ops.hpp"
#include <algorithm>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <charconv>
#include <cmath>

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
void write(std::string& out, boost::json::string_view text) {
    bool is_plain =
        std::all_of(text.begin(), text.end(), [](unsigned char c) { return c >= 0x20 && c != '"' && c != '\\'; });
    if (is_plain)
        out.append(1, '"').append(text.data(), text.size()).append(1, '"');
    else
        out += boost::json::serialize(text);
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
