// Leave: takes this node out of its cluster for good, and loses nothing. One linked member is its heir.
//
//   1. The node says in the roster that it is ending. So nobody chooses it as an heir, and the other members take its
//      named spaces, as they would after a crash (lib/node/spaces/copy_plan.hpp).
//   2. It gives up its queues and its vote, and drains its shards.
//   3. These successors confirm that they have saved the named spaces, and the heir confirms `main`. Then the spaces
//      take no more changes, and are confirmed again (space_ending.hpp). A node in this second round confirms nothing
//      itself, so two cannot rely on each other.
//   4. The node writes its own removal (departures.hpp), and waits until a member has saved that. The removal gives the
//      heir its rights to spend.
//
// Before step 4, a failure or a restart undoes everything. From then on, each start goes on with step 4.
//
// A stop hands over less, and deletes nothing, unless the node is disposable (leave_at_stop.cpp).
//
// Folder lib/leave/: how a node leaves its cluster. Read next: lib/node/membership/departures.hpp.
#pragma once
#include "../decide/node_decisions.hpp"
#include "../shards/shard_cleaner.hpp"

namespace dunlin {

class space_keeper;
namespace sharding {
class sharded_spaces;
}

class node_leave {
public:
    /// `shards` is null until the program names a sharded space.
    node_leave(node_parts node, node_decisions& decisions, std::shared_ptr<sharding::sharded_spaces> const& shards,
               sharding::shard_cleaner const& cleaner, space_keeper& keeper)
        : node_(node), decisions_(decisions), shards_(shards), cleaner_(cleaner), keeper_(keeper) {}

    /// Begins to leave. If that is under way, it only gets the new deadline.
    void begin(std::chrono::nanoseconds deadline);
    /// Like begin(), but waits for the end, and throws the failure.
    awaitable<void> run(std::chrono::nanoseconds deadline);
    /// The stage and the progress, for the status and for `dunlin leave`.
    boost::json::object status() const;

    // ---- before a stop
    /// The machine is being shut down. Returns true the first time.
    bool expect_end() { return std::exchange(plan_, stop_plan::ends) != stop_plan::ends; }
    /// Another process will open the file.
    void expect_restart() { plan_ = std::max(plan_, stop_plan::restarts); }
    /// After expect_end(): tells the peers, and lets them take all that they can while this node still serves.
    awaitable<void> while_serving();

    // ---- a stop. The peers must have been told of it
    bool has_work_at_stop() const;
    /// Leaves, if the disk ends with this node. Otherwise it waits until others have its spaces and its vote.
    awaitable<void> before_stop(std::chrono::nanoseconds deadline);
    /// Has the changes confirmed that were made since, such as those of the last shard calls.
    awaitable<void> after_last_calls();
    /// True if the disk is disposable, and a member on another disk stays.
    bool would_leave_with_disk() const;

private:
    enum class stop_plan : std::uint8_t { unknown, restarts, ends };

    node_parts const node_;
    node_decisions& decisions_;
    std::shared_ptr<sharding::sharded_spaces> const& shards_;
    sharding::shard_cleaner const& cleaner_;
    space_keeper& keeper_;
    std::optional<node_id> heir_;
    stop_plan plan_ = stop_plan::unknown;
    bool has_stop_begun_ = false;
    bool is_disk_ending_ = false; // it ends with this run, even if the node cannot leave
    bool is_under_way_ = false, is_cancelled_ = false;
    std::chrono::nanoseconds deadline_{}, next_report_{};
    bool has_secured_ = false;                            // members that stay have confirmed all spaces
    std::map<node_id, std::chrono::nanoseconds> seen_at_; // of the members that have not said that they stop
    std::string waits_for_;
    owned_error failure_; // of the last attempt

    static bool is_named_space(std::string const& space) { return space != "main" && !space.starts_with("dunlin"); }
    node_links& links() const { return *node_.members.links(); }
    awaitable<void> attempt();
    awaitable<void> wait_for(std::string what);
    void require_keepers() const;
    void require_sound() const;
    awaitable<std::string> hand_over();
    void choose_heir();
    void drain(bool drains);
    awaitable<std::string> hand_over_spaces(bool is_last);
    std::map<std::string, std::set<node_id>> successors();
    void resume_spaces();
    awaitable<void> remove_self();

    // leave_at_stop.cpp
    std::set<node_id> staying() const;
    bool may_find_heir();
    bool may_end_disk() const;
    bool ends_disk() const;
    void note_end_of_disk();
    bool awaits_successor() const;
    awaitable<void> leave_with_disk(std::chrono::nanoseconds deadline);
    awaitable<void> pass_vote(bool is_for_good, std::chrono::nanoseconds deadline);
    bool shares_disk(node_id const& n) const;
    bool has_named_spaces() const;

    // last_copies.cpp
    bool is_any_shard(std::string const& space) const;
    bool has_taker(std::string const& space) const;
    awaitable<void> secure_last_copies(std::chrono::nanoseconds deadline);
    awaitable<std::vector<std::string>> find_last_copies();
};

} // namespace dunlin
