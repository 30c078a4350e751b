#include "durable_copies.hpp"
#include <algorithm>

namespace dunlin {
namespace {

/// The size limit of holder::unknown_runs. A few are enough, because one unknown run already keeps the holder from
/// counting in witnesses(). The list is filled anew when the holder next reports all that it has on disk.
constexpr std::size_t unknown_runs_max = 64;

std::uint64_t mix(std::uint64_t x) { // splitmix64's finaliser
    x = (x ^ x >> 30) * 0xBF58476D1CE4E5B9u;
    x = (x ^ x >> 27) * 0x94D049BB133111EBu;
    return x ^ x >> 31;
}

std::uint64_t mix(writer_id const& w, std::uint64_t number) {
    std::uint64_t h = 0, part = 0;
    for (std::size_t i = 0; i < 16; ++i) {
        part = part << 8 | w.node[i];
        if (i % 8 == 7) {
            h = mix(h + part);
            part = 0;
        }
    }
    return mix(mix(h + (std::uint64_t(w.run) << 32 | w.nonce)) + number);
}

} // namespace

bool durable_copies::count(node_id const& node, bool counted) {
    if (!holders_.contains(node) && holders_.size() >= nodes_max_) return false;
    return std::exchange(holders_[node].counted, counted) != counted;
}

bool durable_copies::is_counted(node_id const& node) const {
    auto it = holders_.find(node);
    return it != holders_.end() && it->second.counted;
}

bool durable_copies::raise(node_id const& node, id_vector const& durable, bool exactly) {
    auto it = holders_.find(node);
    if (it == holders_.end()) return false;
    auto& h = it->second;
    auto before = h.durable;
    if (exactly) {
        h.durable = {};
        h.unknown_runs.clear();
    }
    for (auto& x : durable)
        if (known_.closed().contains(x.writer))
            continue;
        else if (auto slot = known_.table().find(x.writer); slot != writers::none)
            h.durable.raise(slot, x.number);
        else if (x.writer.node == own_.node && h.unknown_runs.size() < unknown_runs_max)
            h.unknown_runs.push_back(x);
    return h.counted && !before.covers(h.durable);
}

bool durable_copies::has_exactly(node_id const& node, version_vector const& durable) {
    auto it = holders_.find(node);
    if (it == holders_.end()) return false;
    auto& h = it->second;
    h.unknown_runs.clear();
    return !std::exchange(h.durable, durable).covers(durable) && h.counted;
}

bool durable_copies::has_copy(node_id const& node, holder const& held, std::uint32_t slot, std::uint64_t number) const {
    if (slot == writers::none || !held.counted || node == own_.node) return false;
    return known_.is_closed(slot) || held.durable[slot] >= number; // every node has all entries of a closed run
}

std::size_t durable_copies::copies(writer_id const& w, std::uint64_t number) const {
    auto const slot = known_.table().find(w);
    return std::size_t(
        std::ranges::count_if(holders_, [&](auto& h) { return has_copy(h.first, h.second, slot, number); }));
}

std::vector<node_id> durable_copies::holders(writer_id const& w, std::uint64_t number) const {
    auto const slot = known_.table().find(w);
    std::vector<node_id> all;
    for (auto& [node, held] : holders_)
        if (has_copy(node, held, slot, number)) all.push_back(node);
    return all;
}

std::vector<node_id> durable_copies::counted() const {
    std::vector<node_id> all;
    for (auto& [node, held] : holders_)
        if (held.counted && node != own_.node) all.push_back(node);
    return all;
}

std::vector<node_id> durable_copies::witnesses(std::uint64_t number, slot_numbers const& seen) const {
    auto& table = known_.table();
    auto self = table.find(own_);
    auto seen_of = [&](std::uint32_t slot) {
        for (auto& [s, n] : seen)
            if (s == slot) return n;
        return std::uint64_t(0);
    };
    auto all = counted();
    std::erase_if(all, [&](node_id const& node) {
        auto& held = holders_.at(node);
        bool is = held.durable[self] >= number;
        for (auto& x : held.unknown_runs) {
            if (known_.closed().contains(x.writer)) continue;
            auto slot = table.find(x.writer);
            if (slot == writers::none || x.number > seen_of(slot)) is = false;
        }
        table.each_run(own_.node, [&](std::uint32_t slot) {
            if (slot != self && held.durable[slot] > seen_of(slot) && !known_.is_closed(slot)) is = false;
        });
        return !is;
    });
    return all;
}

std::uint64_t durable_copies::digest(version_vector const& durable) const {
    std::uint64_t sum = 0;
    auto& table = known_.table();
    for (std::uint32_t s = 0; s < durable.size() && s < table.size(); ++s)
        if (durable[s] && !known_.is_closed(s)) sum += mix(table.id(s), durable[s]);
    return sum;
}

std::uint64_t durable_copies::digest(node_id const& node) const {
    auto it = holders_.find(node);
    return it == holders_.end() ? 0 : digest(it->second.durable);
}

} // namespace dunlin
