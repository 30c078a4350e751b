#include "json_parts.hpp"
#include "spelling.hpp"
#include <boost/json.hpp>
#include <utility>

namespace cli {

namespace {
/// Follows the strings and brackets of JSON.
class json_nesting {
public:
    void take(char c) {
        if (std::exchange(is_escaped_, false)) return;
        is_escaped_ = in_string_ && c == '\\';
        if (c == '"') in_string_ = !in_string_;
        if (!in_string_) depth_ += int(c == '{' || c == '[') - int(c == '}' || c == ']');
    }
    bool is_outside() const { return !in_string_ && !depth_; }

private:
    std::int64_t depth_ = 0;
    bool in_string_ = false, is_escaped_ = false;
};

std::string_view cut_json_before(char sign, std::string_view& rest) {
    std::size_t size = 0;
    for (json_nesting at; size < rest.size() && !(at.is_outside() && rest[size] == sign); ++size) at.take(rest[size]);
    return trimmed(std::exchange(rest, rest.substr(std::min(size + 1, rest.size()))).substr(0, size));
}
} // namespace

void each_json_object(std::istream& in, std::function<void(std::string const&)> const& take) {
    constexpr std::size_t object_max = 512 << 20;
    std::string object;
    json_nesting at;
    bool is_in_list = false;
    for (std::istreambuf_iterator<char> it(in), end; it != end; ++it) {
        char const c = *it;
        if (!object.empty() || c == '{') {
            object += c;
            at.take(c);
            if (object.size() > object_max) throw std::runtime_error("an object has more than 512 MiB");
            if (at.is_outside()) take(std::exchange(object, {}));
        } else if (c == (is_in_list ? ']' : '[')) {
            is_in_list = !is_in_list;
        } else if (std::string_view(", \t\r\n\xEF\xBB\xBF").find(c) == std::string_view::npos) {
            throw std::runtime_error(
                "the file has other text between its objects; let dumpdata write it with --output");
        }
    }
    if (is_in_list || !object.empty()) throw std::runtime_error("the file ends too early; is it complete?");
}

std::vector<std::pair<std::string, std::string_view>> json_members(std::string_view object) {
    if (!object.starts_with('{') || !object.ends_with('}')) throw bad_cell(object, "is no JSON object");
    std::vector<std::pair<std::string, std::string_view>> all;
    for (auto rest = trimmed(object.substr(1, object.size() - 2)); !rest.empty();) {
        auto name = json_string(cut_json_before(':', rest));
        all.emplace_back(std::move(name), cut_json_before(',', rest));
    }
    return all;
}

std::string json_string(std::string_view text) {
    boost::system::error_code failed;
    auto const value = boost::json::parse(text, failed);
    if (!value.is_string()) throw bad_cell(text, "is no JSON string in UTF-8");
    return std::string(value.get_string());
}

} // namespace cli
