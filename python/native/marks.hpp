// Marks: each change tells the request or the job that has made it, so that its answer can wait for the disk.
// Threads  Any thread with the GIL, and without the lock of the engine.
#pragma once
#include <atomic>
#include <mutex>
#include <nanobind/nanobind.h>
#include <set>
#include <string>

namespace dunlin::python {

/// Gathers the changes of all contexts whose variable holds it (python/dunlin/_marks.py). A change of unknown origin
/// counts too, because the request may have handed it to a thread.
class marks {
public:
    /// With `takes_all`, the changes of other requests count too, but only as changes of `main`.
    explicit marks(bool takes_all) : takes_all_(takes_all), all_seen_(all), unmarked_seen_(unmarked) {}

    /// Call it after the change. Otherwise a message of another task could use up the mark before.
    static void note_change(std::string_view space = {}) {
        if (variable) note_in_context(space == "main" ? std::string_view() : space);
    }
    static inline constinit std::atomic<PyObject*> variable = nullptr; // a ContextVar, from the first gate on

    /// None, or a new set of the spaces that may have changed since the last call.
    nanobind::object take();
    bool is_open() const { return is_open_; }
    /// A task that the request has begun may live on. Its changes are of unknown origin then.
    void close() { is_open_ = false; }

private:
    static inline constinit std::atomic<std::uint64_t> all = 0, unmarked = 0; // they count changes
    bool const takes_all_;
    std::atomic<bool> is_open_ = true;
    std::mutex mutex_; // for the rest
    bool is_marked_ = false;
    std::uint64_t all_seen_, unmarked_seen_;
    std::set<std::string, std::less<>> spaces_;

    static void note_in_context(std::string_view space);
    static void note_unmarked(std::string_view space);
};

} // namespace dunlin::python
