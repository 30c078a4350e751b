// Difference: finds few replacements that turn one sequence into another. An assignment uses it to keep all that has
// not changed, so that the concurrent edits of others stay where they were made.
//
// The result is the shortest possible if up to 512 items differ. Otherwise the items that occur once on each side
// anchor the rest, and a stretch that would take too long is replaced as a whole.
// Cost    O(n log n)
// Source  Myers, An O(ND) Difference Algorithm and Its Variations, 1986; the anchors are those of patience diff.
#pragma once
#include <span>
#include <string_view>
#include <vector>

namespace dunlin::sequence {

/// The items from `from` to before `to` of the old sequence become those from `new_from` to before `new_to` of the new.
struct replacement {
    std::size_t from, to, new_from, new_to;
    bool operator==(replacement const&) const = default;
};

/// From left to right.
std::vector<replacement> difference(std::span<std::string_view const> before, std::span<std::string_view const> after);

/// For valid UTF-8. The positions count bytes. It compares words, so no new word is made of old letters.
std::vector<replacement> difference_of_texts(std::string_view before, std::string_view after);

} // namespace dunlin::sequence
