// File purge: removes from the file of this node all that its spaces have erased or overwritten so far. The steps are:
//
//   settle       waits until no state is being received, and the rows of dropped spaces are deleted
//   collect      frees the tombstones of counters, because they keep the keys of erased objects and elements. Those
//                of an ended run need a closing, so it requests one and tries again
//   checkpoint   writes all objects, so that the log up to now is not needed any more
//   rewrite      replaces the rows that have deltas (lib/space/row_rewriter.hpp), one space after the other
//   scrub        cuts that log, and writes the file anew without its free room (store_file::scrub)
//
// Each step may be repeated, so a purge that has failed or was interrupted begins again.
// Threads  Used only on the executor of the node. Destroying it ends it.
#pragma once
#include "node_body.hpp"

namespace dunlin {

class file_purge : public std::enable_shared_from_this<file_purge> {
public:
    /// `problem` is empty if it has worked. `remains` has one sentence for each thing that it cannot reach.
    using handler = std::function<void(std::string const& problem, std::vector<std::string> const& remains)>;

    file_purge(node_body& node, handler done, int collections_max = 8);
    void begin();

private:
    node_body& node_;
    handler done_;
    std::unique_ptr<timer> timer_;
    int collections_left_;
    std::uint64_t row_ = 0; // the log is cut up to this row
    std::vector<std::weak_ptr<space_body>> unwritten_;
    std::vector<std::string> remains_;

    template <class F> void when_all(F is_done, void (file_purge::*next)());
    void collect();
    void check_collection();
    void checkpoint();
    void await_checkpoint();
    void rewrite();
    void watch_rewrite();
    void scrub();
    void note_other_files();
};

} // namespace dunlin
