// Prompt call: a call whose answer is often there before it begins, such as open() of an object in memory.
//
// A coroutine that awaits such a call then goes on at once, without the executor, and without a deeper stack. Callbacks
// and all other tokens are answered later, as Asio's rules demand.
//
// A `Call` has these members:
//   using value = ...;                          as the Value of waiting.hpp
//   std::optional<value> answer_now() const;    nothing if the caller must wait
//   call_start<value> start() const;
#pragma once
#include "waiting.hpp"
#include <boost/asio/awaitable.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <optional>

namespace dunlin {

template <class Result, class Call> struct prompt_call {
    Call call;
    template <class Handler> void operator()(Handler handler) const {
        call.start()(std::make_unique<waiter_with<Handler, typename Call::value, Result>>(std::move(handler)));
    }
};

template <class Result> using prompt_signature = void(boost::system::error_code, Result);
template <class Result, class Call> using deferred_prompt_call =
    boost::asio::deferred_async_operation<prompt_signature<Result>, prompt_call<Result, Call>>;

template <class Result, class Call> boost::asio::awaitable<Result> as_awaitable(deferred_prompt_call<Result, Call> c) {
    auto result = co_await std::move(c);
    co_return result;
}

/// Like wait_for(). `Result` is constructed from the value of the call.
template <class Result, class Token, class Call> auto wait_unless_ready(Token&& token, Call call) {
    if constexpr (std::is_same_v<std::remove_cvref_t<Token>, boost::asio::use_awaitable_t<>>)
        return as_awaitable<Result, Call>(wait_unless_ready<Result>(default_token(), std::move(call)));
    else
        return boost::asio::async_initiate<Token, prompt_signature<Result>>(prompt_call<Result, Call>{std::move(call)},
                                                                            token);
}

/// A token that asks a deferred prompt call for answer_now(). The call can still be started afterwards.
struct if_ready {};

} // namespace dunlin

template <class Result> class boost::asio::async_result<dunlin::if_ready, dunlin::prompt_signature<Result>> {
public:
    template <class Initiation> static auto initiate(Initiation const& prompt, dunlin::if_ready) {
        if constexpr (requires { prompt.call; }) return prompt.call.answer_now(); // Asio's concepts pass a dummy
    }
};

// Asio's awaiter always suspends, and has no public way to change that. So this extends it, for the releases of Boost
// with which that was tested. With later ones, the call is right, but goes through the executor.
#if BOOST_VERSION < 109100
template <class Signature, class Result, class Call, class Executor>
class boost::asio::detail::awaitable_async_op<Signature, dunlin::deferred_prompt_call<Result, Call>, Executor>
    : public awaitable_async_op<Signature, dunlin::deferred_prompt_call<Result, Call>&&, Executor> {
    using operation = dunlin::deferred_prompt_call<Result, Call>;
    using suspending = awaitable_async_op<Signature, operation&&, Executor>; // it only refers to the operation
    std::optional<typename Call::value> answer_;

public:
    template <class... More> explicit awaitable_async_op(operation&& o, More const&... more)
        // NOLINTNEXTLINE(bugprone-use-after-move): neither takes anything out of it
        : suspending(std::move(o), more...), answer_(std::move(o)(dunlin::if_ready())) {}

    bool await_ready() const noexcept { return answer_.has_value(); }
    Result await_resume() {
        if (answer_) return Result(std::move(*answer_));
        return suspending::await_resume();
    }
};
#endif
