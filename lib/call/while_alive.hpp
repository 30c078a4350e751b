// While alive: functions that are called later, when their owner may be gone: answers, timers, posted work.
#pragma once
#include <memory>
#include <utility>

namespace dunlin {

/// Wraps `f`, which uses the owner. A call does nothing if the owner is gone; otherwise it keeps the owner alive.
template <class Owner, class F> auto while_alive(std::weak_ptr<Owner> owner, F f) {
    return [owner = std::move(owner), f = std::move(f)](auto&&... arguments) mutable {
        if (auto alive = owner.lock()) f(std::forward<decltype(arguments)>(arguments)...);
    };
}

} // namespace dunlin
