#include "figure_sender.hpp"

namespace dunlin {

void figure_sender::send_soon() {
    is_due_ = true;
    if (!timer_) timer_ = time_.make_timer(executor_);
    timer_->expires_after(pause, [this] {
        is_due_ = false;
        if (send_) send_();
    });
}

} // namespace dunlin
