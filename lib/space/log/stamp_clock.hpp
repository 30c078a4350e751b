// Stamp clock: makes the time stamps for the entries of this run. Each stamp is greater than all stamps that the space
// has seen. The class also raises an alarm if the clock of a peer is far ahead.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../crdt/causal/stamp.hpp"
#include "../../../net/gossip/heads.hpp"
#include "../../../net/system/seams.hpp"
#include "../../figures/alarm_lines.hpp"
#include <optional>

namespace dunlin {

class stamp_clock {
public:
    /// `known`: the heads of the space.
    stamp_clock(clock const& time, heads const& known, std::function<void(node_alarm const&)> alarm)
        : time_(time), known_(known), alarm_(std::move(alarm)) {}
    /// Sets the writer slot of this run.
    void own(std::uint32_t self) { self_ = self; }

    std::uint64_t next() { return stamps_.next(time_.wall_now()); }
    /// Notes the stamp of an entry that this node already had, or that is part of a state.
    void see(std::uint64_t stamp) { stamps_.see(stamp, time_.wall_now()); }
    /// Notes a stamp that a peer has just sent. Set `impossible` if the stamp is too far ahead to come from any clock.
    void see_of_peer(std::uint64_t stamp, bool impossible = false) {
        // A stamp that is far ahead means that either our clock or the peer's clock is wrong.
        if (stamps_.see(stamp, time_.wall_now()) || impossible) raise_alarm();
    }

private:
    clock const& time_;
    heads const& known_;
    std::function<void(node_alarm const&)> alarm_;
    std::uint32_t self_ = writers::none;
    hybrid_clock stamps_;
    std::optional<std::chrono::nanoseconds> last_alarm_;

    void raise_alarm();
};

} // namespace dunlin
