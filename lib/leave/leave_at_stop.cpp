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
} // namespace

std::set<node_id> node_leave::staying() const {
    std::set<node_id> all;
    if (!node_.members.links()) return all;
    auto const stopped = links().departures.stopped();
    for (auto const& l : links().mesh.links())
        if (node_.members.is_member(l.node) && !l.suspected && !stopped.contains(l.node)) all.insert(l.node);
    return all;
}

bool node_leave::shares_disk(node_id const& n) const {
    return node_.members.view().disks_of(std::set{node_.file.id(), n}) == 1;
}

bool node_leave::would_leave_with_disk() const {
    if (!may_end_disk() || !node_.members.links()) return false;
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
    if (may_end_disk()) return !seen_at_.empty();
    if (!has_named_spaces()) return !staying().empty();
    return std::ranges::any_of(seen_at_, [&](auto const& one) {
        return now < one.second + 3s || links().roster.linked().contains(one.first);
    });
}

bool node_leave::may_end_disk() const { return node_.context.settings.disposable() && plan_ != stop_plan::restarts; }

bool node_leave::ends_disk() const {
    return may_end_disk() && std::ranges::none_of(staying(), [this](node_id const& n) { return shares_disk(n); });
}

void node_leave::note_end_of_disk() {
    is_disk_ending_ = true;
    links().roster.set_ending(true);
}

/// The others see that this member is ending, and take its shards and its spaces. It deletes nothing before the stop.
awaitable<void> node_leave::while_serving() {
    auto& context = node_.context;
    if (has_stop_begun_) co_return;
    node_.spaces.use_detector("dunlin.stop", true);
    if (may_end_disk() && context.has_file()) note_end_of_disk();
    links().health.announce_stop();
    while (!has_stop_begun_ && has_work_at_stop()) {
        auto const is_elsewhere = [this](node_id const& n) { return !shares_disk(n); };
        bool const has_heir = std::ranges::any_of(staying(), is_elsewhere);
        if (!is_under_way_ && is_disk_ending_) {
            if (has_heir)
                decisions_.begin_hand_over();
            else
                decisions_.cancel_hand_over(); // the last machine must go on deciding
        }
        if (!is_under_way_ && has_heir) co_await find_last_copies();
        co_await context.tasks.sleep(200ms + 100us * std::ssize(node_.spaces.all()));
    }
}

/// A platform that evicts a machine starts the next one only then.
bool node_leave::awaits_successor() const {
    return node_.members.is_founded() && !node_.members.address().empty() && node_.file.can_save() &&
           (node_.spaces.has_data() || node_.members.has_decisions());
}

awaitable<void> node_leave::leave_with_disk(std::chrono::nanoseconds deadline) {
    auto& context = node_.context;
    note_end_of_disk();
    for (bool has_waited = false; context.now() < deadline;) {
        if (may_find_heir()) {
            // The rest of the time is for the last copies. A successor that comes late still gets a chance.
            auto const time =
                std::max<std::chrono::nanoseconds>((deadline - context.now()) * 3 / 4, has_waited ? 5s : 0s);
            is_cancelled_ = false;
            begin(time);
            for (auto const until = std::max(deadline, deadline_); is_under_way_ && context.now() < until;) {
                if (!may_find_heir()) is_cancelled_ = true;
                co_await context.tasks.sleep(5ms);
            }
            if (links().departures.is_removing_self() || may_find_heir()) co_return;
        }
        if (!awaits_successor()) co_return;
        if (!std::exchange(has_waited, true)) {
            node_.spaces.tell([](space_body& s) {
                if (s.stopped()) return;
                s.turns().try_seal();
                s.log().hurry();
            });
            context.alarm({alarm_kind::membership,
                           "this is the last machine of the cluster, so it waits for a successor", severity::note});
        }
        co_await context.tasks.sleep(20ms);
    }
}

awaitable<void> node_leave::before_stop(std::chrono::nanoseconds deadline) {
    auto& context = node_.context;
    bool const is_disposable = may_end_disk();
    has_stop_begun_ = true;
    if (plan_ == stop_plan::ends && is_disposable) note_end_of_disk(); // the stop can overtake while_serving()
    if (plan_ == stop_plan::ends && !is_under_way_) resume_spaces();   // what was confirmed at SIGTERM is not enough
    node_.spaces.use_detector("dunlin.stop", true);
    std::function const knows_members = [this] { return links().roster.was_read(); };
    std::function const knows_who_stays = [this] { return !staying().empty() || possible_members(links()).empty(); };
    std::function const has_no_leave = [this] { return !is_under_way_; };
    auto const patience = is_disposable ? 2000ms : 200ms;
    co_await node_.members.news.wait(knows_members, 2s);
    co_await node_.members.news.wait(knows_who_stays, patience);
    for (auto const& n : links().roster.members()) {
        if (links().roster.linked().contains(n))
            seen_at_[n] = context.now();
        else if (!shares_disk(n))
            seen_at_[n] = context.started_at; // after a start, the links take a moment
    }
    if (!node_.file.can_save()) deadline = std::min<std::chrono::nanoseconds>(deadline, context.now() + 5s);
    // The other processes of the disk may be stopping too. Their answers show that.
    if (is_disposable && !ends_disk() && !is_under_way_) co_await secure_last_copies(deadline);
    bool const leaves = ends_disk();
    if (leaves) co_await leave_with_disk(deadline);
    if (is_under_way_) is_cancelled_ = true; // the program has asked for that leave
    co_await node_.members.news.wait(has_no_leave, deadline - context.now());
    if (links().departures.is_removing_self()) co_return;
    if (leaves && (context.settings.archive().empty() || !staying().empty()))
        context.alarm({alarm_kind::membership,
                       staying().empty()
                           ? "the node stops without leaving, because it reaches no member that stays; if all disks "
                             "of the cluster are dropped now, only a backup has the data"
                           : "the node stops as a member, and is removed later; " + failure_.message()});
    if (leaves && !staying().empty()) decisions_.begin_hand_over();
    co_await secure_last_copies(deadline);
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

} // namespace dunlin
