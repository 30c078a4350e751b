// Task group: the owner of coroutines. When join() returns, all coroutines that were spawned here have ended.
//
// cancel() asks the running coroutines to end at their next wait. If a coroutine throws, the exception comes out of the
// executor's run(). Only operation_aborted is ignored.
// State   Each coroutine needs one allocation.
// Threads Used only on one executor.
// Errors  It has no errors of its own.
#pragma once
#include "seams.hpp"
#include "stop_signal.hpp"
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/system/system_error.hpp>
#include <list>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace dunlin {

class task_group {
    struct inside {
        std::list<stop_signal> running;
        std::vector<std::function<void()>> waiting;
    };
    any_io_executor executor_;
    std::shared_ptr<inside> inside_ = std::make_shared<inside>();

    /// Keeps a coroutine in the list `running`. It is destroyed together with the coroutine, however that ends.
    class place {
        any_io_executor executor_;
        std::shared_ptr<inside> in_;
        std::list<stop_signal>::iterator at_;

    public:
        place(any_io_executor e, std::shared_ptr<inside> in) : executor_(std::move(e)), in_(std::move(in)) {
            at_ = in_->running.emplace(in_->running.end(), executor_);
        }
        place(place&&) = default;
        ~place() {
            if (!in_) return;
            in_->running.erase(at_);
            if (in_->running.empty())
                for (auto& w : std::exchange(in_->waiting, {})) boost::asio::post(executor_, std::move(w));
        }
        boost::asio::cancellation_slot slot() { return at_->slot(); }
    };

public:
    explicit task_group(any_io_executor e) : executor_(std::move(e)) {}
    task_group(task_group const&) = delete;
    task_group& operator=(task_group const&) = delete;

    std::size_t running() const { return inside_->running.size(); }

    /// Starts the coroutine `work`, and keeps the object `kept` alive until the coroutine has ended.
    void spawn(awaitable<void> work, std::shared_ptr<void const> kept = {}) {
        place here(executor_, inside_);
        auto slot = here.slot();
        auto ended = [here = std::move(here)](std::exception_ptr e) {
            if (!e) return;
            try {
                std::rethrow_exception(e);
            } catch (boost::system::system_error const& error) {
                if (error.code() != boost::asio::error::operation_aborted) throw;
            }
        };
        auto begin = [kept = std::move(kept), work = std::move(work)]() mutable { return std::move(work); };
        boost::asio::co_spawn(executor_, std::move(begin), boost::asio::bind_cancellation_slot(slot, std::move(ended)));
    }

    void cancel() {
        // A cancelled coroutine may end at once and remove itself from `running`. So iterate over a copy, and check
        // that each signal is still in the list before using it.
        std::vector<stop_signal*> all;
        for (auto& s : inside_->running) all.push_back(&s);
        for (auto s : all)
            for (auto& still : inside_->running)
                if (&still == s) {
                    s->emit(boost::asio::cancellation_type::terminal);
                    break;
                }
    }

    awaitable<void> join() {
        auto keep = inside_;
        while (!keep->running.empty())
            co_await boost::asio::async_initiate<boost::asio::use_awaitable_t<> const, void()>(
                [&](auto handler) {
                    auto kept = std::make_shared<decltype(handler)>(std::move(handler));
                    keep->waiting.push_back([kept] { std::move (*kept)(); });
                },
                boost::asio::use_awaitable);
    }

    /// Like join(), but gives up after the time `most`, measured with `limit`. Remaining coroutines keep running.
    awaitable<void> join(timer& limit, std::chrono::nanoseconds most) {
        auto keep = inside_;
        if (keep->running.empty()) co_return;
        co_await boost::asio::async_initiate<boost::asio::use_awaitable_t<> const, void()>(
            [&](auto handler) {
                auto kept = std::make_shared<std::optional<decltype(handler)>>(std::move(handler));
                auto once = [kept] {
                    if (auto h = std::exchange(*kept, std::nullopt)) std::move (*h)();
                };
                keep->waiting.push_back(once);
                limit.expires_after(most, once);
            },
            boost::asio::use_awaitable);
    }
};

} // namespace dunlin
