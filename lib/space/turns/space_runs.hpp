// Space runs: applies what the cluster has decided about runs and nodes. It closes runs in the heads, and knows the
// nodes that were removed. If a decision ends this run itself, it shuts the space out.
//
// The decisions are made elsewhere: closings by lib/space/features/run_closer.hpp, removals by
// lib/node/membership/departures.hpp.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/members/removed_nodes.hpp"
#include "space_turns.hpp"

namespace dunlin {

class space_runs {
public:
    space_runs(space_context& context, space_log& log, gossip_runner& gossip, space_turns& turns)
        : context_(context), log_(log), gossip_(gossip), turns_(turns) {}

    removed_nodes& removed() { return removed_; }
    removed_nodes const& removed() const { return removed_; }

    /// Adopts a set of closed runs, if it is newer. It comes from a closing, or from a peer's state.
    void close(closed_runs const& then);
    /// Shuts the space out and returns true if close() would do so, but adopts nothing. Call it before a peer's state
    /// is joined. A state counts as having all entries of closed runs, so the join would erase what only we have.
    [[nodiscard]] bool shut_out_if_ended_by(closed_runs const& then);
    /// Called if the other nodes have closed this run while it was still running. Either its run number is too small,
    /// because the clock was behind, or the node was away for too long. The node must restart, which makes a new
    /// writer. `has_entries`: this node has entries that the closing left out, so its file cannot be used any more.
    void own_run_is_closed(closed_runs const& by, bool has_entries);
    /// Called if this copy of the space conflicts with the runs that the other nodes have closed. The space is shut
    /// out.
    void outdated();
    /// Makes all further changes and waits fail with `why`.
    void shut_out(boost::system::error_code why);

private:
    space_context& context_;
    space_log& log_;
    gossip_runner& gossip_;
    space_turns& turns_;
    removed_nodes removed_;

    bool has_more_than(closed_runs const& then) const;
};

} // namespace dunlin
