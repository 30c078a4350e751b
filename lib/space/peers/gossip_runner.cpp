#include "gossip_runner.hpp"
#include "../../../net/gossip/rounds.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../context/space_texts.hpp"

namespace dunlin {

gossip_runner::gossip_runner(space_context& context, heads const& known)
    : context_(context), contact_(known), timer_(context.make_timer()) {}

void gossip_runner::own(replica& space) {
    space_ = &space;
    auto& setup = context_.setup;
    replication_bounds bounds;
    if (setup.has_own_members) bounds.pull_quiet = sleep_time;
    bounds.busy_entries = setup.thresholds.busy_entries;
    bounds.push_delay = setup.push_delay;
    bounds.gathered_bytes = setup.thresholds.gathered_bytes;
    bounds.heads_fanout = setup.thresholds.heads_fanout;
    bounds.window_bytes = std::min(bounds.window_bytes, setup.memory_bytes / (setup.is_shard ? 128 : 32));
    contact_.own(machine_.emplace(space, context_.writer(), bounds));
    if (context_.setup.alone) machine_->set_synced();
    if (!setup.store && !setup.is_shard && !setup.name.starts_with("dunlin")) is_new_copy_ = true;
    if (is_new_copy_) machine_->set_new_copy();
}

/// The workers of one folder share a disk. So another one has the data, even if it is silent.
bool gossip_runner::shares_disk(node_id const& member) const {
    auto const& disks = context_.cluster.disks;
    auto const own = disks.find(context_.setup.node), theirs = disks.find(member);
    return own != disks.end() && theirs != disks.end() && theirs != own && theirs->second == own->second;
}

bool gossip_runner::lacks_first_state() const {
    if (!has_never_synced()) return false;
    auto const& setup = context_.setup;
    auto const& members = context_.cluster.members;
    if (setup.expects_cluster && (setup.name == "main" || !context_.cluster.is_founded)) return true;
    if (!machine_->first_sources().empty() || std::ranges::any_of(members, [this](auto& n) { return shares_disk(n); }))
        return true;
    // After a restart, only the roster tells that this node has met others. One that has written has served before.
    if (!setup.store || setup.name != "main" || machine_->counted().empty()) return false;
    return std::ranges::none_of(named_entries(space_->known(), space_->known().applied()),
                                [&](auto const& last) { return last.writer.node == setup.node && last.number; });
}

void gossip_runner::update_first_sources() {
    auto const& cluster = context_.cluster;
    std::erase_if(machine_->first_sources(), [&](node_id const& n) {
        return cluster.is_known && !machine_->is_linked(n) && !cluster.members.contains(n) &&
               !cluster.others.contains(n);
    });
    // New nodes that have only each other must not conclude that the space is empty.
    bool const is_strict = context_.setup.expects_cluster;
    auto const is_missed = [&](node_id const& n) {
        return n != context_.setup.node && (is_strict || shares_disk(n)) && !machine_->is_linked(n);
    };
    machine_->miss_peer((is_strict && !cluster.is_founded) || std::ranges::any_of(cluster.members, is_missed));
}

void gossip_runner::act() {
    thread_check::scope inside(context_.threads());
    auto& setup = context_.setup;
    auto is_linked = [this](node_id const& n) { return machine_->is_linked(n); };
    if (is_new_copy_ && !synced()) update_first_sources();
    if (holders_ && !synced() && std::ranges::all_of(*holders_, is_linked) && is_level())
        machine_->become_synced(actions_);
    auto todo = std::move(actions_);
    actions_.clear();
    bool copies = false, sync = false;
    for (auto& a : todo) {
        if (auto s = std::get_if<event::send>(&a))
            setup.send(s->to, std::move(s->content));
        else if (std::get_if<event::copies_changed>(&a))
            copies = true;
        else if (std::get_if<event::synced>(&a))
            sync = true;
        else if (std::get_if<event::hurry>(&a))
            context_.state.allows(activity::write) ? setup.store->hurry() : void();
        else if (std::get_if<event::outdated>(&a))
            // A peer says that our copy of the space is too old to be joined. Ask for a state. peer_checks.cpp then
            // uses the heads of that state to check whether the peer is right.
            machine_->want_state();
        else if (auto text = alarm_text(a); !text.empty())
            setup.alarm({alarm_kind::entry, text});
    }
    todo.clear();
    if (actions_.empty()) actions_.swap(todo); // keeps the memory for the next actions
    context_.figures.changed();
    if (copies) context_.observer().copies_changed();
    if (sync) context_.observer().synced();
    if (has_ticks()) tick_by(machine_->next_tick());
}

/// Without ticks, nothing would push gathered entries.
void gossip_runner::publish(series const& s, bool hold) {
    if (!has_ticks() || !context_.state.allows(activity::messages))
        return run([&](auto& m, auto& out) { m.sealed(s, hold, out); });
    std::optional<instant> later;
    run([&](auto& m, auto& out) { later = m.publish(s, hold, context_.now(), out); });
    if (!later || !has_ticks()) return;
    tick_at_ = instant::max(); // a timer that is only cancelled would still wake the thread
    tick_by(std::min({*later, features_due(ticked_at_), machine_->next_tick()}));
}

void gossip_runner::committed() {
    bool const may_defer = has_ticks() && context_.state.is(run_stage::serving);
    run([&](auto& m, auto& out) { m.committed(out, may_defer); });
}

void gossip_runner::pull_refused() {
    if (!was_full_ || space_->full()) return;
    was_full_ = false;
    run([&](auto& m, auto& out) { m.room(context_.now(), out); });
}

// ---- from the node

void gossip_runner::peer_up(peer_number p, node_id const& node, bool counted) {
    contact_.link_opened(p);
    context_.has_links = true;
    context_.observer().contact_changed();
    if (is_running()) run([&](auto& m, auto& out) { m.peer_up(p, node, counted, context_.now(), out); });
    context_.observer().peer_up(p, node);
}

void gossip_runner::peer_down(peer_number p) {
    contact_.link_closed(p);
    context_.has_links = contact_.links() != 0;
    context_.observer().contact_changed();
    if (is_running()) run([&](auto& m, auto& out) { m.peer_down(p, context_.now(), out); });
    context_.observer().peer_down(p);
}

void gossip_runner::congested(peer_number p, bool is) {
    if (is_running()) run([&](auto& m, auto& out) { m.congested(p, is, context_.now(), out); });
}

void gossip_runner::suspected(peer_number p, bool is) {
    contact_.suspect(p, is);
    context_.observer().contact_changed();
    context_.observer().peer_suspected(p, is);
}

void gossip_runner::relay_between(std::set<node_id> const& nodes) {
    if (machine_) machine_->relay_between(nodes);
}

void gossip_runner::await_only(std::set<node_id> const& holders) {
    if (!is_running() || synced()) return;
    holders_ = holders;
    act();
}

void gossip_runner::count(node_id const& node, bool counted) {
    if (is_running()) run([&](auto& m, auto& out) { m.count(node, counted, out); });
}

void gossip_runner::members_are(std::size_t with_file, std::size_t guests) {
    contact_.members_are(with_file, guests);
    context_.observer().copies_changed();
}

void gossip_runner::receive(peer_number from, space_message&& content) {
    if (!machine_ || has_ended()) return;
    // Gossip fetches the entries of an ignored message later. But the link is useless until `closed` has arrived.
    bool const is_allowed = context_.state.allows(activity::messages);
    if (!is_allowed && !std::holds_alternative<word::closed>(content)) {
        machine_->decline(from, content, actions_);
        if (rare_path<"gossip: a request comes while the rows are rewritten">(!actions_.empty())) act();
        return;
    }
    rare_path<"closing: a peer names its closings during a join">(!is_allowed);
    run([&](auto& m, auto& out) {
        m.receive(from, std::move(content), context_.now(), out);
        was_full_ = was_full_ || space_->full();
    });
}

void gossip_runner::offered(series const& s) {
    if (!machine_ || !context_.state.allows(activity::messages)) return;
    run([&](auto& m, auto& out) {
        m.offered(s, context_.now(), out);
        was_full_ = was_full_ || space_->full();
    });
}

// ---- time

instant gossip_runner::features_due(instant last_tick) const {
    return std::max<instant>(context_.observer().tick_due(), last_tick + std::chrono::milliseconds(100));
}

void gossip_runner::schedule() {
    using namespace std::chrono_literals;
    if (!has_ticks()) return;
    auto const now = context_.now();
    tick_by(std::min({features_due(now), machine_->next_tick(), now < awake_until_ ? now + 2s : instant::max()}));
}

void gossip_runner::tick_by(instant due) {
    if (due >= tick_at_) return;
    auto const now = context_.now();
    auto const delay = std::max<instant>(due, now + std::chrono::milliseconds(1)) - now;
    tick_at_ = due;
    slept_ = std::max(slept_, delay);
    timer_->expires_after(delay, [this] { tick(); });
}

void gossip_runner::tick() {
    tick_at_ = instant::max();
    if (has_ended()) return;
    ticked_at_ = context_.now();
    notice_pause();
    context_.observer().tick();
    bool const may_tick = context_.state.allows(activity::messages);
    run([&](auto& m, auto& out) {
        may_tick ? m.tick(context_.now(), *context_.setup.chance, out) : m.push_gathered(out);
    });
    schedule();
}

void gossip_runner::check_suspension() {
    constexpr std::chrono::seconds awake_time{8}; // the sweeper erases five seconds after a pause
    if (!notice_pause()) return;
    awake_until_ = context_.now() + awake_time;
    schedule();
}

/// Returns true if the space has not looked at the time for several seconds.
bool gossip_runner::notice_pause() {
    constexpr std::chrono::seconds noticed{5}, links_may_be_dead{20};
    auto& setup = context_.setup;
    auto const now = context_.now();
    auto const missed = contact_.missed(now, setup.clock->wall_now());
    auto const planned = std::exchange(slept_, tick_at_ == instant::max() ? instant() : tick_at_ - now);
    if (missed < noticed) return false;
    awake_since_ = now;
    auto const lost = missed - (planned < noticed ? instant() : planned);
    if (lost < noticed) return true;
    if (lost >= links_may_be_dead && setup.renew_links) {
        contact_.distrust_links();
        setup.renew_links();
    }
    context_.observer().contact_changed();
    return true;
}

} // namespace dunlin
