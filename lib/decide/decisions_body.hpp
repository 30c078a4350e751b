// Decisions body: all that a node has for decisions. The node makes it when the program first needs one, or when
// another node does. It takes requests at once, and they wait until the group runs.
// Life     Handles may keep it after the node has ended. It then refuses every request.
// Threads  Used only on the executor of the node.
#pragma once
#include "../../net/owned_error.hpp"
#include "../call/procedures.hpp"
#include "duty.hpp"
#include "group.hpp"
#include "number_blocks.hpp"

namespace dunlin::deciding {

/// What the node knows of its cluster.
struct cluster_facts {
    deciding::electorate electorate;
    std::map<node_id, std::string> names; // for people
    bool awaits_member = false; // the node has `join` addresses, and has not reached its cluster since its start
    std::function<std::string()> founding_obstacle{}; // null if the cluster is founded
};

template <class Handler, class... Values>
void post_answer(any_io_executor const& to, Handler handler, boost::system::error_code ec, Values... values) {
    boost::asio::post(to,
                      [handler = std::move(handler), ec = owned_error(ec), ... values = std::move(values)]() mutable {
                          std::move(handler)(ec.code(), std::move(values)...);
                      });
}

class decisions_body : public std::enable_shared_from_this<decisions_body> {
public:
    using error_code = boost::system::error_code;

    /// `start_node` is called for each request that comes before begin(). It may call refuse_waiting().
    decisions_body(std::shared_ptr<space_body> main, std::function<void()> start_node);

    /// Waits as saved() does for the node's changes in the program's spaces, and tells whether that has worked.
    std::function<void(bool with_main, std::function<void(bool)> const& done)> save_changes =
        [](bool, auto const& done) { done(true); };

    // ---- from the node
    void cluster_is(cluster_facts facts);
    bool has_begun() const { return space_ != nullptr || refusal_; }
    /// Runs the group in this space, and begins the duties.
    void begin(std::shared_ptr<space_body> space, voter_file file);
    /// Fails the requests that wait now.
    void refuse_waiting(error_code why);
    /// Fails all requests from now on, and ends all ownerships. It tells nobody.
    void refuse(error_code why);
    /// No duty begins a coroutine any more. Returns true if some still run.
    bool begin_stop();
    /// Gives the coroutines of the duties `grace` to end. Then it cancels them, and waits for at most a second.
    awaitable<void> end_duties(procedures& tasks, std::chrono::milliseconds grace);
    /// After end_duties(): releases all names. It takes at most a second.
    awaitable<void> release_names(procedures& tasks);
    /// The same, and then it gives up the office. If a member on the same disk runs, that
    /// gets the vote. It takes at most two seconds.
    awaitable<void> stop(procedures& tasks);
    void drop();
    /// While this is set, the node gives up its duties, the office and its vote.
    void leave(bool leaves);
    bool has_left() const;
    /// True if this node has a vote that the leader can give to one of these members.
    bool can_pass_vote(node_set const& sound) const;
    decision_stats stats() const;

    // ---- health
    bool are_answered() const;
    bool hears_decider() const { return group_ && group_->votes().own_vote(context().now()).has_decider; }
    /// True for a voter that doubts its file, while all that it needs to recover answer. Also true while the first
    /// records arrive at a node, because it cannot take over a vote before.
    bool is_catching_up() const;

    // ---- for the program
    space_context& context() const { return main_->context(); }
    std::shared_ptr<space_body> const& main() const { return main_; }
    /// The moment at which a wait of this length ends.
    instant deadline_after(std::chrono::nanoseconds wait) const;
    /// The handler is not posted, but it is never called from here.
    void ask(request r, instant deadline, result_handler done);
    void own(std::string const& key, std::chrono::nanoseconds deadline, tenure_handler handler);
    void next_number(std::string const& key, instant deadline, number_blocks::number_handler handler);
    /// Throws bad_call if the node has a duty with this key already.
    void add(std::shared_ptr<duty> const& d);
    void force(done_handler handler);
    /// Changes the setting of the cluster. The handler is posted when most voters have saved that.
    void trust_files(bool trusts, done_handler handler);

    // ---- for the parts
    /// Null until the group runs.
    commit_log* commits() const { return group_ ? &group_->commits() : nullptr; }
    commit_log::listener on_commits;
    void count_commit() { ++commits_; }
    void count_conflict(std::string const& type) { ++conflicts_[type]; }
    owned_names& owned() { return owned_; }
    std::vector<std::shared_ptr<duty>> const& duties() const { return duties_; }
    node_set voters() const { return group_ ? group_->values().latest().voters : node_set(); }
    bool has_one_voter() const { return group_ && group_->values().latest().voters.size() == 1; }
    /// `then` is not called if the node ends first.
    void ask_until_answered(request r, std::function<void(result&&)> then);
    error_code refusal() const;
    /// The error for a request whose deadline has passed.
    error_code why_undecided() const;
    /// Grows when new voters are forced, or the group yields. Nothing while there is no group, or there are two.
    std::optional<std::uint64_t> epoch() const;

private:
    std::shared_ptr<space_body> main_, space_;
    std::function<void()> start_node_;
    cluster_facts facts_;
    voter_file file_;
    intent plan_ = intent::stays;
    callers calls_;
    owned_names owned_{*this};
    number_blocks numbers_{*this};
    std::vector<std::shared_ptr<duty>> duties_;
    std::shared_ptr<group> group_;
    std::unique_ptr<timer> timer_, open_again_;
    instant timer_at_ = instant::max(), next_alarm_ = instant::min();
    owned_error refusal_;
    bool takes_owners_ = true, is_stopping_ = false;
    std::uint64_t answered_ = 0, failed_ = 0, yields_ = 0, commits_ = 0;
    std::map<std::string, std::uint64_t> conflicts_;
    std::optional<instant> unable_since_, split_since_;

    void open_group();
    void yield();
    bool has_vote() const;
    void probe(std::chrono::nanoseconds wait, result_handler then);
    void check_duties();
    void plan(instant at);
    void look();
    std::string names_of(node_set const& nodes) const;
    /// Empty if no obstacle is known.
    std::string trouble() const;
};

} // namespace dunlin::deciding
