// Folding: finds out which writers of a space are retired runs (net/gossip/closed_runs.hpp). Counters need to know
// this, because they merge ("fold") the sums of all retired runs of a node into one sum.
//
// The table of writers grows when objects are read. So each call of of() first checks the writers that were added.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../../crdt/type/ops_context.hpp"
#include "../../../../net/gossip/closed_runs.hpp"

namespace dunlin {

class folding {
    folded_runs runs_;
    std::uint64_t closing_ = 0;
    std::uint32_t looked_at_ = 0;

public:
    explicit folding(writers const& table) : runs_{{}, table} {}
    /// Returns the retired runs; null if no run is retired.
    folded_runs const* of(closed_runs const& closed) {
        if (closed.closing() < 2) return nullptr;
        if (std::exchange(closing_, closed.closing()) != closed.closing()) looked_at_ = 0;
        for (; looked_at_ < runs_.table.size(); ++looked_at_)
            if (closed.is_retired(runs_.table.id(looked_at_))) runs_.runs.add(looked_at_);
        return &runs_;
    }
};

} // namespace dunlin
