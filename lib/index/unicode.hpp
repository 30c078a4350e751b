// Unicode: folds the case of a text, and splits it into words. Bytes that are no UTF-8 stay, and are part of a word.
#pragma once
#include <string>
#include <string_view>
#include <vector>

namespace dunlin {

char const* unicode_version();
/// Full case folding, so "Straße" and "STRASSE" become equal. Accents stay.
std::string folded_case(std::string_view text);
/// The different runs of letters and digits: folded, cut to 64 bytes, and sorted. Chinese and Japanese have no spaces,
/// so each ideograph and each hiragana is a word. A mark belongs to the character before it (UAX #29, WB4).
std::vector<std::string> words_in(std::string_view text);

} // namespace dunlin
