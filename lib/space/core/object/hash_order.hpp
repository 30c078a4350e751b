// Hash order: keeps the objects of one type that are in memory sorted by their hashes. Listings use this order, because
// it is the same on all nodes.
//
// The objects are listed in blocks. Each block is a sorted array for one range of hashes, like a leaf of a B+ tree. A
// search reads only the map of the blocks and one array. A binary tree of the objects themselves is slower, because
// most of its steps miss the CPU's cache.
// Size  About 24 bytes per object; more after many erases, until neighbouring blocks are merged.
// Cost  insert() and erase() take O(log n).
#pragma once
#include "object.hpp"
#include <map>
#include <vector>

namespace dunlin {

class hash_order {
public:
    /// A block that reaches this size is split in the middle.
    static constexpr std::size_t block_max = 128;

    /// Objects with equal hashes stay in the order in which they were inserted.
    void insert(object& o);
    /// The object must have been inserted. Does not allocate, because the destructor of a ref may evict an object.
    void erase(object const& o);
    void clear();
    /// Calls f(object) for the objects whose hash is greater than `after`, until f returns false. If `after` is
    /// negative, it begins at the first object. f must not insert or erase objects.
    template <class F> void each_after(std::int64_t after, F f) const {
        auto const least = after < 0 ? 0 : std::uint64_t(after) + 1;
        for (auto in = blocks_.lower_bound(least); in != blocks_.end(); ++in)
            for (auto [hash, o] : in->second)
                if (hash >= least && !f(*o)) return;
    }
    std::vector<object*> all() const;
    std::size_t blocks() const { return blocks_.size(); }

private:
    struct item {
        std::uint64_t hash;
        object* of;
    };
    using block = std::vector<item>;
    /// Maps the greatest hash of each range to its block. The last range ends at the greatest possible number, and its
    /// block stays when it is empty.
    using block_map = std::map<std::uint64_t, block>;
    block_map blocks_{{~std::uint64_t(0), {}}};

    void split(block_map::iterator full);
    void merge_with_next(block_map::iterator small);
};

} // namespace dunlin
