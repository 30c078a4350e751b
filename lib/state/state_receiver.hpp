// State receiver: receives the state of a space from a peer, piece by piece, and writes it to rows of the file.
//
// Each piece is checked as a whole (incoming_state.hpp). Normally its objects are written to separate staging rows,
// which are joined with the rows of the space later. If the space has no rows yet, the objects are written directly
// into its own rows ("in place").
//
// Rows that are written in place are hidden until the state is complete (first_state.hpp). If the transfer is given up,
// they are deleted. A new transfer replaces the previous one.
// Threads  Used only on the executor of the space.
#pragma once
#include "../object/row_access.hpp"
#include "first_state.hpp"
#include "incoming_state.hpp"

namespace dunlin {

/// What the receiver needs from its space.
class receiver_host {
public:
    /// The space number under which the file stores the incoming rows, or 0 if there is no file. With `in_place`, this
    /// is the space's own number, so the state goes directly into its rows (first_state.hpp).
    virtual std::uint32_t place_of_state(bool in_place) = 0;
    /// Called when all rows of the piece are on disk. If `ok` is false, the piece was refused or could not be written,
    /// and the transfer must be given up.
    virtual void piece_is_written(bool ok) = 0;
    /// Saves the join progress (join_progress.hpp). For a state that is written in place, the progress says which
    /// entries the received rows may include. So it must be saved before those rows.
    virtual void save_progress() = 0;
    /// Called when the rows of a partly received state (first_state.hpp) are deleted. The space can use its rows again.
    virtual void hidden_rows_are_gone() = 0;
    virtual bool has_lost_file() const = 0;
    /// The wall clock.
    virtual std::int64_t now_ms() const = 0;
    /// Calls f soon, unless the space has stopped by then.
    virtual void later(std::function<void()> f) = 0;

protected:
    ~receiver_host() = default;
};

class state_receiver {
public:
    state_receiver(receiver_host& host, row_access& rows, object_codec const& codec, state_checks& checks,
                   writers& table)
        : host_(host), rows_(rows), codec_(codec), checks_(checks), table_(table) {}

    /// Takes the next piece. If the piece begins a state and `may_stay` is true, the state is written in place.
    void take(std::string piece, bool may_stay);
    /// The state that is being received, or that is complete and being joined. Null: there is none.
    incoming_state* get() const { return state_.get(); }
    incoming_state* operator->() const { return state_.get(); }
    /// Continues with a state whose rows are all in the file already. They were received before the node restarted, or
    /// before the file failed and was opened again.
    void resume() { begin(false); }
    /// Forgets the state, because it was joined or because its rows may be lost.
    void end() { state_.reset(); }
    /// Discards the state. If it was written in place, also deletes its rows.
    void give_up();
    /// Deletes the hidden rows. They stay hidden until they are gone, or another state replaces them.
    void erase_hidden_rows();
    /// Says whether the rows of the space belong to a state that is still being received.
    first_state& first() { return first_; }
    first_state const& first() const { return first_; }

private:
    receiver_host& host_;
    row_access& rows_;
    object_codec const& codec_;
    state_checks& checks_;
    writers& table_;
    first_state first_;
    std::shared_ptr<incoming_state> state_;

    void begin(bool in_place);
    void write(bytes_view piece);
};

} // namespace dunlin
