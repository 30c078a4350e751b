// Node: one participant of a cluster. It owns its file, its links and its spaces.
//
//   dunlin::node node{executor, dunlin::options().data(":memory:")};    in memory, opens no port
//   dunlin::node node{executor, dunlin::options().data("game.db")};     one SQLite file
//
// A node runs on the executor that it is given. Only one thread at a time may run there: use a strand, or an io_context
// that one thread runs. dunlin itself starts one thread for SQLite, and short-lived ones to look up host names.
// `stop()` saves everything and closes the links and the file. Destroying a node without stop() is like a crash:
// changes that were not saved yet are lost, and a line on standard error says so.
// Errors  Each call reports its own errors. Problems that do not belong to any call are reported to on_alarm.
#pragma once
#include "../crdt/causal/writer.hpp"
#include "decisions.hpp"
#include "error.hpp"
#include "jobs.hpp"
#include "log.hpp"
#include "options.hpp"
#include "sharded.hpp"
#include "space.hpp"
#include "space/core/verify/comparison_pace.hpp"
#include "space_options.hpp"
#include "stats.hpp"
#include "store/store_error.hpp"
#include "tuning/thresholds.hpp"

namespace dunlin {

class store_runner;
namespace archiving {
class bucket;
}
struct identity;

/// The parts of a node's environment that a simulator replaces. Other programs do not need this struct.
struct surroundings {
    dunlin::seams seams;
    std::string vfs; // SQLite VFS name; empty: the default
    // Creates the runner that does the store's work. If empty, the store uses a thread.
    std::function<std::unique_ptr<store_runner>(any_io_executor)> make_runner;
    // Returns the node's identity for a data file. If empty, the identity is read from FILE.identity.
    std::function<dunlin::identity(std::string const& data)> identity;
    std::string cluster_key; // key text; empty: options.key_file
    std::function<void(std::string const& data)> new_identity =
        {};                                    // called if the node was removed: `identity` must then return a new one
    std::uint32_t run = 0;                     // number of this run; 0: taken from the clock
    std::size_t closes_runs = 0;               // close ended runs when there are this many; 0: the default
    std::chrono::milliseconds closes_every{0}; // after this time, fewer than closes_runs are enough
    dunlin::thresholds thresholds = {};
    comparison_pace comparing = {};                  // how often the node compares its objects with its peers
    std::shared_ptr<archiving::bucket> archive = {}; // null: that of options::archive
    std::string archive_key = {};                    // key text; empty: options::archive_key_file
    std::uint32_t protocol = 0;                      // the protocol number that the node names; 0: that of this release
    bool takes_any_ring = false;                     // the file is a private copy, which has a new identity
    std::function<bool()> discards_first_runs = {};  // see sim::cluster::discard_first_runs()
};

class node : public object_calls<node> {
    std::shared_ptr<node_body> body_;
    dunlin::space main_;

public:
    explicit node(any_io_executor executor) : node(executor, options()) {}
    node(any_io_executor executor, options const& o);
    node(any_io_executor executor, options const& o, surroundings const& outside);
    ~node();
    node(node&&) = default;
    node& operator=(node&&) = default;

