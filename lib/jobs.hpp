// Jobs: work that must happen at least once, on any one node. docs/guides/jobs.md explains it.
//
//   auto mails = node.queue("mails");
//   node.atomic([&] { order->paid = true; mails.push(order.key()); });
//   mails.work([&](dunlin::queued_job job) -> awaitable<void> { co_await send(job.payload, job.id); });
//
// A job is an ordinary object of the space `main`. So only running it needs a majority of the voters.
// Threads  Use a queue on the executor of the node.
#pragma once
#include "space.hpp"
#include "time_zone.hpp"

namespace dunlin {

struct queued_job {
    std::string id; // the same in each attempt; pass it on, so that the receiver can recognise a repeat
    std::string payload;
    std::chrono::sys_time<std::chrono::nanoseconds> due; // tells the runs of a periodic reminder apart
    std::uint64_t attempt = 1; // 1 plus the failures and crashes; in failed(): the number of failures
    std::string error;         // of the last failure
};

class job_options {
public:
    job_options() {}

    /// So many jobs of the queue run at once. From 1 to 10,000. Default 64.
    job_options& concurrency(std::size_t jobs) {
        concurrency_ = jobs;
        return *this;
    }
    /// Divides the jobs among all nodes that work on the queue with this option. Each runs `concurrency` of them at
    /// once. Default false: one node runs all.
    job_options& spread(bool is) {
        spread_ = is;
        return *this;
    }
    /// After so many failures or crashes, a job is set aside for failed() and retry(). 0: never. Default 20.
    job_options& attempts(std::size_t most) {
        attempts_ = most;
        return *this;
    }
    /// The pause after a failure doubles from `first` to `longest`. At most a year. Default 1 s and 10 min.
    job_options& pauses(time_span<std::chrono::milliseconds> first, time_span<std::chrono::milliseconds> longest) {
        first_pause_ = first;
        longest_pause_ = longest;
        return *this;
    }
    /// A job that runs longer is cancelled, and has failed. Default 10 min.
    job_options& time_limit(time_span<std::chrono::nanoseconds> longest) {
        time_limit_ = longest;
        return *this;
    }

    ///@{
    /// Each getter returns the value that was set, or the default.
    std::size_t concurrency() const { return concurrency_; }
    bool spread() const { return spread_; }
    std::size_t attempts() const { return attempts_; }
    std::chrono::milliseconds first_pause() const { return first_pause_; }
    std::chrono::milliseconds longest_pause() const { return longest_pause_; }
    std::chrono::nanoseconds time_limit() const { return time_limit_; }
    ///@}

private:
    std::size_t concurrency_ = 64, attempts_ = 20;
    bool spread_ = false;
    std::chrono::milliseconds first_pause_ = std::chrono::seconds(1), longest_pause_ = std::chrono::minutes(10);
    std::chrono::nanoseconds time_limit_ = std::chrono::minutes(10);
};

/// An id of your choice for job_queue::push().
struct unique_job_id {
    /// `id` has 1 to 250 bytes of UTF-8. Its repeats are ignored for `time` after the first push, at most a year.
    explicit unique_job_id(std::string id, time_span<std::chrono::milliseconds> time = std::chrono::hours(24))
        : text(std::move(id)), unique_for(time) {}

    std::string text;
    std::chrono::milliseconds unique_for;
};

/// When a reminder is due: at an instant, or at a local time in a zone.
class due_time {
public:
    ///@{
    /// It is rounded up to a millisecond.
    template <class Duration> due_time(std::chrono::sys_time<Duration> time) // NOLINT(*-explicit-*)
        : instant_(rounded(time.time_since_epoch())) {}
    template <class Duration> due_time(time_zone zone, std::chrono::local_time<Duration> time)
        : local_(rounded(time.time_since_epoch())), instant_(zone.at(local_)), zone_(std::move(zone)) {}
    ///@}

    ///@{
    /// Only a time with a zone has a local time.
    std::chrono::sys_time<std::chrono::milliseconds> instant() const { return instant_; }
    std::chrono::local_time<std::chrono::milliseconds> local() const { return local_; }
    std::optional<time_zone> const& zone() const { return zone_; }
    ///@}

private:
    std::chrono::local_time<std::chrono::milliseconds> local_{};
    std::chrono::sys_time<std::chrono::milliseconds> instant_;
    std::optional<time_zone> zone_;

