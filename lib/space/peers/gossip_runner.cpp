#include "gossip_runner.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../context/space_texts.hpp"

namespace dunlin {

gossip_runner::gossip_runner(space_context& context, heads const& known)
    : context_(context), contact_(known), timer_(context.make_timer()) {}

void gossip_runner::own(replica& space) {
    space_ = &space;
    contact_.own(machine_.emplace(space, context_.writer()));
    if (context_.setup.alone) machine_->set_synced();
}

void gossip_runner::act() {
    thread_check::scope inside(context_.threads());
    auto& setup = context_.setup;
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
        else if (std::get_if<event::outdated>(&a))
            // A peer says that our copy of the space is too old to be joined. Ask for a state. peer_checks.cpp then
            // uses the heads of that state to check whether the peer is right.
            machine_->want_state();
        else if (auto text = alarm_text(a); !text.empty())
            setup.alarm({alarm_kind::entry, text});
    }
    context_.figures.changed();
    if (copies) context_.observer().copies_changed();
    if (sync) context_.observer().synced();
    schedule();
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

void gossip_runner::count(node_id const& node, bool counted) {
    if (is_running()) run([&](auto& m, auto& out) { m.count(node, counted, out); });
}

void gossip_runner::members_are(std::size_t with_file, std::size_t guests) {
    contact_.members_are(with_file, guests);
    context_.observer().copies_changed();
}

void gossip_runner::receive(peer_number from, space_message&& content) {
    if (!machine_ || has_ended()) return;
    // Gossip fetches the entries of an ignored message later. But a peer of release 0.2 does not repeat `closed`, and
    // the link is useless without it.
    bool const is_allowed = context_.state.allows(activity::messages);
    if (!is_allowed && !std::holds_alternative<word::closed>(content)) return;
    rare_path<"closing: a peer names its closings during a join">(!is_allowed);
    run([&](auto& m, auto& out) {
        m.receive(from, std::move(content), context_.now(), out);
        was_full_ = was_full_ || space_->full();
    });
}

// ---- time

void gossip_runner::schedule() {
    if (is_tick_planned_ || !contact_.links() || has_ended()) return; // without peers there is nothing to do
    auto due = machine_->next_tick();
    if (due == instant::max()) return;
    is_tick_planned_ = true;
    auto delay = std::max<instant>(due - context_.now(), std::chrono::milliseconds(1));
    timer_->expires_after(std::min<instant>(delay, std::chrono::milliseconds(100)), [this] { tick(); });
}

void gossip_runner::tick() {
    is_tick_planned_ = false;
    if (has_ended()) return;
    context_.observer().tick();
    check_suspension();
    if (!context_.state.allows(activity::messages)) return schedule();
    run([&](auto& m, auto& out) { m.tick(context_.now(), *context_.setup.chance, out); });
}

void gossip_runner::check_suspension() {
    constexpr std::chrono::seconds noticed{5}, links_may_be_dead{20};
    auto& setup = context_.setup;
    auto missed = contact_.missed(context_.now(), setup.clock->wall_now());
    if (missed < noticed) return;
    if (missed >= links_may_be_dead && setup.renew_links) {
        contact_.distrust_links();
        setup.renew_links();
    }
    context_.observer().contact_changed();
}

} // namespace dunlin
