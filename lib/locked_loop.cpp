#include "locked_loop.hpp"
#include "../net/explain.hpp"
#include "../net/system/platform.hpp"
#include "error.hpp"
#include "log.hpp"
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <csignal>

namespace dunlin {

namespace {
constexpr int yields_max = 100;
thread_local constinit locked_loop const* helped = nullptr; // by this thread
thread_local constinit bool are_signals_blocked = false;

template <class F> void logging_errors(F run) {
    try {
        run();
    } catch (std::exception const& e) { log_to_standard_error(severity::error, e.what(), {}); } catch (...) {
        log_to_standard_error(severity::error, "a handler has thrown an exception of an unknown type", {});
    }
}
} // namespace

blocked_signals::blocked_signals() : were_blocked_(std::exchange(are_signals_blocked, true)) {
    sigset_t all;
    sigfillset(&all);
    for (int const crash : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT}) sigdelset(&all, crash);
    ::pthread_sigmask(SIG_SETMASK, &all, &before_);
}

blocked_signals::~blocked_signals() {
    are_signals_blocked = were_blocked_;
    ::pthread_sigmask(SIG_SETMASK, &before_, nullptr);
}

allowed_signals::allowed_signals(sigset_t const& mask) {
    if (std::exchange(are_signals_blocked, false)) ::pthread_sigmask(SIG_SETMASK, &mask, &before_.emplace());
}

allowed_signals::~allowed_signals() {
    if (!before_) return;
    are_signals_blocked = true;
    ::pthread_sigmask(SIG_SETMASK, &*before_, nullptr);
}

std::thread thread_without_signals(std::function<void()> run) {
    blocked_signals const inherited;
    return platform::start_thread([run = std::move(run)] {
        are_signals_blocked = true;
        run();
    });
}

/// The lock, for the loop's thread. A handler that runs inside of another one cannot give way.
class locked_loop::own_lock {
public:
    explicit own_lock(locked_loop& of) : loop_(of) {
        if (!loop_.depth_++) loop_.lock_on_own_thread();
    }
    ~own_lock() {
        if (!--loop_.depth_) loop_.unlock();
    }
    own_lock(own_lock const&) = delete;
    own_lock& operator=(own_lock const&) = delete;

private:
    locked_loop& loop_;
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
    locked_loop& loop() const { return *loop_; }

    template <class F> void execute(F f) const {
        if (posts_ || !loop_->io_.get_executor().running_in_this_thread())
            return is_changing ? loop_->pace(std::move(f)) : loop_->post(std::move(f));
        own_lock const locked(*loop_);
        F own(std::move(f)); // what it has captured is destroyed under the lock too
        own();
    }

private:
    locked_loop* loop_;
    bool posts_;
};

any_io_executor locked_loop::executor() { return locking_executor(*this); }

open_turns* open_turns::of(any_io_executor const& executor) {
    if (executor.target_type() != typeid(locked_loop::locking_executor)) return nullptr;
    return &executor.target<locked_loop::locking_executor>()->loop().turns();
}

void open_turns::throw_unkept() {
    throw boost::system::system_error(
        reworded(node_errc::unsaved, "the change was made, but the disk is full or does not answer, so a crash could "
                                     "still lose it; check the disk, and do not repeat the change"));
}

class locked_loop::with_signals final : public handler_wrapper {
    locked_loop const& loop_;

    void run(function_view<void()> handler) override {
        allowed_signals const as_in_program(loop_.program_mask_);
        handler();
    }

public:
    explicit with_signals(locked_loop& of) : handler_wrapper(of.executor()), loop_(of) {}
};

void locked_loop::note_program_mask() {
    ::pthread_sigmask(SIG_SETMASK, nullptr, &program_mask_);
    if (!for_program_) for_program_ = new with_signals(*this);
}

any_io_executor locked_loop::for_program(any_io_executor const& executor) {
    if (executor.target_type() != typeid(locking_executor)) return executor;
    auto const& wrapper = executor.target<locking_executor>()->loop().for_program_;
    return wrapper ? wrapper->executor() : executor;
}

