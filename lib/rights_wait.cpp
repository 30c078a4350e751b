#include "rights_wait.hpp"
#include "space/features/rights.hpp"
#include "space/space_body.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin {

rights_wait::rights_wait(std::shared_ptr<space_body> space, std::chrono::nanoseconds deadline)
    : space_(std::move(space)), until_(rights::time_after(space_->context().now(), deadline)) {
    space_->features().rights.forget_refusals();
}

rights_wait::advice rights_wait::after_attempt() const {
    if (!space_->features().rights.can_meet_refusal()) return advice::give_up;
    return space_->context().now() < until_ ? advice::wait : advice::too_late;
}

awaitable<void> rights_wait::next() const {
    auto& mover = space_->features().rights;
    auto start = [&](auto handler) { mover.meet_refusal(until_, std::move(handler)); };
    boost::asio::use_awaitable_t<> token;
    co_await boost::asio::async_initiate<decltype(token), void(boost::system::error_code, dot)>(start, token);
    mover.forget_refusals();
}

awaitable<receipt> spend_in_atomic(std::shared_ptr<space_body> space, std::chrono::nanoseconds deadline,
                                   std::function<receipt()> attempt) {
    rights_wait const waiting(space, deadline);
    for (;;) {
        auto next = rights_wait::advice::give_up;
        try {
            auto made = attempt();
            if (!made) next = waiting.after_attempt();
            if (made || !space->features().rights.has_refusal()) co_return made;
        } catch (boost::system::system_error const& e) {
            if (e.code() == crdt_errc::too_few_rights) next = waiting.after_attempt();
            if (next == rights_wait::advice::give_up) throw;
        }
        if (next == rights_wait::advice::give_up) throw boost::system::system_error(rights::too_low());
        if (next == rights_wait::advice::too_late) throw boost::system::system_error(rights::timed_out());
        co_await waiting.next();
    }
}

} // namespace dunlin
