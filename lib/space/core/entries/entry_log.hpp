// Entry log: keeps the entries that a space can still send to its peers, in the order in which they were applied.
//
// Older entries are in rows of the file, and the latest ones are in memory (the tail). With a file, the tail has the
// entries that are not saved yet, and up to 256 KiB of saved ones. Without a file, the tail is the whole log.
// last_dropped() gives, for each writer, the last entry that the log no longer has.
//
// Each appended entry gets the next position, and positions are never reused. An object uses a position
// (save_state.hpp) to record the first entry that its stored state lacks.
// Size     It keeps the bytes of the tail in memory, and about 80 bytes for each log row of the file.
// Threads  Used only on the executor of the space.
//
// Folder lib/space/core/entries/: entries that peers may still need. Read next: entry_delta.hpp (what is in an entry)
// and log_reader.hpp (what a peer gets).
#pragma once
#include "../../../../crdt/bytes/inline_bytes.hpp"
#include "../../../../net/gossip/heads.hpp"
#include "../../../../net/system/prefetch.hpp"
#include "../../../tuning/thresholds.hpp"
#include <deque>

namespace dunlin {

class entry_log {
public:
    explicit entry_log(thresholds const& t = usual_thresholds) : kept_saved_bytes_(t.log_tail_bytes) {}

    struct item {
        dot at;
        std::uint64_t stamp, prior;
        inline_bytes<48> body;
    };
    struct span {
        std::uint32_t slot;
        std::uint64_t first, last;
    };

    /// Returns the position of the new entry.
    std::uint64_t append(dot at, std::uint64_t stamp, std::uint64_t prior, bytes_view body);
    std::uint64_t next_position() const { return first_position_ + tail_.size(); }
    item const& at(std::uint64_t position) const {
        return position + 1 == next_position() ? tail_.back() : tail_[position - first_position_];
    }
    /// Fetches the memory for the next append().
    void prefetch() const {
        if (!tail_.empty()) prefetch_bytes(&tail_.back() + 1, sizeof(item));
    }

    // ---- with a file
    /// row_found() records a log row that was found in the file at start. saved() records that the entry at `position`,
    /// which must be the oldest unsaved one, is now saved in `row`.
    void row_found(std::uint64_t row, std::vector<span> const& spans);
    item const& saved(std::uint64_t position, std::uint64_t row);
    struct file_row {
        std::uint64_t id;
        std::vector<span> spans;
    };
    /// The file was opened again and holds these rows. Entries of the tail that are not in them count as unsaved.
    void reopened(std::vector<file_row> const& rows);
    std::uint64_t saved_position() const { return saved_; } // all entries below this position are on disk
    /// The rows before this one were cut from the file: their entries count as dropped.
    void rows_were_cut(std::uint64_t first_row);
    /// These rows cannot be read: their entries count as dropped, so that peers are sent the state instead.
    void lost(std::uint64_t first, std::uint64_t last);
    /// The row of an appended entry; 0 if it is not saved yet.
    std::uint64_t row_of(std::uint64_t position) const;
    /// After this call, row_of() may no longer know the entries before `position`. Call it only when the stored states
    /// of all objects include these entries.
    void forget_rows_before(std::uint64_t position);
    /// The first row with an entry that `have` lacks; 0: there is none.
    std::uint64_t first_row_above(version_vector const& have) const;
    /// The stamp of the first entry that `have` lacks, given how many entries it lacks. Stamps are not known for rows
    /// that were found at start: for an entry in these rows, returns the stamp of the first entry after them.
    std::uint64_t oldest_stamp_above(version_vector const& have, std::uint64_t lacking) const;
    /// Called at start, after row_found() for all rows. `heads`: the last applied entry of each writer. The rows may
    /// have entries above `heads`. These are ignored, because an entry before them is missing. For each writer, only
    /// the last range of entries without a gap is kept: earlier entries count as dropped.
    void begin(version_vector const& heads);
    std::uint64_t last_row() const { return rows_.empty() ? 0 : rows_.back().id; }

    // ---- without a file
    /// Drops the oldest entries until at most this many bytes are left.
    void trim(std::size_t bytes_max);

    /// Adds the entries that the tail has and `have` lacks to `out`, in order, until `budget` is used up. Raises `have`
    /// to include them. Returns false if the budget was used up.
    bool collect(version_vector& have, writers const& table, std::size_t& budget, std::vector<series>& out) const;
    /// True if the tail has all entries between `have` and `applied`.
    bool reaches(version_vector have, version_vector const& applied) const;
    static void add(std::vector<series>& out, writer_id const& w, item const& e);

    version_vector const& last_dropped() const { return last_dropped_; }
    /// Counts a writer's entries up to `number` as dropped. Called after a peer's state was joined, because the entries
    /// that the state includes are not in the log.
    void raise_last_dropped(std::uint32_t slot, std::uint64_t number) { last_dropped_.raise(slot, number); }
    std::size_t tail_bytes() const { return tail_bytes_; }
    std::size_t unsaved_bytes() const { return unsaved_bytes_; }

private:
    void forget_above(version_vector const& heads);
    std::size_t kept_saved_bytes_;
    struct row {
        std::uint64_t id;
        boost::container::small_vector<span, 1> spans;
    };
    struct position_row {
        std::uint64_t position, row;
    };
    std::deque<item> tail_;
    std::uint64_t first_position_ = 1; // the position of tail_.front()
    std::uint64_t saved_ = 1;
    std::size_t tail_bytes_ = 0, unsaved_bytes_ = 0;
    std::deque<row> rows_;
    std::deque<position_row> row_of_; // the first position of each row, ascending
    struct row_stamp {
        std::uint64_t row, stamp;
    };
    std::deque<row_stamp> stamps_; // the first stamp of each row that was saved since the start, ascending by row
    version_vector last_dropped_;

    struct numbers_held {
        std::uint64_t first = 0, last = 0;
    };
    /// For each slot, returns the last range of consecutive entry numbers that the rows of the file hold.
    std::vector<numbers_held> held_by_rows() const;
    static std::size_t cost(item const& i) { return i.body.size() + sizeof(item); }
    void pop_front();
};

} // namespace dunlin
