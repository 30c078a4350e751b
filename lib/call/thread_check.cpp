#include "thread_check.hpp"
#include "../error.hpp"
#include <utility>

namespace dunlin {

void thread_check::refuse_use_without_lock() {
    throw_bad_call("a live object or another handle of a threaded_node is used outside of the function that got it; "
                   "return ref.frozen() or plain values from that function, or use the calls of the threaded_node");
}

void thread_check::borrowed_lock::take(thread_check const& of) {
    taken_ = of.lock;
    taken_->lock();
    before_ = std::exchange(held, taken_.get());
}

void thread_check::borrowed_lock::give_back() {
    held = before_;
    taken_->unlock();
}

} // namespace dunlin
