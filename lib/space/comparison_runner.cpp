#include "comparison_runner.hpp"
#include "../call/while_alive.hpp"

namespace dunlin {

comparison_runner::comparison_runner(comparison_host& host, space_setup const& setup, heads& known,
                                     object_codec const& codec, type_registry& types, figure_sender& figures)
    : host_(host), setup_(setup),
      figures_(figures), source_{known, known.table(), types,
                                 codec, *setup.clock,  [&host](object& o) { host.fold(o); }},
      asking_(known, setup.comparing, *setup.comparing_budget),
      serving_(known, setup.comparing, *setup.comparing_budget) {}

/// Calls step(actions), and carries out the actions.
template <class Machine, class F> void comparison_runner::run(Machine& machine, F step) {
    thread_check::scope inside(*setup_.threads);
    comparison_actions out;
    auto const before = std::pair(asking_.compared_objects(), asking_.complete_rounds());
    step(out);
    if (before != std::pair(asking_.compared_objects(), asking_.complete_rounds())) figures_.changed();
    for (auto& m : out.messages) setup_.send(m.to, std::move(m.content));
    for (auto& r : out.alarms) {
        node_alarm a{alarm_kind::difference, r.found.alarm_text(setup_.name, r.peer), severity::error};
        a.cause = "difference " + to_hex(view_of(r.peer)) + " " + setup_.name;
        setup_.alarm(a);
    }
    if (out.read_from) host_.later([this, &machine, from = *out.read_from] { read(machine, from); });
}

template <class Machine> void comparison_runner::read(Machine& machine, std::uint64_t from) {
    auto deliver = [this, &machine](std::shared_ptr<page_copy> const& page) {
        host_.later([this, &machine, page] { run(machine, [&](auto& out) { machine.page_read(page, now(), out); }); });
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
    host_.each_object(nullptr, std::int64_t(from) - 1, setup_.comparing.page_objects, while_alive(host_.life(), copy));
}

void comparison_runner::peer_down(peer_number p) {
    serving_.peer_down(p);
    run(asking_, [&](auto& out) { asking_.peer_down(p, now(), out); });
}

bool comparison_runner::receive(peer_number from, space_message& content) {
    if (auto question = std::get_if<word::compare>(&content)) {
        asking_.heard(from);
        run(serving_, [&](auto& out) { serving_.receive(from, std::move(*question), now(), out); });
        return true;
    }
    auto answer = std::get_if<word::compared>(&content);
    if (answer) run(asking_, [&](auto& out) { asking_.receive(from, std::move(*answer), now(), out); });
    return answer;
}

void comparison_runner::follow(entry const& e) {
    if (auto page = followed_.lock()) page->follow(e);
    if ((!asking_.awaits_entries() && !serving_.awaits_entries()) || std::exchange(look_is_posted_, true)) return;
    host_.later([this] {
        look_is_posted_ = false;
        look();
    });
}

void comparison_runner::look() {
    run(asking_, [&](auto& out) { asking_.tick(now(), out); });
    run(serving_, [&](auto& out) { serving_.tick(now(), out); });
}

void comparison_runner::hurry() {
    run(asking_, [&](auto& out) { asking_.hurry(now(), out); });
}

} // namespace dunlin
