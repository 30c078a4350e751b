// Failure detector: suspects the node at the other end of one link if it stops answering, for example because it is
// paused or has lost power. A suspicion ends with the next message. It never ends the link.
//
// The detector counts beats, not time. After two silent beats it asks for a ping, and after seven it suspects the node.
// That takes 1.5 to 1.75 seconds. A beat that comes late shows that this node was too slow to read, and is not counted.
// Threads  It uses no clock, and needs no executor.
#pragma once
#include <chrono>
#include <cstdint>
#include <utility>

namespace dunlin {

class failure_detector {
public:
    static constexpr std::chrono::milliseconds beat_every{250};
    /// A node that is suspected has been silent for at least this long.
    static constexpr std::chrono::milliseconds least_silence{1500};
    enum class step : std::uint8_t { none, ping, suspect };

    /// `took` is the time since the last beat.
    step beat(std::chrono::nanoseconds took) {
        if (took > 2 * beat_every || suspects()) return step::none;
        ++silent_beats_;
        if (silent_beats_ == beats_to_ping) return step::ping;
        return suspects() ? step::suspect : step::none;
    }
    /// Call it for each message of the node. Returns true if this ends a suspicion.
    bool heard() { return std::exchange(silent_beats_, 0) >= beats_to_suspect; }
    bool suspects() const { return silent_beats_ >= beats_to_suspect; }

private:
    static constexpr unsigned beats_to_ping = 2, beats_to_suspect = 7;
    unsigned silent_beats_ = 0;
};

} // namespace dunlin
