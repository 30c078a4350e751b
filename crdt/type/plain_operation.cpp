#include "plain_operation.hpp"

namespace dunlin {

namespace {
/// Each function first skips spaces.
class plain_reader {
    std::string_view rest_;

    void skip_spaces() {
        while (!rest_.empty() && (rest_[0] == ' ' || rest_[0] == '\n')) rest_.remove_prefix(1);
    }

public:
    explicit plain_reader(std::string_view text) : rest_(text) {}

    bool is_at_end() { return skip_spaces(), rest_.empty(); }
    bool is_at(char c) { return skip_spaces(), rest_.starts_with(c); }
    bool take(char c) {
        if (!is_at(c)) return false;
        rest_.remove_prefix(1);
        return true;
    }
    std::optional<std::string_view> string() {
        if (!take('"')) return std::nullopt;
        auto const is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
        std::size_t size = 0;
        while (size < rest_.size() && is_plain(rest_[size])) ++size;
        if (size == rest_.size() || rest_[size] != '"') return std::nullopt;
        auto const text = rest_.substr(0, size);
        rest_.remove_prefix(size + 1);
        return text;
    }
    std::optional<std::int64_t> integer() {
        constexpr std::size_t digits_max = 18;
        bool const is_negative = take('-');
        std::int64_t number = 0;
        std::size_t size = 0;
        for (; size < std::min(rest_.size(), digits_max) && rest_[size] >= '0' && rest_[size] <= '9'; ++size)
            number = 10 * number + (rest_[size] - '0');
        if (!size || (rest_[0] == '0' && (size > 1 || is_negative))) return std::nullopt;
        rest_.remove_prefix(size);
        return is_negative ? -number : number;
    }
    bool value(boost::json::value& into) {
        if (is_at('"')) {
            if (auto const text = string()) into = boost::json::string_view(*text);
        } else if (auto const number = integer()) {
            into = *number;
        }
        return !into.is_null();
    }
};
} // namespace

std::optional<operation> read_plain_operation(std::string_view json) {
    plain_reader in(json);
    std::string_view name, path;
    operation one;
    for (bool goes_on = in.take('{'); goes_on; goes_on = in.take(',')) {
        auto const member = in.string();
        if (!member || !in.take(':')) return std::nullopt;
        if (member == "value") {
            if (!one.argument.is_null() || !in.value(one.argument)) return std::nullopt;
            continue;
        }
        auto& text = member == "op" ? name : path;
        if ((member != "op" && member != "path") || !text.empty()) return std::nullopt;
        text = in.string().value_or("");
        if (text.empty()) return std::nullopt;
    }
    if (name.empty() || path.empty() || !in.take('}') || !in.is_at_end()) return std::nullopt;
    one.name = name;
    one.path = read_path(path);
    return one;
}

} // namespace dunlin
