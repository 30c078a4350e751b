// Node body: the implementation of dunlin::node. It owns the parts of a node and connects them. Private to lib.
//
// Data flows between the disk (left) and the network (right) through these parts:
//
//   file --- store --- spaces --- protocol machine --- mesh --- links
//                        |
//                      roster (a space of its own, named `dunlin`)
//
// Threads  It runs on the node's executor. If a space has its own executor, the node and the space post to each other.
//
// Folder lib/node/: a node: its file, its links, its members and its alarms. Read next: node_links.hpp (spaces and the
// mesh) and departures.hpp (removing a node).
#pragma once
#include "../../net/key.hpp"
#include "../../net/link/tcp.hpp"
#include "../../net/system.hpp"
#include "../figures/alarm_lines.hpp"
#include "../figures/figures.hpp"
#include "../node.hpp"
#include "../space/space_body.hpp"
#include "../store/store.hpp"
#include "ended_spaces.hpp"
#include "file_content.hpp"
#include "first_syncs.hpp"
#include "repair.hpp"
#include <atomic>
#include <list>
#include <mutex>

namespace dunlin {

class node_backup;
class node_links;
class node_purge;
class tool_server;
namespace sharding {
class sharded_spaces;
struct offers;
} // namespace sharding

/// The alarms for the status and the inspector, the latest first.
boost::json::array alarms_json(recent_alarms const& alarms);
/// Each shard with its holders; and only how many are in each state (node_shards.cpp).
boost::json::object shards_json(std::vector<sharded_stats> const& all);
boost::json::object shard_summary_json(std::vector<sharded_stats> const& all);

class node_body : public std::enable_shared_from_this<node_body> {
public:
    node_body(any_io_executor executor, options const& o, std::optional<surroundings> outside);
    ~node_body();

    void start(done_handler handler);
    void stop(done_handler handler);
    /// Stops at once, like a crash: nothing more is saved or sent. Pending start() and stop() are answered `stopped`.
    void drop();

    space space_named(std::string const& name, any_io_executor executor);
    using ending_answer = std::function<void(boost::system::error_code)>;
    /// Closes the space, or drops it with these options.
    void end_space(std::shared_ptr<space_body> const& s, std::optional<drop_options> drop, ending_answer done);
    /// True if the space is open or closed, and not dropped.
    bool holds(std::string const& space) const;
    /// Called if the directory lists this node for a space that it does not hold. Opens it, unless it was dropped.
    void take_up(std::string const& space);
    std::map<std::string, stored_space> const& closed_spaces() const { return ended_.closed; }
    /// True while the file has rows of a dropped space.
    bool is_clearing() const { return !ended_.uncleared.empty() || !ended_.unlisted_soon.empty(); }
    dunlin::thresholds const& thresholds() const { return outside_ ? outside_->thresholds : usual_thresholds; }
    std::size_t cluster_nodes_max() const { return thresholds().cluster_nodes; }
    node_id const& id() const { return id_; }
    writer_id const& writer() const { return writer_; }
    std::string address() const;
    std::string status();
    void status_with_digests(std::function<void(std::string)> done);
    void schema(std::function<void(std::string)> done);
    /// Removes a member from the cluster. `member` is a prefix of its id in hex.
    void remove(std::string const& member, done_handler handler);
    /// Called when node `by` or the roster says that this node was removed. The program's spaces then refuse changes.
    void was_removed(node_id const& by);
    /// Raises the alarm `why`, and fails the probes for the rest of this run.
    void needs_restart(node_alarm why);
    node_repair& repair() { return repair_; }
    dunlin::first_syncs const& first_syncs() const { return first_syncs_; }
    /// The next run of this node must have a greater number than this.
    std::uint32_t highest_run() const { return std::max(writer_.run, run_noted_); }
    /// Raises an alarm. May be called from any executor.
    void alarm(node_alarm a);
    std::function<void(std::string const&)> alarm_;
    log_handler log_;
    node_stats stats(); // node_stats.cpp
    dunlin::readiness readiness() const;
    recent_alarms const& alarms() const { return figures_.recent; }
    /// Sets where alarms are written while there is no on_alarm handler. Default: standard error; in a simulator
    /// nowhere.
    void write_lines(std::function<void(std::string const&)> to) { write_line_ = std::move(to); }
    options const& settings() const { return options_; }
    any_io_executor executor() const { return executor_; }
    thread_check& threads() { return *threads_; }
    dunlin::seams& seams() { return *seams_; }
    std::optional<dunlin::identity> const& own() const { return identity_; }
    /// The first is used for dialling. Empty without a key.
    std::vector<cluster_key> const& keys() const { return keys_; }
    bool has_file() const { return !options_.data().empty(); }
    /// Calls `then` when all changes made so far are on disk, or when writing has failed. Without a file, calls it at
    /// once.
    void when_written(std::function<void(boost::system::error_code)> then);
    std::chrono::nanoseconds sync_deadline() const {
        return time_span<std::chrono::nanoseconds>(options_.sync_deadline());
    }
    bool alone() const { return options_.join().empty() && !run_before_; }
    std::map<std::string, std::shared_ptr<space_body>>& spaces() { return spaces_; }
    bool started() const { return started_; }
    bool is_forked() const { return (store_ || links_) && forks() != forks_; }
    /// True if the node neither listens nor joins.
    bool is_unlinked() const { return options_.listen().empty() && options_.join().empty(); }

