// Awake: detects that this process was suspended.
//
// The owner calls missed() at short intervals. If much more time than planned has passed between two calls, the process
// was suspended.
//
// missed() looks at two clocks, because there are two cases. While a machine sleeps, its steady clock stands still, so
// only the wall clock jumps. While a process is stopped by a debugger, or its virtual machine is paused, the steady
// clock goes on, so it jumps too. A wall clock that was set forward looks like sleep. This mistake delays the owner
// only briefly.
#pragma once
#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

namespace dunlin {

class awake {
    struct times {
        std::chrono::nanoseconds steady;
        std::chrono::milliseconds wall;
    };
    std::optional<times> last_;

public:
    /// Returns the time since the last call. Returns 0 for the first call, and for the first call after forget().
    std::chrono::nanoseconds missed(std::chrono::nanoseconds steady, std::chrono::milliseconds wall) {
        auto before = std::exchange(last_, times{steady, wall});
        if (!before) return {};
        return std::max<std::chrono::nanoseconds>(steady - before->steady, wall - before->wall);
    }
    /// Forgets the last call of missed(), so that a deliberate pause in the calls is not taken for a suspension.
    void forget() { last_.reset(); }
};

} // namespace dunlin
