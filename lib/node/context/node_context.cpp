#include "node_context.hpp"
#include "../../../net/link/tcp.hpp"
#include "../../../net/system.hpp"
#include "../../store/store_runner.hpp"

namespace dunlin {

struct node_context::real_seams {
    machine_clock clock;
    machine_chance chance;
    tcp_transport transport;
};

node_context::node_context(any_io_executor on, options o, std::optional<surroundings> simulated)
    : executor(std::move(on)), settings(std::move(o)), outside(std::move(simulated)),
      machine(outside ? nullptr : std::make_shared<real_seams>()),
      seams(outside ? outside->seams : dunlin::seams{machine->clock, machine->chance, machine->transport}) {
    if (machine) machine->transport.folder = settings.folder();
    if (!outside) alarms.write_line = write_to_standard_error;
    for (auto const& name : {settings.name(), settings.data(), settings.listen()})
        if (!name.empty()) alarms.own_place = name;
}

std::unique_ptr<store_runner> node_context::make_runner() const {
    return outside && outside->make_runner ? outside->make_runner(executor) : make_store_thread(executor);
}

void node_context::alarm(node_alarm a) {
    if (a.kind == alarm_kind::event && !alarms.on_log) return;
    boost::asio::post(executor, guarded([this, a = std::move(a)] { alarms.report(a, seams.clock); }));
}

void node_context::needs_restart(node_alarm why) {
    state.worsen(node_health::needs_restart);
    why.severity = severity::error;
    alarm(std::move(why));
}

} // namespace dunlin
