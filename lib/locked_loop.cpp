#include "locked_loop.hpp"
#include "log.hpp"
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <csignal>

namespace dunlin {

namespace {
constexpr int yields_max = 100;

class blocked_signals {
public:
    blocked_signals() {
        sigset_t all;
        ::sigfillset(&all);
        ::pthread_sigmask(SIG_SETMASK, &all, &before_);
    }
    ~blocked_signals() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
    blocked_signals(blocked_signals const&) = delete;
    blocked_signals& operator=(blocked_signals const&) = delete;

private:
    sigset_t before_{};
};

template <class F> void logging_errors(F run) {
    try {
        run();
    } catch (std::exception const& e) { log_to_standard_error(severity::error, e.what(), {}); } catch (...) {
        log_to_standard_error(severity::error, "a handler has thrown an exception of an unknown type", {});
    }
}
} // namespace

std::thread thread_without_signals(std::function<void()> run) {
    blocked_signals const inherited;
    return std::thread(std::move(run));
}

/// Takes what this thread posts, so that it can run that itself. The rest is posted at the end.
class locked_loop::kept_handlers {
public:
    static inline thread_local constinit kept_handlers* now = nullptr;
    locked_loop& of;
    std::vector<work> all;

    explicit kept_handlers(locked_loop& loop) : of(loop) { now = this; }
    ~kept_handlers() { post_rest(); }
    kept_handlers(kept_handlers const&) = delete;
    kept_handlers& operator=(kept_handlers const&) = delete;

    void run(std::size_t most = 16) {
        while (next_ < std::min(all.size(), most)) logging_errors(std::move(all[next_++]));
    }
    void post_rest() {
        now = nullptr;
        while (next_ < all.size()) boost::asio::post(of.executor(), std::move(all[next_++]));
    }

private:
    std::size_t next_ = 0;
};

/// Runs each handler under the lock.
class locked_loop::locking_executor {
public:
    explicit locking_executor(locked_loop& e, bool posts = false) : loop_(&e), posts_(posts) {}

    boost::asio::execution_context& query(boost::asio::execution::context_t) const noexcept { return loop_->io_; }
    boost::asio::execution::blocking_t query(boost::asio::execution::blocking_t) const noexcept {
        return posts_ ? boost::asio::execution::blocking_t(boost::asio::execution::blocking.never)
                      : boost::asio::execution::blocking.possibly;
    }
    locking_executor require(boost::asio::execution::blocking_t::never_t) const noexcept {
        return locking_executor(*loop_, true);
    }
    locking_executor require(boost::asio::execution::blocking_t::possibly_t) const noexcept {
        return locking_executor(*loop_);
    }
    bool operator==(locking_executor const&) const noexcept = default;

    template <class F> void execute(F f) const {
        if (auto* const kept = kept_handlers::now; kept && &kept->of == loop_)
            return void(kept->all.emplace_back(std::move(f)));
        ++loop_->queued_;
        auto locked = [e = loop_, f = std::move(f)]() mutable {
            e->lock_on_own_thread();
            --e->queued_;
            std::lock_guard const unlocks(e->mutex_, std::adopt_lock);
            F own(std::move(f)); // what it has captured is destroyed under the lock too
            own();
        };
        if (!posts_ && loop_->io_.get_executor().running_in_this_thread()) return locked();
        is_changing ? loop_->pace(std::move(locked)) : boost::asio::post(loop_->io_, std::move(locked));
    }

private:
    locked_loop* loop_;
    bool posts_;
};

any_io_executor locked_loop::executor() { return locking_executor(*this); }

void locked_loop::run() {
    auto const keeps_running = boost::asio::make_work_guard(io_);
    while (!io_.stopped()) logging_errors([this] { io_.run(); });
}

void locked_loop::halt() {
    is_halted_ = true;
    if (mutex_.try_lock_for(std::chrono::seconds(5))) mutex_.unlock();
}

/// Handlers keep their order: none is run here while an earlier one waits, and later answers of the store come after
/// leader.end(). The leader never waits for the lock, because its holder may be waiting for the store.
void locked_loop::lead(commit_leader& leader) noexcept {
    blocked_signals const as_on_other_threads;
    kept_handlers kept(*this);
    leader.run();
    std::unique_lock const locked(mutex_, std::try_to_lock);
    if (locked && !is_paused_ && !is_halted_ && !queued_) {
        leader.end();
        kept.run();
    }
    kept.post_rest();
    leader.end();
}

/// A new coroutine may overtake the handlers that wait, but what it posts may not.
void locked_loop::begin_here(std::function<void()> const& spawn) {
    kept_handlers kept(*this);
    spawn();
    kept.run(1);
    if (!queued_) kept.run();
}

/// Ending a turn costs far more than a change, so a busy program gets one turn for many changes.
void locked_loop::pace(work w) {
    using namespace std::chrono_literals;
    auto const now = std::chrono::steady_clock::now();
    if (paced_.empty() && now >= next_turn_) {
        next_turn_ = now + 1ms;
        return boost::asio::post(io_, std::move(w));
    }
    paced_.push_back(std::move(w));
    if (paced_.size() > 1) return;
    pace_.expires_at(next_turn_);
    pace_.async_wait([this](boost::system::error_code) {
        lock_on_own_thread();
        std::lock_guard const unlocks(mutex_, std::adopt_lock);
        next_turn_ = std::chrono::steady_clock::now() + 1ms;
        for (auto& one : std::exchange(paced_, {})) logging_errors(std::move(one));
    });
}

// ---- the lock. A mutex is not fair, so each side gives way to the other a few times

void locked_loop::lock_on_own_thread() {
    auto const before = entered_.load();
    for (int k = 0; waiting_ && entered_ == before && k < yields_max; ++k) std::this_thread::yield();
    if (!mutex_.try_lock()) {
        wants_lock_ = true;
        mutex_.lock();
        wants_lock_ = false;
    }
    resumed_.wait(mutex_, [this] { return !is_paused_ && !is_halted_; });
}

void locked_loop::give_way() const {
    for (int k = 0; wants_lock_ && k < yields_max; ++k) std::this_thread::yield();
}

void locked_loop::wait_for_lock() {
    ++waiting_;
    mutex_.lock();
    --waiting_;
    ++entered_;
}

void locked_loop::pause(bool pauses) {
    is_paused_ = pauses;
    if (!pauses) resumed_.notify_all();
}

void locked_loop::wait_while_paused(std::chrono::milliseconds most) {
    std::unique_lock locked(mutex_);
    if (is_paused_) resumed_.wait_for(locked, most);
}

} // namespace dunlin
