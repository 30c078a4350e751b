#include "shared_save.hpp"
#include "../space/space_body.hpp"
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::web {

namespace asio = boost::asio;

awaitable<void> shared_save::wait() {
    auto join = [this](auto own) {
        waiting_.push_back(std::move(own));
        if (waiting_.size() > 1) return;
        asio::post(space_.executor(), [weak = weak_from_this()] {
            if (auto alive = weak.lock()) alive->seal();
        });
    };
    return asio::async_initiate<asio::use_awaitable_t<> const, void(boost::system::error_code)>(join,
                                                                                                asio::use_awaitable);
}

/// Seals the turn, and answers the waiting requests when this node's latest entry is saved. The receipt of
/// space::seal() is not used, because the changes of these requests may be in an entry that was sealed earlier.
void shared_save::seal() {
    space_.seal();
    auto& body = space_.body();
    receipt last(body, dot(body->self(), body->known()[body->self()].number));
    last.saved([all = std::move(waiting_)](boost::system::error_code ec) mutable {
        for (auto& one : all) std::move(one)(ec);
    });
    waiting_.clear();
}

} // namespace dunlin::web
