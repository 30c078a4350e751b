#include "with_token.hpp"
#include "../../net/explain.hpp"
#include "run_on.hpp"
#include "transaction_mark.hpp"

namespace dunlin {

/// It begins with a post, because the caller may be inside an atomic.
static awaitable<void> noting_error(any_io_executor executor, awaitable<void> work, owned_error& error) {
    try {
        co_await boost::asio::post(executor, boost::asio::use_awaitable);
        co_await std::move(work);
        error = boost::system::error_code();
    } catch (boost::system::system_error const& e) { error = code_of(e); } catch (std::exception const& e) {
        error = reworded(node_errc::call_failed, e.what());
    } catch (...) { error = make_error_code(node_errc::call_failed); }
}

void answer_after(any_io_executor const& executor, awaitable<void> work, std::unique_ptr<waiter> who) {
    auto& waiting = *who;
    waiting.error = boost::system::error_code(boost::asio::error::operation_aborted); // unless it begins
    auto answer = [&waiting, executor, who = std::move(who)](std::exception_ptr const&) mutable {
        waiting.post({std::move(who)}, executor);
    };
    auto* const mark = transaction_mark::now() ? transaction_mark::of(waiting.executor()) : nullptr;
    auto const own = mark && mark->running_on == executor ? mark->executor() : executor;
    run_on(own, noting_error(own, std::move(work), waiting.error),
           boost::asio::bind_cancellation_slot(waiting.slot, std::move(answer)));
}

} // namespace dunlin
