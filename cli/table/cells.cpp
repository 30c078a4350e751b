#include "cells.hpp"
#include "dates.hpp"
#include "documents.hpp"
#include "numbers.hpp"
#include <algorithm>
#include <boost/algorithm/hex.hpp>
#include <boost/json/array.hpp>
#include <dunlin/crdt/bytes/digits.hpp>
#include <dunlin/crdt/bytes/value.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/json/time_text.hpp>
#include <dunlin/crdt/json/value_from_json.hpp>
#include <dunlin/crdt/type/description.hpp>
#include <iomanip>
#include <sstream>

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
    constexpr std::size_t letters_max = 16; // more than any of the words below has
    std::string letters;
    for (char const c : text) {
        if (std::string_view("0123456789 .,:/+-%$()").find(c) == std::string::npos) letters += c;
        if (letters.size() > letters_max) return false;
    }
    letters = lower_case(letters);
    if (!std::ranges::any_of(text, is_digit)) return is_one_of(lower_case(text), " true false ") || names_a_sum(text);
    return letters.empty() || month_number(letters) || is_one_of(letters, " e t tz am pm € £ ");
}

std::string quoted_cell(std::string const& text) {
    auto const has = [&](char c) { return text.find(c) != text.npos; };
    if (!text.empty() && text == trimmed(text) && !text.starts_with(byte_order_mark) &&
        std::ranges::none_of(std::string_view(",;\t\"\r\n|"), has))
        return text;
    return (std::ostringstream() << std::quoted(text, '"', '"')).str();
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
    return quoted_cell(v.is_string() && (kind == 'i' || kind == 'n') ? std::string(v.get_string())
                                                                     : dunlin::json_text(v));
}

// ---- reading

/// An optional is read like the value in it.
char read_kind(field_shape const& f) { return f.kind == "Ra" && f.inner ? f.inner : single_kind(f); }

json::value whole_number(std::string const& text, spelling const& of_column) {
    auto plain = plain_number(text, of_column.decimal);
    if (plain.find_first_of("eE") != plain.npos)
        throw bad_cell(text, "was rounded by a spreadsheet; format that column as text, and save it again");
    auto const point = std::min(plain.find('.'), plain.size());
    if (plain.find_first_not_of(".0", point) != plain.npos) throw bad_cell(text, "is not a whole number");
    plain.resize(point);
    return json::string(plain == "-0" ? "0" : plain); // as digits, so that the node checks the range
}

json::value real_number(std::string const& text, spelling const& of_column) {
    auto const word = lower_case(trimmed(text));
    if (word == "nan") return "NaN";
    if (is_one_of(word, " infinity inf -infinity -inf ")) return word[0] == '-' ? "-Infinity" : "Infinity";
    return double_of(plain_number(text, of_column.decimal), of_column.rounds);
}

bool truth(std::string const& text) {
    auto const word = lower_case(trimmed(text));
    if (is_one_of(word, " true t yes y on 1 wahr ja vrai verdadero ")) return true;
    if (is_one_of(word, " false f no n off 0 falsch nein faux falso ")) return false;
    throw bad_cell(text, "is neither true nor false");
}

bool has_choices(field_shape const& f) { return f.described && !f.described->value.without_optional().choices.empty(); }

/// Of the values in its optional or its vector. The field must be described.
dunlin::logical_type const& innermost_type(field_shape const& f) {
    auto const* type = &f.described->value;
    while (type->kind != 'v' && !type->inside.empty()) type = type->inside.data();
    return *type;
}

/// The node reads the forms with a unit, such as 8:00:00.
json::value duration_value(std::string const& text, field_shape const& f, spelling const& of_column) {
    std::string const bare(trimmed(text));
    if (bare.find(':') != bare.npos && is_time_of_day(innermost_type(f))) return read_time_of_day(text);
    if (bare.find_first_not_of("-0123456789.") != bare.npos) return json::string(bare);
    if (of_column.duration_unit) return read_epoch(bare, of_column.duration_unit, 1);
    if (bare == "0" || of_column.writer == written_by::exporter) return json::string(bare);
    throw bad_cell(text, "is a number, and its unit is not known; say --durations s, ms, us or ns. Django stores us");
}

/// The text of a value from read_document(), with all its digits.
std::string document_text(json::value const& v) {
    if (auto const digits = v.is_number() ? std::nullopt : digits_in(v)) return *digits;
    if (!v.is_structured()) return dunlin::json_text(v);
    std::string parts;
    if (v.is_array())
        for (auto const& one : v.get_array()) parts += (parts.empty() ? "" : ",") + document_text(one);
    else
        for (auto const& one : v.get_object())
            parts += (parts.empty() ? "" : ",") + dunlin::json_text(json::string(one.key())) + ":" +
                     document_text(one.value());
    return v.is_array() ? "[" + parts + "]" : "{" + parts + "}";
}

