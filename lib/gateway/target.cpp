#include "target.hpp"
#include "../../crdt/bytes/digits.hpp"
#include "../../crdt/bytes/value.hpp"
#include <algorithm>
#include <cctype>
#include <charconv>

namespace dunlin::web {

namespace {
int hex(char c) {
    if (c >= '0' && c <= '9') return c - '0';
    if (c >= 'a' && c <= 'f') return c - 'a' + 10;
    if (c >= 'A' && c <= 'F') return c - 'A' + 10;
    return -1;
}
bool is_unreserved(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.' ||
           c == '_' || c == '~';
}
} // namespace

bool append_decoded(std::string_view text, bool plus_is_space, std::string& out) {
    auto const begin = out.size();
    for (std::size_t n = 0; n < text.size(); ++n) {
        char c = text[n];
        if (c == '%') {
            if (n + 2 >= text.size()) return false;
            int high = hex(text[n + 1]), low = hex(text[n + 2]);
            if (high < 0 || low < 0) return false;
            c = char(high * 16 + low);
            n += 2;
        } else if (c == '+' && plus_is_space) {
            c = ' ';
        }
        out += c;
    }
    return is_utf8(std::string_view(out).substr(begin));
}

std::string percent_encoded(std::string_view text) {
    std::string out;
    for (char c : text) {
        if (is_unreserved(c)) {
            out += c;
        } else {
            out += '%';
            for (char digit : to_hex({&c, 1})) out += char(std::toupper(digit));
        }
    }
    return out;
}

target::target(std::string_view from) : path_(from.substr(0, from.find('?'))) {
    read_path();
    if (path_.size() < from.size()) read_query(from.substr(path_.size() + 1));
}

void target::read_path() {
    if (!path_.starts_with('/')) return refuse("The path of a request begins with a slash.");
    // The segments are views into decoded_, so that string must not reallocate.
    if (path_.find('%') != path_.npos) decoded_.reserve(path_.size());
    for (std::size_t at = 1; at <= path_.size();) {
        auto end = std::min(path_.find('/', at), path_.size());
        auto segment = path_.substr(at, end - at);
        at = end + 1;
        if (segment.find('%') != segment.npos) {
            auto begin = decoded_.size();
            if (!append_decoded(segment, false, decoded_))
                return refuse("The path is not UTF-8 in percent-encoding: write a space as %20, and ü as %C3%BC.");
            segment = std::string_view(decoded_).substr(begin);
        } else if (!is_utf8(segment)) {
            return refuse("The path is not UTF-8.");
        }
        if (size_ < segments_max) segments_[size_] = segment;
        ++size_;
    }
}

void target::read_query(std::string_view query) {
    while (!query.empty()) {
        auto one = query.substr(0, query.find('&'));
        query.remove_prefix(std::min(one.size() + 1, query.size()));
        if (one.empty()) continue;
        if (parameters_.size() == parameters_max) return refuse("The query has more than 1,000 parameters.");
        auto name = one.substr(0, one.find('='));
        auto value = one.size() == name.size() ? std::string_view() : one.substr(name.size() + 1);
        auto& [to_name, to_value] = parameters_.emplace_back();
        if (!append_decoded(name, true, to_name) || !append_decoded(value, true, to_value))
            return refuse("The query is not UTF-8 in percent-encoding: write & as %26, and ü as %C3%BC.");
    }
}

std::optional<std::string> target::take(std::string_view name) {
    for (auto it = parameters_.begin(); it != parameters_.end(); ++it) {
        if (it->first != name) continue;
        auto value = std::move(it->second);
        parameters_.erase(it);
        return value;
    }
    return std::nullopt;
}

bool target::take_switch(std::string_view name) {
    auto text = take(name);
    if (!text || text == "false" || text == "False" || text == "0") return false;
    if (text->empty() || text == "true" || text == "True" || text == "1") return true;
    refuse("'" + std::string(name) + "' needs no value, or is true or false, not '" + *text + "'.");
    return false;
}

bool target::has(std::string_view name) const {
    return std::any_of(parameters_.begin(), parameters_.end(), [&](auto& p) { return p.first == name; });
}

std::optional<std::uint64_t> target::take_number(std::string_view name, std::uint64_t least, std::uint64_t most) {
    auto text = take(name);
    if (!text) return std::nullopt;
    std::uint64_t n = 0;
    auto [end, ec] = std::from_chars(text->data(), text->data() + text->size(), n);
    if (ec == std::errc() && end == text->data() + text->size() && n >= least && n <= most) return n;
    refuse("'" + std::string(name) + "' is a whole number from " + std::to_string(least) + " to " +
           std::to_string(most) + ", not '" + *text + "'.");
    return std::nullopt;
}

void target::finish(std::string_view known) {
    if (parameters_.empty()) return;
    refuse("The parameter '" + parameters_.front().first + "' is not known here, or it is there twice. " +
           (known.empty() ? "Leave it out" : "Possible: " + std::string(known)) + ".");
}

} // namespace dunlin::web
