// Row filter: tells which objects certainly have no row in the file. So a new object is opened without reading the
// disk.
//
// It is a Bloom filter of all objects that have a row, or may soon have one. If may_have() returns false, the object
// has no row. It wrongly returns true for one in a hundred objects without a row. Erased rows stay in the filter until
// the file is opened again.
// Size  The filter needs 2 to 8 bytes for each object, and at most bytes_max. If there are too many objects for this
//       limit, the store reads the file for every object that is opened.
#pragma once
#include <array>
#include <cstdint>
#include <vector>

namespace dunlin {

class row_filter {
    using block = std::array<std::uint64_t, 8>; // one CPU cache line
    static constexpr std::size_t objects_a_block = 32;
    struct level {
        std::vector<block> blocks; // the size is a power of two
        std::size_t objects = 0;
    };
    std::vector<level> levels_; // each level has four times as many blocks as the previous level
    enum class state : std::uint8_t { learning, whole, given_up } state_ = state::learning;

public:
    static constexpr std::size_t bytes_max = 48 << 20; // 22 million objects

    /// `object` identifies the object, and has to be as random as a hash. Returns true if may_have() was false.
    bool add(std::uint64_t object);
    bool may_have(std::uint64_t object) const;
    /// Called when all rows of the file were added. Until then may_have() is always true.
    void now_whole() {
        if (is_learning()) state_ = state::whole;
    }
    void give_up() {
        levels_.clear();
        state_ = state::given_up;
    }
    bool is_learning() const { return state_ == state::learning; }
    std::size_t bytes() const;
};

} // namespace dunlin
