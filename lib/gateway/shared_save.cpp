#include "shared_save.hpp"
#include "../../net/explain.hpp"
#include "../space/space_body.hpp"
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::web {

namespace asio = boost::asio;

namespace {
/// Errors such as `stopped` also refuse a change, so a client would repeat it at another node.
boost::system::error_code after_change(boost::system::error_code ec) {
    if (!ec || ec == node_errc::timed_out || ec == node_errc::unsaved || ec == asio::error::operation_aborted)
        return ec;
    return reworded(node_errc::unknown_outcome,
                    "the change was made, but the node or the space has ended before it was confirmed; repeat it only "
                    "if it had an Idempotency-Key, or if making it twice does no harm");
}
} // namespace

awaitable<void> confirm_change(receipt made, std::size_t copies, std::chrono::nanoseconds deadline) {
    try {
        if (!copies && deadline == std::chrono::nanoseconds::max())
            co_await made.saved(asio::use_awaitable);
        else
            co_await made.copies(copies, deadline, asio::use_awaitable);
    } catch (boost::system::system_error const& e) { throw boost::system::system_error(after_change(e.code())); }
}

awaitable<std::string> shared_save::wait(bool needs_disk) {
    auto join = [this, needs_disk](auto own) {
        (needs_disk ? for_disk_ : for_seal_).push_back(std::move(own));
        if (for_disk_.size() + for_seal_.size() > 1) return;
        asio::post(space_.executor(), [weak = weak_from_this()] {
            if (auto alive = weak.lock()) alive->seal();
        });
    };
    using ended = void(boost::system::error_code, std::string);
    return asio::async_initiate<asio::use_awaitable_t<> const, ended>(join, asio::use_awaitable);
}

bool shared_save::comes_alone() {
    constexpr std::chrono::microseconds together{500};
    auto const& context = space_.body()->context();
    auto const enough = context.setup.thresholds.lone_requests;
    auto const now = context.now();
    came_alone_ = now - std::exchange(last_came_, now) < together ? 0 : std::min(came_alone_ + 1, enough);
    return came_alone_ == enough;
}

receipt shared_save::last() const {
    auto const& body = space_.body();
    return {body, dot(body->self(), body->known()[body->self()].number)};
}

/// Seals the turn, and answers the waiting requests when this node's latest entry is saved. The receipt of
/// space::seal() is not used, because the changes of these requests may be in an entry that was sealed earlier.
void shared_save::seal() {
    space_.seal();
    auto const made = last();
    auto const token = made.token();
    auto answer = [token](std::vector<handler> all, boost::system::error_code ec) {
        for (auto& one : all) std::move(one)(ec, token);
    };
    if (!for_disk_.empty())
        made.saved([answer, all = std::exchange(for_disk_, {})](boost::system::error_code ec) mutable {
            answer(std::move(all), after_change(ec));
        });
    answer(std::exchange(for_seal_, {}), {});
}

} // namespace dunlin::web
