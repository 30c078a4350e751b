// Space log: knows which entries a space has, and which of them are on disk. It writes the entries, the heads and
// the checkpoint row to the file.
//
// The log is the write-ahead log of the objects. A start replays the log rows above the checkpoint row.
//
// save_heads() writes the heads and the join progress together. When the store answers, all earlier writes are on disk
// too. The write that ends the join of a peer's state is special: its answer names the last log row before it, and a
// start replays only later rows. Until that answer comes, the heads are not written again, because the new write would
// replace the stored row number.
// Threads  Used only on the executor of the space.
//
// Folder lib/space/log/: the entries that a space has. Read next: lib/space/core/entries/entry_log.hpp (positions and
// rows).
#pragma once
#include "../context/space_file.hpp"
#include "../context/space_types.hpp"
#include "../core/entries/entry_log.hpp"
#include "../core/entries/new_dependencies.hpp"
#include "stamp_clock.hpp"

namespace dunlin {

class space_log {
public:
    /// `on_commit` is called when more entries are on disk, once for each commit of the store.
    space_log(space_context& context, space_file& file, object_codec const& codec, std::function<void()> on_commit);

    /// The heads of all applied entries.
    heads& known() { return known_; }
    heads const& known() const { return known_; }
    entry_log& entries() { return entries_; }
    entry_log const& entries() const { return entries_; }
    /// The position that the next entry will get.
    std::uint64_t position() const { return entries_.next_position(); }
    /// The next entry of this run takes its stamp and its dependencies from these two.
    stamp_clock& stamps() { return stamps_; }
    new_dependencies& dependencies() { return dependencies_; }

    // ---- adding
    struct appended {
        std::uint64_t position;
        bool is_kept; // it outlasts the process. Otherwise it needs a commit for that
    };
    /// Adds an entry that the heads have just taken, puts it into the ring, and queues it for the file. `is_held`:
    /// peers may get it only when it is on disk.
    appended append(entry const& e, std::uint64_t prior, bool is_held = false);
    /// Raises the heads to those of a state that was joined. The entries in between count as dropped.
    void adopt(heads const& of_state);
    void adopt(closed_runs const& then);
    /// Makes our next entry depend on this entry of a peer. It then need not name what this entry depends on.
    void depend_on(std::uint32_t slot, entry_body const& body);

    // ---- what is on disk
    version_vector const& durable() const { return durable_; }
    /// Without a file, everything counts as saved.
    bool is_saved(dot d) const { return !file_.exists() || durable_.covers(d) || known_.is_closed(d.slot()); }
    bool all_saved() const { return !file_.exists() || durable_.covers(known_.applied()); }
    /// True if so much waits for the disk that the space must refuse changes and entries.
    bool is_full() const {
        return file_.exists() && (file_->full() || entries_.unsaved_bytes() > context_.setup.log_bytes ||
                                  (file_->is_ring_short() && !can_commit() && must_keep()));
    }
    boost::system::error_code why_full() const;
    /// Like is_full() for entries of peers, and for erases. They have more room in the queue when the disk is full.
    bool is_full_for_peers() const {
        return file_.exists() && (file_->full_for_peers() || entries_.unsaved_bytes() > context_.setup.log_bytes);
    }
    bool is_full_for_erases() const { return is_full() && !file_->favours_erases(); }
    /// True if half as much waits. The space then slows down.
    bool is_half_full(std::size_t with_more = 0) const {
        return file_.exists() &&
               (file_->half_full(with_more) || entries_.unsaved_bytes() + with_more > context_.setup.log_bytes / 2);
    }
    /// False for the spaces of dunlin itself: whoever needs their entries waits for the disk.
    bool must_keep() const { return !context_.setup.name.starts_with("dunlin"); }
    /// Blocks until the queued entries are on disk. Returns false if the disk is full, has failed or hangs.
    bool commit_now() const { return can_commit() && file_->commit_now(); }
    /// Commits the queued entries at once, because somebody waits for them.
    void hurry() const {
        if (context_.state.allows(activity::write)) file_->hurry();
    }
    /// The same, but if the disk is quick, this executor commits them when it has run its other handlers. That saves
    /// the two wake-ups of a trip to the storage thread.
    void hurry_here();
    /// All spaces of the file share one log, so another space may have caused old rows to be cut. This notes that.
    void note_cut_rows();

    // ---- heads and checkpoints
    /// Returns false if the heads are written later: when the write that ends a join is answered, or when the failed
    /// file can be used again.
    bool save_heads(bool ends_join = false);
    /// Records that the rows of all objects include the entries before this position.
    void checkpoint_at(std::uint64_t position);
    /// Records that the rows of all objects include all entries.
    void checkpoint_at_end();
    std::uint64_t checkpoint_row() const { return checkpoint_row_; }
    /// The size of all entries that this run has written or replayed.
    std::size_t written_bytes() const { return written_bytes_; }
    /// What a start would find, if the file has the present heads as of this row and needs no replay.
    stored_space as_stored(std::uint64_t row) const;

    // ---- a start: found(), then replay() for each entry above the checkpoint row, then start(), then recover()
    void found(stored_space const& held);
    /// Advances the heads if they lack the entry and it connects. `prior` belongs to the entry, and is set to that of
    /// the next one. Returns true if the heads include the entry afterwards.
    bool replay(entry const& e, entry_body const& body, std::uint64_t& prior, std::uint64_t row);
    void count_replayed(std::size_t bytes) { written_bytes_ += bytes; }
    void start();
    /// Adds an entry from the ring, if it connects. Call write_again() after the last.
    void recover(entry const& e, entry_body const& body, std::uint64_t prior);
    /// True if the start has found heads that are older than the stored objects.
    bool had_old_heads() const { return objects_hold_ != 0; }

    // ---- a file that is open again
    /// Takes note of what the file holds. The entries that it lacks count as unsaved again.
    void reopened(stored_space const& held, std::uint64_t checkpoint_row);
    /// Writes the unsaved entries again, in their order, with their old dots and bytes.
    void write_again();

    void check_invariants() const;

private:
    space_context& context_;
    space_file& file_;
    object_codec const& codec_;
    std::function<void()> on_commit_;
    heads known_;
    version_vector durable_;
    entry_log entries_;
    stamp_clock stamps_;
    new_dependencies dependencies_;
    std::uint64_t checkpoint_row_ = 0; // as stored in the file
    std::uint64_t objects_hold_ = 0;   // see stored_space
    std::size_t written_bytes_ = 0;
    bool is_commit_posted_ = false, is_hurry_posted_ = false;
    bool is_ahead_of_log_ = false; // the heads have adopted something since they were last written
    /// The write that ends a join. `queued_and_outdated`: the heads must be written again after its answer.
    enum class join_end : std::uint8_t { written, queued, queued_and_outdated } join_end_ = join_end::written;

    bool can_commit() const { return context_.state.allows(activity::write) && file_->commits(); }
    log_write write_of(std::uint64_t position) const;
    auto on_saved(std::uint64_t position);
    void entry_saved(std::uint64_t position, write_result const& r);
    void heads_saved(write_result const& r, version_vector const& reached, bool ends_join);
    void post_commit();
    void commit();
    void raise_checkpoint_row(std::uint64_t row);
    void see_head(std::uint32_t slot);
    std::vector<entry_log::span> spans_here(std::vector<entry_span> const& spans) const;
};

} // namespace dunlin
