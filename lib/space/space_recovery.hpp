// Space recovery: brings a space and its file into agreement. That is needed at a start, and after the file has failed.
//
// At a start, the node calls found(), then replay() for each series of entries above the checkpoint row, then
// end_replay(), and then start().
//
// While the file has failed, changes and gossip continue, up to the limit for unsaved data. Saves fail, and so do loads
// of cold objects. A failed commit may or may not have reached the disk. So when the file is open again:
//
//   1. The log finds out which entries the file holds.
//   2. The pending deltas are dropped and read again from the log rows above the checkpoint row. Objects in memory are
//      up to date.
//   3. Every entry that the file lacks is still in memory, and is written again with its old dot and the same bytes. So
//      no entry is lost or made twice, and the writer never reuses a number.
//
// If saved entries were damaged on the disk, the file no longer matches the memory. Then nothing more is saved. The
// next start uses only the file, and gets the rest from peers.
// Threads  Used only on the executor of the space.
#pragma once
#include "log/log_rereader.hpp"
#include "transfer/state_intake.hpp"
#include "turns/entry_applier.hpp"

namespace dunlin {

class space_recovery {
public:
    space_recovery(space_context& context, space_file& file, space_types& types, space_log& log, gossip_runner& gossip,
                   space_objects& objects, space_turns& turns, entry_applier& applier, checkpointer& checkpoints,
                   state_intake& intake);

    // ---- a start
    void found(stored_space const& held);
    void replay(std::uint64_t row, series const& s) { applier_.replay(row, s); }
    /// Adds the entries of the ring that the file lacks, and queues them for it.
    void end_replay(std::vector<series> const& in_ring = {});
    /// Called when this run has its writer. Loads the reserved objects, and finishes what a crash has interrupted.
    void start(std::function<void()> done);
    /// Called if the roster names no other member. Then no peer can replace the entries that the file has lost.
    void nobody_else();

    // ---- a file that is open again
    void reopened(stored_space const& held, store_summary const& summary);
    /// Calls `then` once the entries that the reopened file lacks are queued for writing, or this has failed. It does
    /// not wait for a join that goes on afterwards, because a join stands still if the file fails again.
    void after_reopening(std::function<void()> then);
    /// Called when the space stops.
    void stop() { end_reopening(); }

private:
    space_context& context_;
    space_file& file_;
    space_types& types_;
    space_log& log_;
    gossip_runner& gossip_;
    space_objects& objects_;
    space_turns& turns_;
    entry_applier& applier_;
    checkpointer& checkpoints_;
    state_intake& intake_;
    log_rereader rereader_;
    bool has_lost_entries_ = false; // the start found that the log may lack entries that the heads include
    bool is_alone_ = false;         // nobody_else() was called before the start was done
    bool is_reopening_ = false;     // unlike file_stage::rereading, this also ends if a read fails
    std::vector<std::function<void()>> after_reopening_;

    void finish_start();
    void read_rows(std::uint64_t from, log_rereader::rows_handler handler);
    void reread(bool is_whole);
    void end_reopening();
};

} // namespace dunlin
