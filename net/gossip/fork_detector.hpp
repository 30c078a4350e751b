// Fork detector: finds two nodes that run as the same writer, because one is a clone of the other.
//
// A fork is proved when the writer's own node sends two different hashes for one entry number. Then the writer is
// frozen: no more of its entries are applied. Hashes that other nodes send prove nothing.
// State  It keeps two numbers for each writer whose own node was linked.
#pragma once
#include "../../crdt/causal/writer.hpp"
#include <algorithm>
#include <map>
#include <optional>
#include <set>

namespace dunlin {

class fork_detector {
    std::set<writer_id> frozen_;
    // For each writer's slot, an entry number at which the writer's own node agreed with us, and one where it did not.
    std::map<std::uint32_t, std::uint64_t> same_, other_;

public:
    bool is_frozen(writer_id const& w) const { return frozen_.contains(w); }
    /// Returns false if the writer was already frozen.
    bool freeze(writer_id const& w) { return frozen_.insert(w).second; }

    /// An entry that the writer's own node has sent was applied.
    void applied(std::uint32_t slot, std::uint64_t number) { same_[slot] = number; }
    /// The writer's own node has the same entry as this node. If this proves a fork, returns the number of the entry.
    std::optional<std::uint64_t> has_same(std::uint32_t slot, std::uint64_t number) {
        same_[slot] = std::max(same_[slot], number);
        auto it = other_.find(slot);
        return it != other_.end() && it->second <= number ? std::optional(it->second) : std::nullopt;
    }
    /// The writer's own node and this node have different entries with that number. Returns true if this proves a fork.
    bool has_other(std::uint32_t slot, std::uint64_t number) {
        auto it = same_.find(slot);
        if (it != same_.end() && number <= it->second) return true;
        other_[slot] = number;
        return false;
    }
};

} // namespace dunlin
