#include "parse_json.hpp"
#include "../bytes/value.hpp"
#include <boost/json/basic_parser_impl.hpp>
#include <boost/json/value_stack.hpp>
#include <cmath>

namespace dunlin {

namespace {
using boost::json::string_view;
using boost::system::error_code;

/// Builds the JSON value. All functions return true, which tells the parser to continue.
struct builder {
    static constexpr std::size_t max_object_size = std::size_t(-1), max_array_size = std::size_t(-1),
                                 max_key_size = std::size_t(-1), max_string_size = std::size_t(-1);
    boost::json::value_stack made{};
    std::string digits{}; // collects the text of a number that arrives in parts

    bool on_document_begin(error_code&) { return true; }
    bool on_document_end(error_code&) { return true; }
    bool on_object_begin(error_code&) { return true; }
    bool on_array_begin(error_code&) { return true; }
    bool on_object_end(std::size_t n, error_code&) { return made.push_object(n), true; }
    bool on_array_end(std::size_t n, error_code&) { return made.push_array(n), true; }
    bool on_key_part(string_view s, std::size_t, error_code&) { return made.push_chars(s), true; }
    bool on_key(string_view s, std::size_t, error_code&) { return made.push_key(s), true; }
    bool on_string_part(string_view s, std::size_t, error_code&) { return made.push_chars(s), true; }
    bool on_string(string_view s, std::size_t, error_code&) { return made.push_string(s), true; }
    bool on_number_part(string_view s, error_code&) { return digits.append(s.data(), s.size()), true; }
    bool on_int64(std::int64_t n, string_view, error_code&) { return digits.clear(), made.push_int64(n), true; }
    bool on_uint64(std::uint64_t n, string_view, error_code&) { return digits.clear(), made.push_uint64(n), true; }
    bool on_double(double near, string_view s, error_code&) {
        digits.append(s.data(), s.size());
        bool is_usual = near != 0 && std::isfinite(near);
        made.push_double(is_usual ? number_of(digits.data(), digits.data() + digits.size()) : near);
        digits.clear();
        return true;
    }
    bool on_bool(bool b, error_code&) { return made.push_bool(b), true; }
    bool on_null(error_code&) { return made.push_null(), true; }
    bool on_comment_part(string_view, error_code&) { return true; }
    bool on_comment(string_view, error_code&) { return true; }
};
} // namespace

boost::json::value parse_json(std::string_view text, error_code& ec) {
    boost::json::basic_parser<builder> parser{boost::json::parse_options()};
    auto& made = parser.handler().made;
    made.reset();
    auto read = parser.write_some(false, text.data(), text.size(), ec);
    if (!ec && read < text.size()) ec = boost::json::error::extra_data;
    return ec ? boost::json::value() : made.release();
}

} // namespace dunlin
