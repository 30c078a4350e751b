// Refusal: answers an asynchronous call that its caller has got wrong. Private to lib.
#pragma once
#include "../../net/explain.hpp"
#include "../error.hpp"
#include "any_waiter.hpp"

namespace dunlin {

/// The error bad_call. `what` says what is wrong and what to do instead.
inline boost::system::error_code bad_call(char const* what) { return reworded(node_errc::bad_call, what); }

inline boost::system::error_code second_next() {
    return bad_call("next() was called while another next() of the same watch was waiting; wait for that one");
}

/// Passes `why` and empty values to the handler. The handler is posted to `executor`, as every other answer is.
template <class... Values>
void refuse_call(boost::asio::any_io_executor const& executor,
                 boost::asio::any_completion_handler<void(boost::system::error_code, Values...)> handler,
                 owned_error why) {
    boost::asio::post(executor, [h = std::move(handler), why]() mutable { std::move(h)(why, Values()...); });
}

} // namespace dunlin
