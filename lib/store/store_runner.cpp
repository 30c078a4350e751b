#include "store_runner.hpp"
#include "../../net/system/platform.hpp"
#include <atomic>
#include <boost/asio/post.hpp>
#include <condition_variable>
#include <ctime>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

namespace dunlin {

using std::chrono::nanoseconds;
using namespace std::chrono_literals;

static thread_local commit_leader* would_lead = nullptr;

/// The storage thread. It spins for a moment after reads, because a caller that has got an answer often asks again.
/// Waking a thread costs more than the work itself: on an idle virtual machine it takes 20 us on each side, while
/// loading a cold object takes 5 us.
class store_thread final : public store_runner {
    friend class commit_leader;
    using time_point = std::chrono::steady_clock::time_point;
    static constexpr nanoseconds awake_max = std::chrono::microseconds(50);
    // The thread wakes after this time even without work, so that a step can check whether the file was deleted.
    static constexpr nanoseconds rests_at_most = std::chrono::seconds(6);
    any_io_executor executor_;
    step work_;
    std::mutex mutex_;
    std::mutex stepping_; // held for a step, or by a commit_leader
    std::condition_variable changed_;
    std::atomic<bool> woken_ = false, ending_ = false;
    bool const may_spin_ = std::thread::hardware_concurrency() > 1;
    static constexpr auto never = time_point::max();
    std::atomic<time_point> step_began_ = never;
    std::atomic<time_point> next_step_at_ = never; // of this thread, if nobody wakes it. It is `never` during a step
    std::atomic<bool> is_asleep_ = false;
    // A leader cannot be interrupted, so nobody leads while the disk is slow.
    static constexpr std::chrono::milliseconds slow_step{250};
    std::atomic<time_point> slow_until_ = time_point::min();
    // After wake_within(), the next sleep is that short. So a stream of such calls need not wake the thread.
    std::atomic<nanoseconds> next_sleep_max_ = rests_at_most;
    std::atomic<bool> spins_ = false; // in the next pause
    bool is_led_ = false;             // the present step; guarded by stepping_
    std::thread thread_;

    static time_point now() { return std::chrono::steady_clock::now(); }
    static nanoseconds cpu_time() {
        timespec used{};
        ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
        return std::chrono::seconds(used.tv_sec) + nanoseconds(used.tv_nsec);
    }
    bool due() const { return woken_ || ending_; }
    void pause() {
        auto const until = std::min(now() + awake_max, next_step_at_.load());
        bool const spins = spins_.exchange(false);
        while (spins && !due() && now() < until) std::this_thread::yield();
        if (due()) return;
        std::unique_lock lock(mutex_);
        // No wake-up is lost: this thread sets is_asleep_ and then reads woken_, while wake() sets woken_ and then
        // reads is_asleep_.
        is_asleep_ = true;
        changed_.wait_until(lock, next_step_at_.load(), [&] { return due(); });
        is_asleep_ = false;
    }
    nanoseconds run_step(bool is_led) {
        is_led_ = is_led;
        step_began_ = now();
        auto const used = is_led && is_quick ? nanoseconds::max() : cpu_time(); // too costly for a quick commit
        auto const wait = work_();
        auto const end = now();
        // A step that only computes, such as the sort of a new index, says nothing about the disk.
        if (auto const took = end - step_began_.exchange(never);
            took > slow_step && took - std::max(cpu_time() - used, 0ns) > slow_step)
            slow_until_ = end + rests_at_most;
        return wait;
    }
    void run() {
        for (auto wait = nanoseconds(0);;) {
            if (wait.count() > 0) pause();
            std::lock_guard const lock(stepping_);
            if (ending_) return;
            next_step_at_ = never;
            woken_ = false;
            wait = run_step(false);
            if (wait.count() > 0) next_step_at_ = now() + std::min(wait, next_sleep_max_.exchange(rests_at_most));
        }
    }
    void notify() {
        if (!is_asleep_) return;
        // Lock and unlock the mutex. After that, the storage thread either waits already or has yet to check due(). So
        // it cannot miss the notification.
        { std::lock_guard lock(mutex_); }
        changed_.notify_one();
    }
    void step_within(nanoseconds delay) {
        // A leader names the very deadline that the thread sleeps for, but has read the clock at another moment.
        auto const wanted = std::min(delay, rests_at_most), slack = std::min<nanoseconds>(wanted / 8, 1ms);
        if (delay.count() && next_step_at_.load() <= now() + wanted + slack) return;
        if (!woken_.exchange(true)) notify();
    }

public:
    explicit store_thread(any_io_executor executor) : executor_(std::move(executor)) {}
    ~store_thread() override {
        commit_leader::resign();
        ending_ = true;
        notify();
        if (thread_.joinable()) thread_.join();
    }
    void start(step work) override {
        work_ = std::move(work);
        thread_ = platform::start_thread([this] { run(); });
    }
    void wake() override { wake_within({}); }
    void wake_within(nanoseconds delay) override {
        if (delay.count()) next_sleep_max_ = std::min(delay, rests_at_most);
        if (!would_lead || (would_lead->of_ && would_lead->of_ != this)) return step_within(delay);
        would_lead->of_ = this;
        would_lead->next_step_in_ = std::min(would_lead->next_step_in_, delay);
    }
    void stay_awake() override { spins_ = may_spin_ && !is_led_; }
    void deliver(std::function<void()> completion) override { boost::asio::post(executor_, std::move(completion)); }
    nanoseconds running_for() const override {
        auto const at = now();
        return at - std::min(at, step_began_.load());
    }
};

commit_leader::commit_leader() { would_lead = this; }

commit_leader::~commit_leader() { end(); }

bool commit_leader::leads() {
    if (would_lead == this) would_lead = nullptr;
    is_stepping_ = is_stepping_ || (of_ && !next_step_in_.count() && !of_->woken_ &&
                                    store_thread::now() > of_->slow_until_.load() && of_->stepping_.try_lock());
    if (!is_stepping_) end();
    return is_stepping_;
}

bool commit_leader::leads_briefly() {
    is_brief_ = true;
    if (of_ && !of_->is_quick) end();
    return leads();
}

bool commit_leader::is_present() { return would_lead; }

void commit_leader::resign() {
    if (would_lead) would_lead->end();
}

void commit_leader::run() noexcept {
    constexpr int steps_max = 2; // the commit, and the step that finds nothing more to do
    for (int k = 0; leads() && k < steps_max && !next_step_in_.count() && !of_->ending_; ++k) {
        if (is_brief_ && !of_->is_quick) break; // a checkpoint has become due
        next_step_in_ = of_->run_step(true);
    }
}

void commit_leader::end() {
    if (would_lead == this) would_lead = nullptr;
    if (!of_) return;
    of_->step_within(next_step_in_);
    if (std::exchange(is_stepping_, false)) of_->stepping_.unlock();
    of_ = nullptr;
}

namespace {

class inline_runner final : public store_runner {
    any_io_executor executor_;
    clock& clock_;
    std::function<nanoseconds()> took_, sync_time_;
    std::function<bool()> hangs_;
    std::optional<nanoseconds> step_began_;
    std::unique_ptr<timer> done_, idle_;
    step work_;
    std::vector<std::function<void()>> completions_;
    bool running_ = false, woken_ = false;
    std::shared_ptr<inline_runner*> self_ =
        std::make_shared<inline_runner*>(this); // for posted handlers that outlive this object

