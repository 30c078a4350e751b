// Units: the items of which a sequence consists, their ids, and how their content is kept.
//
// A unit is one code point of a text, or one element of a list. Its id (unit_id) never changes. The id is a pair
// (author, n), and names the n-th unit that this author has inserted.
//
// A span describes adjacent units whose ids follow each other, and which are all shown, all erased or all obsolete. It
// takes 12 bytes.
//
// The content of a leaf consists of pieces: bytes of UTF-8 for code_points, one cell per element for lists (cell.hpp).
// Only units that are shown have content.
#pragma once
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <functional>

namespace dunlin::sequence {

struct unit_id {
    std::uint32_t author, n;
    bool operator==(unit_id const&) const = default;
};
struct id_hash {
    std::size_t operator()(unit_id x) const noexcept {
        return std::hash<std::uint64_t>()(std::uint64_t(x.author) << 32 | x.n);
    }
};
/// Stands for both ends of a sequence: the left neighbour of the first unit, and the right neighbour of the last.
constexpr unit_id edge{~std::uint32_t(0), 0};

/// `obsolete` is treated like `erased`. It comes from states of release 0.2 (freed.hpp).
enum class state : std::uint32_t { shown, erased, obsolete };

struct span {
    static constexpr std::uint32_t authors_max = std::uint32_t(1) << 29;
    static constexpr std::uint32_t state_mask = 3, leaning = 4;

    std::uint32_t n, length, word; // `word` packs the author, the bit `leaning` and the state

    span() = default;
    span(unit_id first, std::uint32_t units, state s, bool leans)
        : n(first.n), length(units), word(first.author << 3 | leans * leaning | std::uint32_t(s)) {}
    std::uint32_t author() const { return word >> 3; }
    sequence::state state() const { return sequence::state(word & state_mask); }
    bool is_shown() const { return (word & state_mask) == 0; }
    std::uint32_t shown() const { return is_shown() ? length : 0; }
    unit_id at(std::uint32_t offset) const { return {author(), n + offset}; }
    bool has(unit_id id) const { return id.author == author() && id.n - n < length; }
    bool continues(span const& next) const { return (word | leaning) == (next.word | leaning) && n + length == next.n; }
    /// True if the span's first unit was inserted directly behind the unit that is now before it. For the other units
    /// of a span, this is always true.
    bool leans() const { return word & leaning; }
    void leans(bool it_does) { word = (word & ~leaning) | it_does * leaning; }

    span part(std::uint32_t from, std::uint32_t units) const {
        auto s = *this;
        s.n += from;
        s.length = units;
        if (from) s.leans(true);
        return s;
    }
    span in(sequence::state other) const {
        auto s = *this;
        s.word = (s.word & ~state_mask) | std::uint32_t(other);
        return s;
    }
};
static_assert(sizeof(span) == 12);

/// An amount of shown content. Its length is units + bytes in UTF-8, and units + wide in UTF-16.
struct extent {
    std::uint32_t units = 0;
    std::uint32_t bytes = 0; // UTF-8 bytes, not counting the first byte of each unit
    std::uint32_t wide = 0;  // units that take two places in UTF-16

    extent& operator+=(extent const& x) {
        units += x.units;
        // The branch is for speed. Without it the compiler merges the three additions into one wide addition, which has
        // to wait for earlier writes to single members.
        if (x.bytes | x.wide) [[unlikely]] {
            bytes += x.bytes;
            wide += x.wide;
        }
        return *this;
    }
    extent& operator-=(extent const& x) {
        units -= x.units;
        if (x.bytes | x.wide) [[unlikely]] {
            bytes -= x.bytes;
            wide -= x.wide;
        }
        return *this;
    }
    bool operator==(extent const&) const = default;
    std::uint32_t utf8() const { return units + bytes; }
    std::uint32_t utf16() const { return units + wide; }
};

/// Text: valid UTF-8, counted in code points.
struct code_points {
    using piece = char;
    static constexpr std::uint32_t leaf_pieces = 4096;

    /// The content is usually one typed letter, so that case is inlined.
    [[gnu::always_inline]] static extent measure(char const* from, std::uint32_t bytes) {
        if (bytes == 1) return {1, 0, 0};
        return measure_all(from, bytes);
    }
    /// The number of bytes in the first `units` code points.
    static std::uint32_t pieces(char const* from, std::uint32_t bytes, std::uint32_t units) {
        std::uint32_t at = 0;
        for (; at + 8 <= bytes; at += 8) {
            std::uint64_t word;
            std::memcpy(&word, from + at, 8);
            auto here = word & high ? starts(word) : 8;
            if (here > units) break;
            units -= here;
        }
        for (; at < bytes; ++at)
            if ((std::uint8_t(from[at]) & 0xC0) != 0x80 && units-- == 0) break;
        return at;
    }
    /// The number of bytes in exactly `units` code points. Other bytes may follow them. 0 if there are fewer code
    /// points.
    static std::uint32_t exact(char const* from, std::uint32_t bytes, std::uint32_t units) {
        auto last = pieces(from, bytes, units - 1);
        if (last == bytes) return 0;
        auto b = std::uint8_t(from[last]);
        auto end = last + (b < 0xC0 ? 1 : b < 0xE0 ? 2 : b < 0xF0 ? 3 : 4);
        return end <= bytes ? end : 0;
    }
    /// The length of the longest prefix that has at most `most` bytes and does not split a code point.
    static std::uint32_t cut(char const* from, std::uint32_t bytes, std::uint32_t most) {
        if (bytes <= most) return bytes;
        while ((std::uint8_t(from[most]) & 0xC0) == 0x80) --most;
        return most;
    }
    /// How many of the bytes go into a delta that has `room` bytes left. Always at least one whole unit.
    static std::uint32_t fitting(char const* from, std::uint32_t bytes, std::size_t room) {
        return bytes <= room ? bytes : cut(from, bytes, std::uint32_t(room) + 3);
    }
    /// `keep` is called after pieces are copied into a buffer, and `free` before they are removed from it. Only cells
    /// need this, because they own memory.
    static void keep(char*, std::uint32_t) {}
    static void free(char const*, std::uint32_t) {}
    static std::size_t heap_bytes(char const*, std::uint32_t) { return 0; }

private:
    static constexpr std::uint64_t high = 0x8080808080808080u;
    static extent measure_all(char const* from, std::uint32_t bytes) {
        std::uint32_t units = 0, wide = 0, at = 0;
        for (; at + 8 <= bytes; at += 8) {
            std::uint64_t word;
            std::memcpy(&word, from + at, 8);
            if ((word & high) == 0) {
                units += 8;
                continue;
            }
            units += starts(word);
            wide += std::uint32_t(std::popcount(word & word << 1 & word << 2 & word << 3 & high));
        }
        for (; at < bytes; ++at) {
            auto b = std::uint8_t(from[at]);
            units += (b & 0xC0) != 0x80;
            wide += b >= 0xF0;
        }
        return {units, bytes - units, wide};
    }
    static std::uint32_t starts(std::uint64_t word) {
        return 8 - std::uint32_t(std::popcount(word & ~(word << 1) & high));
    }
};

} // namespace dunlin::sequence
