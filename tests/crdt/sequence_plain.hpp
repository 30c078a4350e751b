// A second implementation of sequences, as simple as possible. Tests use it as the specification.
#pragma once
#include "sequence_rig.hpp"

namespace sequence_rig {

/// Fugue over a plain list of code points. It has no spans, no tree and no index. Ids are (author, number of the unit).
struct plain {
    using id = std::pair<std::uint32_t, std::uint32_t>;
    struct unit {
        id name;
        // `left` is the unit behind which this unit was inserted. `right` is set only if this unit's parent in the
        // Fugue tree is its right neighbour. Otherwise the parent is `left`.
        std::optional<id> left, right;
        std::optional<id> end; // the next unit at the time of the insertion
        char32_t what;
        bool erased = false;
    };
    struct change {
        std::vector<unit> inserted;
        std::vector<id> erased;
    };
    std::uint32_t self;
    std::uint32_t next = 0;
    std::vector<unit> units{};

    std::size_t find(std::optional<id> const& x, std::size_t missing) const {
        if (!x) return missing;
        return std::size_t(std::find_if(units.begin(), units.end(), [&](unit const& u) { return u.name == *x; }) -
                           units.begin());
    }
    std::size_t behind(std::size_t position) const {
        std::size_t at = 0;
        for (; position; ++at) position -= !units[at].erased;
        return at;
    }
    void insert(std::size_t position, std::u32string const& text, change& c) {
        auto at = behind(position);
        for (auto what : text) {
            unit u{{self, next++}, {}, {}, {}, what};
            if (at > 0) u.left = units[at - 1].name;
            if (at < units.size()) u.end = units[at].name;
            if (at < units.size() && units[at].left == u.left) u.right = u.end;
            units.insert(units.begin() + std::ptrdiff_t(at++), u);
            c.inserted.push_back(u);
        }
    }
    void erase(std::size_t position, std::size_t count, change& c) {
        for (; count; --count) {
            auto& u = units[behind(position + 1) - 1];
            u.erased = true;
            c.erased.push_back(u.name);
        }
    }
    void integrate(unit const& u) {
        auto end = units.size(), left = find(u.left, ~std::size_t(0)), right = find(u.right, end);
        auto stop = find(u.end, end);
        auto to = left + 1;
        bool passing = false;
        for (auto at = to;; ++at) {
            if (!passing) to = at;
            if (at == stop) break;
            auto& o = units[at];
            auto l = find(o.left, ~std::size_t(0)), r = find(o.right, end);
            if (l + 1 < left + 1 || (l == left && r == right && u.name.first < o.name.first)) break;
            if (l == left) passing = r < right;
        }
        units.insert(units.begin() + std::ptrdiff_t(to), u);
    }
    void take(change const& c) {
        for (auto& u : c.inserted) integrate(u);
        for (auto& x : c.erased) units[find(x, 0)].erased = true;
    }
    std::string text() const {
        std::string out;
        for (auto& u : units)
            if (!u.erased) append(out, u.what);
        return out;
    }
    static void append(std::string& out, char32_t c) {
        if (c < 0x80) return out.push_back(char(c));
        if (c >= 0x10000) out += {char(0xF0 | c >> 18), char(0x80 | (c >> 12 & 63))};
        if (c >= 0x800 && c < 0x10000) out += char(0xE0 | c >> 12);
        if (c >= 0x800) out += char(0x80 | (c >> 6 & 63));
        if (c < 0x800) out += char(0xC0 | c >> 6);
        out += char(0x80 | (c & 63));
    }
};

inline std::u32string some_text(chance& c, unsigned length, bool ascii) {
    static char32_t const letters[] = U"abcdefghijklmnopäßЖ€語😀𝄞";
    std::u32string out;
    for (auto n = 1 + draw(c, length); n; --n) out += letters[draw(c, ascii ? 16 : std::size(letters) - 1)];
    return out;
}
inline std::string utf8(std::u32string const& text) {
    std::string out;
    for (auto c : text) plain::append(out, c);
    return out;
}

} // namespace sequence_rig
