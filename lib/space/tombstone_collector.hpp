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
// The first release of dunlin needs tombstones, and a node can be downgraded to it until the space first closes a run.
// So until then, the collector frees a tombstone only when all nodes have saved its reset, and when a restart of this
// node would no longer replay that reset.
// Size     It keeps the names of at most 65,536 marked objects, but does not pin them. If such an object is evicted,
//          its tombstones stay until the next collection.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../net/gossip/progress_poll.hpp"
#include "../index/indexes.hpp"
#include "../object/object_cache.hpp"
#include "space_setup.hpp"

namespace dunlin {

/// What the collector needs from its space.
class tombstone_host {
public:
    /// True if objects can be loaded and saved now, and no node of the cluster needs tombstones.
    virtual bool may_free_tombstones() const = 0;
    /// True if a restart would not replay the entries before this log position. If it would, and these entries are on
    /// disk, this call begins a checkpoint. Pass a variable with the value 0 as `row`, and the same variable in later
    /// calls. The function stores in it the log row that the checkpoint must reach.
    virtual bool is_checkpointed(std::uint64_t position, std::uint64_t& row) = 0;
    virtual std::uint64_t log_position() const = 0;
    virtual std::size_t resident_bytes() const = 0;
    virtual void each_object(object_type* type, std::int64_t after, std::size_t limit, object_page done) = 0;
    virtual void open(object_type& type, std::string key, open_handler handler) = 0;
    virtual void unpin(object& o) = 0;
    virtual object* in_memory(object_type& type, std::string_view key) = 0;
    /// Saves the object after its tombstones were freed. The object may be evicted by this call.
    virtual void tombstones_are_freed(object& o) = 0;
    virtual void end_running_turn() = 0;
    /// Calls f soon, unless the space has stopped by then.
    virtual void later(std::function<void()> f) = 0;
    virtual std::weak_ptr<void const> life() const = 0;

protected:
    ~tombstone_host() = default;
};

class tombstone_collector {
public:
    tombstone_collector(tombstone_host& host, space_setup const& setup, heads const& known,
                        version_vector const& on_disk);
    progress_poll& poll() { return poll_; }
    void receive(peer_number from, word::progress const& theirs);

    /// Notes how many tombstones an entry has made.
    void note(std::size_t tombstones) {
        if (!tombstones) return;
        new_bytes_ += tombstones * tombstone_bytes;
        look();
    }
    /// Begins a collection if one is due. An idle collector sets no timer, because a timer would keep the executor
    /// running.
    void look();
    void stop();

private:
    enum class stage : std::uint8_t { idle, marking, waiting, sweeping, stopped };
    static constexpr std::size_t tombstone_bytes = 200; // estimated memory of a tombstone, including its map key

    tombstone_host& host_;
    space_setup const& setup_;
    heads const& known_;
    progress_poll poll_;
    std::unique_ptr<timer> timer_;
    stage stage_ = stage::idle;
    /// The next periodic collection begins at due_. Before not_before_, only many new tombstones start an extra one.
    instant due_, not_before_;
    /// new_bytes_ is the size of the tombstones made since the last collection began. cold_bytes_ is the size of the
    /// cold objects that the last collection has read.
    std::size_t new_bytes_ = 0, cold_bytes_ = 0;

    std::optional<std::int64_t> after_; // the hash up to which objects were read; none: all were read
    std::vector<type_and_key> marked_;
    std::size_t loaded_bytes_ = 0, loads_ = 0;
    std::uint64_t position_ = 0, row_ = 0; // the end of the log after the marking: as a position, and as a row
    slot_set informed_;

    instant now() const { return setup_.clock->steady_now(); }
    void read_page();
    void mark(object& listed);
    void load_has_ended();
    void wait(std::chrono::milliseconds waited);
    void sweep();
    void end();
    void give_up() { rest(setup_.closing.every / 24); }
    void rest(instant at_most);
};

} // namespace dunlin
