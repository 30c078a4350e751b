// What the header fields of a request mean. request.cpp finds them in the bytes.
#include "../../net/explain.hpp"
#include "request.hpp"
#include <boost/beast/core/string.hpp>
#include <boost/beast/http/rfc7230.hpp>

namespace dunlin::web {

namespace {
using known_field = boost::beast::http::field;
using boost::beast::iequals;

std::string_view trimmed(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
    return text.substr(0, text.find_last_not_of(" \t") + 1);
}

/// Splits `name=value` or `name="value"`.
std::pair<std::string_view, std::string_view> name_and_value(std::string_view text) {
    auto equals = std::min(text.find('='), text.size());
    auto value = trimmed(text.substr(std::min(equals + 1, text.size())));
    if (value.size() > 1 && value.starts_with('"') && value.ends_with('"')) value = value.substr(1, value.size() - 2);
    return {trimmed(text.substr(0, equals)), value};
}

/// Where a field goes that may be there only once. Null for other fields.
std::string_view* place_of_field(request& q, known_field f, std::string_view name) {
    switch (f) {
    case known_field::host:
        return &q.host;
    case known_field::origin:
        return &q.origin;
    case known_field::authorization:
        return &q.authorization;
    case known_field::upgrade:
        return &q.upgrade;
    case known_field::access_control_request_method:
        return &q.asked_method;
    default:
        if (iequals(name, "Idempotency-Key")) return &q.idempotency_key;
        if (iequals(name, "Sec-Fetch-Site")) return &q.fetch_site;
        return iequals(name, "Sec-Fetch-Mode") ? &q.fetch_mode : nullptr;
    }
}

refusal unsupported_type(std::string_view type) {
    auto end = std::min(type.find(';'), type.size());
    if (iequals(trimmed(type.substr(0, end)), "application/merge-patch+json"))
        return {415, R"(This is no merge patch. Send operations such as {"op":"set","path":"/title","value":"x"}.)"};
    while (end < type.size()) {
        type.remove_prefix(end + 1);
        end = std::min(type.find(';'), type.size());
        auto [name, value] = name_and_value(type.substr(0, end));
        if (iequals(name, "charset") && !iequals(value, "utf-8") && !iequals(value, "utf8"))
            return {415, "The charset is '" + printable(value) + "'. Send the body in UTF-8."};
    }
    return {};
}

refusal unsupported_field(request const& q, std::string_view name, std::string_view value) {
    bool has_body = q.method == verb::patch || q.method == verb::post;
    // ASCII means the same in the charsets that clients name by default.
    auto is_ascii = [&] { return std::all_of(q.body.begin(), q.body.end(), [](char c) { return c && !(c & 0x80); }); };
    if (iequals(name, "Content-Type") && has_body && (value.find("merge-patch") != value.npos || !is_ascii()))
        return unsupported_type(value);
    if (iequals(name, "Content-Encoding") && has_body && !iequals(value, "identity"))
        return {415, "The Content-Encoding is '" + printable(value) + "'. Send the body as it is."};
    if (iequals(name, "Expect") && !iequals(value, "100-continue"))
        return {417, "The only expectation here is 100-continue, not '" + printable(value) + "'."};
    if (iequals(name, "If-Unmodified-Since"))
        return {400, "Objects have no time of change for If-Unmodified-Since. Use If-Match with the ETag."};
    if (iequals(name, "Content-Range")) return {400, "A body cannot be sent in ranges. Leave out Content-Range."};
    if (iequals(name, "X-HTTP-Method-Override")) return {400, "X-HTTP-Method-Override has no effect. Use the method."};
    return {};
}
} // namespace

bool wants_websocket(request const& q) {
    return q.method == verb::get && boost::beast::http::token_list(q.upgrade).exists("websocket");
}

std::vector<std::string_view> items_of(std::string_view list) {
    std::vector<std::string_view> all;
    bool is_quoted = false;
    for (std::size_t at = 0, begin = 0; at <= list.size(); ++at) {
        if (at < list.size() && list[at] == '"') is_quoted = !is_quoted;
        if (at < list.size() && (is_quoted || list[at] != ',')) continue;
        if (auto item = trimmed(list.substr(begin, at - begin)); !item.empty()) all.push_back(item);
        begin = at + 1;
    }
    return all;
}

void request::take_preferences(std::string_view list) {
    for (auto one : items_of(list)) {
        auto [name, value] = name_and_value(one.substr(0, one.find(';')));
        if (iequals(name, "return") && !std::exchange(knows_return_, true)) prefers_minimal = iequals(value, "minimal");
        prefers_current |= iequals(name, "repeat") && iequals(value, "current");
    }
}

bool request::take_field(known_field f, std::string_view name, std::string_view value) {
    if (f == known_field::prefer) take_preferences(value);
    is_forwarded |= f == known_field::forwarded || f == known_field::via || iequals(name, "X-Forwarded-For");
    is_conditional |= f == known_field::if_match || f == known_field::if_none_match;
    has_tokens |= iequals(name, "Dunlin-Token");
    is_retry |= iequals(name, "Dunlin-Retry");
    is_unusual |= (f == known_field::content_type && value != "application/json") || f == known_field::expect ||
                  f == known_field::content_encoding || f == known_field::content_range ||
                  f == known_field::if_unmodified_since || iequals(name, "X-HTTP-Method-Override");
    auto to = place_of_field(*this, f, name);
    return !to || !std::exchange(*to, value.empty() ? std::string_view("") : value).data();
}

std::vector<std::pair<std::string_view, std::string_view>> request::fields() const {
    std::vector<std::pair<std::string_view, std::string_view>> all;
    for (auto end = header.find("\r\n"); end != header.npos;) { // the first line is the request line
        auto begin = end + 2;
        end = header.find("\r\n", begin);
        auto line = header.substr(begin, end - begin);
        auto colon = line.find(':');
        if (colon == line.npos || end == header.npos) break;
        all.emplace_back(line.substr(0, colon), trimmed(line.substr(colon + 1)));
    }
    return all;
}

std::optional<std::string> request::field(std::string_view name) const {
    std::optional<std::string> found;
    for (auto [its_name, value] : fields())
        if (iequals(its_name, name)) found = found ? *found + ", " + std::string(value) : std::string(value);
    return found;
}

refusal unsupported(request const& q) {
    if (q.method == verb::delete_ && !q.body.empty() && q.body != "{}" && q.body != "null")
        return {400, "DELETE erases the whole object, and takes no body. To erase a part, use PATCH."};
    if (q.is_retry && q.idempotency_key.empty())
        return {400, "Dunlin-Retry needs the Idempotency-Key of the first request. Send that too."};
    if (!q.is_unusual) return {};
    for (auto [name, value] : q.fields())
        if (auto why = unsupported_field(q, name, value)) return why;
    return {};
}

} // namespace dunlin::web
