// Atomic now: the space whose atomic runs in this thread. An atomic never suspends, so there is at most one.
//
// Only space_turns sets it. Code that undoes an atomic from another thread must clear it on the first thread, before
// that one uses a space again. The Python package does so.
#pragma once
#include <utility>

namespace dunlin {

class space_context;

inline thread_local constinit space_context const* atomic_now = nullptr;

/// While one exists, dunlin's own changes of other spaces are no part of the program's atomic.
class outside_atomic {
    space_context const* paused_ = std::exchange(atomic_now, nullptr);

public:
    outside_atomic() = default;
    ~outside_atomic() { atomic_now = paused_; }
    outside_atomic(outside_atomic const&) = delete;
    outside_atomic& operator=(outside_atomic const&) = delete;
};

} // namespace dunlin
