// Condition: lets procedures wait until something is true. They test it again only after notify().
// Threads  Used only on the executor of the procedures.
#pragma once
#include "procedures.hpp"

namespace dunlin {

class condition {
public:
    condition(procedures& tasks, clock& time, any_io_executor executor)
        : tasks_(tasks), clock_(time), executor_(std::move(executor)) {}

    void notify() {
        for (auto const& resume : std::exchange(waiting_, {})) resume();
    }
    /// Returns when is_true() is true, or after `patience`.
    awaitable<void> wait(std::function<bool()> const& is_true,
                         std::optional<std::chrono::nanoseconds> patience = std::nullopt) {
        auto const end = clock_.steady_now() + patience.value_or(std::chrono::nanoseconds());
        auto const limit = clock_.make_timer(executor_);
        auto const begin = [&](auto done) {
            waiting_.emplace_back(done);
            if (patience) limit->expires_after(end - clock_.steady_now(), done);
        };
        while (!is_true() && (!patience || clock_.steady_now() < end)) co_await tasks_.call(begin);
    }

private:
    procedures& tasks_;
    clock& clock_;
    any_io_executor const executor_;
    std::vector<std::function<void()>> waiting_;
};

} // namespace dunlin
