#include "space_context.hpp"
#include "../../../net/explain.hpp"

namespace dunlin {

namespace {
struct no_observer final : space_observer {
} nobody;
} // namespace

space_context::space_context(space_setup settings, parts_owner const& owner, std::function<void()> send_figures)
    : setup(std::move(settings)), state(setup.store != nullptr),
      figures(*setup.clock, setup.executor, setup.on_figures ? std::move(send_figures) : nullptr), owner_(owner),
      observer_(&nobody), forks_(forks()) {}

void space_context::own(writer_id const& w) {
    require(self == writers::none, "a space has got a second writer");
    // If the space was created before the node started, the id of the node was unknown until now.
    setup.node = w.node;
    self = table.intern(w);
}

boost::system::error_code space_context::ended() const {
    // A real node refuses to work in a forked child. A simulated node, whose setup.keep is null, may go on.
    if (setup.keep && is_forked()) return node_errc::forked;
    return is_stopped() ? stop_reason : shut_out_;
}

void space_context::shut_out(boost::system::error_code why) {
    require(why.failed(), "a space was shut out without a reason");
    state.enter(run_stage::shut_out);
    shut_out_ = why;
}

boost::system::error_code space_context::memory_full() const {
    return explained(node_errc::memory_full, setup.memory_setting);
}

void space_context::needs_restart(node_alarm why) const {
    why.severity = severity::error;
    setup.alarm(why);
    if (setup.needs_restart) setup.needs_restart();
}

} // namespace dunlin
