#include "gossip_runner.hpp"
#include "space_texts.hpp"

namespace dunlin {

gossip_runner::gossip_runner(space_setup const& setup, cluster_contact const& contact, figure_sender& figures, events e)
    : setup_(setup), contact_(contact), figures_(figures), events_(std::move(e)),
      timer_(setup.clock->make_timer(setup.executor)) {}

void gossip_runner::act() {
    thread_check::scope inside(*setup_.threads);
    auto todo = std::move(actions_);
    actions_.clear();
    bool copies = false, sync = false;
    for (auto& a : todo) {
        if (auto s = std::get_if<event::send>(&a))
            setup_.send(s->to, std::move(s->content));
        else if (std::get_if<event::copies_changed>(&a))
            copies = true;
        else if (std::get_if<event::synced>(&a))
            sync = true;
        else if (std::get_if<event::outdated>(&a))
            // A peer says that our copy of the space is too old to be joined. Ask for a state. peer_checks.cpp then
            // uses the heads of that state to check whether the peer is right.
            machine_->want_state();
        else if (auto text = alarm_text(a); !text.empty())
            setup_.alarm({alarm_kind::entry, text});
    }
    figures_.changed();
    if (copies) events_.copies_changed();
    if (sync) events_.synced();
    schedule();
}

void gossip_runner::schedule() {
    if (stopped_ || ticking_ || !contact_.links()) return; // without peers there is nothing to do
    auto due = machine_->next_tick();
    if (due == instant::max()) return;
    ticking_ = true;
    auto delay = std::max<instant>(due - now(), std::chrono::milliseconds(1));
    timer_->expires_after(std::min<instant>(delay, std::chrono::milliseconds(100)), [this] { tick(); });
}

void gossip_runner::tick() {
    ticking_ = false;
    if (stopped_) return;
    if (!events_.tick()) return schedule();
    machine_->tick(now(), *setup_.chance, actions_);
    act();
}

void gossip_runner::stop() {
    stopped_ = true;
    timer_->cancel();
}

} // namespace dunlin
