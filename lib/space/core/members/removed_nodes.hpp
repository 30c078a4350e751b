// Removed nodes: tells a space which entries of removed nodes it still accepts, and who may spend the rights that these
// nodes had in bounded counters.
//
// The space learns this in two steps for each removed node. removals.hpp decides when the steps are taken.
//
//   limit()   The members are reporting which entries of the node they have. The space accepts only reported entries.
//   close()   All members have reported. The reported entries stay valid for ever, and all others are refused. The
//             node's remaining rights go to its heir, which uses them when it has all of these entries. If the heir is
//             removed too, the rights go to the heir's own heir.
//
// State    It keeps 100 bytes for each removed node, and 16 for each of its runs.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../../net/gossip/heads.hpp"
#include <map>

namespace dunlin {

class removed_nodes {
public:
    void limit(node_id const& n, id_vector const& most);
    void close(node_id const& n, id_vector const& last, node_id const& heir);
    bool empty() const { return all_.empty(); }
    /// True if the removal of `n` has begun.
    bool has(node_id const& n) const { return all_.contains(n); }

    /// The highest entry number that this space accepts from the writer.
    std::uint64_t most_of(writer_id const& w) const;
    /// True if the removal of `n` is complete, that is, close() was called for it.
    bool is_closed(node_id const& n) const;
    /// True if `heir` may now spend what the removed node `n` could spend. `here`: the entries that this space has.
    bool inherits(node_id const& heir, node_id const& n, heads const& here);
    /// True if this space has entries of the removed node `n` that the other members refuse.
    bool has_surplus(node_id const& n, heads const& here) const;
    /// The same for any removed node.
    bool has_surplus(heads const& here) const;

private:
    struct removed {
        /// For each run of the node, identified by (run, nonce): the highest entry number that is accepted.
        std::map<std::pair<std::uint32_t, std::uint32_t>, std::uint64_t> most;
        bool closed = false;
        bool complete = false; // this space has all entries up to the numbers in `most`
        node_id heir{};
    };
    std::map<node_id, removed> all_;

    static bool is_complete(node_id const& n, removed& r, heads const& here);
};

} // namespace dunlin