void check_reference(std::string const& text, field_shape const& f, spelling const& of_column) {
    if (logical_name(f) != "string" || f.described->value.without_optional().target.empty()) return;
    if (of_column.writer == written_by::unknown && text.ends_with(".0") &&
        text.find_first_not_of("0123456789") == text.size() - 2)
        throw bad_cell(text, "may be a whole number that pandas has changed; give its column the type Int64, or say "
                             "--escapes none if it is the key");
}

json::value time_value(std::string const& text, field_shape const& f, spelling const& of_column) {
    auto const unit = time_unit(f);
    auto const digits = trimmed(text).substr(trimmed(text).starts_with('-') ? 1 : 0);
    if (digits.find_first_not_of("0123456789.") != digits.npos || std::ranges::count(digits, '.') > 1)
        return logical_name(f) == "date" ? read_day(text, of_column) : read_date(text, of_column) / unit;
    if (of_column.epoch_unit) return read_epoch(text, of_column.epoch_unit, unit);
    // An expiry of 12 or 13 digits would be over in a smaller unit, and beyond the year 5000 in seconds.
    auto const size = std::min(digits.find('.'), digits.size());
    bool const is_clear = unit == 1 ? can_only_be_nanoseconds(digits)
                                    : size >= 12 && (size <= 13 || of_column.writer == written_by::exporter);
    if (digits == "0" || is_clear) return read_epoch(text, unit, unit);
    throw bad_cell(text,
                   "is a number, and its unit is not known; format that column as a date, or say --epoch s, ms, us "
                   "or ns if it counts from 1970. pandas writes ms");
}

void settle_whole_number(json::value& v, std::string const& digits) {
    if (v.is_number()) return; // the node checks it
    v = exact_integer(digits);
    if (v.is_null()) throw bad_cell(digits, "is not a whole number of 64 bits");
}

/// Reads all times and numbers in a value, which may be a collection of them.
void read_inner(json::value& v, field_shape const& f, spelling const& of_column) {
    bool const has_times = holds_time(f) || f.has_times;
    if (auto const digits = digits_in(v)) {
        if (has_times)
            v = time_value(*digits, f, of_column);
        else if (logical_name(f) == "duration")
            v = duration_value(*digits, f, of_column);
        else if (f.inner == 'd' || f.kind.ends_with('d'))
            v = double_of(plain_number(*digits, '.'), of_column.rounds);
        else if (f.inner == 'n' || f.kind.ends_with('n'))
            v = *digits;
        else if (read_kind(f) == 's' && !v.is_number())
            v = *digits;
        else if (std::string_view("iuCB").find(f.inner ? f.inner : f.kind.back()) != std::string::npos)
            settle_whole_number(v, *digits);
        else if (auto const whole = exact_integer(*digits); !v.is_number())
            v = whole.is_null() ? json::value(double_of(plain_number(*digits, '.'), of_column.rounds)) : whole;
    } else if (v.is_string() && has_times) {
        v = trimmed(v.get_string()).empty() ? json::value() : time_value(std::string(v.get_string()), f, of_column);
    } else if (v.is_string() && f.described && is_time_of_day(innermost_type(f))) {
        v = duration_value(std::string(v.get_string()), f, of_column);
    } else if (v.is_string() && f.kind != "Ra" && (f.inner == 'd' || f.kind.ends_with('d'))) {
        v = real_number(std::string(v.get_string()), of_column);
    } else if (v.is_array()) {
        for (auto& element : v.get_array()) read_inner(element, f, of_column);
    } else if (v.is_object()) {
        for (auto& member : v.get_object()) read_inner(member.value(), f, of_column);
    }
}

json::value json_in(std::string const& text, char const* wanted) {
    std::string problem;
    auto value = read_document(text, problem);
    if (!std::exchange(problem, {}).empty()) value = read_document(json_of_python(text), problem);
    if (!problem.empty()) throw bad_cell(text, std::string("is not ") + wanted);
    return value;
}

/// Only the program knows whether 123 is a number or a text.
json::value variant_in(std::string const& text, spelling const& of_column) {
    std::string problem;
    auto value = read_document(text, problem);
    if (!problem.empty()) return json::string(text);
    if (value.is_double() && of_column.writer != written_by::exporter)
        value = read_document(plain_number(text, of_column.decimal), problem);
    return json::object{{"$either", json::array{std::move(value), text}}};
}

