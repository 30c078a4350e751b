// State intake: receives the state of a peer (state_receiver.hpp), and joins it with the objects of this node.
//
//   1. take() writes each piece of the state to rows of the file.
//   2. finish() begins to join these incoming rows with the objects that are not in memory (state_joiner.hpp).
//   3. switch_over() joins the objects in memory and raises the heads, in one step.
//
// During a join, a joined row holds more than the version vector says. So no entry may be applied to that row, and the
// program must not change it. Therefore calls of open() and entries of peers wait until the join ends.
//
// Before the first row is joined, the file records that the join has begun, with the heads of the incoming state. If
// the power or the file fails, resume() starts over from the incoming rows, which are kept until the end. If these
// rows cannot be read any more, the space waits for another state that includes at least the same entries. Until then
// it opens no cold object and accepts no entries.
//
// The space also waits for a state if the file has lost entries that the version vector counts. An object that is
// missing here may then be lost rather than erased. So our side of the join uses an empty version vector, and the
// peer's state replaces our rows.
// Threads  Used only on the executor of the space.
#pragma once
#include "../bulk/checkpointer.hpp"
#include "../turns/peer_checks.hpp"
#include "state_joiner.hpp"
#include "state_receiver.hpp"

namespace dunlin {

class state_intake {
public:
    state_intake(space_context& context, space_file& file, space_types& types, space_log& log, gossip_runner& gossip,
                 space_objects& objects, space_turns& turns, space_runs& runs, peer_checks& checks,
                 checkpointer& checkpoints);

    // ---- the calls of `replica` (replication.hpp)
    void take(std::string piece) { receiver_.take(std::move(piece)); }
    /// Called when all pieces are written. Joins the state, or gives it up.
    void finish();
    /// Gives up the transfer, because no more pieces will come. A join that has already begun continues.
    void abandon();

    // ---- the same for a base of the archive, while the space has no links. `done` gets false if it is refused
    void take_from_archive(std::vector<std::string> pieces, std::function<void(bool)> done);
    void finish_from_archive(std::function<void(bool)> done);

    // ---- after a start, or when the file is open again
    /// Restores what the file records about the last transfer.
    void found(stored_space const& held);
    /// Ends any transfer or join, because its last rows may not have reached the disk.
    void file_was_lost();
    /// Begins an interrupted join again from the first row, or deletes the rows of a partly received state.
    void resume(bool is_start);

    /// The position in the log at which the last join has ended.
    std::uint64_t joined_position() const { return joined_position_; }
    /// True if no state is being received, and no write of a received state is queued.
    bool is_idle() const { return !receiver_.get() && !objects_.rows().has_others(); }

private:
    space_context& context_;
    space_file& file_;
    space_types& types_;
    space_log& log_;
    gossip_runner& gossip_;
    space_objects& objects_;
    space_turns& turns_;
    space_runs& runs_;
    checkpointer& checkpoints_;
    join_progress& progress_;
    state_receiver receiver_;
    std::shared_ptr<state_joiner> joiner_; // not null exactly in rows_stage::joining
    std::uint64_t joined_position_ = 0;
    std::function<void(bool)> on_joined_; // of finish_from_archive()

    bool may_join() const;
    void begin_joining();
    void join_again();
    void switch_over();
    void fail(std::string const& why);
    void report_unknown_changes();
    void end_joining();
    void end(bool ok);
    void answer_gossip(bool ok);
};

} // namespace dunlin
