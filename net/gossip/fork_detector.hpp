// Fork detector: finds two nodes that run as the same writer, because one is a clone of the other.
//
// A fork is proved when the writer's own node sends two different hashes for one entry number. Then the writer is
// frozen: no more of its entries are applied. Hashes that other nodes send prove nothing.
// State  It keeps two numbers for each writer whose own node was linked.
#pragma once
#include "../../crdt/causal/writer.hpp"
#include <algorithm>
#include <boost/container/flat_map.hpp>
#include <map>
#include <optional>
#include <set>

namespace dunlin {

class fork_detector {
    std::set<writer_id> frozen_;
    // By the slot of a writer. same_ has an entry number for which the writer's own node sent the same hash as ours.
    // other_ has a number for which it sent a different hash.
    boost::container::small_flat_map<std::uint32_t, std::uint64_t, 4> same_;
    std::map<std::uint32_t, std::uint64_t> other_;

public:
    bool is_frozen(writer_id const& w) const { return frozen_.contains(w); }
    /// Returns false if the writer was already frozen.
    bool freeze(writer_id const& w) { return frozen_.insert(w).second; }

    /// Call it after applying an entry that came directly from the writer's own node.
    void applied(std::uint32_t slot, std::uint64_t number) { same_[slot] = number; }
    /// Call it when the writer's own node reports the same entry `number` as ours. If that node has earlier reported a
    /// different entry at or below `number`, this proves a fork, and the function returns the number of that entry.
    std::optional<std::uint64_t> has_same(std::uint32_t slot, std::uint64_t number) {
        same_[slot] = std::max(same_[slot], number);
        auto it = other_.find(slot);
        return it != other_.end() && it->second <= number ? std::optional(it->second) : std::nullopt;
    }
    /// Call it when the writer's own node reports another entry `number` than ours. Returns true if this proves a fork,
    /// because that node has earlier agreed with us up to `number` or beyond.
    bool has_other(std::uint32_t slot, std::uint64_t number) {
        auto it = same_.find(slot);
        if (it != same_.end() && number <= it->second) return true;
        other_[slot] = number;
        return false;
    }
};

} // namespace dunlin
