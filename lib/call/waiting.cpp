#include "waiting.hpp"
#include "any_waiter.hpp"
#include "transaction_mark.hpp"

namespace dunlin {

waiter::~waiter() = default;
boost::asio::any_io_executor waiter::executor() const { return {}; }

void run_on(boost::asio::any_io_executor const& executor, answered_waiter who, bool now) {
    transaction_mark::scope const unmarked(nullptr); // a transaction may cause the answer to another coroutine
    if (now)
        boost::asio::dispatch(executor, std::move(who));
    else
        boost::asio::post(executor, std::move(who));
}

void rethrow_on(boost::asio::any_io_executor const& executor) {
    boost::asio::post(executor, [thrown = std::current_exception()] { std::rethrow_exception(thrown); });
}

} // namespace dunlin