    void run() {
        woken_ = false;
        idle_->cancel();
        auto wait = work_();
        step_began_ = clock_.steady_now();
        finish_after(took_(), wait);
    }
    void finish_after(nanoseconds took, nanoseconds wait) {
        done_->expires_after(took, [this, took, wait] {
            if (took.count() && hangs_ && hangs_()) return finish_after(std::chrono::milliseconds(10), wait);
            finish(wait);
        });
    }
    void finish(nanoseconds wait) {
        step_began_.reset();
        auto completions = std::exchange(completions_, {});
        auto self = self_;
        for (auto& completion : completions) {
            completion();
            if (!*self) return; // the completion has destroyed the store
        }
        running_ = false;
        if (woken_ || wait.count() == 0)
            schedule();
        else if (wait != until_woken)
            idle_->expires_after(wait, [this] { schedule(); });
    }
    void schedule() {
        if (running_) return;
        running_ = true;
        boost::asio::post(executor_, [self = self_] {
            if (*self) (*self)->run();
        });
    }

public:
    inline_runner(any_io_executor executor, clock& clock, std::function<nanoseconds()> took,
                  std::function<bool()> hangs, std::function<nanoseconds()> sync_time)
        : executor_(executor), clock_(clock), took_(std::move(took)), sync_time_(std::move(sync_time)),
          hangs_(std::move(hangs)), done_(clock.make_timer(executor)), idle_(clock.make_timer(executor)) {}
    ~inline_runner() override { *self_ = nullptr; }
    void start(step work) override {
        work_ = std::move(work);
        schedule();
    }
    void wake() override {
        woken_ = true;
        if (work_) schedule();
    }
    void deliver(std::function<void()> completion) override { completions_.push_back(std::move(completion)); }
    bool is_inline() const override { return true; }
    bool keeps_waiting(nanoseconds limit) const override {
        return (hangs_ && hangs_()) || (sync_time_ && sync_time_() > limit);
    }
    nanoseconds running_for() const override {
        return step_began_ ? clock_.steady_now() - *step_began_ : nanoseconds(0);
    }
};

} // namespace

std::unique_ptr<store_runner> make_store_thread(any_io_executor executor) {
    return std::make_unique<store_thread>(std::move(executor));
}

std::unique_ptr<store_runner> make_inline_store_runner(any_io_executor executor, clock& clock,
                                                       std::function<nanoseconds()> took, std::function<bool()> hangs,
                                                       std::function<nanoseconds()> sync_time) {
    return std::make_unique<inline_runner>(std::move(executor), clock, std::move(took), std::move(hangs),
                                           std::move(sync_time));
}

} // namespace dunlin
