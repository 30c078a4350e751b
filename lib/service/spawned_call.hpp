// Spawned call: makes a call for any completion token of a coroutine. If the call is cancelled, it returns at once, and
// the coroutine ends by itself.
#pragma once
#include "../../net/explain.hpp"
#include "../call/awaited.hpp"
#include "place.hpp"

namespace dunlin::service {

template <class Result, class Make> call_start<Result> spawned_call(any_io_executor executor, Make make) {
    return call_with_callback<Result>(executor, [executor, make = std::move(make)](auto done) {
        boost::asio::co_spawn(executor, make(), [done](std::exception_ptr const& thrown, Result value) {
            boost::system::error_code failed;
            try {
                if (thrown) std::rethrow_exception(thrown);
            } catch (boost::system::system_error const& e) { failed = with_details(code_of(e), subject_of(e)); }
            done(failed, std::move(value));
        });
    });
}

template <class Request> auto as_call(query_scope const& in, Request r) {
    return spawned_call<typename decltype(ask(in, r))::value_type>(in.executor(), [in, r] { return ask(in, r); });
}

} // namespace dunlin::service
