// Context watch: notices what the program does with the event loop behind an executor, which dunlin does not own.
#pragma once
#include "../../net/system/seams.hpp"
#include <atomic>

namespace dunlin {

/// It expires when the context of the executor has been destroyed.
std::weak_ptr<void> life_of_context(any_io_executor const& executor);
/// For an object that has timers or sockets of a destroyed context, and so cannot be destroyed any more.
void keep_until_exit(void const* object);

/// Asio stops a context that has no work, and poll() does nothing from then on. So a change may never be saved or sent.
/// If a turn waits for such a context for over a second, this says so on standard error, once.
class stall_watch {
public:
    explicit stall_watch(any_io_executor const& executor);

    void turn_waits() {
        if (context_) look();
    }
    void turn_ends() {
        if (shared_) shared_->waiting = 0;
    }

private:
    struct shared {
        std::atomic<std::uint64_t> waiting = 0; // the number of the turn; 0: none
    };
    boost::asio::execution_context* context_ = nullptr; // null for other kinds of executors
    std::shared_ptr<shared> shared_;                    // with a thread, since the first such turn
    std::uint64_t turns_ = 0;

    void look();
};

} // namespace dunlin
