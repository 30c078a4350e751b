// Removed nodes: which entries of removed nodes a space still takes, and who may spend what these nodes could spend.
//
//   limit   The members report which entries of the node they have. The space takes only entries that one of them had.
//   close   All have reported. These entries count for ever, and no others. The rights to spend that the node still had
//           go to its heir, which uses them when it has all of these entries. If the heir is removed too, they go to
//           the heir of that node.
//
// lib/members/removals.hpp decides when these steps are taken.
// State    100 bytes for each removed node, and 16 for each of its runs.
// Threads  the executor of the space.
#pragma once
#include "../../net/gossip/heads.hpp"
#include <map>

namespace dunlin {

class removed_nodes {
public:
    void limit(node_id const& n, id_vector const& most);
    void close(node_id const& n, id_vector const& last, node_id const& heir);
    bool empty() const { return all_.empty(); }

    /// The highest entry number that this space accepts from the writer.
    std::uint64_t most_of(writer_id const& w) const;
    bool is_closed(node_id const& n) const;
    /// True if `heir` may now spend what the removed node `n` could spend. `here`: the entries that this space has.
    bool inherits(node_id const& heir, node_id const& n, heads const& here);
    /// True if this space has entries of a removed node that the other members do not take.
    bool has_surplus(node_id const& n, heads const& here) const;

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
