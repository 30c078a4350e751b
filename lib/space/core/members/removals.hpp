// Removals: records which nodes were removed from the cluster for good, and says what is left to do for each of them.
//
// The removal of a node X has four stages:
//
//   removed   The record of the removal is written. No node links to X, counts it, or asks it for anything.
//   known     Every node of the roster has written that it knows the record. So no node gets more entries from X.
//   told      Every node has reported which entries of X it has on disk. After its report, a node accepts only those
//             entries of X that some node has reported.
//   ended     The heir of X has all reported entries and has written their list. These entries stay valid for ever, and
//             all others are refused. So only the heir can spend what X could spend (removed_nodes.hpp).
//
// If a node is away, the later stages wait for it. If the heir is
// itself removed before it has ended a removal, its own heir ends it. All records are ordinary objects in the space of
// the roster (roster.hpp).
//
// A list of entries of X is called holdings. For each space, it has the last entry number of each run of X. Its bytes,
// in the notation of crdt/bytes/codec.hpp, are:
//
//   holdings := u n, n x {bytes space, u m, m x {u run, u nonce, u number}}
//
// A node's answer is the byte `k` (known), or the byte `t` (told) followed by its holdings. The heir's final list
// consists of holdings only.
//
// State    It keeps about 300 bytes for each removed node, and 12 for each of its runs, for ever.
// Threads  It does no I/O and needs no executor.
#pragma once
#include "../../../../net/wire/entry.hpp"
#include <map>
#include <optional>
#include <set>

namespace dunlin {

/// The entries of one node that another node holds: for each space, the last number of each run of the node.
using node_holdings = std::map<std::string, id_vector>;

class removals {
public:
    struct record {
        node_id heir{};
        std::map<node_id, std::string> answers, ends;
        bool has_estate = false;
    };
    enum class step { none, know, tell, end };

    void read(node_id const& n, record r) { all_[n] = std::move(r); }
    bool empty() const { return all_.empty(); }
    bool contains(node_id const& n) const { return all_.contains(n); }
    std::size_t size() const { return all_.size(); }
    std::vector<node_id> all() const;
    /// The heir that completed the removal of `n`, and so owns its spending rights. Nothing if the removal is not
    /// complete.
    std::optional<node_id> ended_by(node_id const& n) const;
    /// What the node `self` must write for the removal of `n` now. `roster`: all nodes that are not removed.
    step next(node_id const& n, node_id const& self, std::set<node_id> const& roster) const;
    /// The nodes of the roster for which the removal of `n` waits.
    std::vector<node_id> missing(node_id const& n, std::set<node_id> const& roster) const;
    /// True if the node `by` has reported which entries of the removed node `n` it has. From then on, `by` accepts only
    /// those entries of `n` that some node has reported (has_been_told()).
    bool has_told(node_id const& n, node_id const& by) const;
    node_holdings has_been_told(node_id const& n) const;
    /// The final list of the entries of `n` that stay valid; all others are refused. Empty until the removal is
    /// complete.
    node_holdings end(node_id const& n) const;

    static constexpr char const *known = "k", *told = "t";
    static std::string write(node_holdings const& h);
    /// Decodes the output of write(). Leaves out damaged parts.
    static node_holdings read_holdings(node_id const& n, bytes_view bytes);

private:
    std::map<node_id, record> all_;

    std::optional<node_id> present_heir(node_id n) const;
};

/// Merges `more` into `to`, keeping the higher entry number for each run.
void join(node_holdings& to, node_holdings const& more);
bool covers(node_holdings const& all, node_holdings const& some);

} // namespace dunlin
