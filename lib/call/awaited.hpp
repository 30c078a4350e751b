// Awaited: lets a coroutine wait for a function that takes a callback. Private to lib.
//
//   auto digest = co_await awaited<std::string>([&](auto done) { digest_objects(space, done); });
//
// `done` takes an error code, and the value unless that is void. The error is thrown. A cancellation ends the wait at
// once, and `done` then does nothing. Capture by reference: g++ 12 destroys other captures in a co_await twice.
#pragma once
#include "any_waiter.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace dunlin {

/// Makes a call that takes any completion token. `start` gets a callback that can be copied. For `home`, see
/// handler_of().
template <class Value, class Start>
call_start<Value> call_with_callback(boost::asio::any_io_executor home, Start start) {
    return [home = std::move(home), start = std::move(start)](std::unique_ptr<waiter_for<Value>> who) mutable {
        auto const handler = shared_handler_of(std::move(who), home);
        start(
            [handler](boost::system::error_code ec, auto... value) { std::move (*handler)(ec, std::move(value)...); });
    };
}

/// A callback that posts its error and its values to `done`.
template <class Done> auto posted_to(boost::asio::any_io_executor to, Done done) {
    return [to, done](boost::system::error_code ec, auto... value) {
        boost::asio::post(to, [done, ec = owned_error(ec), ... value = std::move(value)]() mutable {
            done(ec.code(), std::move(value)...);
        });
    };
}

template <class Value = void, class Start> boost::asio::awaitable<Value> awaited(Start start) {
    using boost::asio::use_awaitable;
    using boost::system::error_code;
    boost::asio::any_io_executor const no_home; // a coroutine has its own executor
    if constexpr (std::is_void_v<Value>)
        return wait_for<void(error_code)>(use_awaitable, call_with_callback<nothing>(no_home, std::move(start)));
    else
        return wait_for<void(error_code, Value)>(use_awaitable, call_with_callback<Value>(no_home, std::move(start)));
}

/// Call it in a catch block. Returns the exception, but throws a cancellation again.
inline std::exception_ptr failure_unless_cancelled() {
    try {
        throw;
    } catch (boost::system::system_error const& e) {
        if (e.code() == boost::asio::error::operation_aborted) throw;
        return std::current_exception();
    } catch (...) { return std::current_exception(); }
}

/// Runs all at once, and waits for all. Throws the first exception. Await it on that executor.
inline boost::asio::awaitable<void> run_together(boost::asio::any_io_executor executor,
                                                 std::vector<boost::asio::awaitable<void>> all) {
    if (all.empty()) co_return;
    if (all.size() == 1) co_return co_await std::move(all.front());
    struct progress {
        std::size_t running;
        std::exception_ptr failure{};
    };
    auto const shared = std::make_shared<progress>(progress{all.size()});
    auto const begin = [&](auto done) {
        for (auto& one : all)
            boost::asio::co_spawn(executor, std::move(one), [shared, done](std::exception_ptr const& thrown) {
                if (!shared->failure) shared->failure = thrown;
                if (--shared->running == 0) done(boost::system::error_code());
            });
    };
    co_await awaited(begin);
    if (shared->failure) std::rethrow_exception(shared->failure);
}

} // namespace dunlin
