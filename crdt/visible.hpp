// Visible: finds where one visible character ends and the next one begins (grapheme clusters of Unicode 15.0).
//
// For example, a letter with its accent is one visible character that has two code points. So is a flag emoji.
//
// Source  Unicode Standard Annex #29, Unicode Text Segmentation, revision 41.
#pragma once
#include <cstddef>
#include <string_view>

namespace dunlin {

/// Returns the number of code points in the first visible character. `text` must begin at a character boundary.
std::size_t first_visible(std::u32string_view text);
/// True if a visible character ends between these two code points, whatever precedes them.
bool is_surely_between(char32_t before, char32_t after);

} // namespace dunlin
