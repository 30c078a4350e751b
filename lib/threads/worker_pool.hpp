// Worker pool: threads for the functions of a program that may block. They are started when they are needed, and get
// signals only while they run such a function.
// Threads  Await run() on the executor of a locked_loop.
#pragma once
#include "../../net/system/seams.hpp"
#include "../locked_loop.hpp"

namespace dunlin::blocking {

class worker_pool {
public:
    worker_pool(locked_loop& loop, std::size_t threads_max) : loop_(loop), threads_max_(threads_max) {}
    ~worker_pool() { close(); }
    worker_pool(worker_pool const&) = delete;
    worker_pool& operator=(worker_pool const&) = delete;

    /// Calls f on a thread, and throws what it throws. A cancellation has no effect, because f may still run.
    awaitable<void> run(std::function<void()> f);
    /// Waits for the running functions, in each thread that calls it. Those that have not begun fail with `stopped`.
    void close();
    /// True on a thread of any pool.
    static bool is_here();

private:
    struct task {
        std::function<void()> f;
        sigset_t signals;
        boost::asio::any_completion_handler<void(std::exception_ptr)> done;
        any_io_executor executor; // of `done`
    };
    locked_loop& loop_;
    std::size_t const threads_max_;
    std::mutex closing_; // only one caller of close() gets the threads, and the others wait for it
    std::mutex mutex_;
    std::condition_variable has_task_;
    std::deque<task> tasks_; // each caller waits for its own, so their number is limited
    std::vector<std::thread> threads_;
    std::size_t idle_ = 0;
    bool is_closed_ = false;

    void add(task one);
    void work();
    static void finish(task one, std::exception_ptr thrown);
};

} // namespace dunlin::blocking
