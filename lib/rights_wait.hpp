// Rights wait: repeats an atomic in which try_spend() was refused, until the rights are here or a deadline has passed.
// space::spend() and the gateway use it.
// Threads  Used only on the executor of the space.
#pragma once
#include "../net/system/seams.hpp"
#include "receipt.hpp"
#include <functional>

namespace dunlin {

class rights_wait {
public:
    enum class advice : std::uint8_t {
        give_up, // no spend was refused, or the counter is too low
        wait,
        too_late
    };

    /// The first attempt must follow at once.
    rights_wait(std::shared_ptr<space_body> space, std::chrono::nanoseconds deadline);
    /// Call it right after an attempt was undone.
    advice after_attempt() const;
    /// Call it right after advice::wait. Ends when the next attempt is due, which must follow at once.
    awaitable<void> next() const;

private:
    std::shared_ptr<space_body> space_;
    std::chrono::nanoseconds until_;
};

/// The body of space::spend(). `attempt` runs the atomic.
awaitable<receipt> spend_in_atomic(std::shared_ptr<space_body> space, std::chrono::nanoseconds deadline,
                                   std::function<receipt()> attempt);

} // namespace dunlin
