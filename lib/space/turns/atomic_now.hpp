// Atomic now: the space whose atomic runs in this thread. An atomic never suspends, so there is at most one.
//
// Only space_turns sets it. Code that undoes an atomic from another thread must clear it on the first thread, before
// that one uses a space again. The Python package does so.
#pragma once

namespace dunlin {

class space_context;

inline thread_local constinit space_context const* atomic_now = nullptr;

} // namespace dunlin
