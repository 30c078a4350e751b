// Time slice: says how long a program may go on through calls that need not wait, before other work gets its turn.
//
// A slice begins with such a call. It ends when the executor has run something else, or when it is used up. The count
// of calls ends it if the clock stands still, as in the simulator.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../net/system/rare_path.hpp"
#include "space_context.hpp"

namespace dunlin {

class time_slice {
public:
    explicit time_slice(space_context const& context) : context_(context) {}

    /// Counts a call. If it returns false, the caller must go through the executor.
    bool may_go_on() {
        constexpr std::chrono::microseconds length{250};
        auto const now = context_.now();
        if (!calls_++) begin(now);
        bool const is_used_up = calls_ > context_.setup.thresholds.slice_calls || now - begun_ > length;
        if (rare_path<"open: its time slice is used up">(is_used_up)) calls_ = 0;
        return !is_used_up;
    }

private:
    space_context const& context_;
    instant begun_{};
    std::size_t calls_ = 0;
    bool is_end_posted_ = false;

    void begin(instant now) {
        begun_ = now;
        if (std::exchange(is_end_posted_, true)) return;
        context_.post([this] {
            is_end_posted_ = false;
            calls_ = 0;
        });
    }
};

} // namespace dunlin
