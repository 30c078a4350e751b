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
#include "../core/state/incoming_state.hpp"
#include "../objects/space_objects.hpp"

namespace dunlin {

class state_receiver {
public:
    state_receiver(space_context& context, space_file& file, object_codec const& codec, space_log& log,
                   gossip_runner& gossip, space_objects& objects, state_checks& checks)
        : context_(context), file_(file), codec_(codec), log_(log), gossip_(gossip), objects_(objects), checks_(checks),
          first_(context.state.first) {}

    /// Takes the next piece. The replication is told when all rows of the piece are on disk, or that it was refused.
    void take(std::string piece);
    /// If set, it is told instead.
    std::function<void(bool is_written)> on_written;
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

private:
    space_context& context_;
    space_file& file_;
    object_codec const& codec_;
    space_log& log_;
    gossip_runner& gossip_;
    space_objects& objects_;
    state_checks& checks_;
    first_state& first_;
    std::shared_ptr<incoming_state> state_;

    void begin(bool in_place);
    void write(bytes_view piece);
    void piece_is_written(bool ok);
};

} // namespace dunlin
