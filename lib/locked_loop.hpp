// Locked loop: an event loop whose handlers run under a lock. Any thread that takes the lock can use its nodes
// directly, which is far cheaper than a trip to the loop's thread and back.
//
// threaded_node and the Python package use it. A node on any other executor takes no lock.
#pragma once
#include "call/open_turns.hpp"
#include "call/wrapping_executor.hpp"
#include "store/store_runner.hpp"
#include <atomic>
#include <boost/asio/any_completion_handler.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <condition_variable>
#include <csignal>
#include <deque>
#include <mutex>
#include <optional>
#include <thread>

namespace dunlin {

/// While it exists, this thread gets no signals, except for those of a crash.
class blocked_signals {
public:
    blocked_signals();
    ~blocked_signals();
    blocked_signals(blocked_signals const&) = delete;
    blocked_signals& operator=(blocked_signals const&) = delete;

private:
    sigset_t before_{};
    bool were_blocked_;
};

/// While it exists, a thread whose signals dunlin has blocked has this mask. It is for the code of a program: a process
/// that it starts inherits the mask.
class allowed_signals {
public:
    explicit allowed_signals(sigset_t const& mask);
    ~allowed_signals();
    allowed_signals(allowed_signals const&) = delete;
    allowed_signals& operator=(allowed_signals const&) = delete;

private:
    std::optional<sigset_t> before_;
};

/// Starts a thread that gets no signals, so that they reach the threads of the program.
std::thread thread_without_signals(std::function<void()> run);

class locked_loop {
public:
    any_io_executor executor();
    /// Runs the handlers until stop(), and logs their exceptions.
    void run();
    void stop() { io_.stop(); }
    /// No handler begins after this. Waits a few seconds for the running one.
    void halt();

    // ---- the signals of the program's code. These need the lock
    /// Takes those of this thread. A program may block a signal after it has made its node, so each call that passes
    /// code to another thread does this.
    void note_program_mask();
    sigset_t const& program_mask() const { return program_mask_; }
    /// The executor for a coroutine of the program. It differs only for a loop that knows the program's signals.
    static any_io_executor for_program(any_io_executor const& executor);

    // ---- the lock, which is recursive
    std::shared_ptr<std::recursive_timed_mutex> const& mutex() const { return shared_mutex_; }
    void lock() {
        if (!mutex_.try_lock()) wait_for_lock();
    }
    bool try_lock() { return mutex_.try_lock(); }
    void unlock() { mutex_.unlock(); }
    /// Call it before lock() if many threads take turns, because they could keep the handlers out for ever.
    void give_way() const;
    /// Keeps handlers out also while nobody has the lock. It needs the lock.
    void pause(bool pauses);
    void wait_while_paused(std::chrono::milliseconds most);

    /// It needs the lock.
    open_turns& turns() { return turns_; }

    /// Make one under the lock to change fields. Its end seals the changes. The handlers that it posts run at once, but
    /// at most once in a millisecond.
    class statement {
    public:
        explicit statement(locked_loop& loop) : turns_(loop.turns_), is_inner_(std::exchange(is_changing, true)) {
            turns_.ends_soon = true;
        }
        ~statement() {
            if (is_inner_) return;
            turns_.end_all();
            turns_.ends_soon = is_changing = false;
        }
        statement(statement const&) = delete;
        statement& operator=(statement const&) = delete;

    private:
        open_turns& turns_;
        bool is_inner_;
    };

    /// For how long a thread may use the disk itself.
    enum class blocks : std::uint8_t { never, for_quick_commit, as_needed };

    /// Lets the thread that begins a call also run its handlers, so that no other thread wakes. Handlers keep their
    /// order, so it may run some of other calls too. What is left goes to the loop's thread.
    class helper {
    public:
        /// Make it under the lock, before the call begins. `has_ended` is called under the lock.
        helper(locked_loop& loop, std::function<bool()> has_ended, blocks patience);
        ~helper() { hand_over(); }
        helper(helper const&) = delete;
        helper& operator=(helper const&) = delete;

        /// Runs handlers, for a few milliseconds at most. It needs the lock. Returns true if use_disk() should follow.
        bool run() noexcept;
        /// Reads or commits what the call waits for, and goes on with its handlers. The thread must not have the lock.
        void use_disk() noexcept;

    private:
        locked_loop& loop_;
        std::function<bool()> has_ended_;
        blocks patience_;
        std::optional<commit_leader> leader_{std::in_place};
        std::optional<blocked_signals> signals_;

        void hand_over();
    };

private:
    friend class open_turns;
    class locking_executor;
    class own_lock;
    class with_signals;
    using work = boost::asio::any_completion_handler<void()>;
    using time_point = std::chrono::steady_clock::time_point;

    static inline thread_local constinit bool is_changing = false; // this thread is in a statement

    std::shared_ptr<std::recursive_timed_mutex> const shared_mutex_ = std::make_shared<std::recursive_timed_mutex>();
    std::recursive_timed_mutex& mutex_ = *shared_mutex_;
    std::condition_variable_any resumed_;
    std::atomic<int> waiting_ = 0;      // other threads that want the lock
    std::atomic<unsigned> entered_ = 0; // how often a waiting thread has got the lock
    std::atomic<bool> wants_lock_ = false, is_halted_ = false;
    int depth_ = 0; // of the handlers on the loop's thread
    std::mutex queue_mutex_;
    std::deque<work> queue_;
    std::size_t announced_ = 0; // calls of next_handler() that wait in io_; only a helper leaves too few
    boost::asio::io_context io_;

    // These need the lock.
    bool is_paused_ = false;
    open_turns turns_;
    boost::asio::steady_timer pace_{io_};
    time_point next_turn_{};
    std::vector<work> paced_;
    sigset_t program_mask_{};
    boost::intrusive_ptr<handler_wrapper> for_program_;

    void wait_for_lock();
    void lock_on_own_thread();
    void pace(work w);
    void post(work w);
    void announce();
    work next_handler(bool uses_announcement);
};

} // namespace dunlin
