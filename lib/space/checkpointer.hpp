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
// random order.
// Threads  Used only on the executor of the space.
#pragma once
#include "../object/unsaved_objects.hpp"
#include "../tuning/thresholds.hpp"
#include <functional>

namespace dunlin {

/// What the checkpointer needs from its space.
class checkpoint_host {
public:
    /// False if rows cannot be written at the moment.
    virtual bool may_checkpoint() const = 0;
    virtual void end_running_turn() = 0;
    virtual void save_state(object& o) = 0;
    /// Writes the pending deltas of one object that is not in memory, if they begin before this log position. False: no
    /// object has such deltas, or they cannot be written now.
    virtual bool save_waiting_deltas(std::uint64_t before) = 0;
    /// Begins to load one object that has replayed deltas. Returns false if there is no such object.
    virtual bool load_replayed() = 0;
    /// True if the write queue of the store is less than half full.
    virtual bool has_queue_room() const = 0;
    /// True if so many rows are being written that more would delay the changes of users.
    virtual bool is_writing_much() const = 0;
    virtual std::size_t resident_bytes() const = 0;
    /// Called at the end of a checkpoint. Raises the checkpoint row as far as possible.
    virtual void raise_checkpoint_row() = 0;
    /// Calls f soon, unless the space has stopped by then.
    virtual void later(std::function<void()> f) = 0;
    /// Calls f when a row was written or an object was loaded.
    virtual void when_rows_have_moved(std::function<void()> f) = 0;

protected:
    ~checkpoint_host() = default;
};

class checkpointer {
public:
    /// `log_bytes_max`: the most that the log may grow before the next checkpoint is due.
    checkpointer(checkpoint_host& host, std::size_t log_bytes_max, thresholds const& t = usual_thresholds)
        : host_(host), log_bytes_max_(log_bytes_max), thresholds_(t) {}

    // ---- changed objects
    /// Notes that the object has changes, from this log position on, that are not in its row yet.
    void add(object& o, std::uint64_t position);
    /// The object with the oldest change that is not in its row yet; null: all rows are up to date.
    object* oldest() { return unsaved_.oldest(); }
    /// Writes at once all objects that were changed before this position.
    void save_all(std::uint64_t before);

    // ---- when to checkpoint
    void log_has_grown(std::size_t bytes) { log_bytes_ += bytes; }
    bool is_due() const { return log_bytes_ > log_bytes_wanted() || has_many_new(); }
    /// True if a checkpoint is running, and so many more objects have changed meanwhile that the next one is due.
    bool is_behind() const { return running_ && has_many_new(); }
    /// Writes all objects that were changed before this position. Does nothing if a checkpoint is running.
    void begin(std::uint64_t until);
    /// Called when the node stops. Writes all changed objects and returns true. Writes nothing and returns false if
    /// they are too many, or if no checkpoint is running and the log has not grown since the last one.
    bool finish();

private:
    checkpoint_host& host_;
    std::size_t log_bytes_max_;
    thresholds const& thresholds_;
    unsaved_objects unsaved_;
    /// Both sizes are reset when a checkpoint begins. `log_bytes_` is the growth of the log. `new_bytes_` is the size
    /// of the objects that were changed for the first time since they came into memory.
    std::size_t log_bytes_ = 0, new_bytes_ = 0;
    bool running_ = false;

    std::size_t log_bytes_wanted() const;
    bool has_many_new() const;
    void step(std::uint64_t until);
};

} // namespace dunlin
