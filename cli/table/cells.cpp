#include "cells.hpp"
#include "dates.hpp"
#include "numbers.hpp"
#include <algorithm>
#include <boost/json/array.hpp>
#include <cmath>
#include <dunlin/crdt/bytes/digits.hpp>
#include <dunlin/crdt/bytes/value.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/json/parse_json.hpp>
#include <dunlin/crdt/json/value_from_json.hpp>

namespace cli {

namespace {
namespace json = boost::json;
using dunlin::field_shape;

bool is_one_of(std::string const& word, std::string_view words) {
    return word.find(' ') == word.npos && words.find(" " + word + " ") != words.npos;
}

/// The kind of the single value that the field holds, or 0 if it holds several.
char single_kind(field_shape const& f) {
    switch (f.kind[0]) {
    case 'C':
    case 'B':
    case 'E':
        return 'i';
    case 'F':
    case 'D':
        return 'b';
    case 'A':
        return 's';
    case 'R':
    case 'X':
    case 'N':
        return f.kind[1];
    default:
        return 0;
    }
}

// ---- writing

/// True if a spreadsheet would not show the text as it is, or if unguarded() would change it.
bool needs_guard(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of('\''), text.size()));
    if (text.starts_with('\t') || text.starts_with('\r') || text.starts_with('\n')) return true;
    if (trimmed(text).empty()) return !text.empty(); // or its row could seem empty
    text = trimmed(text);
    for (std::string_view const first : {"=", "+", "-", "@", "＝", "＋", "－", "＠"})
        if (text.starts_with(first)) return true;
    std::string letters;
    for (char const c : lower_case(text))
        if (std::string_view("0123456789 .,:/+-%$()").find(c) == std::string::npos) letters += c;
    if (!std::ranges::any_of(text, is_digit)) return is_one_of(lower_case(text), " true false ") || names_a_sum(text);
    return letters.empty() || month_number(letters) || is_one_of(letters, " e t tz am pm € £ ");
}

std::string quoted_cell(std::string const& text) {
    if (!text.empty() && text == trimmed(text) && text.find_first_of(",;\t\"\r\n|") == text.npos) return text;
    std::string out = "\"";
    for (char const c : text) out.append(c == '"' ? 2 : 1, c);
    return out + '"';
}

std::string text_cell(std::string const& text) { return quoted_cell(needs_guard(text) ? "'" + text : text); }

std::string cell_of(field_shape const& f, json::value const& v) {
    auto const kind = single_kind(f);
    if (kind == 's') {
        auto const bytes =
            v.is_string() ? std::string(v.get_string()) : dunlin::from_base64(v.at("$bytes").as_string()).value();
        return text_cell(dunlin::json_name(bytes));
    }
    if (v.is_string() && kind == 'd') return text_cell(std::string(v.get_string())); // -Infinity looks like a formula
    return quoted_cell(v.is_string() && kind == 'i' ? std::string(v.get_string()) : dunlin::json_text(v));
}

// ---- reading

json::value whole_number(std::string const& text, spelling const& of_file) {
    auto plain = plain_number(text, of_file.decimal);
    if (plain.find_first_of("eE") != plain.npos)
        throw bad_cell(text, "was rounded by a spreadsheet; format that column as text, and save it again");
    auto const point = std::min(plain.find('.'), plain.size());
    if (plain.find_first_not_of(".0", point) != plain.npos) throw bad_cell(text, "is no whole number");
    plain.resize(point);
    return json::string(plain == "-0" ? "0" : plain); // as digits, so that the node checks the range
}

json::value real_number(std::string const& text, spelling const& of_file) {
    auto const word = lower_case(trimmed(text));
    if (word == "nan") return "NaN";
    if (is_one_of(word, " infinity inf -infinity -inf ")) return word[0] == '-' ? "-Infinity" : "Infinity";
    auto const plain = plain_number(text, of_file.decimal);
    auto const value = dunlin::number_of(plain.data(), plain.data() + plain.size());
    if (!std::isfinite(value)) throw bad_cell(text, "is too large");
    return value;
}

bool truth(std::string const& text) {
    auto const word = lower_case(trimmed(text));
    if (is_one_of(word, " true t yes y on 1 wahr ja vrai verdadero ")) return true;
    if (is_one_of(word, " false f no n off 0 falsch nein faux falso ")) return false;
    throw bad_cell(text, "is neither true nor false");
}

json::value time_value(std::string const& text, field_shape const& f, spelling const& of_file) {
    bool const is_expiry = f.kind == "Ei";
    auto const digits = trimmed(text).substr(trimmed(text).starts_with('-') ? 1 : 0);
    if (!std::ranges::all_of(digits, is_digit)) return read_date(text, of_file) / (is_expiry ? 1'000'000 : 1);
    // Nanoseconds from 1970-05 on, or milliseconds from 1973 on. Smaller numbers are days, seconds or milliseconds.
    if (digits == "0" || digits.size() >= (is_expiry ? 12u : 17u)) return json::string(trimmed(text));
    throw bad_cell(text, "is a number, and its unit is not known; format that column as a date");
}

json::value json_in(std::string const& text, char const* wanted) {
    std::string problem;
    auto value = dunlin::read_json(text, problem);
    if (!problem.empty()) throw bad_cell(text, std::string("is not ") + wanted);
    return value;
}

