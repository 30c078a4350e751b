#include "documents.hpp"
#include "dates.hpp"
#include "numbers.hpp"
#include <algorithm>
#include <charconv>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/json/parse_json.hpp>

namespace cli {

namespace {
namespace json = boost::json;

constexpr char digits_mark[] = "$bytes:#"; // no map has this key, because # is not base64

template <class T> std::optional<T> integer_in(std::string_view text) {
    T n = 0;
    auto const [end, error] = std::from_chars(text.data(), text.data() + text.size(), n);
    return error == std::errc() && end == text.data() + text.size() ? std::optional(n) : std::nullopt;
}

json::string const* marked_digits(json::value const& v) {
    auto const* const o = v.if_object();
    return o && o->size() == 1 && o->begin()->key() == digits_mark ? o->begin()->value().if_string() : nullptr;
}

json::value mongo_value(std::string_view name, json::value const& inner) {
    if (name == "$date" && digits_in(inner))
        return json::string(date_text(read_epoch(*digits_in(inner), 1'000'000, 1)));
    if (name == "$binary" && inner.is_object() && inner.get_object().contains("base64"))
        return json::object{{"$bytes", inner.at("base64")}};
    if (name == "$binary" || !inner.is_string())
        throw bad_cell(dunlin::json_text(inner), "is no " + std::string(name) + " as mongoexport writes it");
    bool const is_number = name.starts_with("$number") && std::ranges::any_of(inner.get_string(), is_digit);
    return is_number ? json::value(json::object{{digits_mark, inner}}) : inner;
}

/// Takes one escape of Python from the text, behind its backslash.
std::string python_escape(std::string_view& rest) {
    char const letter = rest[0];
    rest.remove_prefix(1);
    if (letter == '\'') return "'";
    if (letter == 'x') return "\\u00";
    return {'\\', letter};
}
} // namespace

json::value read_document(std::string_view text, std::string& problem) {
    constexpr std::size_t safe_digits = 15;
    std::string marked;
    std::size_t copied = 0;
    bool is_in_string = false;
    for (std::size_t at = 0; at < text.size(); ++at) {
        char const c = text[at];
        if (c == '"') is_in_string = !is_in_string;
        if (c == '\\') ++at;
        if (is_in_string || (c != '-' && !is_digit(c))) continue;
        auto const number = text.substr(at, text.find_first_not_of("+-.0123456789eE", at) - at);
        bool const is_safe = (number.size() <= safe_digits && number.find_first_of("eE") == number.npos) ||
                             integer_in<std::int64_t>(number) || integer_in<std::uint64_t>(number);
        if (!is_safe) {
            marked.append(text.substr(copied, at - copied)).append("{\"").append(digits_mark).append("\":\"");
            marked.append(number).append("\"}");
            copied = at + number.size();
        }
        at += number.size() - 1;
    }
    if (!copied) return dunlin::read_json(text, problem);
    auto value = dunlin::read_json(marked.append(text.substr(copied)), problem);
    if (!problem.empty()) dunlin::read_json(text, problem); // so that the error quotes the user's text
    return value;
}

std::optional<std::string> digits_in(json::value const& v) {
    if (auto const* const digits = marked_digits(v)) return std::string(*digits);
    return v.is_number() ? std::optional(dunlin::json_text(v)) : std::nullopt;
}

json::value exact_integer(std::string const& digits) {
    auto const whole = whole_digits(plain_number(digits, '.'), 0);
    if (auto const n = integer_in<std::int64_t>(whole)) return *n;
    if (auto const n = integer_in<std::uint64_t>(whole)) return *n;
    return nullptr;
}

bool is_mongo_value(json::value const& v) {
    constexpr std::string_view names[] = {"$oid",        "$date",         "$binary",       "$numberInt",
                                          "$numberLong", "$numberDouble", "$numberDecimal"};
    auto const* const o = v.if_object();
    return o && o->size() == 1 && std::ranges::count(names, std::string_view(o->begin()->key()));
}

void unwrap_mongo_values(json::value& v) {
    if (auto* const list = v.if_array())
        for (auto& element : *list) unwrap_mongo_values(element);
    if (auto* const members = v.if_object())
        for (auto& member : *members) unwrap_mongo_values(member.value());
    if (is_mongo_value(v)) v = mongo_value(v.get_object().begin()->key(), v.get_object().begin()->value());
}

std::string json_of_python(std::string_view text) {
    constexpr std::pair<std::string_view, char const*> words[] = {
        {"True", "true"}, {"False", "false"}, {"None", "null"}};
    std::string out;
    for (char quote = 0; !text.empty();) {
        auto const* const word = std::ranges::find_if(words, [&](auto const& w) { return text.starts_with(w.first); });
        bool const is_word = !quote && word != std::end(words);
        char const c = text[0];
        text.remove_prefix(is_word ? word->first.size() : 1);
        if (is_word) {
            out += word->second;
        } else if (quote ? c == quote : c == '\'' || c == '"') {
            quote = quote ? '\0' : c;
            out += '"';
        } else if (c == '\\' && !text.empty()) {
            out += python_escape(text);
        } else {
            out += c == '"' ? "\\\"" : std::string(1, c);
        }
    }
    return out;
}

} // namespace cli
