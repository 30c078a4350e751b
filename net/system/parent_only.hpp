// Parent only: marks a socket or a file that a forked child must close. The system has no portable flag for that.
//
// It serves the Python package, whose hosts fork at any time. In other programs, the marks do nothing.
#pragma once
#include <functional>

namespace dunlin {

class parent_only {
public:
    explicit parent_only(std::function<void()> close_in_child);
    ~parent_only();
    parent_only(parent_only const&) = delete;
    parent_only& operator=(parent_only const&) = delete;

    /// Later marks count. The caller promises that no handler of a node runs during a fork, and that a child neither
    /// uses nor destroys the nodes of its parent. Call it once. It registers with pthread_atfork().
    static void enable();

private:
    std::function<void()> close_in_child_;
};

} // namespace dunlin