/// PostgreSQL writes bytes as \x48656c6c6f.
json::value bytes_in_hex(std::string const& text) {
    try {
        return json::object{{"$bytes", dunlin::to_base64(boost::algorithm::unhex(text.substr(2)))}};
    } catch (boost::algorithm::hex_decode_error const&) { throw bad_cell(text, "is not hex"); }
}

json::value single_value(std::string const& text, char kind, spelling const& of_column);

/// An array of PostgreSQL with one dimension: {red,"dark blue"}.
json::value array_in(std::string const& text, char kind, spelling of_column) {
    if (of_column.writer == written_by::unknown && text.starts_with("{'") && text.ends_with("'}"))
        throw bad_cell(text,
                       "may be a set of Python; write it as a list, or say --escapes none to keep the apostrophes");
    of_column.decimal = '.';
    json::array all;
    auto rest = std::string_view(text).substr(1);
    for (bool goes_on = rest != "}"; goes_on; rest.remove_prefix(1)) {
        std::string element;
        rest = trimmed(rest);
        bool const is_quoted = rest.starts_with('"');
        for (rest.remove_prefix(is_quoted ? 1 : 0); rest.size() > 1 && (is_quoted ? rest[0] != '"' : rest[0] != ',');
             rest.remove_prefix(1)) {
            if (rest[0] == '\\') rest.remove_prefix(1);
            element += rest[0];
        }
        if (is_quoted && !rest.empty()) rest.remove_prefix(1);
        if (!is_quoted) element = std::string(trimmed(element));
        goes_on = rest.starts_with(',');
        if ((!goes_on && rest != "}") ||
            (!is_quoted && (element.empty() || element == "NULL" || element.find_first_of("{\"") != element.npos)))
            throw bad_cell(text, "is not a one-dimensional array without NULL");
        all.push_back(single_value(element, kind, of_column));
    }
    return all;
}

json::value single_value(std::string const& text, char kind, spelling const& of_column) {
    switch (kind) {
    case 'i':
    case 'u':
        return whole_number(text, of_column);
    case 'd':
        return real_number(text, of_column);
    case 'n':
        return json::string(plain_number(text, of_column.decimal));
    case 'b':
        return truth(text);
    case 's':
        return json::string(text);
    case 'a':
        return variant_in(text, of_column);
    case 'y':
        if (text.starts_with("\\x")) return bytes_in_hex(text);
        if (text.starts_with('{') && !text.starts_with(R"({"$bytes":)")) return array_in(text, 's', of_column);
        return json_in(text, R"(a list such as ["a","b"])");
    default:
        return json_in(text, R"(JSON such as {"name":"value"})");
    }
}

json::value several_values(std::string const& text, field_shape const& f, spelling const& of_column) {
    if (f.kind[0] == 'M') return json_in(text, R"(JSON such as {"key":"value"})");
    if (f.kind[0] == 'V' && !text.starts_with('[')) return json::array(1, single_value(text, f.kind[1], of_column));
    if (text.starts_with('{') && dunlin::child_kind(f.kind).empty())
        return array_in(text, f.has_times ? 's' : f.kind[1], of_column);
    return json_in(text, R"(a list such as ["a","b"] or {a,b})");
}
} // namespace

