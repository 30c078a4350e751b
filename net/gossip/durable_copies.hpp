// Durable copies: records which entries of a space the other nodes have reported to be on their disks. With this, a
// node can tell how many copies of an entry exist.
//
// copies() and witnesses() count only some of the other nodes: the roster decides which. They never count this node.
// State   It keeps one version vector for each node, even when the node is no longer linked.
// Threads Used only on the executor of the space.
#pragma once
#include "heads.hpp"
#include <map>

namespace dunlin {

class durable_copies {
    struct holder {
        bool counted = false;
        // Runs of our own node that the holder has on disk, but that this space did not know when they were reported.
        id_vector unknown_runs;
        version_vector durable;
    };
    heads const& known_;
    writer_id own_;
    std::size_t nodes_max_;
    std::map<node_id, holder> holders_;

    bool has_copy(node_id const& node, holder const& held, std::uint32_t slot, std::uint64_t number) const;

public:
    /// Pairs of (slot, number).
    using slot_numbers = std::vector<std::pair<std::uint32_t, std::uint64_t>>;

    /// `known` are the heads of this node, and `own` is its present writer.
    durable_copies(heads const& known, writer_id const& own, std::size_t nodes_max)
        : known_(known), own_(own), nodes_max_(nodes_max) {}

    /// Sets whether copies() and witnesses() count the node. Returns true if their results may have changed.
    bool count(node_id const& node, bool counted);
    bool is_counted(node_id const& node) const;
    /// The node says that it has these entries on disk; with `exactly`, it has no others.
    /// Returns true if copies() may now return more than before.
    bool raise(node_id const& node, id_vector const& durable, bool exactly);
    /// Like raise() with `exactly`, for a vector of slots.
    bool has_exactly(node_id const& node, version_vector const& durable);

    /// The last entry of the writer in this slot that the node has on disk.
    std::uint64_t on_disk(node_id const& node, std::uint32_t slot) const {
        auto it = holders_.find(node);
        return it == holders_.end() ? 0 : it->second.durable[slot];
    }
    /// How many counted nodes have the entry on disk.
    std::size_t copies(writer_id const& w, std::uint64_t number) const;
    /// Which these are.
    std::vector<node_id> holders(writer_id const& w, std::uint64_t number) const;
    /// The counted nodes, sorted.
    std::vector<node_id> counted() const;
    /// The counted nodes that are witnesses of the entry `number` of our present run, sorted. A witness has that entry
    /// on disk, and of each other run of our node it has at most the entries in `seen` (none, if it is not listed).
    std::vector<node_id> witnesses(std::uint64_t number, slot_numbers const& seen) const;

    /// Returns a hash of `durable`, without closed runs. Two nodes with the same entries on disk get the same hash.
    std::uint64_t digest(version_vector const& durable) const;
    /// The digest of the durable vector that the node has reported.
    std::uint64_t digest(node_id const& node) const;
};

} // namespace dunlin
