// Node thread: a node on a locked_loop, and the ways in which other threads reach it. They take the lock and use the
// node directly, or they wait for a coroutine. The public classes are in lib/threaded_*.hpp.
//
// Folder lib/threads/: what a threaded_node is made of. Read next: worker_pool.hpp.
#pragma once
#include "../blocking.hpp"
#include "../call/thread_check.hpp"
#include "worker_pool.hpp"
#include <list>

namespace dunlin::transacting {
class attempt;
}

namespace dunlin::blocking {

class ending;

struct wait_terms {
    bool uses_disk = false;     // the calling thread may read and commit, rather than wake the store's
    bool outlasts_stop = false; // it ends by itself, so stop() does not cancel it
    bool is_marked = false;     // calls of the raw node in it join the transaction of this thread
    bool is_change = false;     // it throws if the change is not kept
    // After these, the coroutine is cancelled.
    std::optional<std::chrono::nanoseconds> limit{};
    std::stop_token stop{};
};

class node_thread {
public:
    explicit node_thread(options const& o);
    ~node_thread();
    node_thread(node_thread const&) = delete;
    node_thread& operator=(node_thread const&) = delete;

    /// Holds the lock. Throws bad_call if this thread has that of any node: two nodes could wait for each other.
    class access {
        node_thread& of_;
        std::optional<locked_loop::statement> statement_;

    public:
        access(node_thread& of, bool may_change);
        ~access();
        access(access const&) = delete;
        access& operator=(access const&) = delete;
    };
    bool has_lock() const { return thread_check::held == threads_->lock.get(); }
    /// Calls f under the lock, which this thread may have already.
    void locked(function_view<void()> f);
    /// True if this thread runs the function of an atomic in that space.
    bool is_in_atomic(space const& in) const;
    /// Calls f under the lock. If the disk is behind, it first waits for up to ten seconds.
    void with_room(space const& in, function_view<void()> f);
    /// See blocking::call().
    void call(function_view<void(node&)> f);

    void wait(function_view<awaitable<void>(node&)> make, wait_terms const& terms = {});
    /// The same for a coroutine or a deferred call with a result. `finish` gets that under the lock.
    template <class Make, class Finish = std::identity>
    auto result(Make const& make, Finish const& finish = {}, wait_terms const& terms = {}) {
        std::optional<typename decltype(as_coroutine(make()))::value_type> made;
        wait([&](node&) { return store(as_coroutine(make()), made, finish); }, terms);
        return std::move(*made);
    }
    /// A coroutine cannot give up the lock in an atomic, so a node waits for its cluster before, once.
    void await_first_contact();
    void stop();

    /// The destructor of a threaded_node waits while this exists. For calls that take several steps.
    class busy {
        node_thread& of_;

    public:
        explicit busy(node_thread& of);
        ~busy();
        busy(busy const&) = delete;
        busy& operator=(busy const&) = delete;
    };

    /// While it exists, the calls of this thread are a part of that run of a transaction.
    class running {
    public:
        running(node_thread const& at, std::shared_ptr<transacting::attempt> const& attempt);
        ~running();
        running(running const&) = delete;
        running& operator=(running const&) = delete;

    private:
        friend node_thread;
        node_thread const& at_;
        std::shared_ptr<transacting::attempt> const& attempt_;
        ending* waiting_ = nullptr; // the innermost call of its function
    };
    /// True if this thread runs the function of a transaction, and not some handler meanwhile.
    static bool runs_plain_function() { return running_here && !thread_check::held; }
    /// Null if this thread runs none. Throws bad_call if it belongs to another node.
    std::shared_ptr<transacting::attempt> transaction() const;
    void refuse_in_transaction(char const* call) const;

    // These need the lock.
    node& its_node() { return node_; }
    space const& main() const { return main_; }
    worker_pool& add_pool(std::size_t threads_max) { return pools_.emplace_back(loop_, threads_max); }
    worker_pool& pool_for_watches() { return pools_.front(); }
    /// Calls f, and seals its changes. Throws if they are not kept.
    void keep(function_view<void()> f);
    void note_program_mask() { loop_.note_program_mask(); }

    /// Waits for the functions that the pools run, and for `busy` threads. Call it after stop().
    void await_threads();

    std::shared_ptr<thread_check> const& threads() const { return threads_; }
    bool is_forked() const;

private:
    static inline thread_local constinit running* running_here = nullptr;

    std::optional<thread_check::borrowed_lock> last_lock_; // for the destructors of all other members
    unsigned const forks_before_;
    locked_loop loop_;
    std::list<worker_pool> pools_;
    node node_;
    space const main_;
    std::shared_ptr<thread_check> const threads_;
    std::map<boost::asio::cancellation_signal*, bool> waiting_; // the calls, and their outlasts_stop
    std::condition_variable_any call_ended_;
    std::mutex busy_mutex_;
    std::condition_variable is_less_busy_;
    std::size_t busy_ = 0;
    std::atomic<bool> has_had_contact_ = false;
    std::thread thread_;

    template <class T> static awaitable<T> as_coroutine(awaitable<T> work) { return work; }
    template <class T> static awaitable<T> as_coroutine(call_start<T> call) {
        return wait_for<void(boost::system::error_code, T)>(boost::asio::use_awaitable, std::move(call));
    }
    template <class T, class Finish>
    static awaitable<void> store(awaitable<T> work, std::optional<T>& to, Finish const& finish) {
        auto value = co_await std::move(work);
        static_cast<void>(finish(&value));
        to.emplace(std::move(value));
    }
};

} // namespace dunlin::blocking
