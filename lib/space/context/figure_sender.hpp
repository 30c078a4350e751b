// Figure sender: sends the statistics ("figures") of a space to its node. This is needed only if the space has an
// executor of its own. Otherwise the node reads the figures itself.
//
// The figures are sent 100 ms after a call of changed(). They include all that has changed meanwhile.
//
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../net/system/seams.hpp"

namespace dunlin {

class figure_sender {
public:
    static constexpr std::chrono::milliseconds pause{100};

    /// `send` makes the figures and sends them. If `send` is empty, nothing is sent.
    figure_sender(clock& time, any_io_executor executor, std::function<void()> send)
        : time_(time), executor_(std::move(executor)), send_(std::move(send)) {}

    /// Notes that the figures have changed. Each turn calls this.
    void changed() {
        if (send_ && !is_due_) send_soon();
    }
    void stop() {
        send_ = nullptr;
        timer_.reset();
    }

private:
    clock& time_;
    any_io_executor executor_;
    std::function<void()> send_;
    std::unique_ptr<timer> timer_; // delays the sending; null until the first change
    bool is_due_ = false;

    void send_soon();
};

} // namespace dunlin
