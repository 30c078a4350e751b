// Dots and vectors: a dot names one change; a version vector says which changes a replica has seen.
//
// A dot consists of a writer and the number of its entry. It is one 64-bit word, with 19 bits for the writer's slot and
// 44 for the number. The word 0 means no dot. The top bit is free, so that a word shifted left by one can carry a tag
// in its low bit.
//
// A vector has one number for each writer: all entries of the writer up to this number were seen. That is enough,
// because entries are applied in order and without gaps (version vector, Parker et al. 1983). A removal (dots.hpp) has
// the same form, but lists only the writers concerned.
// Size  A vector takes 8 bytes per writer. A writer can make 2^44 entries (five centuries at a thousand per second).
//
// Folder crdt/causal/: names of changes, and what a node has seen of them. Read next: dots.hpp (what a change removes),
// writer.hpp (who makes changes) and stamp.hpp (clocks).
#pragma once
#include "by_slot.hpp"
#include <algorithm>
#include <compare>
#include <cstdint>
#include <vector>

namespace dunlin {

class dot {
    std::uint64_t word_ = 0;

public:
    static constexpr std::uint64_t number_max = (std::uint64_t(1) << 44) - 1;

    constexpr dot() = default;
    constexpr dot(std::uint32_t slot, std::uint64_t number) : word_(std::uint64_t(slot) << 44 | number) {}
    constexpr std::uint32_t slot() const { return std::uint32_t(word_ >> 44); }
    constexpr std::uint64_t number() const { return word_ & number_max; }
    constexpr explicit operator bool() const { return word_ != 0; }
    constexpr auto operator<=>(dot const&) const = default;
};

class version_vector {
    by_slot<std::uint64_t> numbers_;

    void grow(std::uint32_t slot);

public:
    std::uint64_t operator[](std::uint32_t slot) const { return slot < numbers_.size() ? numbers_[slot] : 0; }
    bool covers(dot d) const { return d.number() <= (*this)[d.slot()]; }
    bool covers(version_vector const& other) const {
        for (std::uint32_t s = 0; s < other.size(); ++s)
            if (other[s] > (*this)[s]) return false;
        return true;
    }
    /// Marks all entries of the dot's writer up to this dot as seen.
    void see(dot d) { raise(d.slot(), d.number()); }
    void raise(std::uint32_t slot, std::uint64_t number) {
        if (slot >= numbers_.size()) grow(slot);
        numbers_[slot] = std::max(numbers_[slot], number);
    }
    void join(version_vector const& other) {
        for (std::uint32_t s = 0; s < other.size(); ++s)
            if (other[s]) raise(s, other[s]);
    }
    /// The number of slots in this vector. For all later slots, the entry number is 0.
    std::uint32_t size() const { return std::uint32_t(numbers_.size()); }
    bool operator==(version_vector const& other) const { return covers(other) && other.covers(*this); }
};

} // namespace dunlin
