// While alive: guards functions that may be called after their owner was destroyed, such as answers of the store, timer
// handlers and posted work.
#pragma once
#include <memory>
#include <utility>

namespace dunlin {

/// Wraps `f`, which uses the owner. The wrapper does nothing if the owner was destroyed. Otherwise it keeps the owner
/// alive while it calls `f`.
template <class Owner, class F> auto while_alive(std::weak_ptr<Owner> owner, F f) {
    return [owner = std::move(owner), f = std::move(f)](auto&&... arguments) mutable {
        if (auto alive = owner.lock()) f(std::forward<decltype(arguments)>(arguments)...);
    };
}

} // namespace dunlin