    /// Who is in the cluster. Null, or not `is_known`, until the roster was read.
    cluster_view const* members() const;
    node_links* links() const { return links_.get(); }
    store* file() const { return store_.get(); }
    /// Empty if the file is on a simulated disk.
    std::string real_path() const { return outside_ && !outside_->vfs.empty() ? std::string() : data_path_; }

    // node_network.cpp
    /// See cluster_id in net/link/link.hpp.
    std::optional<std::uint64_t> cluster_id() const;
    void join_cluster(std::uint64_t id);

    // node_backup.cpp
    void backup(std::string const& path, done_handler handler);

    /// Made by the first call (node_purge.cpp).
    node_purge& purge();
    /// Called when the roster or the members may have changed.
    void tell_purge();

    // node_shards.cpp
    /// Made by the first call.
    sharding::sharded_spaces& sharded_spaces();
    /// Called when the node has started, or the members may have changed.
    void tell_shards();
    std::vector<sharded_stats> shard_figures() const;
    /// Null unless the program has named this sharded space.
    std::shared_ptr<sharding::address const> sharded_address(std::string_view name);
    /// True for the name of a shard of such a space.
    bool is_shard(std::string const& space) const;
    /// What dunlin itself and the gateways offer in all sharded spaces.
    std::vector<std::weak_ptr<sharding::offers const>> shard_offers;
    void send_in_roster(peer_number to, space_message&& content) { send("dunlin", to, std::move(content)); }
    void use_detector(std::string const& space, bool is_needed);

    // node_decisions.cpp
    /// Made by the first call.
    std::shared_ptr<deciding::decisions_body> const& decisions();
    /// Called when some node holds the space of the decisions.
    void join_decisions();
    /// Called when the members may have changed.
    void tell_decisions();
    std::optional<decision_stats> decision_figures() const;
    /// Grows with each call, and follows the wall clock.
    std::uint64_t next_job_stamp();

private:
    any_io_executor executor_;
    // Detects use by two threads at once. The spaces on the node's executor share it.
    std::shared_ptr<thread_check> threads_ = std::make_shared<thread_check>();
    options options_;
    std::optional<surroundings> outside_;
    struct machine; // the real clock, random source and network transport
    std::shared_ptr<machine> machine_;
    std::optional<dunlin::seams> seams_;
    std::optional<dunlin::identity> identity_;
    std::vector<cluster_key> keys_, next_keys_; // next_keys_: what the last look has found in the key file
    std::string key_path_;                      // empty if the keys are not from a file
    std::uint64_t looks_at_same_keys_ = 0;
    std::unique_ptr<timer> key_timer_;
    std::optional<std::uint64_t> cluster_id_; // empty until the file or a peer has named it
    bool began_empty_ = false;                // no earlier run has used the file
    std::shared_ptr<node_backup> backup_;     // null unless backup() runs
    std::shared_ptr<node_purge> purge_;
    node_id id_{};
    /// The nodes in the roster. Set only if this node has no links; otherwise node_links reads the roster.
    std::optional<cluster_view> cluster_;
    writer_id writer_;
    std::string data_path_;        // absolute, because the program may change its working directory
    std::shared_ptr<store> store_; // shared with each space on another executor, until that space has stopped
    std::unique_ptr<timer> reopen_timer_, stop_timer_, divide_timer_;
    std::chrono::nanoseconds send_until_{};     // stop() waits until then for peers to receive the last changes
    bool saving_ = false, saved_again_ = false; // stop() waits for its last save; that save was retried
    std::chrono::seconds reopen_delay_{1};
    bool reopening_ = false;
    bool file_is_doubtful_ = false; // the file has failed, and was not found whole since
    /// True if the data file was damaged, deleted or replaced. This run then does not open the file again.
    bool file_moved_ = false;
    std::function<void()> after_reopening_;
    std::map<std::string, std::shared_ptr<space_body>> spaces_;
    std::mutex spaces_mutex_; // for changes of spaces_, and for space_named() on other threads
    ended_spaces ended_;
    struct waiting_caller {
        ending_answer done;
        std::unique_ptr<timer> deadline;
    };
    std::list<waiting_caller> await_marks_; // callers of close() and drop() whose marks are being written
    std::set<std::string> needs_detector_;  // the spaces that need the failure detector
    std::shared_ptr<memory_pool> memory_;   // null without options.node_memory
    std::vector<std::shared_ptr<space_body>> silent_spaces_; // spaces that cannot stop: their executors do not run
    std::unique_ptr<node_links> links_;
    std::shared_ptr<tool_server> tools_;
    std::shared_ptr<deciding::decisions_body> decisions_; // null until they are needed
    std::shared_ptr<sharding::sharded_spaces> sharded_;   // the same
    std::uint64_t last_job_stamp_ = 0;
    std::vector<std::unique_ptr<done_handler>> starting_, stopping_;
    std::atomic<bool> started_ = false;      // atomic, because spaces read it on their own executors
    std::uint32_t run_before_ = 0;           // latest run number in an outdated file that was moved aside
    std::uint32_t run_noted_ = 0;            // latest run number that spaces have written to the file
    boost::system::error_code cannot_start_; // set if the file failed during the start; the node cannot go on
    bool begun_ = false;                     // start_spaces() has run, so new spaces start at once
    bool stopped_ = false, removed_ = false, needs_restart_ = false;
    unsigned const forks_ = forks(); // forks() at construction; it differs in a forked child process
    std::function<void(std::string const&)> write_line_;
    alarm_lines lines_;
    node_figures figures_;
    node_repair repair_{*this};
    dunlin::first_syncs first_syncs_{*this};
    std::shared_ptr<comparison_budget> comparing_budget_ = std::make_shared<comparison_budget>();

