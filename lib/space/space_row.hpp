// Space row: writes the data that the file stores about a space as a whole. These are its heads, the progress of a join
// (join_progress.hpp), and the checkpoint row.
//
// save() writes the heads and the join progress together. When the store answers this write, all earlier writes are on
// disk too.
//
// save(true) records that the join of a peer's state has ended. The store's answer names the last log row before that
// write. A start replays only later rows. Until this answer comes, the heads are not written again, because the new
// write would replace the stored row number, and this class does not know that number yet.
// Threads  Used only on the executor of the space.
#pragma once
#include "../call/answers.hpp"
#include "../state/join_progress.hpp"
#include "../store/store.hpp"

namespace dunlin {

/// What space_row needs from its space.
class space_row_host {
public:
    /// True if the file cannot be used until it is open again.
    virtual bool has_lost_file() const = 0;
    /// Encoded heads that cover all entries in the rows of a partly received state (first_state.hpp). Empty if the
    /// space has no such rows.
    virtual std::string reach_of_hidden_rows() = 0;
    /// Called when these entries are on disk.
    virtual void entries_are_saved(version_vector const& entries) = 0;
    /// Called when the heads do not fit into the file.
    virtual void heads_are_too_large() = 0;

protected:
    ~space_row_host() = default;
};

class space_row {
public:
    /// `known`: the heads of the space.
    space_row(space_row_host& host, store* file, answers const& answer, heads& known, join_progress& join)
        : host_(host), file_(file), answer_(answer), known_(known), join_(join) {}
    /// Sets the number that the space has in the file.
    void set_space(std::uint32_t n) { space_ = n; }

    /// Writes the heads and the join progress. Returns false if they are written later: when a write that ends a join
    /// is answered, or when the failed file can be used again.
    bool save(bool ends_join = false);
    /// Records that the stored states of all objects include the log up to this row.
    void raise_checkpoint_row(std::uint64_t row);
    std::uint64_t checkpoint_row() const { return checkpoint_row_; }
    /// True if the store has refused only this write, and the file still works. Call it once for each failed write,
    /// because it counts the refusals. The store ignores raise_checkpoint_row() while this count differs from its own.
    bool is_refused(write_result const& r);
    /// Called when the file was opened again, with its checkpoint row. Returns true if a write that ends a join was
    /// never answered.
    bool reopened(std::uint64_t checkpoint_row);

private:
    space_row_host& host_;
    store* file_;
    answers const& answer_;
    heads& known_;
    join_progress& join_;
    std::uint32_t space_ = 0;
    std::uint64_t checkpoint_row_ = 0; // as stored in the file
    std::uint32_t refused_ = 0;        // how many of our writes the store has refused, as far as we know
    /// Status of the write that ends a join. `queued_and_outdated`: the heads must be written again after its answer.
    enum class join_end : std::uint8_t { written, queued, queued_and_outdated } join_end_ = join_end::written;

    void answered(write_result const& r, version_vector const& reached, bool ends_join);
};

} // namespace dunlin
