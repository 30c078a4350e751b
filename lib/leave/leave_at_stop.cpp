// What a node hands over before it stops, because it may never return (leave.hpp).
//
// The node first tells its peers that it stops, and then asks them whether they have saved its spaces. A link keeps the
// order of its messages. So of two nodes that stop at once, at least one knows that it cannot rely on the other.
#include "../../net/explain.hpp"
#include "../shards/sharded_spaces.hpp"
#include "leave.hpp"

namespace dunlin {

using namespace std::chrono_literals;

namespace {
bool is_named_space(std::string const& space) { return space != "main" && !space.starts_with("dunlin"); }

/// Linked nodes that listen, but are no members so far. The roster that says so may be on its way.
std::set<node_id> possible_members(node_links const& links) {
    std::set<node_id> all;
    for (auto const& [n, peer] : links.roster.linked())
        if (!peer.addresses.empty() && !links.roster.members().contains(n)) all.insert(n);
    return all;
}

bool has_unconfirmed_changes(space_body& s) {
    s.turns().try_seal();
    auto const last = s.known().of(s.context().writer()).number;
    return last && s.gossip().has_machine() && !s.machine().copies(s.context().writer(), last);
}

std::string space_list(std::vector<std::string> const& names) {
    constexpr std::size_t listed_max = 50;
    std::string text;
    for (std::size_t k = 0; k < std::min(names.size(), listed_max); ++k)
        text += (k ? ", '" : "'") + printable(names[k]) + "'";
    return text + (names.size() > listed_max ? " and " + std::to_string(names.size() - listed_max) + " more" : "");
}
} // namespace

std::set<node_id> node_leave::staying() const {
    std::set<node_id> all;
    if (!node_.members.links()) return all;
    auto const stopped = links().departures.stopped();
    for (auto const& l : links().mesh.links())
        if (node_.members.is_member(l.node) && !l.suspected && !stopped.contains(l.node) &&
            !node_.members.view().older_nodes.contains(l.node))
            all.insert(l.node);
    return all;
}

bool node_leave::shares_disk(node_id const& n) const {
    return node_.members.view().disks_of(std::set{node_.file.id(), n}) == 1;
}

bool node_leave::would_leave_with_disk() const {
    if (!node_.context.settings.disposable() || !node_.members.links()) return false;
    auto others = links().roster.members();
    others.merge(possible_members(links()));
    for (auto const& n : links().departures.stopped()) others.erase(n);
    return !std::ranges::all_of(others, [this](node_id const& n) { return shares_disk(n); });
}

bool node_leave::has_work_at_stop() const {
    auto const& context = node_.context;
    if (!node_.members.links() || !context.has_file() || !context.state.is(node_stage::running) ||
        !context.state.is(node_health::sound) || !context.state.is(repair_stage::none))
        return false;
    auto const& roster = links().roster;
    bool const may_have_peers =
        !roster.linked().empty() || roster.members().size() > 1 || (!roster.was_read() && !node_.file.began_empty());
    return context.settings.disposable() || (may_have_peers && has_named_spaces()) || decisions_.can_pass_vote() ||
           (!staying().empty() && has_unconfirmed_changes(*node_.spaces.at("main")));
}

bool node_leave::has_named_spaces() const {
    return !node_.spaces.ended().closed().empty() ||
           std::ranges::any_of(node_.spaces.all(), [](auto const& one) { return is_named_space(one.first); });
}

/// A member that was there a moment ago may only be slow.
bool node_leave::may_find_heir() {
    auto const now = node_.context.now();
    for (auto const& n : staying()) seen_at_[n] = now;
    for (auto const& n : links().departures.stopped()) seen_at_.erase(n);
    if (node_.context.settings.disposable()) return !seen_at_.empty();
    if (!has_named_spaces()) return !staying().empty();
    return std::ranges::any_of(seen_at_, [&](auto const& one) {
        return now < one.second + 3s || links().roster.linked().contains(one.first);
    });
}

bool node_leave::ends_disk() const {
    return node_.context.settings.disposable() &&
           std::ranges::none_of(staying(), [this](node_id const& n) { return shares_disk(n); });
}

awaitable<void> node_leave::before_stop(std::chrono::nanoseconds deadline) {
    auto& context = node_.context;
    bool const is_disposable = context.settings.disposable();
    node_.spaces.use_detector("dunlin.stop", true);
    for (auto const until = context.now() + 2s; !links().roster.was_read() && context.now() < until;)
        co_await context.tasks.sleep(1ms);
    for (auto const until = context.now() + (is_disposable ? 2000ms : 200ms);
         staying().empty() && !possible_members(links()).empty() && context.now() < until;)
        co_await context.tasks.sleep(5ms);
    for (auto const& n : links().roster.members()) {
        if (node_.members.view().older_nodes.contains(n)) continue;
        if (links().roster.linked().contains(n))
            seen_at_[n] = context.now();
        else if (!shares_disk(n))
            seen_at_[n] = context.started_at; // after a start, the links take a moment
    }
    if (!node_.file.can_save()) deadline = std::min<std::chrono::nanoseconds>(deadline, context.now() + 5s);
    // The other processes of the disk may be stopping too. Their answers show that.
    if (is_disposable && !ends_disk() && !is_under_way_) co_await secure_last_copies(deadline);
    bool const leaves = ends_disk();
    if (leaves && may_find_heir()) begin((deadline - context.now()) * 3 / 4); // the rest is for the last copies
    while (is_under_way_ && context.now() < deadline) {
        if (!leaves || !may_find_heir()) is_cancelled_ = true;
        co_await context.tasks.sleep(5ms);
    }
    if (links().departures.is_removing_self()) co_return;
    if (leaves)
        context.alarm({alarm_kind::membership,
                       staying().empty()
                           ? "the node stops without leaving, because it reaches no member that stays; if all disks "
                             "of the cluster are dropped now, only a backup has the data"
                           : "the node stops as a member, and is removed later; " + failure_.message()});
    if (leaves && !staying().empty()) decisions_.begin_hand_over();
    co_await secure_last_copies(deadline);
    // A leader of release 0.4 leaves the vote where it is.
    co_await pass_vote(leaves, std::min<std::chrono::nanoseconds>(deadline, context.now() + 5s));
}

awaitable<void> node_leave::pass_vote(bool is_for_good, std::chrono::nanoseconds deadline) {
    auto const is_due = [&] {
        return is_for_good ? !staying().empty() && !decisions_.has_handed_over() : decisions_.can_pass_vote();
    };
    while (is_due() && node_.context.now() < deadline) co_await node_.context.tasks.sleep(10ms);
    if (is_due())
        node_.context.alarm({alarm_kind::membership, "the node stops before another member has replaced it as a voter; "
                                                     "check `dunlin decisions` before you stop the next one"});
}

awaitable<void> node_leave::after_last_calls() {
    if (!has_secured_ || links().departures.is_removing_self()) co_return;
    resume_spaces();
    co_await secure_last_copies(node_.context.now() + 5s);
}

awaitable<void> node_leave::secure_last_copies(std::chrono::nanoseconds deadline) {
    auto& context = node_.context;
    std::vector<std::string> left;
    for (auto const began = context.now();;) {
        left = co_await find_last_copies();
        auto const waited = context.now() - began;
        auto const can_move = [&](std::string const& space) { return waited < 2s || has_taker(space); };
        if (!may_find_heir() || context.now() >= deadline || std::ranges::none_of(left, can_move)) break;
        auto const pause = std::clamp<std::chrono::nanoseconds>(waited / 4, 2ms, 100ms);
        co_await context.tasks.sleep(pause + 100us * std::ssize(left));
    }
    if (heir_) erase_request();
    has_secured_ = left.empty();
    if (has_secured_ || seen_at_.empty()) co_return;
    context.alarm({alarm_kind::membership,
                   "the node stops, and no member that stays has confirmed these spaces: " + space_list(left) +
                       ". Keep " + node_.file.name() +
                       " and start the node again, or their data may be lost. DUNLIN_STOP_GRACE gives a stop more time",
                   severity::error});
}

bool node_leave::is_any_shard(std::string const& space) const {
    auto const shard = read_shard_name(space);
    return shard && shard->second < node_.members.catalog().count_of(shard->first);
}

/// A shard moves only between nodes whose programs name its sharded space.
bool node_leave::has_taker(std::string const& space) const {
    if (!is_any_shard(space)) return true;
    auto const& records = node_.members.catalog().of(space.substr(0, space.rfind('#')));
    auto const takes = [&](auto const& one) {
        return records.of(one.first).count && !records.of(one.first).is_draining;
    };
    return node_.spaces.is_shard(space) && std::ranges::any_of(seen_at_, takes);
}

/// Returns the spaces that no staying member has confirmed, and asks the heir to open those that none has open. Shards
/// need no request, because the keepers of the other nodes see that their holders stop.
awaitable<std::vector<std::string>> node_leave::find_last_copies() {
    struct copies {
        std::set<node_id> saved{};
        bool is_shared = false, matters = false;
    };
    auto const look = [others = staying()](space_set::body const& s, std::function<void(copies)> const& done) {
        if (s->stopped() || s->name().starts_with("dunlin")) return done({});
        bool const is_partial = s->context().setup.is_shard && s->gossip().has_machine() && !s->machine().is_whole();
        auto const is_linked = [&](node_id const& n) { return s->gossip().contact().is_linked(n); };
        bool const is_empty = s->context().state.is(start_stage::done) && !s->known().size() &&
                              !s->known().closed().closing() && s->name() != "main";
        done({s->ending().saved_by(others, false), std::ranges::any_of(others, is_linked), !is_partial && !is_empty});
    };
    auto found = co_await node_.spaces.ask<copies>(look, 1s);
    auto const others = staying();
    auto const stays = [&](node_id const& n) { return others.contains(n); };
    std::vector<std::string> left, unshared, closed;
    for (auto const& [name, s] : node_.spaces.all()) {
        auto const one = found.contains(name) ? found.at(name) : copies{.is_shared = true, .matters = true};
        if (!one.matters || std::ranges::any_of(one.saved, stays)) continue;
        left.push_back(name);
        if (!one.is_shared && is_named_space(name) && !is_any_shard(name)) unshared.push_back(name);
    }
    // To open all closed spaces would cost too much. An answer in `main` shows that a holder knows of this stop.
    auto const& directory = links().lines.directory();
    for (auto const& one : node_.spaces.ended().closed()) {
        auto const holds = [&](node_id const& n) {
            return stays(n) && !node_.spaces.has_closed_unsent(one.first) && directory.holders(one.first).contains(n) &&
                   directory.is_filled(n, one.first);
        };
        if (std::ranges::none_of(found["main"].saved, holds)) left.push_back(one.first);
        if (std::ranges::none_of(others, holds)) closed.push_back(one.first);
    }
    if (others.empty()) co_return left;
    for (auto const& name : closed) node_.spaces.take_up(name);
    if (unshared.empty()) co_return left;
    choose_heir_among(others);
    write_request(unshared);
    co_return left;
}

} // namespace dunlin
