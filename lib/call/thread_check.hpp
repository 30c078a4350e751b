// Thread check: stops the program when two threads are inside one node at the same time.
//
// A node runs on one executor. Its handlers may move between threads, as on a strand, but only one may run at a time.
// To check this, each call into a node or a space holds a `scope` object, and so does each of their event handlers. A
// node and the spaces on its executor share one thread_check.
// Cost  The outermost scope takes 6 ns, and a nested one 0.6 ns (benchmarks/lib/thread_check_bench.cpp). Only the first
//       change of a struct in a turn is checked.
#pragma once
#include "../../crdt/error.hpp"
#include <atomic>

namespace dunlin {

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

public:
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
