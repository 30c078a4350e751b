// Store runner: runs the steps of the store on a thread, the only one that dunlin starts. In a simulation it runs them
// in virtual time instead.
//
//   step       one piece of work: a few loads, one commit, or one checkpoint. Returns how long the runner may wait
//              before the next step
//   wake       tells the runner that there is work, so that it runs a step. Writes that arrive during one step are
//              committed together by the next step (group commit)
//   deliver    called by a step: runs a completion on the executor, in order. The thread posts it at once. The
//              simulation waits until the virtual time that the disk took has passed
//
// Threads  start() and the destructor are called on the owner's executor, wake() on any thread, deliver() by a step.
//          Two steps never run at the same time. The destructor waits for the running step. No other step follows, and
//          completions that were not delivered may be lost.
#pragma once
#include "../../net/system/seams.hpp"

namespace dunlin {

class store_runner {
public:
    using step = std::function<std::chrono::nanoseconds()>;
    static constexpr std::chrono::nanoseconds until_woken = std::chrono::nanoseconds::max();

    virtual ~store_runner() = default;
    virtual void start(step work) = 0;
    virtual void wake() = 0;
    virtual void deliver(std::function<void()> completion) = 0;
};

/// Runs the steps on a new thread.
std::unique_ptr<store_runner> make_store_thread(any_io_executor executor);

/// Runs the steps on the executor, without a thread. After each step it calls `took`, which returns the time that the
/// disk needed since the last call. The completions run when this virtual time has passed.
std::unique_ptr<store_runner> make_inline_store_runner(any_io_executor executor, clock& clock,
                                                       std::function<std::chrono::nanoseconds()> took);

} // namespace dunlin