void locked_loop::run() {
    auto const keeps_running = boost::asio::make_work_guard(io_);
    while (!io_.stopped()) logging_errors([this] { io_.run(); });
}

void locked_loop::halt() {
    is_halted_ = true;
    if (mutex_.try_lock_for(std::chrono::seconds(5))) mutex_.unlock();
}

// ---- the queue

void locked_loop::post(work w) {
    {
        std::lock_guard const locked(queue_mutex_);
        queue_.push_back(std::move(w));
    }
    if (helped != this) announce();
}

locked_loop::work locked_loop::next_handler(bool uses_announcement) {
    std::lock_guard const locked(queue_mutex_);
    announced_ -= uses_announcement;
    if (queue_.empty()) return {};
    auto first = std::move(queue_.front());
    queue_.pop_front();
    return first;
}

/// An announcement that never runs destroys a handler. So no handler outlives the io_context.
void locked_loop::announce() {
    std::unique_lock locked(queue_mutex_);
    auto missing = std::max(queue_.size(), announced_) - announced_;
    announced_ += missing;
    locked.unlock();
    auto drop = [](locked_loop* of) { of->next_handler(true); };
    for (; missing; --missing)
        boost::asio::post(io_, [unused = std::unique_ptr<locked_loop, decltype(drop)>(this, drop)]() mutable {
            auto& loop = *unused.release();
            own_lock const locked(loop);
            if (auto next = loop.next_handler(true)) std::move(next)();
        });
}

/// Waking the loop's thread costs far more than a change, so a busy program wakes it once for many changes.
void locked_loop::pace(work w) {
    using namespace std::chrono_literals;
    auto const now = std::chrono::steady_clock::now();
    if (paced_.empty() && now >= next_turn_) {
        next_turn_ = now + 1ms;
        return post(std::move(w));
    }
    paced_.push_back(std::move(w));
    if (paced_.size() > 1) return;
    pace_.expires_at(next_turn_);
    pace_.async_wait([this](boost::system::error_code) {
        own_lock const locked(*this);
        next_turn_ = std::chrono::steady_clock::now() + 1ms;
        for (auto& one : std::exchange(paced_, {})) logging_errors(std::move(one));
    });
}

// ---- helpers

locked_loop::helper::helper(locked_loop& loop, std::function<bool()> has_ended, blocks patience)
    : loop_(loop), has_ended_(std::move(has_ended)), patience_(patience) {
    helped = &loop_;
}

/// A call often leaves a small handler behind, which is cheaper to run than to hand over.
bool locked_loop::helper::run() noexcept {
    using namespace std::chrono_literals;
    if (!signals_ && !loop_.for_program_) signals_.emplace(); // otherwise most handlers would allow them again
    auto const time = std::chrono::steady_clock::now;
    for (auto until = time() + 3ms; !loop_.is_paused_ && !loop_.is_halted_;) {
        auto next = loop_.next_handler(false);
        if (!next) break;
        logging_errors(std::move(next));
        auto const at = time();
        if (at >= until) break;
        if (has_ended_()) until = std::min<time_point>(until, at + 200us);
    }
    bool const leads = patience_ != blocks::never && leader_ && !has_ended_() &&
                       (patience_ == blocks::as_needed ? leader_->leads() : leader_->leads_briefly());
    if (!leads) leader_.reset();
    hand_over();
    return leads;
}

/// It does not wait for the lock, because the loop's thread can go on as well.
void locked_loop::helper::use_disk() noexcept {
    constexpr int trips_max = 4;
    if (!signals_) signals_.emplace(); // a write may cause SIGXFSZ
    for (int trips = 1; leader_; ++trips) {
        helped = &loop_;
        leader_->run();
        leader_.reset();
        std::unique_lock const locked(loop_.mutex_, std::try_to_lock);
        if (!locked) return hand_over();
        if (trips < trips_max) leader_.emplace();
        run();
    }
}

void locked_loop::helper::hand_over() {
    if (std::exchange(helped, nullptr)) loop_.announce();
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
