// Closed runs: records which runs of nodes are closed. A closed run has ended, and every node has all its entries. So
// version vectors no longer need to name it.
//
// Runs are closed in rounds, which are called closings and are numbered 1, 2, 3 and so on. A closing is a list of runs,
// each with the number of its last entry. It is the same on every node. lib/space/core/members/closing.hpp describes
// how the nodes agree on it.
//
// The runs of a node have ascending numbers, so one number for each node says which runs are closed. The runs of the
// latest closing are kept separately, with their last entries, because a peer that has not heard of this closing still
// names them. The runs of all earlier closings are `retired`: every node that may still write knows that they are
// complete.
// Size     Each node takes 20 bytes, and each run of the latest closing takes 40.
// Threads  It has no rules of its own about threads.
#pragma once
#include "../wire/entry.hpp"
#include <chrono>

namespace dunlin {

class closed_runs {
public:
    /// The number of closings so far. If it is 0, no run was ever closed, and the other members are empty.
    std::uint64_t closing() const { return closing_; }
    /// mark() is a hash of all closings so far, so it is equal on nodes with equal closings. origin() is the value that
    /// mark() had after the first closing.
    std::uint64_t mark() const { return mark_; }
    std::uint64_t origin() const { return origin_; }
    /// When the latest closing was proposed, in milliseconds since 1970.
    std::chrono::milliseconds at() const { return std::chrono::milliseconds(at_ms_); }

    bool contains(writer_id const& w) const { return closing_ && (is_retired(w) || is_among(latest_, w)); }
    bool is_retired(writer_id const& w) const;
    id_vector const& latest() const { return latest_; }
    /// The last closed run of that node; 0: none.
    std::uint32_t latest_run(node_id const& n) const;

    /// Adds the next closing. `runs` are its runs with their last entries, sorted by writer.
    void close(id_vector runs, std::chrono::milliseconds at);

    void write(encoder& out) const;
    [[nodiscard]] bool read(decoder& in);

private:
    struct node_runs {
        node_id node;
        std::uint32_t greatest;
    };
    std::uint64_t closing_ = 0, mark_ = 0, origin_ = 0, at_ms_ = 0;
    std::vector<node_runs> retired_; // the last retired run of each node, sorted by node
    id_vector latest_;               // the runs of the latest closing, sorted by writer

    /// Whether `runs` has this run or a later one of its node.
    static bool is_among(id_vector const& runs, writer_id const& w);
};

} // namespace dunlin
