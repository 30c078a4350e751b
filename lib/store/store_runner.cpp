#include "store_runner.hpp"
#include <atomic>
#include <boost/asio/post.hpp>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

namespace dunlin {
namespace {

using std::chrono::nanoseconds;

/// The storage thread. It spins for a moment after reads, because a caller that has got an answer often asks again.
/// Waking a thread costs more than the work itself: on an idle virtual machine it takes 20 us on each side, while
/// loading a cold object takes 5 us.
class store_thread final : public store_runner {
    static constexpr nanoseconds awake_max = std::chrono::microseconds(50);
    // The thread wakes after this time even without work, so that a step can check whether the file was deleted.
    static constexpr nanoseconds rests_at_most = std::chrono::seconds(6);
    any_io_executor executor_;
    std::mutex mutex_;
    std::condition_variable changed_;
    std::atomic<bool> woken_ = false, ending_ = false, sleeping_ = false;
    bool const may_spin_ = std::thread::hardware_concurrency() > 1;
    static constexpr auto no_step = std::chrono::steady_clock::time_point::max();
    std::atomic<std::chrono::steady_clock::time_point> step_began_ = no_step;
    bool spins_ = false; // in the next pause
    std::thread thread_;

    bool due() const { return woken_ || ending_; }
    void pause(nanoseconds wait) {
        auto until = std::chrono::steady_clock::now() + std::min(wait, awake_max);
        bool const spins = std::exchange(spins_, false);
        while (spins && !due() && std::chrono::steady_clock::now() < until) std::this_thread::yield();
        if (due()) return;
        std::unique_lock lock(mutex_);
        // No wake-up is lost: this thread sets sleeping_ and then reads woken_, while wake() sets woken_ and then reads
        // sleeping_.
        sleeping_ = true;
        changed_.wait_for(lock, std::min(wait, rests_at_most), [&] { return due(); });
        sleeping_ = false;
    }
    void run(step const& work) {
        for (auto wait = nanoseconds(0);; wait = work()) {
            step_began_ = no_step;
            if (wait.count() > 0) pause(wait);
            if (ending_) return;
            woken_ = false;
            step_began_ = std::chrono::steady_clock::now();
        }
    }
    void notify() {
        if (!sleeping_) return;
        // Lock and unlock the mutex. After that, the storage thread either waits already or has yet to check due(). So
        // it cannot miss the notification.
        { std::lock_guard lock(mutex_); }
        changed_.notify_one();
    }

public:
    explicit store_thread(any_io_executor executor) : executor_(std::move(executor)) {}
    ~store_thread() override {
        ending_ = true;
        notify();
        if (thread_.joinable()) thread_.join();
    }
    void start(step work) override {
        thread_ = std::thread([this, work = std::move(work)] { run(work); });
    }
    void wake() override {
        if (!woken_.exchange(true)) notify();
    }
    void stay_awake() override { spins_ = may_spin_; }
    void deliver(std::function<void()> completion) override { boost::asio::post(executor_, std::move(completion)); }
    nanoseconds running_for() const override {
        auto const now = std::chrono::steady_clock::now();
        return now - std::min(now, step_began_.load());
    }
};

class inline_runner final : public store_runner {
    any_io_executor executor_;
    clock& clock_;
    std::function<nanoseconds()> took_;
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
                  std::function<bool()> hangs)
        : executor_(executor), clock_(clock), took_(std::move(took)), hangs_(std::move(hangs)),
          done_(clock.make_timer(executor)), idle_(clock.make_timer(executor)) {}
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
    nanoseconds running_for() const override {
        return step_began_ ? clock_.steady_now() - *step_began_ : nanoseconds(0);
    }
};

} // namespace

std::unique_ptr<store_runner> make_store_thread(any_io_executor executor) {
    return std::make_unique<store_thread>(std::move(executor));
}

std::unique_ptr<store_runner> make_inline_store_runner(any_io_executor executor, clock& clock,
                                                       std::function<nanoseconds()> took, std::function<bool()> hangs) {
    return std::make_unique<inline_runner>(std::move(executor), clock, std::move(took), std::move(hangs));
}

} // namespace dunlin
