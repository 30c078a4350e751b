// Ring: FILE.ring has the entries that wait for a commit, so that they outlast the process. It is a mapped file that is
// not synced, so it costs a copy and no system call. A power cut may take any part of it.
//
//           in the data file        waiting for a commit       behind a barrier
//   ... ---------------------|-------------------------|---------------------|
//                           tail                      head                written
//
// A start takes the records from the tail to the head, and applies the entries that connect to what the file has. So a
// record that the file has already does no harm, and neither does a ring that ends early.
//
// A barrier stands for a queued write that the ring lacks, and that later entries depend on: a joined state, a mark of
// the node, or an entry that did not fit. The head stops there until that write is committed.
//
// While the ring is frozen, commits free nothing. It then has entries that are not in the queue of the store: after a
// start, and after the file has failed.
// Threads  The store calls it under its mutex, except for sync().
#pragma once
#include "ring_format.hpp"
#include "ring_signal.hpp"
#include "store_rows.hpp"
#include <deque>

namespace dunlin {

class ring {
public:
    /// How far the ring was when a write was queued.
    struct mark {
        std::uint64_t position = 0, barriers = 0;
        auto operator<=>(mark const&) const = default;
    };

    /// Takes over the ring beside the data file, if it has entries for that file, and passes them to the sink.
    /// Otherwise it deletes that ring.
    ring(store_options const& options, store_sink& sink);

    // ---- its file. Without one, no entry fits
    bool is_missing() const { return !file_ || file_->find() == mapped_file::place::nowhere; }
    /// `room` is the free space of the disk.
    void create(std::uint64_t room);
    bool lacks_signal() const { return signal_ && signal_->is_gone(); }
    void renew_signal();
    /// Deletes the file if the data file has all its entries.
    void remove_if_empty();
    /// For a data file that somebody has replaced: renames the ring, so that the other file does not get it.
    void set_aside();
    /// Overwrites the records that the data file has. Call sync() afterwards.
    bool clear_committed();
    bool sync(bool only_header) { return !file_ || file_->sync(ring_header_bytes + (only_header ? 0 : label_.bytes)); }
    /// The data file is about to name this run, or does so now.
    void note_run(std::uint32_t run, bool is_saved);

    // ---- entries
    /// Returns true if a start would find the entry.
    bool put(ring_record const& record);
    void add_barrier();
    mark now() const { return {written_, barrier_count_}; }
    /// All writes that were queued by then are in the data file.
    void committed(mark by);
    void set_frozen(bool is) { is_frozen_ = is; }
    bool is_frozen() const { return is_frozen_; }
    /// True if a further entry might need a commit before it is kept.
    bool is_short() const { return !file_ || !barriers_.empty() || written_ - tail_ > label_.bytes / 2; }

private:
    ring_terms const terms_; // only the constructor may call its function
    std::string const vfs_, path_;
    std::unique_ptr<mapped_file> file_;
    ring_label label_;
    std::optional<ring_signal> signal_; // only for a worker
    std::uint32_t saved_run_, run_;
    std::uint64_t tail_ = 0, head_ = 0, written_ = 0, skipped_ = 0;
    std::uint64_t next_recent_ = 0; // becomes ring_word::recent when it is a third of the ring behind the tail
    std::deque<mark> barriers_;
    std::uint64_t barrier_count_ = 0;
    bool is_frozen_ = false;
    std::string buffer_;

    bool take_over(store_sink& sink);
    void open_signal();
    bool publish();
    bool forget_history();
};

} // namespace dunlin
