#include "shared_save.hpp"
#include "../service/write_request.hpp"
#include "../space/space_body.hpp"
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::web {

namespace asio = boost::asio;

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
            answer(std::move(all), service::after_change(ec));
        });
    answer(std::exchange(for_seal_, {}), {});
}

} // namespace dunlin::web
