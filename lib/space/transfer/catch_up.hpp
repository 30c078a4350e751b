// Catch-up: reads the data that a peer needs if it lacks entries of a space. This is either the next part of the log,
// or the whole state.
//
// read_log() collects entries from the file and from memory. Its answer also says whether the state would be much
// smaller than the missing entries. read_state() reads the next piece of the state (state_sender.hpp).
//
// Threads  Used only on the executor of the space.
//
// Folder lib/space/transfer/: for a node that lacks many entries. Read next: state_intake.hpp (the receiving side).
#pragma once
#include "../bulk/object_lister.hpp"
#include "../core/entries/log_reader.hpp"
#include "../core/state/state_sender.hpp"
#include "../core/state/state_size.hpp"

namespace dunlin {

class catch_up final : private state_source {
public:
    catch_up(space_context& context, space_file& file, space_types const& types, space_log& log, gossip_runner& gossip,
             space_objects const& objects, space_turns& turns, object_lister& lister);

    // ---- the calls of `replica` (replication.hpp). Each request gets exactly one answer, which is posted
    void read_log(std::uint64_t request, id_vector const& have, std::size_t budget_bytes);
    void read_state(std::uint64_t request, std::uint64_t token, std::string const& cursor);
    void drop_state(std::uint64_t token) { sender_.drop(token); }

    // ---- for the archive. The answer may come at once
    void collect_log(id_vector const& have, std::size_t budget_bytes, std::function<void(log_range&&)> answer) override;
    /// The vector has the entries that the pieces so far include.
    using piece_handler = std::function<void(state_piece, version_vector const&)>;
    void read_state(std::uint64_t token, std::string const& cursor, piece_handler answer);

private:
    space_context& context_;
    space_file& file_;
    space_types const& types_;
    space_log const& log_;
    gossip_runner& gossip_;
    space_objects const& objects_;
    space_turns& turns_;
    object_lister& lister_;
    log_reader reader_;
    state_sender sender_;
    state_size size_;
    std::map<std::uint64_t, piece_handler> own_requests_;
    std::uint64_t last_own_request_ = std::uint64_t(1) << 63; // above those of the replication

    bool can_send_state() const;
    void weigh_state(load_of_a_peer const& log, bool is_strict, std::function<void(bool is_less)> answer);
    void measure_state(std::int64_t after, load_of_a_peer sum, std::function<void(bool is_known)> done);
    void state_is_read(std::uint64_t request, state_piece&& piece);

    bool can_continue(version_vector const& have) const override;
    void read_objects(std::int64_t after, std::function<void(state_page&&)> then) override;
    std::string schema_state() override { return types_.codec.encode_for_peers(*types_.schema.get()); }
};

} // namespace dunlin
