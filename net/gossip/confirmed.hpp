// Confirmed: records which entries of a space each peer has confirmed to have, in memory or on disk. With this, a node
// can tell how far a peer is behind, even after their link has ended.
//
// An entry that was only sent to a peer does not count. A peer confirms entries of this node as soon as they are on its
// disk. About once a second it confirms all other entries, including those that it keeps only in memory.
// State   It keeps one version vector for each node that was linked in this run, for at most `nodes_max` nodes.
// Threads Used only on the executor of the space.
#pragma once
#include "heads.hpp"
#include <algorithm>
#include <map>

namespace dunlin {

class confirmed {
public:
    struct peer {
        version_vector has;
        std::uint64_t oldest_missing = 0; // stamp of the first entry that the peer lacks; 0: to be looked up
        /// Orders the peers by their latest reports. If there are too many, the one with the lowest value is dropped.
        std::uint64_t heard = 0;
    };

    explicit confirmed(std::size_t nodes_max) : nodes_max_(nodes_max) {}

    /// Records that the peer has the entries in `has`. If `exactly` is true, it has no others.
    void hear(node_id const& node, version_vector const& has, bool exactly = false) {
        auto& p = of(node);
        if (exactly) p.has = {};
        p.has.join(has);
    }
    void hear(node_id const& node, id_vector const& has, writers const& table) {
        auto& p = of(node);
        for (auto& x : has)
            if (auto slot = table.find(x.writer); slot != writers::none) p.has.raise(slot, x.number);
    }
    std::map<node_id, peer>& peers() { return peers_; }

private:
    std::size_t nodes_max_;
    std::uint64_t heard_ = 0;
    std::map<node_id, peer> peers_;

    peer& of(node_id const& node) {
        auto by_age = [](auto& a, auto& b) { return a.second.heard < b.second.heard; };
        if (peers_.size() >= nodes_max_ && !peers_.contains(node))
            peers_.erase(std::min_element(peers_.begin(), peers_.end(), by_age));
        auto& p = peers_[node];
        p.oldest_missing = 0;
        p.heard = ++heard_;
        return p;
    }
};

} // namespace dunlin