std::string header_line(std::vector<field_shape> const& fields) {
    std::string line = std::string(byte_order_mark) + "key";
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

std::string logical_name(field_shape const& f) { return f.described ? innermost_type(f).name : ""; }

bool is_time_of_day(dunlin::logical_type const& type) {
    return type.name == "duration" && type.text().starts_with(dunlin::time_of_day_words);
}

bool reads_as_zero(field_shape const& f) {
    if (f.kind == "Ei" || (f.described && !f.described->default_json.empty())) return false;
    return std::string_view("iudnb").find(single_kind(f)) != std::string_view::npos;
}

bool is_secret(field_shape const& f) { return f.described && f.described->is_secret; }

bool holds_time(field_shape const& f) { return f.is_time || f.kind == "Ei" || (f.has_times && read_kind(f) == 'i'); }

bool holds_number(field_shape const& f) {
    auto const kind = f.kind[0] == 'V' ? f.kind[1] : read_kind(f);
    return !holds_time(f) && logical_name(f) != "duration" && !has_choices(f) &&
           (kind == 'i' || kind == 'u' || kind == 'd' || kind == 'n');
}

bool holds_text(field_shape const& f) { return read_kind(f) == 's' || read_kind(f) == 'a' || f.kind == "Vs"; }

bool holds_members(field_shape const& f) { return f.kind[0] == 'M' || read_kind(f) == 'v' || read_kind(f) == 'a'; }

std::int64_t time_unit(field_shape const& f) { return f.kind == "Ei" ? 1'000'000 : 1; }

bool is_escaped(std::string const& text, field_shape const& f) {
    if (!holds_text(f)) return false;
    bool const is_json = text == "null" || (text.starts_with('"') && text.ends_with('"'));
    return unguarded(text) != text || text.starts_with("$bytes:") || (f.kind == "Ra" && f.inner && is_json);
}

static json::value read_cell(cell const& c, field_shape const& f, spelling const& of_column) {
    auto kind = read_kind(f);
    bool const is_export = of_column.writer == written_by::exporter;
    if (c.is_null || (kind != 's' && kind != 'a' && trimmed(c.text).empty())) return nullptr;
    auto const text = is_export || !holds_text(f) ? unguarded(c.text) : c.text;
    if (f.kind == "Ra" && f.inner) { // an export has its optionals as JSON
        bool const is_json = text == "null" || text.starts_with('"') || text.starts_with(R"({"$bytes":)");
        if (is_json && kind != 's') return value_of_json(json_in(text, "JSON"), f, of_column);
        if (is_json && is_export) kind = 'a';
    }
    if (kind == 's' && is_export) {
        auto const bytes = dunlin::bytes_of_name(text).value_or(text);
        return dunlin::is_utf8(bytes) ? json::value(bytes) : json::object{{"$bytes", dunlin::to_base64(bytes)}};
    }
    if (kind == 's') check_reference(text, f, of_column);
    if (kind == 'i' && logical_name(f) == "duration") return duration_value(text, f, of_column);
    if ((kind == 'i' || kind == 'u') && has_choices(f) && std::ranges::any_of(text, is_letter))
        return json::string(trimmed(text));
    if (kind == 'i' && holds_time(f)) return time_value(text, f, of_column);
    // A node without the program does not know which numbers are times. An export has them in this form.
    if (kind == 'i' && text.size() >= 20 && text[10] == 'T') return json::string(text);
    // Nor does any node know that of a variant whose only value is a time.
    if (kind == 'i' && f.kind == "Ra" && text.find(':') != text.npos) return read_date(text, of_column);
    if (std::string_view("iudnbs").find(kind) != text.npos) return single_value(text, kind, of_column);
    auto inside = of_column;
    if (is_export && !inside.epoch_unit) inside.epoch_unit = 1;
    if (f.kind == "Ry" && f.inner && f.inner != 'a' && !f.has_times && text.starts_with('{') &&
        !text.starts_with(R"({"$bytes":)"))
        return value_of_json(array_in(text, f.inner, of_column), f, inside);
    return value_of_json(kind ? single_value(text, kind, of_column) : several_values(text, f, of_column), f, inside);
}

template <class Read> static json::value without_secrets(field_shape const& f, Read read) {
    try {
        return read();
    } catch (bad_cell const&) {
        if (is_secret(f))
            throw bad_cell(dunlin::secret_text,
                           "does not fit the field, or needs an option that says how it is written");
        throw;
    }
}

json::value value_of_cell(cell const& c, field_shape const& f, spelling const& of_column) {
    return without_secrets(f, [&] { return read_cell(c, f, of_column); });
}

json::value value_of_member(json::value v, field_shape const& f, spelling of_column) {
    if (!v.is_string() || (!holds_number(f) && read_kind(f) != 'b')) return value_of_json(std::move(v), f, of_column);
    // JSON has its decimals in quotes, with a point.
    if (!of_column.decimal && read_kind(f) == 'n' && v.get_string().find(',') == json::string::npos)
        of_column.decimal = '.';
    return value_of_cell({std::string(v.get_string()), false, true}, f, of_column);
}

json::value stored_null() { return json::object{{"$either", json::array(2)}}; } // nodes of all releases read this

json::value value_of_json(json::value v, field_shape const& f, spelling const& of_column) {
    if (v.is_null() && f.kind == "Ra") return stored_null();
    bool const is_wrapped = v.is_object() && (v.get_object().contains("$either") || v.get_object().contains("$bytes"));
    if (read_kind(f) == 's' && logical_name(f) == "json" && v.is_structured() && !is_wrapped)
        return json::string(document_text(v));
    return without_secrets(f, [&] { return read_inner(v, f, of_column), std::move(v); });
}

} // namespace cli
