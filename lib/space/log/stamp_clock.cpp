#include "stamp_clock.hpp"
#include "../core/object/object_state.hpp"

namespace dunlin {

/// Raises the alarm at most once a minute. Otherwise each entry from a peer with a wrong clock would raise it.
void stamp_clock::raise_alarm() {
    auto now = time_.steady_now();
    if (last_alarm_ && now - *last_alarm_ < std::chrono::minutes(1)) return;
    last_alarm_ = now;
    auto latest = writers::none;
    for (std::uint32_t k = 0; k < known_.size(); ++k)
        if (k != self_ && (latest == writers::none || known_[k].stamp > known_[latest].stamp)) latest = k;
    auto limit = hybrid_clock::of(time_.wall_now() + hybrid_clock::ahead_max);
    // If the stamp came with an ephemeral value, no head has it, and the alarm cannot name the node.
    bool found = latest != writers::none && known_[latest].stamp > limit;
    auto who = found ? "node " + hex_of(known_.table().id(latest).node) : std::string("another node");
    alarm_({alarm_kind::clock,
            "the clock of " + who +
                " is more than a minute ahead of this node's; synchronize both clocks, preferably with NTP"});
}

} // namespace dunlin
