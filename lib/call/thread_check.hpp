// Thread check: stops the program when two threads are inside one node at the same time.
//
// A node runs on one executor. Its handlers may move between threads, as on a strand, but only one may run at a time.
// To check this, each call into a node or a space holds a `scope` object, and so does each of their event handlers. A
// node and the spaces on its executor share one thread_check.
// Cost  The outermost scope takes 6 ns, and a nested one 0.6 ns (benchmarks/lib/thread_check_bench.cpp). Only the first
//       change of a struct in a turn is checked.
//
// A threaded_node has a lock, so there the check is certain, and throws bad_call.
#pragma once
#include "../../crdt/error.hpp"
#include "function_view.hpp"
#include <atomic>
#include <mutex>

namespace dunlin {

class space_body;

class thread_check {
    std::atomic<char const*> inside_ = nullptr; // this_thread() of the thread that is inside; null: none

    static char const* this_thread() {
        static thread_local constinit char one = 0;
        return &one;
    }
    [[noreturn]] static void report() {
        programmers_error("two threads use one node or space at the same time. Use it only on its executor: from other "
                          "threads, post or co_spawn to node.executor(). If several threads run its io_context, create "
                          "the node with a strand: boost::asio::make_strand(io). See docs/guides/threads.md");
    }

    [[noreturn]] static void refuse_use_without_lock();

public:
    /// That of a threaded_node, or null. Handles may outlive the node, and still need it.
    std::shared_ptr<std::recursive_timed_mutex> lock;
    /// The lock that this thread holds.
    static inline thread_local constinit std::recursive_timed_mutex const* held = nullptr;
    /// Set while the lock's holder may give it up, to wait for the first data of a space.
    static inline thread_local constinit function_view<void(std::shared_ptr<space_body> const&)> const* blocking_wait =
        nullptr;

    bool lacks_lock() const { return lock && lock.get() != held; }
    /// True if this thread has the lock, and is not in the middle of a call into the node.
    bool is_locked_by_program() const { return lock && lock.get() == held && !inside_.load(std::memory_order_relaxed); }
    void require_lock() const {
        if (lacks_lock()) [[unlikely]]
            refuse_use_without_lock();
    }

    /// Takes the lock if this thread lacks it. For copying and destroying a handle, which must not throw.
    class borrowed_lock {
        std::shared_ptr<std::recursive_timed_mutex> taken_;
        std::recursive_timed_mutex const* before_ = nullptr;

        void take(thread_check const& of);
        void give_back();

    public:
        explicit borrowed_lock(thread_check const& of) {
            if (of.lacks_lock()) [[unlikely]]
                take(of);
        }
        ~borrowed_lock() {
            if (taken_) [[unlikely]]
                give_back();
        }
        borrowed_lock(borrowed_lock const&) = delete;
        borrowed_lock& operator=(borrowed_lock const&) = delete;
    };

    /// Stops the program if another thread is inside the node. Unlike a `scope`, it only reads inside_, so it is
    /// cheaper.
    void look() const {
        auto other = inside_.load(std::memory_order_relaxed);
        if (other && other != this_thread()) [[unlikely]]
            report();
    }

    /// Marks the current thread as inside the node while this object lives. Scopes may be nested; only the outermost
    /// one sets the mark. All atomic operations are relaxed. Otherwise ThreadSanitizer would treat the check as a lock,
    /// and miss data races.
    class scope {
        thread_check* entered_ = nullptr; // the check that this scope has marked; null in a nested scope

    public:
        explicit scope(thread_check& check) {
            if (check.inside_.load(std::memory_order_relaxed) == this_thread()) return;
            check.require_lock();
            if (check.inside_.exchange(this_thread(), std::memory_order_relaxed)) [[unlikely]]
                report();
            entered_ = &check;
        }
        ~scope() {
            if (entered_) entered_->inside_.store(nullptr, std::memory_order_relaxed);
        }
        scope(scope const&) = delete;
        scope& operator=(scope const&) = delete;
    };
};

} // namespace dunlin
