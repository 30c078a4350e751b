// Id index: finds the leaf of a sequence's tree that contains a unit.
//
// Each author has pages of 1,024 ids, and a page consists of blocks of 16 ids. A block names either one leaf for all
// its ids, or a leaf for each id.
//
// A look-up is a few array reads, whatever the size. Consecutive ids are mostly in one leaf, so a block is mostly a
// single number. For an id that does not exist, or no longer exists, the result has no meaning.
// Size    It takes 0.3 bytes per id for typed text, and 4.3 bytes per id for insertions at random places.
#pragma once
#include "unit.hpp"
#include <array>
#include <memory>
#include <vector>

namespace dunlin::sequence {

class id_index {
    static constexpr std::uint32_t block = 16, blocks = 64, page_ids = block * blocks, split = std::uint32_t(1) << 31;
    using page = std::array<std::uint32_t, blocks>; // each block: a leaf number, or `split` plus an index in mixed_

    std::vector<std::vector<std::unique_ptr<page>>> authors_;
    std::vector<std::array<std::uint32_t, block>> mixed_;
    std::vector<std::uint32_t> unused_; // free indices in mixed_

    page& page_of(std::uint32_t author, std::uint32_t n, std::uint32_t leaf);
    void set_some(std::uint32_t& entry, std::uint32_t from, std::uint32_t to, std::uint32_t leaf);

public:
    static constexpr std::uint32_t none = split - 1;

    /// The leaf that was last set for this unit. If the unit does not exist, the result is `none` or an arbitrary leaf.
    std::uint32_t find(unit_id id) const {
        if (id.author >= authors_.size() || id.n / page_ids >= authors_[id.author].size()) return none;
        auto& p = authors_[id.author][id.n / page_ids];
        if (!p) return none;
        auto entry = (*p)[id.n % page_ids / block];
        return entry & split ? mixed_[entry & ~split][id.n % block] : entry;
    }
    void set(unit_id first, std::uint32_t units, std::uint32_t leaf);
    std::size_t heap_bytes() const;
};

} // namespace dunlin::sequence