    void route_to_node(space_setup& setup);
    std::shared_ptr<space_body> make_space(std::string const& name, any_io_executor executor);
    void report(node_alarm const& a);
    node_alarm started_event() const;
    std::string own_place() const;
    std::string with_addresses(std::string text) const;
    void check_settings() const;
    std::string data_text() const;
    boost::system::error_code about_data(boost::system::error_code ec) const;
    void read_keys();
    // the identity of the node, and restarting with an empty file
    void read_identity();
    bool made_identity_ = false; // this start has created the identity file
    void take_back_identity(boost::system::error_code ec);
    void begin_anew(std::string const& moved_to);
    void begin_empty(std::uint32_t run, std::string const& moved_to);
    boost::system::error_code removed_error() const;
    // node_file.cpp
    void open_file();
    void read_file();
    void note_run(std::uint32_t run);
    void opened(std::shared_ptr<file_content> const& found, boost::system::error_code ec, std::string const& moved_to);
    void start_space(std::shared_ptr<space_body> const& s, stored_space stored, std::function<void()> done);
    void file_failed(boost::system::error_code ec);
    void file_was_deleted(boost::system::error_code ec);
    void reopen();
    void reopened(file_content& found, boost::system::error_code ec, store_summary const& summary);
    void mend_file(std::function<void()> then);
    store_options file_options() const;
    void start_spaces(std::shared_ptr<file_content> const& found);
    // node_spaces.cpp
    std::shared_ptr<space_body> open_while_running(std::string const& name, any_io_executor executor);
    writer_id writer_for(std::string const& space);
    bool is_alone_in(std::string const& space) const;
    void unlink_space(std::string const& name, std::uint32_t run);
    void mark_closed(std::string const& name, stored_space const& held, ending_answer const& done);
    void mark_dropped(std::string const& name, ending_answer const& done);
    ending_answer with_deadline(ending_answer done);
    void when_marked(ending_answer const& done);
    void clear_dropped();
    void make_stored_spaces(file_content& found);
    void resume_ended();
    void divide_memory();
    // node_stop.cpp
    using next = std::function<void()>;
    next later(void (node_body::*step)());
    std::shared_ptr<space_body> ended_space(std::string const& name, any_io_executor executor,
                                            boost::system::error_code why = node_errc::stopped);
    void leave_silent_spaces(next then);
    void end_changes();
    void save();
    void saved(boost::system::error_code ec);
    void wait_for_peers();
    void check_all_sent();
    void send_goodbye();
    void close_file();
    void end();
    // node_decisions.cpp
    void decide_alone();
    void begin_decisions();
    void stop_decisions(next then);
    void drop_decisions();
    // node_shards.cpp
    void stop_shards(next const& then);
    void drop_shards();
    /// For a space that the node opens by itself.
    any_io_executor usual_executor(std::string const& space) const;
    // node_network.cpp
    void start_links();
    void count_members();
    void watch_key_file();
    void read_keys_again();
    void leave_roster(std::function<void()> done);
    void stop_links(std::function<void()> done);
    void renew_links(std::chrono::nanoseconds older_than);
    void drop_links();
    void send(std::string const& space, peer_number to, space_message&& content);
    void when_idle(std::string const& space, peer_number p);
    void start_again();
    void give_up_start(boost::system::error_code ec);
    void finish_start(boost::system::error_code ec);
    void answer_all(std::vector<std::unique_ptr<done_handler>>& waiting, boost::system::error_code ec);
};

} // namespace dunlin
