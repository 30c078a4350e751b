// Space row: what the file has about a space as a whole: its heads, how far the state of a peer is joined, and the
// checkpoint row.
//
//   save() ─▶ heads and join_progress, in one write ─▶ answered: all that was queued before is on disk too
//   save(true): the write that ends a join ─▶ answered: from which row of the log on entries are replayed
//        └─ meanwhile the heads are not written again: the file would no longer say at which row the join has ended
//
// Threads  the executor of the space.
#pragma once
#include "../call/answers.hpp"
#include "../state/first_state.hpp"
#include "../state/join_progress.hpp"
#include "../store/store.hpp"

namespace dunlin {

class space_row {
public:
    /// `known`: the heads of the space. `when_saved` is called when entries are on disk, `too_large` when the heads
    /// do not fit into the file.
    space_row(store* file, answers const& answer, heads& known, join_progress& join, first_state const& first,
              std::function<void(version_vector const& entries)> when_saved, std::function<void()> too_large)
        : file_(file), answer_(answer), known_(known), join_(join), first_(first), when_saved_(std::move(when_saved)),
          too_large_(std::move(too_large)) {}
    /// The number of the space in the file.
    void set_space(std::uint32_t n) { space_ = n; }

    /// False: a write that ends a join is not answered yet. The heads are written after it.
    bool save(bool ends_join = false);
    /// The stored states of all objects include the log up to this row.
    void raise_checkpoint_row(std::uint64_t row);
    std::uint64_t checkpoint_row() const { return checkpoint_row_; }
    /// True if the store has refused only this write, and the file still works. The checkpoint row, and all else that
    /// relies on the write, must wait: see checkpoint_write. Call this once for each failed write.
    bool is_refused(write_result const& r);
    /// The file was opened again, with this checkpoint row. True: a write that ends a join was not answered.
    bool reopened(std::uint64_t checkpoint_row);

private:
    store* file_;
    answers const& answer_;
    heads& known_;
    join_progress& join_;
    first_state const& first_;
    std::function<void(version_vector const&)> when_saved_;
    std::function<void()> too_large_;
    std::uint32_t space_ = 0;
    std::uint64_t checkpoint_row_ = 0; // as the file says
    std::uint32_t refused_ = 0;        // how many of our writes the store has refused, as far as we know
    /// The write that ends a join. `queued_and_outdated`: the heads are written again when it is answered.
    enum class join_end : std::uint8_t { written, queued, queued_and_outdated } join_end_ = join_end::written;

    void answered(write_result const& r, version_vector const& reached, bool ends_join);
};

} // namespace dunlin
