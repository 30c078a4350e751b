// Store runner: runs the work of the store on a thread of its own. In a simulation, it runs in virtual time instead.
//
// The work is divided into steps. A step is a few loads, one commit, or one checkpoint. It returns how long the runner
// may wait before the next step. Writes that arrive during one step are committed together by the next step (group
// commit).
//
//   wake()      tells the runner that there is work, so that it runs a step
//   deliver()   runs a completion on the executor, and keeps the order of the completions. A real thread posts the
//               completion at once. A simulation first waits for the virtual time that the disk took
//
// Threads  Call start() and the destructor on the owner's executor, wake() on any thread, and deliver() from a step.
//          Two steps never run at once. The destructor waits for the running step, also that of a commit_leader. No
//          other step follows, and completions that were not delivered may be lost.
#pragma once
#include "../../net/system/seams.hpp"
#include <atomic>

namespace dunlin {

class store_runner {
public:
    using step = std::function<std::chrono::nanoseconds()>;
    static constexpr std::chrono::nanoseconds until_woken = std::chrono::nanoseconds::max();

    virtual ~store_runner() = default;
    virtual void start(step work) = 0;
    virtual void wake() = 0;
    /// Like wake(), but the step may come so much later.
    virtual void wake_within(std::chrono::nanoseconds /*delay*/) { wake(); }
    virtual void deliver(std::function<void()> completion) = 0;
    /// A step calls this if more work is likely to come within microseconds.
    virtual void stay_awake() {}
    /// True if the steps run on the owner's thread, so that the owner cannot wait for one.
    virtual bool is_inline() const { return false; }
    /// For how long the present step has been running; zero between steps. Call it on the executor.
    virtual std::chrono::nanoseconds running_for() const { return {}; }
    /// True if a thread that blocks for the store has to wait longer than this for one step.
    virtual bool keeps_waiting(std::chrono::nanoseconds limit) const { return running_for() > limit; }

    /// Set by the steps: the next commit will be short enough for an event loop.
    std::atomic<bool> is_quick = false;
};

class store_thread;

/// Lets a thread that is going to block for the store run its step itself, which saves two wake-ups.
///
/// From its making until leads(), wake() on this thread only takes a note. So all work of that time shares one step. If
/// the thread then leads, no other step runs until end(), so it must not wait for the owner of the store.
class commit_leader {
public:
    commit_leader();
    ~commit_leader();
    commit_leader(commit_leader const&) = delete;
    commit_leader& operator=(commit_leader const&) = delete;

    /// True if a step is due, and the storage thread neither runs one nor has been woken.
    /// Call it while the store cannot be destroyed.
    bool leads();
    /// For an event loop: like leads(), but only while the store is quick.
    bool leads_briefly();
    /// True if this thread has a leader that takes notes.
    static bool is_present();
    /// Runs the steps that are due, but only a few.
    void run() noexcept;
    /// Leaves the rest to the storage thread.
    void end();
    /// Passes on the note of this thread's leader, if there is one. Call it before waiting for the storage thread.
    static void resign();

private:
    friend class store_thread;
    store_thread* of_ = nullptr;
    std::chrono::nanoseconds next_step_in_ = store_runner::until_woken;
    bool is_stepping_ = false, is_brief_ = false;
};

/// Runs the steps on a new thread.
std::unique_ptr<store_runner> make_store_thread(any_io_executor executor);

/// Runs the steps on the executor, without a thread. After each step it calls `took`, which returns the time that the
/// disk needed since the last call. The completions run when this virtual time has passed. A step that has used
/// the disk does not end while `hangs` returns true. `sync_time` says how long a commit takes.
std::unique_ptr<store_runner> make_inline_store_runner(any_io_executor executor, clock& clock,
                                                       std::function<std::chrono::nanoseconds()> took,
                                                       std::function<bool()> hangs = {},
                                                       std::function<std::chrono::nanoseconds()> sync_time = {});

} // namespace dunlin
