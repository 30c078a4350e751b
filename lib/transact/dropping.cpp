#include "dropping.hpp"
#include "../call/awaited.hpp"
#include "../decide/commit_feed.hpp"
#include "../decide/node_decisions.hpp"
#include "../node/membership/space_keeper.hpp"

namespace dunlin::transacting {

awaitable<void> drop_with_commits(std::weak_ptr<node_body> node, std::shared_ptr<space_body> replica,
                                  drop_options how) {
    auto const living = [&] {
        auto alive = node.lock();
        if (!alive || alive->context.state.has_ended()) throw boost::system::system_error(node_errc::stopped);
        return alive;
    };
    auto const name = replica->name();
    auto const commits = living()->decisions.feed();
    std::vector<std::string> const none, only_this{name};
    co_await commits->forget(none);
    auto& keeper = living()->keeper;
    auto const drop = [&](auto done) { keeper.drop(std::exchange(replica, nullptr), how, done); };
    co_await awaited(drop);
    // The other holders may be dropping it at the same time.
    auto const has_no_holder = [&] {
        auto const alive = node.lock();
        return alive && !alive->spaces.holds(name) && !alive->spaces.links->has_other_holders(name);
    };
    bool const was_last = co_await commits->until(has_no_holder, commits->now() + std::chrono::seconds(2));
    if (was_last) co_await commits->forget(only_this);
}

} // namespace dunlin::transacting
