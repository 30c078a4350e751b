#include "worker_pool.hpp"
#include "../error.hpp"
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::blocking {

namespace {
thread_local constinit bool is_worker = false;

std::exception_ptr stopped() { return std::make_exception_ptr(boost::system::system_error(node_errc::stopped)); }
} // namespace

bool worker_pool::is_here() { return is_worker; }

awaitable<void> worker_pool::run(std::function<void()> f) {
    auto begin = [this, f = std::move(f)](auto handler) mutable {
        any_io_executor executor = boost::asio::get_associated_executor(handler);
        add({std::move(f), loop_.program_mask(), std::move(handler), std::move(executor)});
    };
    return boost::asio::async_initiate<boost::asio::use_awaitable_t<> const, void(std::exception_ptr)>(
        std::move(begin), boost::asio::use_awaitable);
}

void worker_pool::add(task one) {
    std::lock_guard const locked(mutex_);
    if (is_closed_) return finish(std::move(one), stopped());
    try {
        if (idle_ <= tasks_.size() && threads_.size() < threads_max_) {
            threads_.reserve(threads_.size() + 1);
            threads_.push_back(thread_without_signals([this] { work(); }));
        }
    } catch (std::system_error const&) { // the system may refuse a thread
        if (threads_.empty()) return finish(std::move(one), std::current_exception());
    }
    tasks_.push_back(std::move(one));
    has_task_.notify_one();
}

void worker_pool::work() {
    is_worker = true;
    for (std::unique_lock locked(mutex_);; locked.lock()) {
        ++idle_;
        has_task_.wait(locked, [this] { return is_closed_ || !tasks_.empty(); });
        --idle_;
        if (tasks_.empty()) return;
        auto one = std::move(tasks_.front());
        tasks_.pop_front();
        auto thrown = is_closed_ ? stopped() : nullptr;
        locked.unlock();
        try {
            allowed_signals const as_in_program(one.signals);
            if (!thrown) std::exchange(one.f, nullptr)();
        } catch (...) { thrown = std::current_exception(); }
        finish(std::move(one), std::move(thrown));
    }
}

void worker_pool::finish(task one, std::exception_ptr thrown) {
    boost::asio::post(one.executor, [done = std::move(one.done), thrown = std::move(thrown)]() mutable {
        std::move(done)(std::move(thrown));
    });
}

void worker_pool::close() {
    std::lock_guard const until_all_have_ended(closing_);
    std::unique_lock locked(mutex_);
    is_closed_ = true;
    auto all = std::exchange(threads_, {});
    locked.unlock();
    has_task_.notify_all();
    for (auto& one : all) one.join();
}

} // namespace dunlin::blocking
