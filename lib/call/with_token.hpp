// With token: lets a call that is a coroutine take a completion token, like the others (waiting.hpp).
//
// An exception that is no system_error, which only a function of the program throws, becomes call_failed with its text.
#pragma once
#include "../../net/system/seams.hpp"
#include "../error.hpp"
#include "waiting.hpp"

namespace dunlin {

/// Runs `work` on the executor, and answers `who` at its end. A cancellation reaches `work`.
void answer_after(any_io_executor const& executor, awaitable<void> work, std::unique_ptr<waiter> who);

template <class Value> awaitable<void> store_result(awaitable<Value> work, Value& to) { to = co_await std::move(work); }

template <class Value, class Token> auto with_token(any_io_executor executor, awaitable<Value> work, Token&& token) {
    call_start<Value> start = [executor, kept = std::make_shared<awaitable<Value>>(std::move(work))](auto who) {
        if (!kept->valid()) throw_bad_call("this deferred call was started before; make the call again");
        auto storing = store_result(std::move(*kept), who->value);
        answer_after(executor, std::move(storing), std::move(who));
    };
    return wait_for<void(boost::system::error_code, Value)>(std::forward<Token>(token), std::move(start));
}

} // namespace dunlin
