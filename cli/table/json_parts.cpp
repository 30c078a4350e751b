#include "json_parts.hpp"
#include "spelling.hpp"
#include <boost/json.hpp>
#include <cstdio>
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
    bool is_in_string() const { return in_string_; }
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

json_objects::json_objects(std::istream& in) : in_(*in.rdbuf()) { in_.pubseekpos(0); }

int json_objects::take() {
    int const c = in_.sbumpc();
    ++bytes_;
    if (c == '\n' || (c == '\r' && in_.sgetc() != '\n')) ++line_;
    return c;
}

bool json_objects::next(std::string& object) {
    for (int c = take(); c != EOF; c = take()) {
        if (c == ' ' || c == '\t' || c == '\r' || c == '\n') continue;
        if (c == 0xEF && !is_in_list_ && take() == 0xBB && take() == 0xBF) continue; // files get joined
        bool const is_expected = !is_in_list_        ? c == '{' || c == '['
                                 : last_sign_ == '}' ? c == ',' || c == ']'
                                                     : c == '{' || (c == ']' && last_sign_ == '[');
        if (!is_expected) refuse(c);
        last_sign_ = c == '{' ? '}' : c;
        if (c == '{') return read_object(object), true;
        if (c == ',') continue;
        is_in_list_ = c == '[';
        at_.row = 0;
    }
    if (is_in_list_) throw bad_row(line_, "", "the file ends too early, inside a list; is it complete?");
    return false;
}

void json_objects::read_object(std::string& object) {
    constexpr std::size_t object_max = 512 << 20;
    at_ = {line_, is_in_list_ ? at_.row + 1 : 0};
    object.clear();
    json_nesting nesting;
    for (int c = '{'; object += char(c), nesting.take(char(c)), !nesting.is_outside();) {
        c = take();
        if (c == EOF) throw bad_row(at_, "", "the file ends too early; is it complete, and is this object closed?");
        if (c == '\n' && nesting.is_in_string())
            throw bad_row(line_ - 1, "", "a string is not closed; write a line end in it as \\n, and a quote as \\\"");
        if (object.size() == object_max) throw bad_row(at_, "", "the object has more than 512 MiB; is it closed?");
    }
}

void json_objects::refuse(int sign) {
    if (sign == ']' && last_sign_ == ',') throw bad_row(line_, "", "no comma may follow the last object; delete it");
    std::string text(100, char(sign));
    text.resize(1 + std::size_t(in_.sgetn(&text[1], std::ssize(text) - 1)));
    throw bad_row(line_, "",
                  std::string(is_in_list_ && last_sign_ == '}' ? "a comma or ]" : "a JSON object") +
                      " must come next, but the file has '" + text.substr(0, text.find_first_of("\r\n")) +
                      "'; correct or delete that");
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
