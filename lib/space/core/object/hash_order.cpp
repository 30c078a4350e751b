#include "hash_order.hpp"
#include <algorithm>

namespace dunlin {

void hash_order::insert(object& o) {
    auto in = blocks_.lower_bound(o.hash);
    auto& items = in->second;
    items.insert(std::ranges::upper_bound(items, o.hash, {}, &item::hash), {o.hash, &o});
    if (items.size() >= block_max) split(in);
}

void hash_order::erase(object const& o) {
    auto in = blocks_.lower_bound(o.hash);
    auto& items = in->second;
    items.erase(std::ranges::find(items, &o, &item::of));
    if (items.size() < block_max / 4) merge_with_next(in);
}

void hash_order::clear() {
    blocks_.erase(blocks_.begin(), std::prev(blocks_.end()));
    blocks_.begin()->second.clear();
}

std::vector<object*> hash_order::all() const {
    std::vector<object*> list;
    for (auto const& [last, items] : blocks_)
        for (auto const& x : items) list.push_back(x.of);
    return list;
}

/// Moves the lower half into a new block. Objects with equal hashes stay in one block, even if it remains too large.
void hash_order::split(block_map::iterator full) {
    auto& items = full->second;
    auto middle = std::ranges::lower_bound(items, items[items.size() / 2].hash, {}, &item::hash);
    if (middle == items.begin()) return;
    block lower;
    lower.reserve(block_max); // so that merge_with_next() never allocates
    lower.assign(items.begin(), middle);
    blocks_.emplace_hint(full, std::prev(middle)->hash, std::move(lower));
    items.erase(items.begin(), middle);
}

/// Gives the objects and the range of a small block to the next block, so that the memory shrinks with the objects.
void hash_order::merge_with_next(block_map::iterator small) {
    auto next = std::next(small);
    if (next == blocks_.end() || small->second.size() + next->second.size() >= block_max) return;
    next->second.insert(next->second.begin(), small->second.begin(), small->second.end());
    blocks_.erase(small);
}

} // namespace dunlin
