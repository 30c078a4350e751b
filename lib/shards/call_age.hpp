// Call age: tells a holder when the calls of one link were sent, although the caller has another clock.
//
// The holder sends probes, and the caller answers each at once. A link keeps the order, so a call that arrives behind
// an answer was sent after that answer. The call says how much later:
//
//   holder   asked ──╮        ╭─▶ answered       ╭─▶ sent between `asked + d` and `answered + d`
//   caller           ╰─▶ ─────┴──────── d ───────╯
//
// A caller also gives a call up if the holder falls silent. So after a pause or a broken path, the holder doubts all
// calls until a new probe is answered.
// Threads  It uses no clock, and needs no executor.
#pragma once
#include <algorithm>
#include <chrono>
#include <optional>

namespace dunlin::sharding {

class call_age {
public:
    using instant = std::chrono::nanoseconds;
    struct bounds {
        instant earliest, latest;
    };

    void doubt(instant now) { doubted_ = now; }
    void probe_was_answered(instant asked, instant now) { probe_ = {std::min(asked, now), now}; }

    /// When a call was sent that arrives now. Nothing if its caller may have given it up.
    std::optional<bounds> sent(instant since_probe, instant now) const {
        if (!probe_ || probe_->earliest < doubted_) return std::nullopt;
        return bounds{std::min(probe_->earliest + since_probe, now), std::min(probe_->latest + since_probe, now)};
    }

private:
    std::optional<bounds> probe_;
    instant doubted_ = instant::min();
};

} // namespace dunlin::sharding