    /// Opens the file and the port, and starts to connect to peers. If you do not call it, the first open() does.
    template <class Token = default_token> auto start(Token&& token = Token()) {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), starting());
    }
    /// Saves everything, sends the peers the last changes, and closes the links and the file.
    template <class Token = default_token> auto stop(Token&& token = Token()) {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), stopping());
    }
    /// Says that the machine is being shut down. Call it at SIGTERM, before you wait for running requests. The node
    /// goes on serving, while its vote and its copies begin to move to other members. stop() hands over the rest.
    void prepare_stop();
    /// Says that the machine goes on after stop(), and that another process will open the file. A disposable node then
    /// stays a member. It has no effect after prepare_stop().
    void prepare_restart();

    ///@{
    /// Returns the space with this name. To run a space on its own executor, pass that executor here before start().
    dunlin::space space(std::string const& name) const;
    dunlin::space space(std::string const& name, any_io_executor executor) const;
    dunlin::space space(std::string const& name, space_options const& o) const;
    dunlin::space space(std::string const& name, any_io_executor executor, space_options const& o) const;
    ///@}

    /// Takes this node out of its cluster for good. It hands its vote, queues, shards, spaces, rights and last changes
    /// to other members, and then removes itself. Call stop() afterwards. status() and the log show the progress.
    /// If it fails with timed_out or last_copy, call it again later. A second call replaces the deadline of the first.
    template <class Token = default_token>
    auto leave(time_span<std::chrono::nanoseconds> deadline = std::chrono::hours(1), Token&& token = Token()) {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), leaving(deadline));
    }

    ///@{
    /// Removes another node from the cluster for good. That node must not be connected and must never return, for
    /// example because its machine was replaced. `member` is its id, or the beginning of the id in hex, as status()
    /// shows it. Completes when the removal is saved here. Throws bad_member, with the reason.
    /// It refuses the last holder of a space or a shard. force_remove() does not, and that data is lost.
    template <class Token = default_token> auto remove(std::string member, Token&& token = Token()) {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token),
                                                         removing(std::move(member), false));
    }
    template <class Token = default_token> auto force_remove(std::string member, Token&& token = Token()) {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), removing(std::move(member), true));
    }
    template <class Token = default_token> auto remove(node_id const& member, Token&& token = Token()) {
        return remove(id_text(member), std::forward<Token>(token));
    }
    ///@}

    /// Lets the cluster spend the rights of bounded counters that this node withholds, in all spaces. A node withholds
    /// the rights of an earlier run if it did not come back with the file of that run. That run may have spent them, so
    /// this is a decision for a person. Completes with the number of released rights when the release is saved here.
    template <class Token = default_token> auto release_rights(Token&& token = Token()) {
        return wait_for<void(boost::system::error_code, std::int64_t)>(std::forward<Token>(token), releasing());
    }

    /// Names a set of objects of which each node holds only a share, see sharded.hpp. All nodes pass equal options.
    dunlin::sharded sharded(std::string const& name, shard_options const& o = {}) const;

    /// Writes a backup of the data file to `path`, with all changes so far, while the node goes on. It replaces an
    /// older backup, but no other file. `dunlin restore` reads it. Fails with backup_failed, and then leaves no file.
    template <class Token = default_token> auto backup(std::string path, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), backing_up(std::move(path)));
    }
    /// Removes all that was erased or overwritten so far from the files of all members (docs/operating/cluster.md).
    /// Completes with one sentence for each thing that it could not reach. Fails with purge_failed; after the deadline,
    /// the purge goes on.
    template <class Token = default_token>
    auto purge(time_span<std::chrono::nanoseconds> deadline, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::vector<std::string>)>(std::forward<Token>(token),
                                                                                   purging(deadline));
    }
    /// Ends the running purge on all members. Completes with false if none is running.
    template <class Token = default_token> auto cancel_purge(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, bool)>(std::forward<Token>(token), cancelling_purge());
    }

    // ---- what needs one winner. decisions.hpp says how these calls fail. A name has 1 to 250 bytes of UTF-8

    /// Claims `name` for `holder`, and returns true if that holder has it now. At most one holder has a name of a
    /// `kind`, until it releases it. Only a hash of `name` is stored, so it may be any bytes, and must match exactly.
    template <class Token = default_token>
    auto claim(std::string_view kind, std::string_view name, std::string_view holder,
               decision_deadline deadline = usual_decision_deadline, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, bool)>(std::forward<Token>(token),
                                                               claiming(kind, name, holder, deadline));
    }
    /// Frees the name, if this holder has it.
    template <class Token = default_token>
    auto release_claim(std::string_view kind, std::string_view name, std::string_view holder,
                       decision_deadline deadline = usual_decision_deadline, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token),
                                                         unclaiming(kind, name, holder, deadline));
    }
    /// The holder of a claim, if it has one.
    template <class Token = default_token> auto holder_of(std::string_view kind, std::string_view name,
                                                          decision_deadline deadline = usual_decision_deadline,
                                                          Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::optional<std::string>)>(
            std::forward<Token>(token), finding_holder(kind, name, deadline));
    }
    /// The sequence with this name.
    unique_numbers sequence(std::string name) const;
    /// The stock with this name. It begins at 0.
    decided_stock stock(std::string name) const;
    /// Waits until this node owns the name. Without a deadline, it may wait for ever.
    template <class Token = default_token> auto
    own(std::string name, decision_deadline deadline = std::chrono::nanoseconds::max(), Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, ownership)>(std::forward<Token>(token),
                                                                    owning(std::move(name), deadline));
    }
    /// The node that owns the name, if any. It may have failed in the last five seconds.
    template <class Token = default_token> auto owner_of(std::string const& name,
                                                         decision_deadline deadline = usual_decision_deadline,
                                                         Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::optional<node_id>)>(std::forward<Token>(token),
                                                                                 finding_owner(name, deadline));
    }
    /// Runs `work` once in each period, on one of the nodes that have called this. The first run is at once. Missed
    /// periods become one run. If `work` throws, there is an alarm, and it is tried again after a growing pause.
    void every(std::string name, time_span<std::chrono::milliseconds> period,
               std::function<awaitable<void>()> work) const;
    /// The queue of jobs with this name, see jobs.hpp. The name has no slash. Do not call it inside an atomic.
    job_queue queue(std::string name) const;
    /// Awaits f(transaction) as one step, and returns its result: see transaction.hpp. After the deadline, a conflict
    /// is no longer tried again.
    template <class F>
    auto transact(F f, time_span<std::chrono::nanoseconds> deadline = std::chrono::seconds(10)) const;
    /// The same, but a repeat with this id within a day gets the first result, at any node. That must be a value.
    template <class F> auto
    transact_once(std::string id, F f, time_span<std::chrono::nanoseconds> deadline = std::chrono::seconds(10)) const;
    /// Like transact(), for a function that only reads. It sees one moment however long it takes, and delays nobody.
    template <class F>
    auto transact_read_only(F f, time_span<std::chrono::nanoseconds> deadline = std::chrono::seconds(10)) const;
    /// Makes this node the only voter, when most voters are gone for good. Decisions that it has not seen are lost.
    /// Fails with bad_call if the voters can still decide. It takes five seconds to find that out.
    template <class Token = default_token> auto force_decisions(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), forcing());
    }

    ///@{
    /// Calls the function of the same name of the space `main`, see space.hpp.
    template <class T, class... A> auto open(A&&... a) const { return main_.open<T>(std::forward<A>(a)...); }
    template <class T> auto open_many(std::vector<std::string> keys) const {
        return main_.open_many<T>(std::move(keys));
    }
    template <class T> ref<T> local(std::string_view key) const { return main_.local<T>(key); }
    template <class T> ref<T> open_now(object_key const& key) const { return main_.open_now<T>(key); }
    template <class T, class F> ref<T> create_now(object_key const& key, F fill) const {
        return main_.create_now<T>(key, std::move(fill));
    }
    template <class T, class F> ref<T> get_or_create_now(object_key const& key, F fill) const {
        return main_.get_or_create_now<T>(key, std::move(fill));
    }
    template <class T, class F, class... A> auto update(ref<T> const& object, F f, A&&... token) const {
        return main_.update(object, std::move(f), std::forward<A>(token)...);
    }
    template <class T, class... A> auto list(A&&... a) const { return main_.list<T>(std::forward<A>(a)...); }
    template <class... T> void declare() const { main_.declare<T...>(); }
    template <class F> receipt atomic(F&& f) const { return main_.atomic(std::forward<F>(f)); }
    template <class F> awaitable<receipt> spend(time_span<std::chrono::nanoseconds> deadline, F f) const {
        return main_.spend(deadline, std::move(f));
    }
    receipt seal() const { return main_.seal(); }
    template <class... A> auto reach(A&&... a) const { return main_.reach(std::forward<A>(a)...); }
    template <class T> dunlin::watch<T> watch(object_watch::when w = object_watch::when::applied) const {
        return main_.watch<T>(w);
    }
    template <class... A> auto ready(A&&... a) const { return main_.ready(std::forward<A>(a)...); }
    template <class... A> auto digest(A&&... a) const { return main_.digest(std::forward<A>(a)...); }

    any_io_executor executor() const { return main_.executor(); }
    query_scope scope() const { return main_; }
    ///@}
    /// The id of the node. It stays the same as long as the node keeps its file.
    node_id const& id() const;
    /// The address on which the node listens, with the real port. Empty if it does not listen.
    std::string address() const;
    /// Describes the node in JSON: its spaces with their version vectors and memory, its roster and its links.
    std::string status() const;
    /// Sets the handler for problems that belong to no call: a damaged row, a very wrong clock, a disk that fails. It
    /// runs on the node's executor. Without a handler, alarms are written to standard error, one line each.
    void on_alarm(std::function<void(std::string const&)> handler);
    /// Sets the handler for alarms and events, with their fields: see log.hpp. Repeated messages are logged less and
    /// less often. The handler runs on the node's executor. Without this handler, events are dropped, and alarms still
    /// go to the on_alarm handler or to standard error.
    void on_log(log_handler handler);
    /// Returns the current statistics about the activity and health of the node: see stats.hpp.
    node_stats stats() const;
    /// The node is ready when its file is open and it has heard from the cluster or waited for sync_deadline. It stays
    /// ready if it loses its peers later, but not while it is worse than one of them: see stats.hpp.
    dunlin::readiness readiness() const;
    /// For tools and tests.
    std::shared_ptr<node_body> const& body() const { return not_empty(body_, "node"); }

private:
    call_start<nothing> starting() const;
    call_start<nothing> stopping() const;
    call_start<nothing> removing(std::string member, bool is_forced) const;
    call_start<nothing> leaving(std::chrono::nanoseconds deadline) const;
    call_start<std::int64_t> releasing() const;
    call_start<nothing> backing_up(std::string path) const;
    call_start<std::vector<std::string>> purging(std::chrono::nanoseconds deadline) const;
    call_start<bool> cancelling_purge() const;
    call_start<bool> claiming(std::string_view kind, std::string_view name, std::string_view holder,
                              std::chrono::nanoseconds deadline) const;
    call_start<nothing> unclaiming(std::string_view kind, std::string_view name, std::string_view holder,
                                   std::chrono::nanoseconds deadline) const;
    call_start<std::optional<std::string>> finding_holder(std::string_view kind, std::string_view name,
                                                          std::chrono::nanoseconds deadline) const;
    call_start<std::shared_ptr<deciding::tenure>> owning(std::string name, std::chrono::nanoseconds deadline) const;
    call_start<std::optional<node_id>> finding_owner(std::string const& name, std::chrono::nanoseconds deadline) const;
    call_start<nothing> forcing() const;
    static std::string id_text(node_id const& n);
};

} // namespace dunlin
