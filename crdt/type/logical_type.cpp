#include "logical_type.hpp"
#include "../decimal.hpp"
#include "../json/duration_text.hpp"
#include "../json/json_text.hpp"
#include "../json/parse_json.hpp"
#include "../json/time_text.hpp"
#include "type_words.hpp"
#include <algorithm>
#include <boost/json/value.hpp>
#include <charconv>

namespace dunlin {

namespace {
struct logical_name {
    std::string_view name;
    char kind;
    std::string_view basic{};
};
constexpr logical_name logical_names[] = {{"int", 'i'},
                                          {"time", 'i'},
                                          {"date", 'i', "time"},
                                          {"duration", 'i', "int"},
                                          {"unsigned", 'u'},
                                          {"bool", 'b'},
                                          {"double", 'd'},
                                          {"float", 'd'},
                                          {"decimal", 'n'},
                                          {"string", 's'},
                                          {"uuid", 's', "string"},
                                          {"digits", 's', "string"},
                                          {"json", 's', "string"},
                                          {"bytes", 'y'},
                                          {"vector", 'y'},
                                          {"struct", 'v'},
                                          {"variant", 'a'}};

logical_name logical_name_of(std::string_view name) {
    auto const* const found = std::ranges::find(logical_names, name, &logical_name::name);
    return found == std::end(logical_names) ? logical_name{name, 0} : *found;
}

boost::json::value json_of_bytes(char kind, bytes_view value) {
    boost::json::value json;
    value_to_json(kind, value, json);
    return json;
}

std::optional<std::string> canonical_uuid(std::string_view text) {
    if (text.starts_with('{') && text.ends_with('}')) text = text.substr(1, text.size() - 2);
    std::string digits;
    for (char const c : text)
        if (c != '-') digits += c >= 'A' && c <= 'F' ? char(c | 0x20) : c;
    if (digits.size() != 32 || digits.find_first_not_of("0123456789abcdef") != digits.npos) return std::nullopt;
    for (std::size_t const at : {20, 16, 12, 8}) digits.insert(at, "-");
    return digits;
}

/// pandas writes 1 as 1.0, if its column has an empty cell. Such a number is exact only up to 2^53.
std::optional<std::string> canonical_digits(std::string_view text) {
    if (text.ends_with(".0") && text.size() <= 17) text.remove_suffix(2);
    std::int64_t number = 0;
    auto const [end, failed] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (failed != std::errc() || end != text.data() + text.size()) return std::nullopt;
    return std::to_string(number);
}

void put_logical_sample(encoder& out, logical_type const& type) {
    if (type.kind == 'i') return out.i(0);
    if (type.kind == 'd') return out.u64(0);
    if (type.kind == 'n') return out.bytes(decimal().bytes());
    if (type.kind == 'u' || type.kind == 'b') return out.u8(0);
    put_value(out, type.kind, type.sample());
}

/// Calls f(name of the member, kind, bytes) for each value inside an optional, a vector or a struct.
template <class F> void each_inner_value(char kind, bytes_view value, F f) {
    decoder in(value);
    auto const next = [&](bytes_view name, char inner) {
        auto const bytes = cut_value(in, inner);
        if (in.ok()) f(name, inner, bytes);
    };
    if (kind == 'a' && in.u()) next({}, char(in.u8()));
    if (kind == 'y')
        for (char const inner = list_kind(in); inner && in.ok() && !in.done();) next({}, inner);
    for (auto n = kind == 'v' ? in.count(3) : 0; n && in.ok(); --n) {
        auto const name = in.bytes(), kinds = in.bytes();
        next(name, kinds.empty() ? '\0' : kinds[0]);
    }
}

std::size_t length_of_value(logical_type const& type, bytes_view value) {
    if (type.kind == 's') return std::size_t(std::ranges::count_if(value, [](char c) { return (c & 0xC0) != 0x80; }));
    if (type.name != "vector") return value.size();
    std::size_t elements = 0;
    each_inner_value(type.kind, value, [&](auto&&...) { ++elements; });
    return elements;
}

std::string limit_problem(logical_type const& type, bytes_view value) {
    for (auto const& [word, bound] : type.bounds) {
        auto const number = [](bytes_view bytes) { return bits_double(decoder(bytes).u64()); };
        auto const order =
            type.kind == 'd' ? number(value) <=> number(bound) : std::partial_ordering(value <=> bytes_view(bound));
        auto const [is_within, words] = word == "min"     ? std::pair(std::is_gteq(order), "at least ")
                                        : word == "max"   ? std::pair(std::is_lteq(order), "at most ")
                                        : word == "above" ? std::pair(std::is_gt(order), "above ")
                                                          : std::pair(std::is_lt(order), "below ");
        char const* const unit = type.has_times() ? " ns after 1970" : type.name == "duration" ? " ns" : "";
        if (!is_within) return "must be " + (words + json_text(json_of_bytes(type.kind, bound))) + unit;
    }
    if (!type.min_length && !type.max_length) return {};
    auto const length = length_of_value(type, value);
    char const* const units = type.kind == 's' ? " characters" : type.name == "vector" ? " elements" : " bytes";
    if (type.min_length && length < *type.min_length)
        return "must have at least " + std::to_string(*type.min_length) + units;
    if (type.max_length && length > *type.max_length)
        return "must have at most " + std::to_string(*type.max_length) + units;
    return {};
}

std::string form_problem(logical_type const& type, bytes_view value) {
    if (value.empty() && !type.target.empty()) return {}; // it names no object
    if (type.name == "date" && !days_of_date(decoder(value).i()))
        return "must be a date without a time, such as 2026-12-24";
    if (type.name == "uuid" && canonical_uuid(value) != value) return "must be a UUID, in lower case and with hyphens";
    if (type.name == "digits" && canonical_digits(value) != value) return "must be a whole number of 64 bits";
    if (type.name == "json" && !is_json(value)) return "must be the text of a JSON document";
    if (type.name == "vector" && !json_of_bytes(type.kind, value).is_array()) return "must be a list";
    if (type.places) {
        auto const text = decimal::from_bytes(value).value_or(decimal()).text();
        if (auto const point = text.find('.'); point != text.npos && text.size() - point - 1 > *type.places)
            return "must have at most " + std::to_string(*type.places) + " digits after the decimal point";
    }
    if (type.choices.empty() || std::ranges::count(type.choices, value, &logical_type::named_bytes::bytes)) return {};
    boost::json::array all;
    for (auto const& one : type.choices) all.push_back(json_of_bytes(type.kind, one.bytes));
    return "must be one of " + short_json(all);
}

boost::json::value normalized_text(logical_type const& type, std::string const& text) {
    using named = logical_type::named_bytes;
    bool const is_choice = type.kind == 's' && std::ranges::count(type.choices, text, &named::bytes);
    auto const choice = std::ranges::find(type.choices, text, &named::name);
    if (!is_choice && !text.empty() && choice != type.choices.end()) return json_of_bytes(type.kind, choice->bytes);
    auto const number = type.name == "date"       ? date_from_text(text)
                        : type.name == "duration" ? duration_from_text(text)
                                                  : std::nullopt;
    if (number) return *number;
    auto const other = type.name == "uuid"     ? canonical_uuid(text)
                       : type.name == "digits" ? canonical_digits(text)
                                               : std::nullopt;
    return boost::json::string(other.value_or(text));
}
} // namespace

char kind_of_logical_type(std::string_view name) { return logical_name_of(name).kind; }

char const* word_of_kind(char kind) {
    auto const* const found = std::ranges::find(logical_names, kind, &logical_name::kind);
    return found == std::end(logical_names) ? "bytes" : found->name.data();
}

std::string quoted_word(std::string_view word) { return json_text(boost::json::string(json_name(word))); }

std::string logical_type::basic_name() const {
    auto const basic = logical_name_of(name).basic;
    return basic.empty() ? name : std::string(basic);
}

bool logical_type::has_times() const {
    return name == "time" || name == "date" || (kind != 'v' && !inside.empty() && inside[0].has_times());
}

bool logical_type::has_limits() const {
    if (name == "duration" && !bounds.empty() && text() == time_of_day_words) return false; // these make its type
    return !bounds.empty() || min_length || max_length || std::ranges::any_of(inside, &logical_type::has_limits);
}

bool logical_type::is_special() const {
    return has_limits() || places || !choices.empty() || !logical_name_of(name).basic.empty() ||
           std::ranges::any_of(inside, &logical_type::is_special);
}

bool logical_type::is_complete() const {
    if (inside.empty()) return kind && kind != 'a' && kind != 'v' && name != "vector";
    return std::ranges::all_of(inside, &logical_type::is_complete);
}

std::string logical_type::sample() const {
    if (inside.empty()) return {};
    encoder out;
    if (kind == 'v') {
        dunlin::named_bytes members;
        for (auto const& one : inside) {
            encoder part;
            part.bytes(one.member);
            part.bytes({&one.kind, 1});
            put_logical_sample(part, one);
            members.emplace_back(one.member, part.take());
        }
        put_members(out, members);
        return out.take();
    }
    if (kind == 'y') {
        open_list(out, inside[0].kind);
    } else {
        out.u(1);
        out.u8(std::uint8_t(inside[0].kind));
    }
    put_logical_sample(out, inside[0]);
    return out.take();
}

std::string logical_type::text() const {
    auto out = name;
    for (auto const& one : inside)
        out += (&one == inside.data() ? "<" : ", ") + (kind == 'v' ? one.member + " " : "") + one.text();
    if (!inside.empty()) out += '>';
    for (auto const& one : choices)
        out += (&one == choices.data() ? " choices(" : ", ") + (one.name.empty() ? "" : quoted_word(one.name) + ": ") +
               json_text(json_of_bytes(kind, one.bytes));
    if (!choices.empty()) out += ')';
    for (auto const& one : bounds) out += " " + one.name + " " + json_text(json_of_bytes(kind, one.bytes));
    if (min_length) out += " min_length " + std::to_string(*min_length);
    if (max_length) out += " max_length " + std::to_string(*max_length);
    if (places) out += " places " + std::to_string(*places);
    if (!target.empty()) out += " target " + quoted_word(target);
    if (!model.empty()) out += " model " + quoted_word(model);
    return out;
}

boost::json::value logical_type::normalized(boost::json::value from) const {
    if (kind == 'a') return inside.empty() || from.is_null() ? from : inside[0].normalized(std::move(from));
    if (from.is_string()) return normalized_text(*this, std::string(from.get_string()));
    bool const is_bytes = from.is_object() && from.get_object().contains("$bytes");
    bool const is_key = from.is_int64() && (name == "digits" || !target.empty());
    if ((name == "json" && !is_bytes) || is_key) return boost::json::string(json_text(from));
    if (kind == 'y' && !inside.empty() && from.is_array())
        for (auto& element : from.get_array()) element = inside[0].normalized(std::move(element));
    if (kind == 'v' && from.is_object())
        for (auto const& one : inside)
            if (auto* const part = from.get_object().if_contains(one.member)) *part = one.normalized(std::move(*part));
    return from;
}

std::string logical_type::normalized_key(std::string_view key) const {
    auto const json = normalized_text(*this, std::string(key));
    return json.is_string() ? std::string(json.get_string()) : json_text(json);
}

std::string logical_type::problem_with(bytes_view value, bool only_limits) const {
    auto problem = only_limits ? std::string() : form_problem(*this, value);
    if (problem.empty()) problem = limit_problem(*this, value);
    if (inside.empty()) return problem;
    each_inner_value(kind, value, [&](bytes_view its_name, char its_kind, bytes_view bytes) {
        auto const one = std::ranges::find(inside, its_name, &logical_type::member);
        if (!problem.empty() || one == inside.end()) return;
        problem = one->kind == its_kind ? one->problem_with(bytes, only_limits)
                  : only_limits         ? ""
                                        : "must have the type " + one->name;
        if (problem.empty() || kind == 'a') return;
        problem.insert(0, kind == 'v' ? "has the member " + one->member + ", which " : "has an element that ");
    });
    return problem;
}

} // namespace dunlin
