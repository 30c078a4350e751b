// Checkpointer: writes the states of changed objects to their rows. Then the checkpoint row rises, the log can be cut,
// and the next start reads less of it.
//
// A checkpoint runs in steps. Each step writes up to 64 objects, in the order of their rows. It also writes the deltas
// that wait for objects that are not in memory. If the disk is behind, or an object must be loaded first, the
// checkpoint continues later.
//
// A checkpoint is due when the log has grown by four times the size of the objects in memory (within fixed limits). So
// checkpoints write at most about a quarter as much as the log. A checkpoint is also due when many objects were changed
// for the first time since they came into memory. Otherwise eviction would soon have to write them one by one, in
// random order. Two more reasons are that much was erased, which the log still holds, and that the disk is short of
// room. Then the oldest changes are written first, so that each step lets a part of the log go.
// Threads  Used only on the executor of the space.
//
// Folder lib/space/bulk/: work on many objects, done between turns. Read next: object_lister.hpp.
#pragma once
#include "../turns/space_turns.hpp"

namespace dunlin {

class checkpointer {
public:
    checkpointer(space_context& context, space_file const& file, space_types const& types, space_log& log,
                 space_objects& objects, space_turns& turns)
        : context_(context), file_(file), types_(types), log_(log), objects_(objects), turns_(turns) {}

    /// False if the state forbids it, or the schema is unknown. No object can be loaded then.
    bool is_possible() const;
    bool is_due() const;
    /// Objects of this size were erased.
    void note_erased(std::size_t bytes);
    /// Writes all objects that have changed until now. Does nothing if a checkpoint is running, or is not possible.
    void begin();
    /// The checkpoint row of the file rises only as far as that of each space. This asks all of them to begin.
    void begin_in_all_spaces();
    /// Called when another space of the file asks. Begins if this space has entries above its checkpoint row.
    void log_is_long();
    /// True if the rows on disk include all entries.
    bool has_written_all() const;
    /// Called when the node stops. Writes the changed objects if they are few, so that the next start replays nothing.
    void finish();
    /// Writes them in steps if they were too many for finish(). Call it until it returns true.
    bool finish_in_steps();

private:
    /// `unfinished`: the last checkpoint has left objects, because the queue of the store had no room.
    enum class stage : std::uint8_t { idle, running, unfinished };

    space_context& context_;
    space_file const& file_;
    space_types const& types_;
    space_log& log_;
    space_objects& objects_;
    space_turns& turns_;
    stage stage_ = stage::idle;
    std::size_t log_bytes_before_ = 0; // space_log::written_bytes() when the last checkpoint began
    std::size_t erased_bytes_ = 0;     // since then
    bool is_left_to_steps_ = false;    // by finish()

    bool has_erased_much() const;
    object* next_to_save(std::uint64_t until, bool oldest_first);
    void step(std::uint64_t until);
    void raise_checkpoint_row();
};

} // namespace dunlin
