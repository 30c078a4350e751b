// Locked loop: an event loop whose handlers run under a lock. Any thread that takes the lock can use its nodes
// directly, which is far cheaper than a trip to the loop's thread and back.
//
// threaded_node and the Python package use it. A node on any other executor takes no lock.
#pragma once
#include "store/store_runner.hpp"
#include <atomic>
#include <boost/asio/any_completion_handler.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <condition_variable>
#include <mutex>
#include <thread>

namespace dunlin {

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

    // ---- the lock, which is recursive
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

    /// Set it under the lock while changing fields. Their turn then ends at once, but at most once in a millisecond.
    static inline thread_local constinit bool is_changing = false;

    /// Makes the commit on this thread, which must not have the lock. If the loop is idle, it also runs what follows.
    void lead(commit_leader& leader) noexcept;
    /// Calls `spawn`, and runs the handler that it posts on this thread. It needs the lock.
    void begin_here(std::function<void()> const& spawn);

private:
    class locking_executor;
    class kept_handlers;
    using work = boost::asio::any_completion_handler<void()>;
    using time_point = std::chrono::steady_clock::time_point;

    std::recursive_timed_mutex mutex_;
    std::condition_variable_any resumed_;
    std::atomic<int> waiting_ = 0;      // other threads that want the lock
    std::atomic<int> queued_ = 0;       // handlers that wait for the loop's thread
    std::atomic<unsigned> entered_ = 0; // how often a waiting thread has got the lock
    std::atomic<bool> wants_lock_ = false, is_halted_ = false;
    boost::asio::io_context io_;

    // These need the lock.
    bool is_paused_ = false;
    boost::asio::steady_timer pace_{io_};
    time_point next_turn_{};
    std::vector<work> paced_;

    void wait_for_lock();
    void lock_on_own_thread();
    void pace(work w);
};

} // namespace dunlin
