#include "visible.hpp"
#include "break_table.hpp"
#include <algorithm>
#include <iterator>

namespace dunlin {

namespace {
enum class break_class : std::uint8_t {
    other,
    cr,
    lf,
    control,
    extend,
    joiner,
    region, // two of these form a flag emoji
    prepend,
    spacing,
    hangul_l,
    hangul_v,
    hangul_t,
    picture,
    hangul_lv,
    hangul_lvt
};

break_class class_of(char32_t c) {
    if (c >= 0xAC00 && c <= 0xD7A3) return (c - 0xAC00) % 28 ? break_class::hangul_lvt : break_class::hangul_lv;
    auto next = std::upper_bound(std::begin(break_table), std::end(break_table), std::uint32_t(c) * 16 + 15);
    return next == std::begin(break_table) ? break_class::other : break_class(next[-1] & 15);
}

/// True if no visible character ends between a and b, by rules GB3 to GB9b of Unicode Annex #29. These rules look at
/// only two code points.
bool belong_together(break_class a, break_class b) {
    auto ends = [](break_class s) { return s == break_class::cr || s == break_class::lf || s == break_class::control; };
    if (ends(a) || ends(b)) return a == break_class::cr && b == break_class::lf;
    if (b == break_class::extend || b == break_class::joiner || b == break_class::spacing || a == break_class::prepend)
        return true;
    if (a == break_class::hangul_l)
        return b == break_class::hangul_l || b == break_class::hangul_v || b == break_class::hangul_lv ||
               b == break_class::hangul_lvt;
    if (a == break_class::hangul_lv || a == break_class::hangul_v)
        return b == break_class::hangul_v || b == break_class::hangul_t;
    return (a == break_class::hangul_lvt || a == break_class::hangul_t) && b == break_class::hangul_t;
}
} // namespace

bool is_surely_between(char32_t before, char32_t after) {
    auto a = class_of(before), b = class_of(after);
    return !belong_together(a, b) && !(a == break_class::joiner && b == break_class::picture) &&
           !(a == break_class::region && b == break_class::region);
}

std::size_t first_visible(std::u32string_view text) {
    if (text.empty()) return 0;
    auto last = class_of(text[0]);
    // is_picture is true while the text so far is a picture, followed only by characters that extend it.
    bool is_picture = last == break_class::picture;
    unsigned regions = last == break_class::region;
    std::size_t n = 1;
    for (; n < text.size(); ++n) {
        auto next = class_of(text[n]);
        bool joined = is_picture && last == break_class::joiner && next == break_class::picture;  // GB11
        bool is_flag = last == break_class::region && next == break_class::region && regions % 2; // GB12, GB13
        if (!joined && !is_flag && !belong_together(last, next)) break;
        is_picture = next == break_class::picture || (is_picture && last != break_class::joiner &&
                                                      (next == break_class::extend || next == break_class::joiner));
        regions += next == break_class::region;
        last = next;
    }
    return n;
}

} // namespace dunlin
