// Run on: lets a coroutine wait for another coroutine that runs on the executor of a space.
//
// co_spawn(executor, work, use_awaitable) does the same, but forwards a cancellation through a pointer. That pointer
// dangles if the cancellation arrives after the work has ended.
#pragma once
#include "../../net/system/stop_signal.hpp"
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace dunlin {

template <class T> struct ended_with { using signature = void(std::exception_ptr, T); };
template <> struct ended_with<void> { using signature = void(std::exception_ptr); };

template <class T, class Token = boost::asio::use_awaitable_t<>>
auto run_on(boost::asio::any_io_executor const& executor, boost::asio::awaitable<T> work, Token token = {}) {
    namespace asio = boost::asio;
    auto begin = [executor, work = std::move(work)](auto handler) mutable {
        auto stop = std::make_shared<stop_signal>(executor);
        auto cancelled = asio::get_associated_cancellation_slot(handler);
        if (cancelled.is_connected())
            cancelled.assign([executor, weak = std::weak_ptr(stop)](asio::cancellation_type how) {
                asio::post(executor, [weak, how] {
                    if (auto alive = weak.lock()) alive->emit(how);
                });
            });
        auto own = asio::get_associated_executor(handler, executor);
        auto slot = stop->slot();
        auto ended = [stop, handler = std::move(handler)](std::exception_ptr e, auto... value) mutable {
            std::move(handler)(e, std::move(value)...);
        };
        asio::co_spawn(executor, std::move(work),
                       asio::bind_cancellation_slot(slot, asio::bind_executor(own, std::move(ended))));
    };
    using signature = typename ended_with<T>::signature;
    return asio::async_initiate<Token, signature>(std::move(begin), token);
}

} // namespace dunlin
