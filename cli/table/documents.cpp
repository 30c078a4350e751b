#include "documents.hpp"
#include "dates.hpp"
#include "numbers.hpp"
#include <algorithm>
#include <boost/json/basic_parser_impl.hpp>
#include <charconv>
#include <dunlin/crdt/bytes/value.hpp>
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

/// Builds a value from the events of Boost's parser. Each function returns true to go on.
struct document_builder {
    using text = json::string_view;
    using error = boost::system::error_code;
    static constexpr std::size_t max_object_size = SIZE_MAX, max_array_size = SIZE_MAX, max_key_size = SIZE_MAX,
                                 max_string_size = SIZE_MAX;
    json::value root{};
    std::vector<json::value*> open{}; // the lists and objects that have not ended
    json::value* member = &root;
    std::string parts{}; // of a name, a string or a number

    json::value& next() {
        return !open.empty() && open.back()->is_array() ? open.back()->get_array().emplace_back(nullptr) : *member;
    }
    bool add_part(text part) { return parts.append(part.data(), part.size()), true; }
    template <class T> bool put(T&& value) { return next() = std::forward<T>(value), parts.clear(), true; }

    bool on_document_begin(error&) { return true; }
    bool on_document_end(error&) { return true; }
    bool on_object_begin(error&) { return open.push_back(&(next() = json::object())), true; }
    bool on_array_begin(error&) { return open.push_back(&(next() = json::array())), true; }
    bool on_object_end(std::size_t, error&) { return open.pop_back(), true; }
    bool on_array_end(std::size_t, error&) { return open.pop_back(), true; }
    bool on_key_part(text part, std::size_t, error&) { return add_part(part); }
    bool on_string_part(text part, std::size_t, error&) { return add_part(part); }
    bool on_number_part(text part, error&) { return add_part(part); }
    bool on_comment_part(text, error&) { return true; }
    bool on_comment(text, error&) { return true; }
    bool on_string(text last, std::size_t, error&) { return add_part(last) && put(text(parts)); }
    bool on_int64(std::int64_t n, text, error&) { return put(n); }
    bool on_uint64(std::uint64_t n, text, error&) { return put(n); }
    bool on_bool(bool b, error&) { return put(b); }
    bool on_null(error&) { return put(nullptr); }
    bool on_double(double, text last, error&) {
        constexpr std::size_t safe_digits = 15;
        add_part(last);
        if (parts.size() > safe_digits || parts.find_first_of("eE") != parts.npos)
            return put(json::object{{digits_mark, parts}});
        return put(dunlin::number_of(parts.data(), parts.data() + parts.size()));
    }
    bool on_key(text last, std::size_t, error& failed) {
        add_part(last);
        auto const [it, is_new] = open.back()->get_object().emplace(parts, nullptr);
        member = &it->value();
        parts.clear();
        if (!is_new) failed = json::error::syntax;
        return is_new;
    }
};
} // namespace

json::value read_document(std::string_view text, std::string& problem) {
    json::basic_parser<document_builder> parser{json::parse_options()};
    boost::system::error_code failed;
    if (parser.write_some(false, text.data(), text.size(), failed) == text.size() && !failed)
        return std::move(parser.handler().root);
    problem = "it is not JSON";
    dunlin::read_json(text, problem); // it names the cause
    return {};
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
