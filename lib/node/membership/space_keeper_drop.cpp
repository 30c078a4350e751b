// What a drop of the program means for the kept copies of the space (space_keeper.hpp).
//
// The terms of the space note that this node has declined it, so that the plan chooses another member.
//
// Each kept copy names the stay of a node that has opened the space. The last of these nodes, if it drops with
// copies_left(0), marks all such stays as dropped. From then on those copies are no holders, so nobody talks with them,
// and their nodes delete them whenever they hear of it. The copies of a later space name other stays.
//
// A mark goes when no entry names its stay. A node gives data only to holders that it has saved, and erases its own
// entry later. So whoever sees that erase also sees all copies that were made from it.
#include "../../../net/explain.hpp"
#include "../../space/features/space_waits.hpp"
#include "space_keeper.hpp"

namespace dunlin {

using namespace std::chrono_literals;

void space_keeper::drop(space_set::body const& s, drop_options const& how, space_set::ending_answer done) {
    auto const& space = s->name();
    bool const may_be_kept =
        node_.members.links() && (!directory().is_current() || !node_.members.view().is_known || copies_of(space) ||
                                  requests_.contains(space) || !directory().kept(space).empty());
    if (!may_be_kept) return node_.spaces.end(s, how, std::move(done));
    node_.context.tasks.spawn(drop_and_tell(s, how), std::move(done));
}

awaitable<void> space_keeper::drop_and_tell(space_set::body s, drop_options how) {
    auto const space = s->name();
    auto const unmark = [this, &space, mark = dropping_.insert(space)](space_keeper* /*self*/) {
        dropping_.erase(mark);
        directory().mark_changed(space);
    };
    std::unique_ptr<space_keeper, decltype(unmark)> const until_the_end(this, unmark);
    auto const stays = stays_of_openers(space);
    // This comes first, so that a node which sees the drop, and clears the terms, clears this too.
    bool const has_declined = co_await decline(space);
    auto const end = [&](auto done) { node_.spaces.end(std::exchange(s, nullptr), how, done); };
    auto const failed = co_await node_.context.tasks.call<owned_error>(end);
    if (failed) throw boost::system::system_error(failed.code());
    if (!has_declined) co_await decline(space); // the node may not have known the terms before
    if (!how.copies_left()) co_await end_kept_copies(space, stays);
}

/// A node without a file that is not linked may be gone for good.
std::set<std::uint64_t> space_keeper::stays_of_openers(std::string const& space) const {
    std::set<std::uint64_t> all;
    for (auto const& [n, stay] : directory().holders(space))
        if (!directory().kept_for(n, space) &&
            (n == self() || node_.members.is_member(n) || links().roster.linked().contains(n)))
            all.insert(stay);
    return all;
}

/// Returns false if nobody would give the space back to this node.
awaitable<bool> space_keeper::decline(std::string space) {
    bool const may_return = node_.context.has_file() && node_.members.view().is_known && copies_of(space);
    auto const add = [this](holder_entry& e) {
        for (auto const& id : std::vector<std::string>(e.declined.begin(), e.declined.end()))
            if (node_id n; !read_hex(id, n) || !node_.members.is_member(n)) e.declined.erase(id);
        e.declined.insert(hex_of(self()));
    };
    if (may_return) co_await change_terms(space, add);
    co_return may_return;
}

/// `stays` are those of the nodes that had opened the space. A copy for one of them may still be on its way.
awaitable<void> space_keeper::end_kept_copies(std::string space, std::set<std::uint64_t> stays) {
    if (!copies_of(space) && directory().kept(space).empty()) co_return;
    // Of two nodes that drop at once, one then sees that the other has done so.
    co_await tell_members(space);
    auto openers = stays_of_openers(space);
    if (auto const& holders = directory().holders(space); holders.contains(self())) openers.erase(holders.at(self()));
    if (!openers.empty() || node_.spaces.holds(space)) co_return;
    for (auto const& [n, copy] : directory().kept(space)) stays.insert(copy.kept_for);
    auto const mark = [stays](holder_entry& e) {
        for (auto const stay : stays) e.dropped.insert(stay);
        e.copies = 0;
        e.least = 0;
        e.declined.clear();
    };
    co_await change_terms(space, mark);
    co_await tell_members(space); // so that the space is new for whoever opens it next
    auto const unsaved = co_await node_.file.written(10s);
    if (unsaved) throw boost::system::system_error(node_.file.about(unsaved));
}

awaitable<void> space_keeper::change_terms(std::string space, std::function<void(holder_entry&)> how) {
    auto& tasks = node_.context.tasks;
    auto const change = [&](auto done) { directory().change_terms(space, how, done); };
    for (auto const until = node_.context.now() + 10s; node_.context.now() < until;) {
        bool const is_written = co_await tasks.call<bool>(change);
        if (is_written) co_return;
        co_await tasks.sleep(100ms);
    }
    throw boost::system::system_error(
        reworded(node_errc::timed_out, "other members may still keep the space '" + printable(space) +
                                           "', because this node cannot write to the list of holders; check its "
                                           "disk, and drop the space again"));
}

/// Gives the running members two seconds to save what this node has written about the space, and reads their news.
awaitable<void> space_keeper::tell_members(std::string space) {
    auto& tasks = node_.context.tasks;
    auto const until = node_.context.now() + 2s;
    while (directory().is_pending(space) && node_.context.now() < until) co_await tasks.sleep(1ms);
    auto const roster = node_.spaces.at("dunlin");
    roster->turns().try_seal();
    auto running = links().roster.members();
    std::erase_if(running, [this](node_id const& n) { return n != self() && !links().roster.linked().contains(n); });
    auto const copies = node_.members.view().disks_of(running);
    auto const last = roster->last_own_entry();
    auto const wait = [&](auto done) { roster->waits().for_copies(last, copies, 2s, done); };
    if (copies && last != dot()) co_await tasks.call<boost::system::error_code>(wait);
    while (!directory().is_current() && node_.context.now() < until + 2s) co_await tasks.sleep(1ms);
}

// ---- terms that are no longer needed

namespace {
std::set<std::uint64_t> unused_marks(space_directory const& directory, std::string const& space) {
    auto all = directory.terms_of(space).dropped;
    for (auto const& [n, copy] : directory.kept(space)) all.erase(copy.kept_for);
    return all;
}

bool has_no_entries(space_directory const& directory, std::string const& space) {
    return directory.holders(space).empty() && directory.kept(space).empty();
}
} // namespace

/// One member tidies up for all.
bool space_keeper::has_stale_terms(std::string const& space) const {
    if (!directory().has_terms(space)) return false;
    auto const first =
        std::ranges::find_if(members_, [](auto const& one) { return one.second.is == keeping::presence::running; });
    return first != members_.end() && first->first == self() &&
           (has_no_entries(directory(), space) || !unused_marks(directory(), space).empty());
}

void space_keeper::tidy_terms(std::string const& space) {
    if (has_no_entries(directory(), space)) return directory().change_terms(space, nullptr);
    directory().change_terms(space, [unused = unused_marks(directory(), space)](holder_entry& e) {
        for (auto const stay : unused) e.dropped.erase(stay);
    });
}

} // namespace dunlin
