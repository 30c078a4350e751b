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
    // Others can use the name as soon as the copies are gone, and a new space would take commits from the first one on.
    auto const has_no_first_commit = [&] { return !commits->has_first_entry_of(name); };
    if (!how.copies_left()) co_await commits->until(has_no_first_commit, commits->now() + std::chrono::seconds(15));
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
