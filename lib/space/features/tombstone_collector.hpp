// Tombstone collector: frees the tombstones that resets and erases leave in counters (crdt/counter.hpp), in memory and
// in the file.
//
// A collection repeats three stages until it has read all objects:
//
//   marking    It reads the next objects, and loads those that have tombstones.
//   waiting    It waits until the peers have seen the resets (progress_poll.hpp).
//   sweeping   It frees the tombstones of these objects.
//
// Each node collects by itself, and makes no entry for it. A collection begins when the new tombstones take an eighth
// of the size of all objects, so its cost is spread over the erases. One more collection runs each day. It finds the
// objects that were erased while they were not in memory, and the tombstones of runs that have been closed since.
//
// Until the space first closes a run, the collector frees a tombstone only when all nodes have saved its reset, and
// when a restart of this node would no longer replay that reset.
// Size     It keeps the names of at most 65,536 marked objects, but does not pin them. If such an object is evicted,
//          its tombstones stay until the next collection.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../net/gossip/progress_poll.hpp"
#include "run_closer.hpp"

namespace dunlin {

class tombstone_collector final : public space_observer {
public:
    tombstone_collector(space_parts const& parts, run_closer const& closer);

    /// For a purge: asks for a collection that begins after this call, and also frees erased elements of lists and
    /// trees. It is left out if none is possible when is_busy() is called.
    void request() { is_requested_ = true; }
    bool is_busy();
    /// True if the last collection was left out, or could not free all that it had marked.
    bool has_left_some() const { return has_left_some_; }

    // ---- events. An idle collector sets no timer, because a timer would keep the executor running
    void changes_ended() override {
        if (turns_.tombstones() != counted_) count_new();
    }
    void entries_saved() override { look(); }
    void tick() override { look(); }
    bool receive(peer_number from, space_message& content) override;
    void peer_up(peer_number p, node_id const& node) override { poll_.peer_up(p, node); }
    void peer_down(peer_number p) override { poll_.peer_down(p); }
    void run_began() override { poll_.own(context_.writer()); }
    void stopped() override;

private:
    enum class stage : std::uint8_t { idle, marking, waiting, sweeping, stopped };
    static constexpr std::size_t tombstone_bytes = 200; // estimated memory of a tombstone, including its map key

    space_context& context_;
    space_setup const& setup_;
    space_file const& file_;
    space_log const& log_;
    cluster_contact const& contact_;
    space_objects& objects_;
    space_turns& turns_;
    checkpointer& checkpoints_;
    object_lister& lister_;
    run_closer const& closer_;
    progress_poll poll_;
    std::unique_ptr<timer> timer_;
    stage stage_ = stage::idle;
    bool is_requested_ = false, is_for_purge_ = false, has_left_some_ = false;
    bool are_all_informed_ = false;
    /// The next periodic collection begins at due_. Before not_before_, only many new tombstones start an extra one.
    instant due_, not_before_;
    /// new_bytes_ is the size of the tombstones made since the last collection began. cold_bytes_ is the size of the
    /// cold objects that the last collection has read.
    std::size_t new_bytes_ = 0, cold_bytes_ = 0;
    std::size_t counted_ = 0; // the tombstones of the space that new_bytes_ has seen

    std::optional<std::int64_t> after_; // the hash up to which objects were read; none: all were read
    std::vector<type_and_key> marked_;
    std::set<std::uint64_t> erased_items_; // of the trees in these objects, as hashes
    std::size_t loaded_bytes_ = 0, loads_ = 0;
    std::uint64_t position_ = 0, row_ = 0; // the end of the log after the marking: as a position, and as a row
    slot_set informed_;

    instant now() const { return setup_.clock->steady_now(); }
    void count_new();
    /// Begins a collection if one is due.
    void look();
    bool has_all_nodes() const;
    bool may_free() const;
    bool mark_garbage(object& o);
    void free_erased_items(object& o, tombstone_walk const& walk);
    bool is_checkpointed();
    void freed(object& o);
    void read_page();
    void mark(object& listed);
    void load_has_ended();
    void wait(std::chrono::milliseconds waited);
    void sweep();
    void end();
    void give_up() {
        has_left_some_ = true;
        rest(setup_.closing.every / 24);
    }
    void rest(instant at_most);
};

} // namespace dunlin
