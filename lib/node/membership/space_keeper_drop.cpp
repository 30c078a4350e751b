// What a drop of the program means for the other copies of the space (space_keeper.hpp).
//
// After a plain drop, the terms of the space note that this node has declined it, so that the plan chooses another.
//
// To delete the space for good, a node raises the incarnation in the terms. From then on the earlier copies are no
// holders, so nobody talks with them, and their nodes delete them whenever they hear of it. That includes a copy that a
// node takes before it has heard. So a kill at any moment only delays the deletion.
//
// The terms go when the space has no entry left. A node gives data only to holders that it has saved, and erases its
// own entry later. So whoever sees that erase also sees all copies that were made from it.
#include "../../../net/explain.hpp"
#include "../../space/features/space_waits.hpp"
#include "space_keeper.hpp"

namespace dunlin {

using namespace std::chrono_literals;

// ---- one copy

void space_keeper::drop(space_set::body const& s, drop_options const& how, space_set::ending_answer done) {
    if (!node_.members.links()) return node_.spaces.end(s, how, std::move(done));
    node_.context.tasks.spawn(drop_and_tell(s, how), std::move(done));
}

/// The keeper leaves the space alone while the result lives.
std::shared_ptr<void> space_keeper::begin_drop(std::string const& space) {
    return {this, [this, space, mark = dropping_.insert(space)](void*) {
                dropping_.erase(mark);
                directory().mark_changed(space);
            }};
}

awaitable<void> space_keeper::drop_and_tell(space_set::body s, drop_options how) {
    auto const space = s->name();
    auto const until_the_end = begin_drop(space);
    auto const others_dropping = [&] {
        auto all = directory().terms_of(space).declined;
        std::erase_if(all, [&](node_id const& n) {
            return n == self() || !directory().holders(space).contains(n) || !links().roster.linked().contains(n);
        });
        return all;
    };
    auto const earlier = others_dropping();
    // This comes first, so that a node which sees the drop, and clears the terms, clears this too.
    bool const has_declined = co_await decline(space);
    // Holders with rights drop one after the other, or each could give its rights to one that goes too. An earlier one
    // comes first, and then the smaller id. The waits end, because a node that has declined may have the space again.
    if (has_declined && (s->executor() != node_.context.executor || !s->types().registry.with_rights().empty())) {
        co_await tell_members(space);
        std::function const is_first = [&] {
            return std::ranges::none_of(others_dropping(),
                                        [&](auto const& n) { return earlier.contains(n) || n < self(); });
        };
        std::function const has_no_earlier = [&] {
            return std::ranges::none_of(others_dropping(), [&](auto const& n) { return earlier.contains(n); });
        };
        co_await node_.members.news.wait(is_first, 1s);
        co_await node_.members.news.wait(has_no_earlier, 2s);
    }
    auto const end = [&](auto done) { node_.spaces.end(std::exchange(s, nullptr), how, done); };
    auto const failed = co_await node_.context.tasks.call<owned_error>(end);
    if (failed) throw boost::system::system_error(failed.code());
    if (!has_declined) co_await decline(space); // the node may not have known the terms before
}

/// Returns false if nobody would give the space back to this node.
awaitable<bool> space_keeper::decline(std::string space) {
    bool const may_return = node_.context.has_file() && node_.members.view().is_known;
    auto const add = [this](holder_entry& e) {
        for (auto const& id : std::vector<std::string>(e.declined.begin(), e.declined.end()))
            if (node_id n; !read_hex(id, n) || !node_.members.is_member(n)) e.declined.erase(id);
        e.declined.insert(hex_of(self()));
    };
    if (may_return) co_await change_terms(space, add);
    co_return may_return;
}

// ---- all copies

bool space_keeper::is_alone() const {
    return !node_.members.links() || (node_.knows_holders() && links().roster.nodes().size() == 1 &&
                                      links().roster.linked().empty() && !directory().has_terms());
}

/// A node without a file that is not linked may be gone for good.
std::optional<node_id> space_keeper::other_program(std::string const& space) const {
    for (auto const& [n, stay] : directory().holders(space))
        if (n != self() && !directory().is_kept(n, space) &&
            (node_.members.is_member(n) || links().roster.linked().contains(n)))
            return n;
    return std::nullopt;
}

/// The write makes the members send their news. The entry of one that has just dropped its copy goes a moment later.
awaitable<void> space_keeper::require_no_other_program(std::string space) {
    if (is_alone()) co_return;
    auto const nothing = [](holder_entry&) {};
    co_await change_terms(space, nothing);
    co_await tell_members(space);
    std::function const is_only_program = [&] { return !other_program(space); };
    co_await node_.members.news.wait(is_only_program, 1s);
    if (auto const other = other_program(space))
        throw boost::system::system_error(reworded(
            node_errc::bad_call,
            "the space '" + printable(space) + "' was not dropped, because the node " + node_.members.name_of(*other) +
                " has opened it too; to delete it at all nodes, pass drop_options().everywhere() to drop()"));
}

awaitable<void> space_keeper::drop_everywhere(std::string space, std::function<bool()> is_open,
                                              std::chrono::nanoseconds patience) {
    auto& tasks = node_.context.tasks;
    auto const until = node_.context.now() + std::min<std::chrono::nanoseconds>(patience, 24h);
    std::function const knows_holders = [this] { return node_.knows_holders(); };
    co_await node_.members.news.wait(knows_holders, until - node_.context.now());
    if (!node_.knows_holders())
        throw boost::system::system_error(
            reworded(node_errc::timed_out,
                     "the space was not dropped, because this node has not heard from the cluster; try again"));
    if (!is_open()) co_return;
    auto until_deleted = begin_drop(space);
    auto const raise = [next = directory().incarnation(space) + 1](holder_entry& e) {
        e.incarnation.raise(next);
        e.copies = 0;
        e.least = 0;
        e.loss = std::uint32_t(space_loss::none);
        e.declined.clear();
    };
    requests_.erase(space);
    if (!directory().is_dropped(self(), space)) co_await change_terms(space, raise);
    node_.spaces.at("dunlin")->turns().try_seal();
    auto const end = [&](auto done) { node_.spaces.let_go(space_set::body(node_.spaces.at(space)), {}, done); };
    owned_error failed;
    if (is_open()) failed = co_await tasks.call<owned_error>(end);
    if (failed && failed.code() != node_errc::closed) throw boost::system::system_error(failed.code());
    until_deleted.reset();
    co_await tell_members(space);
    auto const is_left = [&](auto const& one) {
        return links().roster.linked().contains(one.first) && directory().is_dropped(one.first, space);
    };
    std::function const are_deleted = [&] { return std::ranges::none_of(directory().copies(space), is_left); };
    co_await node_.members.news.wait(are_deleted, std::min<std::chrono::nanoseconds>(until - node_.context.now(), 2s));
}

// ---- the terms

awaitable<void> space_keeper::change_terms(std::string space, std::function<void(holder_entry&)> how) {
    auto& tasks = node_.context.tasks;
    auto const change = [&](auto done) { directory().change_terms(space, how, done); };
    for (auto const until = node_.context.now() + 10s; node_.context.now() < until;) {
        bool const is_written = co_await tasks.call<bool>(change);
        if (is_written) co_return;
        co_await tasks.sleep(100ms);
    }
    throw boost::system::system_error(
        reworded(node_errc::timed_out,
                 "nothing was done to the space '" + printable(space) +
                     "', because this node cannot write to the list of holders; check its disk, and try again"));
}

awaitable<void> space_keeper::note_loss(std::string space, space_loss loss) {
    return change_terms(std::move(space), [loss](holder_entry& e) { e.loss = std::uint32_t(loss); });
}

/// Gives the running members two seconds to save what this node has written about the space, and reads their news.
awaitable<void> space_keeper::tell_members(std::string space) {
    auto& tasks = node_.context.tasks;
    std::function const is_written = [&] { return !directory().is_pending(space); };
    co_await node_.members.news.wait(is_written, 2s);
    auto const roster = node_.spaces.at("dunlin");
    roster->turns().try_seal();
    auto running = links().roster.members();
    std::erase_if(running, [this](node_id const& n) { return n != self() && !links().roster.linked().contains(n); });
    auto const copies = node_.members.view().disks_of(running);
    auto const last = roster->last_own_entry();
    auto const wait = [&](auto done) { roster->waits().for_copies(last, copies, 2s, done); };
    if (copies && last != dot()) co_await tasks.call<boost::system::error_code>(wait);
    std::function const is_read = [this] { return directory().is_current(); };
    co_await node_.members.news.wait(is_read, 2s);
}

/// One member tidies up for all. A member that is away may have taken a copy of an earlier incarnation.
bool space_keeper::has_stale_terms(std::string const& space) const {
    auto const runs = [](auto const& one) { return one.second.is == keeping::presence::running; };
    return directory().has_terms(space) && !directory().terms_of(space).is_lost() &&
           directory().copies(space).empty() && (members_.empty() || members_.begin()->first == self()) &&
           std::ranges::all_of(members_, runs);
}

} // namespace dunlin
