// State intake: receives the state of a peer (state_receiver.hpp), and joins it with the objects of this node.
//
//   1. take() writes each piece of the state to rows of the file.
//   2. finish() begins to join these incoming rows with the objects that are not in memory (state_joiner.hpp).
//   3. The space joins the objects in memory and raises its version vector, in one step. It then calls rows_fit().
//
// During a join, a joined row holds more than the version vector says. So no entry may be applied to that row, and the
// program must not change it. Therefore calls of open() and entries of peers wait until the join ends.
//
// Before the first row is joined, the file records that the join has begun, with the heads of the incoming state. If
// the power or the file fails, join_again() starts over from the incoming rows, which are kept until the end. If these
// rows cannot be read any more, the space waits for another state that includes at least the same entries. Until then
// it opens no cold object and accepts no entries.
//
// The space also waits for a state if the file has lost entries that the version vector counts. An object that is
// missing here may then be lost rather than erased. So our side of the join uses an empty version vector, and the
// peer's state replaces our rows.
// Threads  Used only on the executor of the space.
#pragma once
#include "../object/cold_objects.hpp"
#include "../state/state_receiver.hpp"
#include "state_joiner.hpp"

namespace dunlin {

/// What the intake needs from its space, in addition to receiver_host.
class intake_host : public receiver_host {
public:
    virtual object* in_memory(object_type& type, std::string_view key) = 0;
    virtual std::vector<object*> objects_in_memory() const = 0;
    /// Called when the row of the object cannot be read.
    virtual void now_unknown(object_type& type, std::string const& key) = 0;
    /// Writes the row of an object that is not in memory. An empty `state` deletes the row.
    virtual void write_joined(object const& o, std::string state) = 0;

    /// Called when all rows are joined. Joins the objects in memory, raises the space's heads, and calls rows_fit().
    virtual void switch_to(incoming_state const& s) = 0;
    /// Called if the received state cannot be read any more. Some rows may be joined already.
    virtual void joined_in_part(std::string const& why) = 0;
    /// Called when the state was joined (`ok` is true) or given up.
    virtual void state_finished(bool ok) = 0;
    /// Called when the join has ended. Objects can be opened again.
    virtual void join_has_ended() = 0;

protected:
    ~intake_host() = default;
};

class state_intake final : private join_host {
public:
    /// `known`: the heads of the space.
    state_intake(intake_host& host, row_access& rows, object_codec const& codec, cold_objects& cold,
                 state_checks& checks, heads& known)
        : host_(host), rows_(rows), codec_(codec), cold_(cold), known_(known),
          receiver_(host, rows, codec, checks, known.table()) {}
    /// Sets the slot of this run in the table of writers.
    void own(std::uint32_t self) { self_ = self; }

    // ---- a state that comes from a peer
    void take(std::string piece);
    /// Called when all pieces are written. Joins the state, or gives it up if `may_join` is false.
    void finish(bool may_join);
    /// Gives up the transfer, because no more pieces will come. A join that has already begun continues.
    void abandon();
    bool is_empty() const { return !receiver_.get(); }

    // ---- after a start, or when the file is open again
    /// Restores progress() from the stored bytes `joined`. `last_row` was the last log row when they were written.
    /// `is_new` is true if the file has nothing of this space. Returns false if the stored progress cannot be read.
    bool found(bytes_view joined, std::uint64_t last_row, bool is_new);
    /// Begins the join again from the first row.
    void join_again();
    void erase_hidden_rows();
    /// Called when the file was opened again. Ends any transfer or join. If a join had begun, join_again() follows.
    void file_was_lost();

    // ---- progress of the join
    bool is_joining() const { return joiner_ != nullptr; }
    join_progress& progress() { return progress_; }
    join_progress const& progress() const { return progress_; }
    /// Records that the rows match the version vector again. Call it when the heads of the space include the state.
    void rows_fit();
    first_state& first() { return receiver_.first(); }
    first_state const& first() const { return receiver_.first(); }

private:
    intake_host& host_;
    row_access& rows_;
    object_codec const& codec_;
    cold_objects& cold_;
    heads& known_;
    std::uint32_t self_ = writers::none;
    join_progress progress_;
    state_receiver receiver_;
    std::shared_ptr<state_joiner> joiner_; // null: no state is being joined
    std::vector<std::uint64_t> nameless_;  // hashes of damaged rows that can be deleted after the join

    void begin_joining();
    std::vector<type_and_key> names_to_join_in_place() const;
    void switch_over();
    void end(bool ok);
    /// Wraps `f`, so that it is not called after the join has ended.
    template <class F> auto while_joining(F f) { return while_alive(std::weak_ptr(joiner_), std::move(f)); }

    void list_rows(rows_of whose, std::int64_t after, std::function<void(row_page&&)> then) override;
    void load_rows(std::vector<type_and_key> const& names,
                   std::function<void(std::vector<object_state>&&)> then) override;
    std::vector<type_and_key> cold_names() override { return cold_.all(); }
    object* in_memory(object_type& type, std::string_view key) override { return host_.in_memory(type, key); }
    cold_object take_cold(type_and_key const& name, object_state const& row, version_vector const& reach) override;
    void write_joined(object const& o, std::string state) override { host_.write_joined(o, std::move(state)); }
    void forget_nameless(std::uint64_t hash) override { nameless_.push_back(hash); }
    void note_joined(object const& o, bool has_changed) override;
    void rows_are_joined() override;
    void join_failed(std::string const& why) override;
};

} // namespace dunlin
