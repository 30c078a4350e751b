// Waiting: lets each asynchronous call of dunlin take a completion token of Asio.
//
// The token is the last argument of the call, and is optional. The default is `deferred`: you can co_await the result,
// or give it a token later. co_await throws errors, unless the token is as_tuple(deferred). A cancellation ends the
// wait with operation_aborted and drops the answer, but it does not undo the change. Each handler runs on its own
// executor, or on that of the space if it has none.
//
// The code in this header is compiled for every co_await in a user's program. So the header contains only code that
// depends on the type of the handler. The rest is compiled once, behind `waiter` (any_waiter.hpp).
//
// Folder lib/call/: how asynchronous calls take handlers, and on which thread. Read next: any_waiter.hpp, and
// while_alive.hpp for handlers whose owner may be gone.
#pragma once
#include "../../crdt/bytes/boost_version.hpp"
#include "../../net/owned_error.hpp"
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/associated_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/deferred.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/system_executor.hpp>
#include <boost/system/error_code.hpp>
#include <functional>
#include <memory>

namespace dunlin {

using default_token = boost::asio::deferred_t;

struct answered_waiter;

/// A handler that waits for the answer of a call. This base class hides the type of the handler.
class waiter {
public:
    owned_error error; // the error that call() passes to the handler
    boost::asio::cancellation_slot slot;

    waiter() = default;
    waiter(waiter const&) = delete;
    virtual ~waiter();
    /// That of the handler, if it is an any_io_executor, as for a coroutine. Otherwise it is empty.
    virtual boost::asio::any_io_executor executor() const;
    /// Calls the handler with the answer. Call it once, on the handler's executor.
    virtual void call() = 0;
    /// Runs call() on the handler's executor. `who` owns this waiter. It may run before this function returns.
    virtual void dispatch(answered_waiter who) = 0;
    /// Like dispatch(), but always later. A handler without an executor runs on `home`.
    virtual void post(answered_waiter who, boost::asio::any_io_executor const& home) = 0;
};
struct answered_waiter {
    std::unique_ptr<waiter> who;
    void operator()() { who->call(); }
};

/// A waiter whose answer has a value besides the error. If the handler's parameter has a type other than Value, it is
/// constructed from `value`.
template <class Value> class waiter_for : public waiter {
public:
    Value value{};
};
struct nothing {};

template <class Executor> void run_on(Executor const& executor, answered_waiter who, bool now) {
    if (now)
        boost::asio::dispatch(executor, std::move(who));
    else
        boost::asio::post(executor, std::move(who));
}
/// An overload for the most common executor, so that it is compiled only once.
void run_on(boost::asio::any_io_executor const& executor, answered_waiter who, bool now);

template <class Handler, class Value, class... Result> class waiter_with final : public waiter_for<Value> {
    Handler handler_;

public:
    explicit waiter_with(Handler&& h) : handler_(std::move(h)) {
        this->slot = boost::asio::get_associated_cancellation_slot(handler_);
    }
    boost::asio::any_io_executor executor() const override {
        if constexpr (std::is_same_v<boost::asio::associated_executor_t<Handler>, boost::asio::any_io_executor>)
            return boost::asio::get_associated_executor(handler_);
        else
            return waiter::executor();
    }
    void call() override { std::move(handler_)(this->error.code(), Result(std::move(this->value))...); }
    // These copy the executor, because `who` owns this object and may destroy it.
    void dispatch(answered_waiter who) override {
        auto const executor = boost::asio::get_associated_executor(handler_, boost::asio::system_executor());
        if constexpr (std::is_same_v<decltype(executor), boost::asio::system_executor const>)
            who(); // that executor would do the same, but end the process at an exception
        else
            run_on(executor, std::move(who), true);
    }
    void post(answered_waiter who, boost::asio::any_io_executor const& home) override {
        auto const executor = boost::asio::get_associated_executor(handler_, home);
        run_on(executor, std::move(who), false);
    }
};

/// A function that starts a call. The waiter that is passed to it receives the answer.
template <class Value> using call_start = std::function<void(std::unique_ptr<waiter_for<Value>>)>;

/// A call that has not started. All calls with the same Signature and Value share this type, so the code that Asio
/// instantiates for them is compiled only once.
template <class Signature, class Value> struct waiting_call;
template <class... Result, class Value> struct waiting_call<void(boost::system::error_code, Result...), Value> {
    call_start<Value> start;
    template <class Handler> void operator()(Handler handler) const {
        start(std::make_unique<waiter_with<Handler, Value, Result...>>(std::move(handler)));
    }
};

/// Starts the call, and passes its answer to the token. `Signature` is the signature of the token's handler.
template <class Signature, class Value, class Token> auto wait_for(Token&& token, call_start<Value> start) {
    return boost::asio::async_initiate<Token, Signature>(waiting_call<Signature, Value>{std::move(start)}, token);
}

} // namespace dunlin
