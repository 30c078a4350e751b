#include "comparison_runner.hpp"

namespace dunlin {

comparison_runner::comparison_runner(space_parts const& parts)
    : context_(parts.context), objects_(parts.objects), lister_(parts.lister),
      gossip_(parts.gossip), source_{parts.log.known(),     context_.table,
                                     parts.types.registry,  parts.types.codec,
                                     *context_.setup.clock, [&objects = parts.objects](object& o) { objects.fold(o); }},
      asking_(parts.log.known(), context_.setup.comparing, *context_.setup.comparing_budget),
      serving_(parts.log.known(), context_.setup.comparing, *context_.setup.comparing_budget) {}

/// Calls step(actions), and carries out the actions.
template <class Machine, class F> void comparison_runner::run(Machine& machine, F step) {
    thread_check::scope inside(context_.threads());
    comparison_actions out;
    auto const before = std::pair(asking_.compared_objects(), asking_.complete_rounds());
    step(out);
    if (before != std::pair(asking_.compared_objects(), asking_.complete_rounds())) context_.figures.changed();
    for (auto& m : out.messages) context_.setup.send(m.to, std::move(m.content));
    auto const cause_of = [this](node_id const& peer) {
        return "difference " + hex_of(peer) + " " + context_.setup.name;
    };
    for (auto& r : out.alarms) {
        node_alarm a{alarm_kind::difference, r.found.alarm_text(context_.setup.name, r.peer), severity::error};
        a.cause = cause_of(r.peer);
        context_.setup.alarm(a);
    }
    for (auto const& peer : out.equal_again) context_.setup.alarm(end_of_alarm(alarm_kind::difference, cause_of(peer)));
    if (!out.messages.empty() || out.read_from) gossip_.schedule();
    if (out.read_from) context_.post([this, &machine, from = *out.read_from] { read(machine, from); });
}

template <class Machine> void comparison_runner::read(Machine& machine, std::uint64_t from) {
    auto deliver = [this, &machine](std::shared_ptr<page_copy> const& page) {
        context_.post(
            [this, &machine, page] { run(machine, [&](auto& out) { machine.page_read(page, now(), out); }); });
    };
    if (!can_read()) return deliver(nullptr);
    // The work includes all the time until the page is there. So it also covers the thread of the store.
    auto copy = [this, from, deliver, began = now()](auto ec, auto const& objects, std::int64_t last, bool is_end) {
        if (ec || !can_read()) return deliver(nullptr);
        auto page = std::make_shared<page_copy>(source_, from, is_end ? hash_max : std::uint64_t(last), objects);
        if (page->vector.size() > wire_bounds::vector_max) return deliver(nullptr);
        page->work = now() - began;
        if constexpr (std::is_same_v<Machine, comparison>) followed_ = page;
        deliver(page);
    };
    lister_.list(nullptr, std::int64_t(from) - 1, context_.setup.comparing.page_objects,
                 while_alive(context_.life(), copy));
}

void comparison_runner::peer_down(peer_number p) {
    serving_.peer_down(p);
    run(asking_, [&](auto& out) { asking_.peer_down(p, now(), out); });
}

bool comparison_runner::receive(peer_number from, space_message& content) {
    if (auto question = std::get_if<word::compare>(&content)) {
        run(serving_, [&](auto& out) { serving_.receive(from, std::move(*question), now(), out); });
        gossip_.schedule();
        return true;
    }
    auto answer = std::get_if<word::compared>(&content);
    if (answer) run(asking_, [&](auto& out) { asking_.receive(from, std::move(*answer), now(), out); });
    return answer;
}

void comparison_runner::follow(entry const& e) {
    if (auto page = followed_.lock()) page->follow(e);
    if ((!asking_.awaits_entries() && !serving_.awaits_entries()) || std::exchange(look_is_posted_, true)) return;
    context_.post([this] {
        look_is_posted_ = false;
        tick();
    });
}

void comparison_runner::tick() {
    run(asking_, [&](auto& out) { asking_.tick(now(), out); });
    run(serving_, [&](auto& out) { serving_.tick(now(), out); });
}

void comparison_runner::hurry() {
    run(asking_, [&](auto& out) { asking_.hurry(now(), out); });
}

} // namespace dunlin
