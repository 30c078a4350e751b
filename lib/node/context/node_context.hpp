// Node context: what all parts of a node share: its settings, its state, its procedures and its alarms.
// Threads  All parts of a node are used only on its executor, unless a function says otherwise.
//
// Folder lib/node/context/: what the parts of a node share. Read next: node_state.hpp.
#pragma once
#include "../../call/procedures.hpp"
#include "../../call/thread_check.hpp"
#include "../../call/while_alive.hpp"
#include "../../figures/alarm_log.hpp"
#include "../../node.hpp"
#include "node_state.hpp"

namespace dunlin {

namespace deciding {
class commit_feed;
}

struct node_context {
    struct real_seams;

    any_io_executor const executor;
    options const settings;
    std::optional<surroundings> const outside; // only in a simulator
    std::shared_ptr<real_seams> const machine; // null in a simulator
    dunlin::seams seams;
    std::shared_ptr<thread_check> const threads = std::make_shared<thread_check>(); // shared with its executor's spaces
    std::weak_ptr<node_body> body; // for handles and guards; the parts never look inside
    node_state state;
    std::chrono::nanoseconds started_at{};
    procedures tasks{executor, seams.clock};
    alarm_log alarms;
    std::function<std::shared_ptr<deciding::commit_feed>()> commits; // gives null unless the cluster has transactions
    /// How an archive holds up the founding of a cluster (lib/archive/node_archive.hpp).
    struct {
        std::function<bool()> may_found = [] { return true; };
        std::function<bool()> is_restoring = [] { return false; };
        std::function<std::string()> obstacle = [] { return std::string(); };
    } archive_gate;
    /// Before it had a cluster, this node has learned of one with another protocol (lib/node/membership/founding.hpp).
    bool has_met_other_protocol = false;

    node_context(any_io_executor on, options o, std::optional<surroundings> simulated);

    std::chrono::nanoseconds now() const { return seams.clock.steady_now(); }
    std::unique_ptr<timer> make_timer() const { return seams.clock.make_timer(executor); }
    std::unique_ptr<store_runner> make_runner() const;
    dunlin::thresholds const& thresholds() const { return outside ? outside->thresholds : usual_thresholds; }
    bool discards_first_runs() const {
        return outside && outside->discards_first_runs && outside->discards_first_runs();
    }
    std::chrono::nanoseconds sync_deadline() const {
        return time_span<std::chrono::nanoseconds>(settings.sync_deadline());
    }
    bool has_file() const { return !settings.data().empty(); }
    bool saves_at_members() const { return !has_file() && (!settings.in_memory() || settings.save_at_members()); }
    std::size_t expected_machines() const {
        return std::max<std::size_t>(settings.expect() ? settings.expect() : settings.founders().size(), 1);
    }
    /// True if a node without data serves nothing until it has found or founded its cluster.
    bool waits_for_cluster() const {
        return settings.expect() || has_met_other_protocol ||
               (has_file() && !settings.archive().empty() && !settings.join().empty());
    }
    bool is_unlinked() const { return settings.listen().empty() && settings.join().empty(); }

    /// Wraps a callback, so that it does nothing when the node is gone.
    template <class F> auto guarded(F f) const { return while_alive(body, std::move(f)); }
    /// Posts the alarm, because the program's handler may destroy the node. May be called on any executor.
    void alarm(node_alarm a);
    /// Raises the alarm `why`, and fails the probes for the rest of this run.
    void needs_restart(node_alarm why);
};

} // namespace dunlin
