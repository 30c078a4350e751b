#include "unicode.hpp"
#include "unicode_tables.hpp"
#include <algorithm>
#include <boost/nowide/utf/utf.hpp>
#include <cstdint>
#include <iterator>

namespace dunlin {

namespace {
using utf8_coding = boost::nowide::utf::utf_traits<char>;
constexpr auto first_column = [](auto const& row) { return row[0]; };

/// Calls f(character, its bytes). A bad byte counts as a letter that has no other case.
template <class F> void each_character(std::string_view text, F f) {
    while (!text.empty()) {
        auto const* end = text.data();
        auto const code = utf8_coding::decode(end, text.data() + text.size());
        bool const is_valid = boost::nowide::utf::is_valid_codepoint(code);
        auto const bytes = text.substr(0, is_valid ? std::size_t(end - text.data()) : 1);
        f(is_valid ? char32_t(code) : U'a', bytes);
        text.remove_prefix(bytes.size());
    }
}

void append_folded(char32_t code, std::string_view bytes, std::string& to) {
    if (code < 0x80) return to.push_back(code >= 'A' && code <= 'Z' ? char(code | 0x20) : bytes[0]);
    auto const* const row = std::ranges::lower_bound(unicode_tables::folds, code, {}, first_column);
    if (row == std::end(unicode_tables::folds) || (*row)[0] != code) return void(to += bytes);
    for (auto const one : {(*row)[1], (*row)[2], (*row)[3]})
        if (one) utf8_coding::encode(one, std::back_inserter(to));
}

enum class word_part : std::uint8_t {
    none,
    letter, // or a digit
    whole,
    mark,
    unseen // such as a soft hyphen or a variation selector. Nobody types it into a search, so it is left out
};

word_part word_part_of(char32_t code) {
    if (code >= 'a' && code <= 'z') return word_part::letter;
    return word_part(std::ranges::upper_bound(unicode_tables::word_classes, code, {}, first_column)[-1][1]);
}
} // namespace

char const* unicode_version() { return unicode_tables::version; }

std::string folded_case(std::string_view text) {
    std::string out;
    out.reserve(text.size());
    each_character(text, [&](char32_t code, std::string_view bytes) { append_folded(code, bytes, out); });
    return out;
}

std::vector<std::string> words_in(std::string_view text) {
    constexpr std::size_t word_bytes_max = 64;
    std::vector<std::string> all;
    auto base = word_part::none; // the last character that is no mark
    each_character(text, [&](char32_t code, std::string_view bytes) {
        auto const is = word_part_of(code);
        if (is == word_part::unseen) return;
        if (is == word_part::whole || (is == word_part::letter && base != is)) all.emplace_back();
        if (is != word_part::mark) base = is;
        if (base != word_part::none) append_folded(code, bytes, all.back());
    });
    for (auto& word : all) word.resize(std::min(word.size(), word_bytes_max));
    std::ranges::sort(all);
    all.erase(std::unique(all.begin(), all.end()), all.end());
    return all;
}

} // namespace dunlin
