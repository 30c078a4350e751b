#include "description_reader.hpp"
#include "../json/parse_json.hpp"
#include <boost/json/value.hpp>

namespace dunlin {

namespace {
/// The position behind the JSON string that begins at `at`.
std::size_t end_of_quoted(std::string_view text, std::size_t at) {
    for (++at; at < text.size() && text[at] != '"'; ++at) at += text[at] == '\\';
    return std::min(at + 1, text.size());
}

std::string word_for_message(std::string const& word) {
    auto const text = short_json(boost::json::string(json_name(word)));
    return "'" + text.substr(1, text.size() - 2) + "'";
}
} // namespace

description_reader::description_reader(std::string_view text, std::string where)
    : rest_(text), where_(std::move(where)) {
    for (std::size_t at = 0; at < text.size() && !default_; at = text[at] == '"' ? end_of_quoted(text, at) : at + 1)
        if (text.substr(at).starts_with(" = ")) {
            default_ = text.substr(at + 3);
            rest_ = text.substr(0, at);
        }
}

void description_reader::fail(std::string const& problem) const { throw_bad_struct(where_ + ": " + problem); }

bool description_reader::take(char sign) {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(' '), rest_.size()));
    return rest_.starts_with(sign) && (rest_.remove_prefix(1), true);
}

void description_reader::expect(char sign) {
    if (!take(sign)) fail(std::string("its type lacks a '") + sign + "'");
}

std::string description_reader::word(std::string_view ends) {
    take(' ');
    std::string found(rest_.substr(0, rest_.find_first_of(ends)));
    rest_.remove_prefix(found.size());
    return found;
}

bool description_reader::take_word(std::string_view wanted) {
    auto const from = rest_;
    if (word("<>, (") == wanted) return true;
    rest_ = from;
    return false;
}

std::string description_reader::token() {
    take(' ');
    if (!rest_.starts_with('"')) {
        auto bare = word("<>, ():");
        if (bare.empty()) fail("a value is missing in its rules");
        return bare;
    }
    auto const text = rest_.substr(0, end_of_quoted(rest_, 0));
    rest_.remove_prefix(text.size());
    boost::system::error_code failed;
    auto const json = parse_json(text, failed);
    if (failed) fail("a string in its rules is no JSON");
    return std::string(json.get_string());
}

std::string description_reader::bytes_of(logical_type const& as, std::string const& text) const {
    boost::system::error_code no_json;
    auto json = parse_json(text, no_json);
    if (no_json || as.kind == 's' || as.kind == 'n') json = text;
    std::string problem;
    auto bytes = value_from_json(as.kind, logical_type{as.name, as.kind}.normalized(std::move(json)), {}, problem);
    if (!bytes) fail("in its rules, " + problem);
    return std::move(*bytes);
}

std::size_t description_reader::count() { return decoder(bytes_of({"unsigned", 'u'}, token())).u(); }

void description_reader::read_choices(logical_type& of) {
    expect('(');
    do {
        auto const first = token();
        bool const has_name = take(':');
        of.choices.push_back({has_name ? first : "", bytes_of(of, has_name ? token() : first)});
    } while (take(','));
    expect(')');
}

bool description_reader::take_attribute(logical_type& whole) {
    auto& of = whole.kind == 'a' && !whole.inside.empty() ? whole.inside[0] : whole;
    auto const is_next = [&](std::string const& name, std::string_view kinds) {
        if (!take_word(name)) return false;
        if (!of.kind)
            fail("only a single value can have '" + name + "'; merging may take a counter or a text beyond any limit");
        if (kinds.find(of.kind) == kinds.npos) fail("a value of the type " + of.name + " cannot have '" + name + "'");
        return true;
    };
    for (auto const* const name : {"min", "max", "above", "below"})
        if (is_next(name, "iudn")) return of.bounds.push_back({name, bytes_of(of, token())}), true;
    for (auto const* const name : {"uuid", "digits", "json", "date", "duration"})
        if (is_next(name, std::string{kind_of_logical_type(name)})) return of.name = name, true;
    if (is_next("min_length", "sy")) return of.min_length = count(), true;
    if (is_next("max_length", "sy")) return of.max_length = count(), true;
    if (is_next("places", "n")) return of.places = count(), true;
    if (is_next("target", "s")) return of.target = token(), true;
    if (is_next("model", "s")) return of.model = token(), true;
    return is_next("choices", "iubdns") && (read_choices(of), true);
}

logical_type description_reader::value(unsigned depth) {
    if (depth == depth_max) fail("its type is nested too deeply");
    logical_type made{word()};
    made.kind = kind_of_logical_type(made.name);
    if (!made.kind)
        fail(word_for_message(made.name) + " is not a supported value type; use int, unsigned, bool, double, decimal, "
                                           "string, bytes, time, date, duration, uuid or json");
    if (!made.is_complete() && take('<')) {
        do {
            auto member = made.kind == 'v' ? word() : "";
            made.inside.emplace_back(value(depth + 1)).member = std::move(member);
        } while (made.kind == 'v' && take(','));
        expect('>');
        std::ranges::sort(made.inside, {}, &logical_type::member);
    }
    while (take_attribute(made)) {}
    return made;
}

bool description_reader::take_rule(field_description& of) {
    if (take_word("required")) return of.is_required = true;
    if (take_word("secret")) return of.is_secret = true;
    if (take_word("factory")) return of.has_factory = true;
    return take_attribute(of.value);
}

field_description description_reader::description() {
    field_description made;
    for (; take_word("key"); expect(',')) made.keys.push_back(value());
    if (!take_word("any")) made.value = value();
    for (take(','); !rest_.empty(); take(',')) {
        if (take_word("unique"))
            made.is_unique = true;
        else if (take_word("cascade"))
            made.has_cascade = true;
        else if (made.value.name == "digits" && take_word("sequence"))
            made.has_sequence = true;
        else if (!take_rule(made))
            fail(word_for_message(std::string(rest_)) + " is not a known rule; docs/guides/schema.md lists them");
    }
    made.default_json = default_.value_or("");
    return made;
}

std::shared_ptr<field_description const> read_description(std::string_view text) {
    return std::make_shared<field_description>(description_reader(text, "a field").description());
}

} // namespace dunlin
