// Object saver: writes the objects of a space to their rows in the file.
//
//   entry ─▶ changed() ─▶ checkpoint, or the object leaves the memory ─▶ save() ─▶ its state, or only deltas ─▶ row
//   deltas that wait for an object that is not in memory ─▶ checkpoint, or they are too many ─▶ row, unread
//
// A large object is not written whole for each small change. Its deltas are appended to its row, as for an object that
// is not in memory, and the store merges them into parts. If they exceed half of its size, it is written whole.
// When a checkpoint has ended, the space learns up to where the rows include the log.
// Threads  the executor of the space.
#pragma once
#include "../call/answers.hpp"
#include "../entries/entry_log.hpp"
#include "../object/cold_objects.hpp"
#include "../object/object_cache.hpp"
#include "../object/object_rows.hpp"
#include "checkpointer.hpp"

namespace dunlin {

/// What the saver needs from its space.
class saver_host {
public:
    /// False: rows cannot be written at the moment.
    virtual bool may_checkpoint() const = 0;
    /// A state is being joined, or the file is being read again: the rows are changing.
    virtual bool rebuilding() const = 0;
    /// The space of the file in which the objects are; 0: nobody may use its rows now.
    virtual std::uint32_t readable_space() const = 0;
    /// The wall clock.
    virtual std::int64_t now_ms() const = 0;
    virtual void end_running_turn() = 0;
    /// Calls f soon, unless the space has stopped by then.
    virtual void later(std::function<void()> f) = 0;

    /// Called before an object is encoded (object_trimmer.hpp).
    virtual void fold(object& o) = 0;
    /// Loads an object that is not in memory. It may have to wait until its row is written.
    virtual void load(object_type& type, std::string const& key) = 0;

    /// A row is being written. `ends_ms`: its first deadline; 0: none.
    virtual void row_is_queued(std::int64_t ends_ms) = 0;
    /// The write of an object in memory has failed. It is done again later.
    virtual void state_not_saved(type_and_key const& name, write_result const& r) = 0;
    /// The write of an object that is not in memory has failed. The object is unknown until a peer's state replaces it.
    virtual void row_not_written(type_and_key const& name, write_result const& r) = 0;
    /// The queue of the store is shorter now, so calls that wait for room may go on.
    virtual void check_room() = 0;
    /// Objects may be evicted again, and entries of peers taken that were refused.
    virtual void make_room() = 0;
    virtual void take_in_again() = 0;
    /// A checkpoint has ended: the rows of all objects include the entries before this position of the log. 0: unknown.
    virtual void raise_checkpoint_row(std::uint64_t position) = 0;

protected:
    ~saver_host() = default;
};

class object_saver final : private checkpoint_host {
public:
    /// `file`: null if there is none. `log_bytes_max`: how long the log above a checkpoint may become at most.
    object_saver(saver_host& host, store* file, answers const& answer, object_codec const& codec, object_cache& objects,
                 cold_objects& cold, object_rows& rows, entry_log const& log, std::size_t log_bytes_max)
        : host_(host), file_(file), answer_(answer), codec_(codec), objects_(objects), cold_(cold), rows_(rows),
          log_(log), checkpointer_(*this, log_bytes_max) {}

    // ---- objects in memory
    /// Notes that the object has changes, from this log position on, that are not in its row yet.
    void changed(object& o, std::uint64_t position) {
        if (file_ && !o.dirty && !cold_.is_unknown(o))
            checkpointer_.add(o, position); // the row of an unknown object must not be overwritten
    }
    /// Like changed(), but the whole state must be written, because the deltas alone would not complete the row.
    void mark_unsaved(object& o, std::uint64_t position);
    static constexpr std::size_t large_object_bytes = 64 << 10; // from this size on only changes are saved
    /// Keeps the delta of a large object. `was_dirty`: its row lacked entries before this one.
    void keep_delta(object& o, bool was_dirty, entry const& e, entry_body const& body, bytes_view delta);
    void save(object& o);
    /// Saves the objects that were changed by a peer's state. These changes are in no entry of the log.
    void save_joined();

    // ---- objects that are not in memory
    /// Writes the row of the object. `state` empty: deletes it.
    void write_state(object const& o, std::string state);
    /// Keeps the deltas that wait in memory below this limit.
    void limit_deltas(std::size_t bytes_max) {
        if (cold_.received.bytes() > bytes_max / 2 || cold_.replayed.bytes() > bytes_max) write_some_deltas(bytes_max);
    }

    // ---- checkpoints
    void log_has_grown(std::size_t bytes) { checkpointer_.log_has_grown(bytes); }
    bool is_checkpoint_due() const { return checkpointer_.is_due(); }
    bool is_behind() const { return checkpointer_.is_behind(); }
    void checkpoint() { checkpointer_.begin(log_.next_position()); }
    /// At a stop: writes all that is not in rows yet, if it is little. False: it was not done.
    bool finish();

private:
    saver_host& host_;
    store* file_;
    answers const& answer_;
    object_codec const& codec_;
    object_cache& objects_;
    cold_objects& cold_;
    object_rows& rows_;
    entry_log const& log_;
    checkpointer checkpointer_;
    static constexpr std::size_t writes_wanted = 4096;
    std::size_t writes_ = 0;      // that the store has not answered
    std::int64_t last_hash_ = -1; // of the object whose deltas were written last

    void write_whole(object& o, std::function<void(write_result const&)> answer);
    void state_saved(type_and_key const& name, write_result const& r);
    std::int64_t first_deadline(object const& o);
    bool write_deltas(pending_deltas::place const& where);
    bool write_next_deltas();
    void write_row(type_and_key const& name, store_write write);
    void row_written(type_and_key const& name, write_result const& r);
    void load_replayed(pending_deltas::place const& where);
    void write_some_deltas(std::size_t bytes_max);

    bool may_checkpoint() const override { return host_.may_checkpoint(); }
    void end_running_turn() override { host_.end_running_turn(); }
    void save_state(object& o) override { save(o); }
    bool save_waiting_deltas(std::uint64_t before) override;
    bool load_replayed() override;
    bool has_queue_room() const override;
    bool is_writing_much() const override { return writes_ >= writes_wanted; }
    std::size_t resident_bytes() const override { return objects_.bytes(); }
    void raise_checkpoint_row() override;
    void later(std::function<void()> f) override { host_.later(std::move(f)); }
    void when_rows_have_moved(std::function<void()> f) override { rows_.wait(std::move(f)); }
};

} // namespace dunlin
