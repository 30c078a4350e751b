#include "system.hpp"
#include "system/crypto.hpp"
#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/thread_pool.hpp>
#include <pthread.h>

namespace dunlin {

namespace {

// When cancel() is called, Asio may have queued the handler already. The handler then sees that the counter `alarm` has
// changed, and does nothing.
class machine_timer final : public timer {
    struct state {
        boost::asio::steady_timer waiting;
        std::function<void()> handler;
        std::uint64_t alarm = 0;
        explicit state(any_io_executor executor) : waiting(std::move(executor)) {}
    };
    std::shared_ptr<state> state_;

public:
    explicit machine_timer(any_io_executor executor) : state_(std::make_shared<state>(std::move(executor))) {}
    ~machine_timer() override { cancel(); }

    void expires_after(std::chrono::nanoseconds delay, std::function<void()> handler) override {
        state_->handler = std::move(handler);
        state_->waiting.expires_after(delay);
        state_->waiting.async_wait([s = state_, alarm = ++state_->alarm](boost::system::error_code error) {
            if (error || s->alarm != alarm) return;
            auto call = std::move(s->handler);
            s->handler = nullptr;
            call();
        });
    }
    void cancel() override {
        ++state_->alarm;
        state_->handler = nullptr;
        state_->waiting.cancel();
    }
};

} // namespace

std::chrono::nanoseconds machine_clock::steady_now() const {
    return std::chrono::steady_clock::now().time_since_epoch();
}

std::chrono::milliseconds machine_clock::wall_now() const {
    return std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch());
}

std::unique_ptr<timer> machine_clock::make_timer(any_io_executor executor) {
    return std::make_unique<machine_timer>(std::move(executor));
}

void machine_chance::fill(std::span<std::uint8_t> bytes) { fill_random(bytes); }

namespace {
std::atomic<unsigned> forks_made = 0;
}

unsigned forks() {
    [[maybe_unused]] static int const asked = ::pthread_atfork(nullptr, nullptr, [] { ++forks_made; });
    return forks_made.load(std::memory_order_relaxed);
}

namespace {
template <class Executor> bool is_elsewhere(any_io_executor const& executor) {
    auto one = executor.target<Executor>();
    return one && !one->running_in_this_thread();
}
} // namespace

bool runs_elsewhere(any_io_executor const& executor) {
    using io = boost::asio::io_context::executor_type;
    using pool = boost::asio::thread_pool::executor_type;
    return is_elsewhere<io>(executor) || is_elsewhere<boost::asio::strand<io>>(executor) ||
           is_elsewhere<pool>(executor) || is_elsewhere<boost::asio::strand<pool>>(executor) ||
           is_elsewhere<boost::asio::strand<any_io_executor>>(executor);
}

} // namespace dunlin
