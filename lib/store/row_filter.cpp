#include "row_filter.hpp"

namespace dunlin {

namespace {
/// Calls f(word, bit) for eight bits of the block, until f returns false.
template <class F> bool each_bit(std::uint64_t mixed, F f) {
    for (std::size_t word = 0; word < 8; ++word, mixed >>= 6)
        if (!f(word, std::uint64_t(1) << (mixed & 63))) return false;
    return true;
}
std::uint64_t mix(std::uint64_t hash) { return hash * 0x9E3779B97F4A7C15u >> 16; }
std::size_t block_of(std::uint64_t hash, std::size_t blocks) {
    return std::size_t(hash * 0xD6E8FEB86659FD93u >> 32) & (blocks - 1);
}

template <class Levels> bool is_in(Levels const& levels, std::uint64_t hash) {
    auto bits = mix(hash);
    for (auto& l : levels) {
        auto& b = l.blocks[block_of(hash, l.blocks.size())];
        if (each_bit(bits, [&](std::size_t word, std::uint64_t bit) { return (b[word] & bit) != 0; })) return true;
    }
    return false;
}
} // namespace

bool row_filter::may_have(std::uint64_t object) const { return state_ != state::whole || is_in(levels_, object); }

bool row_filter::add(std::uint64_t object) {
    // Every save of an object calls add(), so the object is often in the filter already.
    if (state_ == state::given_up || is_in(levels_, object)) return false;
    if (levels_.empty() || levels_.back().objects >= levels_.back().blocks.size() * objects_a_block) {
        auto blocks = levels_.empty() ? 32 : levels_.back().blocks.size() * 4;
        if (bytes() + blocks * sizeof(block) > bytes_max) return give_up(), false;
        levels_.push_back({std::vector<block>(blocks), 0});
    }
    auto& l = levels_.back();
    auto& b = l.blocks[block_of(object, l.blocks.size())];
    ++l.objects;
    each_bit(mix(object), [&](std::size_t word, std::uint64_t bit) {
        b[word] |= bit;
        return true;
    });
    return state_ == state::whole;
}

std::size_t row_filter::bytes() const {
    std::size_t n = 0;
    for (auto& l : levels_) n += l.blocks.size() * sizeof(block);
    return n;
}

} // namespace dunlin
