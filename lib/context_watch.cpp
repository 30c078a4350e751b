#include "call/context_watch.hpp"
#include "locked_loop.hpp"
#include "log.hpp"
#include <boost/asio/strand.hpp>

namespace dunlin {

namespace {
struct life_service final : boost::asio::execution_context::service {
    using key_type = life_service;
    static inline boost::asio::execution_context::id id; // NOLINT(cert-err58-cpp): it is empty
    std::shared_ptr<void> life = std::make_shared<bool>();

    explicit life_service(boost::asio::execution_context& of) : service(of) {}
    void shutdown() override {}
};
} // namespace

std::weak_ptr<void> life_of_context(any_io_executor const& executor) {
    return boost::asio::use_service<life_service>(boost::asio::query(executor, boost::asio::execution::context)).life;
}

/// The list keeps leak checkers quiet.
void keep_until_exit(void const* object) {
    struct kept {
        void const* object;
        kept* next;
    };
    static std::atomic<kept*> last = nullptr;
    auto* const one = new kept{object, nullptr};
    one->next = last.exchange(one);
}

stall_watch::stall_watch(any_io_executor const& executor) {
    using plain = boost::asio::io_context::executor_type;
    if (executor.target<plain>() || executor.target<boost::asio::strand<plain>>())
        context_ = &boost::asio::query(executor, boost::asio::execution::context);
}

/// Many programs restart their context a moment later, so only another thread can tell whether this one does.
void stall_watch::look() {
    auto& io = static_cast<boost::asio::io_context&>(*context_);
    if (io.get_executor().running_in_this_thread() || !io.stopped()) return;
    if (!shared_) {
        shared_ = std::make_shared<shared>();
        thread_without_signals([weak = std::weak_ptr(shared_)] {
            for (std::uint64_t before = 0, now = 0; !now || now != before;) {
                std::this_thread::sleep_for(std::chrono::seconds(1));
                auto const alive = weak.lock();
                if (!alive) return;
                before = std::exchange(now, alive->waiting);
            }
            log_to_standard_error(severity::error,
                                  "changes are not being saved, because the io_context has stopped; in a loop with "
                                  "poll(), keep a work guard, or call restart() before each poll()",
                                  {});
        }).detach();
    }
    shared_->waiting = ++turns_;
}

} // namespace dunlin