/// PostgreSQL writes bytes as \x48656c6c6f.
json::value bytes_in_hex(std::string const& text) {
    if (text.size() % 2 || text.find_first_not_of("0123456789abcdefABCDEF", 2) != text.npos)
        throw bad_cell(text, "is not hex");
    std::string bytes;
    for (std::size_t at = 2; at < text.size(); at += 2) bytes += char(std::stoi(text.substr(at, 2), nullptr, 16));
    return json::object{{"$bytes", dunlin::to_base64(bytes)}};
}

json::value single_value(std::string const& text, char kind, spelling const& of_file);

/// An array of PostgreSQL with one dimension: {red,"dark blue"}.
json::value array_in(std::string const& text, char kind) {
    json::array all;
    auto rest = std::string_view(text).substr(1);
    for (bool goes_on = rest != "}"; goes_on; rest.remove_prefix(1)) {
        std::string element;
        bool const is_quoted = rest.starts_with('"');
        for (rest.remove_prefix(is_quoted ? 1 : 0); rest.size() > 1 && (is_quoted ? rest[0] != '"' : rest[0] != ',');
             rest.remove_prefix(1)) {
            if (rest[0] == '\\') rest.remove_prefix(1);
            element += rest[0];
        }
        if (is_quoted && !rest.empty()) rest.remove_prefix(1);
        goes_on = rest.starts_with(',');
        if ((!goes_on && rest != "}") ||
            (!is_quoted && (element.empty() || element == "NULL" || element.starts_with('{'))))
            throw bad_cell(text, "is no array of one dimension without NULL");
        all.push_back(single_value(element, kind, {'.', 0, {}}));
    }
    return all;
}

json::value single_value(std::string const& text, char kind, spelling const& of_file) {
    switch (kind) {
    case 'i':
    case 'u':
        return whole_number(text, of_file);
    case 'd':
        return real_number(text, of_file);
    case 'b':
        return truth(text);
    case 's':
        return json::string(text);
    case 'a': { // only the program knows whether 123 is a number or a text
        boost::system::error_code no_json;
        auto value = dunlin::parse_json(text, no_json);
        return no_json ? json::value(text) : json::object{{"$either", json::array{std::move(value), text}}};
    }
    case 'y':
        if (text.starts_with("\\x")) return bytes_in_hex(text);
        if (text.starts_with('{') && !text.starts_with(R"({"$bytes":)")) return array_in(text, 's');
        return json_in(text, R"(a list such as ["a","b"])");
    default:
        return json_in(text, R"(JSON such as {"name":"value"})");
    }
}

json::value several_values(std::string const& text, field_shape const& f, spelling const& of_file) {
    if (f.kind[0] == 'M') return json_in(text, R"(JSON such as {"key":"value"})");
    if (f.kind[0] == 'V' && !text.starts_with('[')) return json::array(1, single_value(text, f.kind[1], of_file));
    if (text.starts_with('{') && dunlin::child_kind(f.kind).empty()) return array_in(text, f.kind[1]);
    return json_in(text, R"(a list such as ["a","b"] or {a,b})");
}
} // namespace

std::string header_line(std::vector<field_shape> const& fields) {
    std::string line = "\xEF\xBB\xBFkey";
    for (auto const& f : fields) line += "," + text_cell(f.name);
    return line + "\r\n";
}

std::string csv_line(std::string const& key, std::vector<field_shape> const& fields, json::object const& value) {
    auto line = text_cell(key);
    for (auto const& f : fields) {
        auto const* const v = value.if_contains(f.name);
        line += "," + (v ? cell_of(f, *v) : "");
    }
    return line + "\r\n";
}

std::string unguarded(std::string text) {
    return text.starts_with('\'') && needs_guard(text) ? text.substr(1) : std::move(text);
}

bool names_a_sum(std::string_view text) {
    return text == "Grand Total" || is_one_of(std::string(text), " Total TOTAL Total: Totals Sum Summe Gesamt ");
}

bool holds_time(field_shape const& f) { return f.is_time || f.kind == "Ei"; }

bool holds_number(field_shape const& f) {
    auto const kind = single_kind(f);
    return !holds_time(f) && (kind == 'i' || kind == 'u' || kind == 'd');
}

json::value value_of_cell(cell const& c, field_shape const& f, dialect const& d, spelling const& of_file) {
    auto const kind = single_kind(f);
    if (c.is_null || (kind != 's' && kind != 'a' && trimmed(c.text).empty())) return nullptr;
    auto const text = d.is_copy ? c.text : unguarded(c.text);
    if (kind == 's' && !d.is_copy) {
        auto const bytes = dunlin::bytes_of_name(text).value_or(text);
        return dunlin::is_utf8(bytes) ? json::value(bytes) : json::object{{"$bytes", dunlin::to_base64(bytes)}};
    }
    if (kind == 'i' && holds_time(f)) return time_value(text, f, of_file);
    // A node without the program does not know which numbers are times. An export has them in this form.
    if (kind == 'i' && text.size() >= 20 && text[10] == 'T') return json::string(text);
    return kind ? single_value(text, kind, of_file) : several_values(text, f, of_file);
}

} // namespace cli
