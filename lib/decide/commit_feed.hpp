// Commit feed: gives the entries of the commit log to the spaces of this node, and tells the decider which of them are
// safe. All holders make the same entries, so it does not matter if gossip brings one first.
// Life     Transactions may keep it after the node has ended. Each wait then fails.
// Threads  Used only on the executor of the node.
#pragma once
#include "decisions_body.hpp"
#include "safety.hpp"

namespace dunlin::deciding {

class commit_feed : public std::enable_shared_from_this<commit_feed> {
public:
    struct host {
        /// The open space with this name, or all for null.
        std::function<std::vector<std::shared_ptr<space_body>>(std::string const* name)> find;
        /// Asks for the copies that a space with commits needs.
        std::function<kept_copies(std::string const& space)> keep;
    };
    commit_feed(std::shared_ptr<decisions_body> decisions, host node);

    ///@{
    /// See commit_log::listener.
    void log_changed(commit_batch const* added);
    void proposed_alone(commit_batch const& batch);
    ///@}
    std::function<void(commit_batch const&)> on_batch;
    /// Lets the waits test their conditions again, soon.
    void notify();
    void drop();

    decisions_body& decisions() const { return *decisions_; }
    instant now() const { return decisions_->context().now(); }
    /// Throws if the node has ended. Call it only after open() or reach().
    commit_log& log() const;
    commit_window const& window() const { return log().window(); }
    safety safety_of(std::string const& space) const;

    /// Returns false at the deadline.
    awaitable<bool> until(std::function<bool()> is_met, instant deadline);
    awaitable<bool> sleep(std::chrono::nanoseconds time) {
        return until([] { return false; }, now() + time);
    }
    awaitable<bool> reach(std::uint64_t position, instant deadline);
    /// Returns when the log of this node has the position of the result, or has had some time for that.
    awaitable<result> ask(request what, instant deadline);
    /// True if a transaction can begin now. Otherwise open() waits for that, or throws.
    bool is_open() const;
    awaitable<void> open(instant deadline);
    /// A space has all commits up to the position when it has this entry.
    awaitable<common_stream> stream_at(std::string space, std::uint64_t position);
    /// The same, if it need not wait.
    std::optional<common_stream> known_stream_at(std::string const& space, std::uint64_t position) const;
    /// Offers the space all its entries again. Returns false if it takes none at the moment.
    awaitable<bool> feed_again(std::string space);

    /// For a backup: lets all commits wait while the result lives, but only for a few seconds. The spaces of this node
    /// then have all earlier ones. The result is null if that has failed.
    awaitable<std::shared_ptr<void>> pause();
    /// For a purge: waits until the voters have dropped the present commits. Returns false if that takes long.
    awaitable<bool> drain();
    /// For a space that is deleted: its commits must not reach a later space of the same name. It does nothing unless
    /// `is_old` is true once this node knows the present writer.
    awaitable<void> end_writer(std::string space, std::function<bool()> is_old);

private:
    struct waiter {
        std::weak_ptr<std::function<bool()>> is_met;
        instant deadline;
        std::function<void(boost::system::error_code)> done;
    };
    struct progress {
        std::uint64_t fed = 0, safe = 0; // positions
        std::uint64_t page = 0;          // of its backlog; it has the earlier ones
        entry_place watched{};           // it is the next to become safe
    };
    std::shared_ptr<decisions_body> decisions_;
    host node_;
    std::unique_ptr<timer> timer_;
    std::vector<waiter> waiters_;
    std::map<std::string, progress> spaces_;
    std::set<std::string> hungry_; // spaces with new entries
    std::set<std::string> alarmed_;
    std::uint64_t era_ = 0;
    instant timer_at_ = instant::max(), next_order_check_{};
    bool is_posted_ = false, is_serving_ = false, is_reporting_ = false;

    void plan(instant at);
    void look();
    static awaitable<void> serve(std::shared_ptr<commit_feed> self);
    bool has_work() const { return !window().batches().empty() || !log().backlogs().empty(); }
    std::optional<entry_place> last_entry_of(std::string const& space) const;
    bool feed_at_once(std::string const& name, commit_batch const& batch);
    awaitable<bool> feed_backlog(std::shared_ptr<space_body> to);
    awaitable<bool> feed(std::string name);
    awaitable<void> review();
    awaitable<void> check_order();
};

} // namespace dunlin::deciding
