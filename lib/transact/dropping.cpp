#include "dropping.hpp"
#include "../call/awaited.hpp"
#include "../decide/commit_feed.hpp"
#include "../decide/node_decisions.hpp"
#include "../decide/space_values.hpp"
#include "../node/membership/space_keeper.hpp"

namespace dunlin::transacting {

/// Even a synced copy may lack the first commit. So the voters are asked in any case, if that is sure to be quick.
static std::shared_ptr<deciding::commit_feed> feed_to_tell(node_body& node, dropped_copy known) {
    bool const decides_here = node.spaces.holds(deciding::space_name);
    bool const has_decisions = decides_here || node.spaces.links->has_other_holders(deciding::space_name);
    if (known.has_commits || (has_decisions && !known.is_synced)) return node.decisions.feed();
    return decides_here && node.decisions.feed()->decisions().hears_decider() ? node.decisions.feed() : nullptr;
}

awaitable<void> drop_for_good(std::weak_ptr<node_body> node, std::shared_ptr<space_body> replica, drop_options how,
                              dropped_copy known) {
    auto const living = [&] {
        auto alive = node.lock();
        if (!alive || alive->context.state.has_ended()) throw boost::system::system_error(node_errc::stopped);
        return alive;
    };
    auto const name = replica->name();
    auto& keeper = living()->keeper;
    auto& spaces = living()->spaces;
    // A space must be destroyed on its own executor, so this keeps none.
    std::function<bool()> const is_open = [&, old = std::weak_ptr(replica), address = replica.get()] {
        return living() && !old.expired() && spaces.all().contains(name) && spaces.at(name).get() == address;
    };
    replica.reset();
    if (!is_open()) throw boost::system::system_error(node_errc::closed);
    if (!how.is_everywhere()) co_await keeper.require_no_other_program(name);
    // This comes first, because others can use the name as soon as they hear of the drop.
    auto const commits = feed_to_tell(*living(), known);
    if (commits) co_await commits->end_writer(name, is_open);
    if (!is_open()) co_return; // the drop of another node has ended it meanwhile
    auto const end = [&](auto done) { spaces.end(spaces.at(name), how, done); };
    if (keeper.is_alone())
        co_await awaited(end);
    else
        co_await keeper.drop_everywhere(name, is_open, how.deadline());
    // A transaction may have committed in between.
    auto const has_no_holder = [&] {
        return living() && !spaces.holds(name) && !spaces.links->has_other_holders(name);
    };
    if (commits) co_await commits->end_writer(name, has_no_holder);
}

} // namespace dunlin::transacting
