#include "parent_only.hpp"
#include <atomic>
#include <mutex>
#include <pthread.h>
#include <set>
#include <utility>

namespace dunlin {

namespace {
struct fork_marks {
    std::mutex mutex;
    std::set<parent_only const*> all;
};
std::atomic<fork_marks*> enabled_marks = nullptr;
} // namespace

parent_only::parent_only(std::function<void()> close_in_child) : close_in_child_(std::move(close_in_child)) {
    auto* const marks = enabled_marks.load();
    if (!marks) return;
    std::lock_guard const locked(marks->mutex);
    marks->all.insert(this);
}

parent_only::~parent_only() {
    auto* const marks = enabled_marks.load();
    if (!marks) return;
    std::lock_guard const locked(marks->mutex);
    marks->all.erase(this);
}

void parent_only::enable() {
    enabled_marks = new fork_marks;
    auto const in_child = [] {
        auto& marks = *enabled_marks.load();
        for (auto const* one : std::exchange(marks.all, {})) one->close_in_child_();
        marks.mutex.unlock();
    };
    ::pthread_atfork([] { enabled_marks.load()->mutex.lock(); }, [] { enabled_marks.load()->mutex.unlock(); },
                     in_child);
}

} // namespace dunlin
