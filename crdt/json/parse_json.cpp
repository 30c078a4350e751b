#include "parse_json.hpp"
#include "../bytes/value.hpp"
#include "exact_number.hpp"
#include "value_from_json.hpp"
#include <algorithm>
#include <boost/json/basic_parser_impl.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/value_stack.hpp>

namespace dunlin {

namespace {
using boost::json::string_view;
using boost::system::error_code;

/// Builds the JSON value. A function returns true to let the parser continue.
struct builder {
    static constexpr std::size_t max_object_size = std::size_t(-1), max_array_size = std::size_t(-1),
                                 max_key_size = std::size_t(-1), max_string_size = std::size_t(-1);
    boost::json::value_stack made{};
    std::string digits{};    // collects the text of a number that arrives in parts
    std::size_t members = 0; // of all objects, as they are written

    bool on_document_begin(error_code&) { return true; }
    bool on_document_end(error_code&) { return true; }
    bool on_object_begin(error_code&) { return true; }
    bool on_array_begin(error_code&) { return true; }
    bool on_object_end(std::size_t n, error_code&) { return members += n, made.push_object(n), true; }
    bool on_array_end(std::size_t n, error_code&) { return made.push_array(n), true; }
    bool on_key_part(string_view s, std::size_t, error_code&) { return made.push_chars(s), true; }
    bool on_key(string_view s, std::size_t, error_code&) { return made.push_key(s), true; }
    bool on_string_part(string_view s, std::size_t, error_code&) { return made.push_chars(s), true; }
    bool on_string(string_view s, std::size_t, error_code&) { return made.push_string(s), true; }
    bool on_number_part(string_view s, error_code&) { return digits.append(s.data(), s.size()), true; }
    bool on_int64(std::int64_t n, string_view, error_code&) { return digits.clear(), made.push_int64(n), true; }
    bool on_uint64(std::uint64_t n, string_view, error_code&) { return digits.clear(), made.push_uint64(n), true; }
    bool on_double(double, string_view s, error_code& ec) {
        digits.append(s.data(), s.size());
        auto const number = exact_number(digits);
        if (number.is_null()) {
            ec = boost::json::error::not_exact;
            return false;
        }
        if (number.is_double()) made.push_double(number.get_double());
        if (number.is_int64()) made.push_int64(number.get_int64());
        if (number.is_uint64()) made.push_uint64(number.get_uint64());
        digits.clear();
        return true;
    }
    bool on_bool(bool b, error_code&) { return made.push_bool(b), true; }
    bool on_null(error_code&) { return made.push_null(), true; }
    bool on_comment_part(string_view, error_code&) { return true; }
    bool on_comment(string_view, error_code&) { return true; }
};

struct parsed_json {
    boost::json::value value;
    std::size_t read, members;
    std::string inexact; // the number that has caused not_exact
};

parsed_json parse_counting(std::string_view text, error_code& ec, boost::json::storage_ptr memory = {}) {
    boost::json::basic_parser<builder> parser{boost::json::parse_options()};
    auto& made = parser.handler().made;
    made.reset(std::move(memory));
    auto read = parser.write_some(false, text.data(), text.size(), ec);
    if (!ec && read < text.size()) ec = boost::json::error::extra_data;
    return {ec ? boost::json::value() : made.release(), read, parser.handler().members, parser.handler().digits};
}

std::size_t members_in(boost::json::value const& v) {
    std::size_t all = 0;
    if (auto o = v.if_object())
        for (auto& one : *o) all += 1 + members_in(one.value());
    if (auto a = v.if_array())
        for (auto& one : *a) all += members_in(one);
    return all;
}

/// Names the mistakes that editors and shells make. `at` is where the parser has stopped.
std::string cause_of(std::string_view text, std::size_t at, error_code ec) {
    auto rest = text.substr(at), before = text.substr(0, text.substr(0, at).find_last_not_of(" \t\r\n") + 1);
    if (text.find_first_not_of(" \t\r\n") == text.npos) return "it is empty";
    if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF") || text.substr(0, 2).find('\0') != text.npos)
        return "it is in UTF-16: save it as UTF-8";
    if (text.starts_with("\x1F\x8B")) return "it is compressed: send it as it is";
    if (!is_utf8(text)) return "it is not in UTF-8, but perhaps in Windows-1252 or Latin-1: save it as UTF-8";
    auto line = "line " + std::to_string(1 + std::count(text.begin(), text.begin() + std::ptrdiff_t(at), '\n')) + ": ";
    auto says = [&](std::string const& what) { return line + what + ", at " + short_json(string_view(rest)); };
    if (rest.starts_with('\'') || rest.starts_with("\u201C") || rest.starts_with("\u201E") ||
        rest.starts_with("\u2018"))
        return says("write strings in straight double quotes");
    if (rest.starts_with('/') || rest.starts_with('#')) return says("JSON has no comments");
    if (rest.starts_with("\u00A0")) return says("there is a no-break space");
    if (before.ends_with(',') && (rest.starts_with('}') || rest.starts_with(']')))
        return says("no comma may follow the last item");
    return rest.empty() ? line + ec.message() : says(ec.message());
}
} // namespace

boost::json::value parse_json(std::string_view text, error_code& ec) { return parse_counting(text, ec).value; }

boost::json::value read_json(std::string_view text, std::string& problem, boost::json::storage_ptr memory) {
    constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
    if (text.starts_with(byte_order_mark)) text.remove_prefix(byte_order_mark.size());
    error_code ec;
    auto found = parse_counting(text, ec, std::move(memory));
    if (ec == boost::json::error::not_exact)
        problem = "the number " + found.inexact.substr(0, 100) +
                  " is out of range or has too many digits: round it, or store it in a string";
    else if (ec)
        problem = cause_of(text, std::min(found.read, text.size()), ec);
    else if (found.members != members_in(found.value))
        problem = "an object has the same name twice: " + short_json(string_view(text));
    else
        return std::move(found.value);
    return {};
}

bool is_json(std::string_view text) {
    boost::json::parse_options how;
    how.max_depth = 1000;
    how.allow_invalid_utf8 = true;
    boost::system::error_code failed;
    boost::json::parse(text, failed, {}, how);
    return !failed;
}

} // namespace dunlin
