// Space setup: the settings and callbacks with which a node, or a test, constructs a space.
#pragma once
#include "../../../net/gossip/replication.hpp"
#include "../../../net/system.hpp"
#include "../../call/thread_check.hpp"
#include "../../figures/figures.hpp"
#include "../../store/store.hpp"
#include "../core/members/closing.hpp"
#include "../core/verify/comparison_budget.hpp"
#include "memory_pool.hpp"

namespace dunlin {

class created_types;
class programs;
struct space_setup {
    std::string name;
    any_io_executor executor;
    dunlin::clock* clock = nullptr;
    dunlin::chance* chance = nullptr;
    dunlin::store* store = nullptr; // null: the space is only in memory
    std::string file;               // how error messages name the file, e.g. DUNLIN_DATA 'game.db'
    node_id node;                   // this node
    std::size_t memory_bytes = std::size_t(256) << 20;
    std::string memory_setting = "options.memory";        // how errors name the limit, e.g. DUNLIN_MEMORY '1000000'
    std::shared_ptr<memory_pool::account> memory_account; // null if the node as a whole has no limit
    std::string node_memory_setting;                      // how errors name that limit
    std::size_t log_bytes = std::size_t(256) << 20;
    dunlin::thresholds thresholds;
    std::chrono::milliseconds sync_deadline{3000};
    std::chrono::milliseconds push_delay{5};
    std::chrono::milliseconds presence_timeout{90'000};
    bool release_after_crash = false;
    bool trusts_clean_stop = false;                    // the option is set, and the run before has stopped cleanly
    bool expects_cluster = false;                      // see node_context::waits_for_cluster()
    bool has_folder = false, saves_at_members = false; // see options
    bool in_memory = false, is_disposable = false;     // see options
    bool is_being_restored = false;    // from an archive, which may have entries that the cluster has lost
    bool is_shard = false;             // it moves between nodes
    std::size_t copies_max = SIZE_MAX; // no wait for more copies can end
    /// True for the keys of this shard. Empty in other spaces.
    std::function<bool(std::string_view)> has_key;
    /// False for the spaces that every node holds. The others may sleep, and their holders come and go.
    bool has_own_members = false;
    /// Tells the node whether this space needs the failure detector.
    std::function<void(bool)> needs_detector;
    closing_pace closing;
    comparison_pace comparing;
    std::shared_ptr<comparison_budget> comparing_budget = std::make_shared<comparison_budget>(); // one for each node
    std::shared_ptr<created_types> created;                                                      // the same
    std::shared_ptr<programs> program;                                                           // the same
    /// The next run of this node must get a higher number than the first argument, for example because that run is
    /// closed. If `is_file_spoilt`, no peer accepts the file any more, so the node must not start with it again.
    std::function<void(std::uint32_t, bool is_file_spoilt)> run_has_ended;
    /// Tells the node that only a restart can help this space.
    std::function<void()> needs_restart;
    /// If true, there is no peer to wait for, so the space counts as synced at once.
    bool alone = true;
    std::function<void(peer_number, space_message&&)> send; // sends on a link; called on the space's executor
    /// Asks the node to call idle() when this link has nothing to send. If empty, the space calls idle() at once.
    std::function<void(peer_number)> when_idle;
    /// Asks the node to call back when the archive has all entries so far. Empty without an archive.
    std::function<void(std::chrono::nanoseconds patience, std::function<void(boost::system::error_code)>)>
        when_archived;
    /// A peer has pushed entries. Empty unless the node is a worker.
    std::function<void()> after_push;
    /// Called when a job succeeds. Returns true if it must leave a note (lib/jobs/ended_job.hpp).
    std::function<bool()> wants_note_of_job = [] { return false; };
    /// True if the cluster may come from a restore. Call it only on the node's executor.
    std::function<bool()> is_restored = [] { return false; };
    std::function<void(node_alarm const&)> alarm = [](auto&) {}; // shows a message to the operator
    /// Sends the statistics of the space to its node. Empty if both share an executor: the node then reads them itself.
    std::function<void(space_figures&&)> on_figures;
    /// Asks the node to reconnect its links after this process was suspended. Empty if there are no links.
    std::function<void()> renew_links;
    /// Asks the other spaces of the file to checkpoint too. Until they do, the checkpoint row may be unable to rise.
    std::function<void()> on_long_log;
    /// Asks the node to do the work that the feature `cleanups` has.
    std::function<void()> clean_up;
    /// The program has declared a type with a unique field.
    std::function<void()> needs_decisions;
    std::shared_ptr<void const> keep; // owns what the pointers above point to, if the space outlives its node
    /// The store calls this to run a function on the space's executor. Empty if store and space share an executor.
    std::function<void(std::function<void()>)> on_executor;
    /// Detects use by two threads at once. Node and space share this check if they share an executor.
    std::shared_ptr<thread_check> threads = std::make_shared<thread_check>();

    /// The memory limit for deltas that wait for objects that are not in memory.
    std::size_t pending_bytes_max() const { return memory_bytes / 4; }
    /// A checkpoint is due when the log above the last checkpoint has more bytes than this.
    std::size_t log_above_checkpoint() const {
        return std::min({std::size_t(64) << 20, log_bytes / 2, memory_bytes / 4});
    }
};

} // namespace dunlin