    /// queued_job::due must be able to show it.
    template <class Duration> static std::chrono::milliseconds rounded(Duration since) {
        constexpr std::chrono::duration<double> most = std::chrono::nanoseconds::max() - std::chrono::hours(48);
        if (std::chrono::abs(std::chrono::duration<double>(since)) < most)
            return std::chrono::ceil<std::chrono::milliseconds>(since);
        return std::chrono::ceil<std::chrono::milliseconds>(since < since.zero() ? -most : most);
    }
};

class transaction_view;

class job_queue {
public:
    using handler = std::function<awaitable<void>(queued_job const&)>;
    using time_point = std::chrono::sys_time<std::chrono::nanoseconds>;
    using duration = time_span<std::chrono::milliseconds>;

    /// node::queue() calls this.
    job_queue(dunlin::space main, std::weak_ptr<node_body> node, std::string name);
    job_queue(job_queue const&);
    job_queue(job_queue&&) noexcept;
    job_queue& operator=(job_queue const&);
    job_queue& operator=(job_queue&&) noexcept;
    ~job_queue();

    std::string const& name() const { return name_; }
    /// transaction::push() calls this.
    job_queue within(std::shared_ptr<transaction_view> of) const;
    bool is_in_transaction() const { return transaction_ != nullptr; }

    /// Adds a job that is due after `delay`, and returns its id. It never waits, and may be part of an atomic or a
    /// transaction. The payload has at most 512 KiB. Throws bad_call before the node has started.
    std::string push(std::string const& payload, duration delay = std::chrono::milliseconds(0)) const;
    /// The same with an id, which it returns. Of its repeats at any nodes, only one runs, even if that is done already.
    /// A repeat with another payload becomes a dead letter. A cancel or a dead letter frees the id.
    std::string push(std::string const& payload, unique_job_id const& id,
                     duration delay = std::chrono::milliseconds(0)) const;
    ///@{
    /// Sets a reminder: a job with an id of your choice. It replaces the one with that id. With a `period`, it is due
    /// again and again until it is cancelled, and missed periods become one run. A period of whole days keeps the local
    /// time of a zone. Setting the same schedule again neither skips nor repeats a run. Returns the change's receipt.
    template <class Token = default_token> auto remind(std::string id, due_time due, std::string payload,
                                                       duration period = std::chrono::milliseconds(0),
                                                       Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, receipt)>(
            std::forward<Token>(token), reminding(std::move(id), std::move(due), std::move(payload), period));
    }
    ///@}
    /// Removes the job. A run that has begun goes on. The receipt converts to false if this node has no such job.
    template <class Token = default_token> auto cancel(std::string id, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, receipt)>(std::forward<Token>(token),
                                                                  cancelling(std::move(id)));
    }

    /// Offers this node for running the jobs, from its start until it stops. Without spread(), one node runs the queue.
    /// A job is done when `run` returns, and has failed if it throws. Throws bad_call if it is called twice.
    void work(handler run, job_options const& o = job_options()) const;

    /// The jobs that were set aside, or the first `limit` of them. It reads all jobs of the node.
    template <class Token = default_token> auto failed(std::size_t limit = SIZE_MAX, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::vector<queued_job>)>(std::forward<Token>(token),
                                                                                  listing_failed(limit));
    }
    /// Makes a job that has failed due at once, with new attempts. The receipt converts to false if there is none.
    template <class Token = default_token> auto retry(std::string id, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, receipt)>(std::forward<Token>(token), retrying(std::move(id)));
    }

private:
    dunlin::space main_;
    std::weak_ptr<node_body> node_;
    std::string name_;
    std::shared_ptr<transaction_view> transaction_;

    std::uint64_t stamp_for_push(std::string const& payload, std::chrono::milliseconds delay) const;
    call_start<receipt> reminding(std::string id, due_time due, std::string payload,
                                  std::chrono::milliseconds period) const;
    call_start<receipt> cancelling(std::string id) const;
    call_start<receipt> retrying(std::string id) const;
    call_start<std::vector<queued_job>> listing_failed(std::size_t limit) const;
};

} // namespace dunlin
