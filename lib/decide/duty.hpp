// Duty: work that one node of the cluster does at a time. Each node that can do it waits to own its name. The owner
// catches up with most voters, runs coroutines of the program, and cancels them when the ownership ends.
// Threads  Used only on the executor of the node.
#pragma once
#include "../../net/system/stop_signal.hpp"
#include "../space/space_body.hpp"
#include "../stats.hpp"
#include "owned_names.hpp"

namespace dunlin::deciding {

class voter_poll;

class duty : public std::enable_shared_from_this<duty> {
public:
    duty(std::weak_ptr<decisions_body> body, std::shared_ptr<space_body> main, std::string key)
        : body_(std::move(body)), main_(std::move(main)), key_(std::move(key)) {}
    duty(duty const&) = delete;
    duty& operator=(duty const&) = delete;
    virtual ~duty() = default;

    std::string const& key() const { return key_; }
    /// Waits for the ownership, and again each time that it has ended.
    virtual void begin();
    /// No further coroutine begins.
    void halt() { is_halted_ = true; }
    /// While this is set, no coroutine begins, the name is released once all have ended, and it is not applied for.
    void stand_down(bool is);
    /// Cancels the coroutines, and releases the name within a second, even if they go on.
    void give_up();
    bool is_busy() const { return !running_.empty() || !saving_.empty(); }
    /// Cancels the coroutines. They end at their next wait.
    void cancel();
    virtual void add_to(decision_stats& /*stats*/) const {}

protected:
    /// How a coroutine has ended. Without `error` it has succeeded.
    struct ending {
        std::optional<std::string> error;
        bool was_cancelled = false; // because the ownership has ended, or the node stops
    };

    virtual void took_over() = 0;
    virtual void lost() = 0;
    virtual void caught_up() {}
    /// Coroutines may begin again. One has been running all the time since stand_down().
    virtual void resumed() {}
    /// True if a success is noted in `main`. No disk then gets that note without the earlier changes of `main`.
    virtual bool notes_in_main() const { return false; }

    /// True if `main` has all that most voters had at this past time. If not, it catches up, and calls caught_up().
    bool catch_up_to(std::int64_t wall_ms);

    bool may_run() const {
        return !is_halted_ && !is_resigning_ && is_unpaused_ && level_at_ms_ && tenure_ && tenure_->is_valid();
    }
    std::shared_ptr<tenure> const& held() const { return tenure_; }
    std::shared_ptr<decisions_body> body() const { return body_.lock(); }
    std::shared_ptr<space_body> const& main() const { return main_; }
    space_context& context() const { return main_->context(); }
    /// Wraps `f`, so that it is called only during the present ownership.
    template <class F> auto while_owning(F f) {
        return while_alive(weak_from_this(), [this, token = tenure_->token, f = std::move(f)](auto&&... a) mutable {
            if (tenure_ && tenure_->token == token) f(std::forward<decltype(a)>(a)...);
        });
    }
    /// Runs `work`, and cancels it after `limit`. `done` is not called if the duty is destroyed first.
    /// A success is reported only when the node's changes in all spaces are saved.
    /// `late` is called if the coroutine has not ended soon after its limit.
    void run(std::function<awaitable<void>()> work, std::chrono::nanoseconds limit, std::function<void(ending)> done,
             std::function<void(ending)> late = {});

private:
    struct task {
        std::shared_ptr<stop_signal> signal;
        std::unique_ptr<timer> limit, overdue{};
        bool was_cancelled = false, is_late = false;
    };
    std::weak_ptr<decisions_body> body_;
    std::shared_ptr<space_body> main_;
    std::string key_;
    std::shared_ptr<tenure> tenure_;
    std::map<std::uint64_t, task> running_;
    std::map<std::uint64_t, std::unique_ptr<timer>> saving_; // the tasks that have succeeded, and wait for the disk
    std::uint64_t tasks_ = 0;
    bool is_halted_ = false, stands_down_ = false;
    bool is_idle_ = false;                                 // it has begun, and neither has the name nor waits for it
    bool is_resigning_ = false;                            // the present ownership ends with its last coroutine
    bool is_unpaused_ = false, has_told_of_pause_ = false; // see pause.hpp
    std::unique_ptr<timer> look_again_;
    std::unique_ptr<timer> release_soon_; // set if the present ownership was given up
    std::shared_ptr<voter_poll> poll_;
    std::optional<std::int64_t> level_at_ms_; // when the last complete poll of this ownership began

    void poll_voters();
    void end_when_saved(std::uint64_t task_number, std::function<void()> end);
    void resign();
    void release_if_resigning();
    void release();
    void take_over_unless_paused();
    void tell_of_pause(bool lasts);
};

/// The pause after so many failures in a row. It doubles each time.
std::chrono::milliseconds pause_after(std::uint64_t failures, std::chrono::milliseconds first,
                                      std::chrono::milliseconds longest);

} // namespace dunlin::deciding
