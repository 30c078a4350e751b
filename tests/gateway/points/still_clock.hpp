// A clock that stands still until the test advances it to the next timer. So a wait that hangs takes no real time.
#pragma once
#include <boost/asio/post.hpp>
#include <dunlin/net/system/seams.hpp>
#include <map>

namespace gateway_points {

class still_clock final : public dunlin::clock {
    struct alarm {
        dunlin::any_io_executor executor;
        std::weak_ptr<std::function<void()>> handler;
    };
    std::chrono::nanoseconds now_{0};
    std::multimap<std::chrono::nanoseconds, alarm> alarms_;

    class one final : public dunlin::timer {
        still_clock& clock_;
        dunlin::any_io_executor executor_;
        std::shared_ptr<std::function<void()>> handler_; // alarms_ has only a weak_ptr, so a reset cancels the alarm

    public:
        one(still_clock& c, dunlin::any_io_executor e) : clock_(c), executor_(std::move(e)) {}
        void expires_after(std::chrono::nanoseconds delay, std::function<void()> handler) override {
            handler_ = std::make_shared<std::function<void()>>(std::move(handler));
            clock_.alarms_.emplace(clock_.now_ + delay, alarm{executor_, handler_});
        }
        void cancel() override { handler_.reset(); }
    };

public:
    std::chrono::nanoseconds steady_now() const override { return now_; }
    std::chrono::milliseconds wall_now() const override {
        return std::chrono::hours(500'000) + std::chrono::duration_cast<std::chrono::milliseconds>(now_);
    }
    std::unique_ptr<dunlin::timer> make_timer(dunlin::any_io_executor executor) override {
        return std::make_unique<one>(*this, std::move(executor));
    }
    void forget_alarms() { alarms_.clear(); }
    /// Advances the clock to the next alarm and posts its handler. Returns false if there is no alarm.
    bool ring_next() {
        if (alarms_.empty()) return false;
        auto next = alarms_.extract(alarms_.begin());
        now_ = std::max(now_, next.key());
        boost::asio::post(next.mapped().executor, [handler = next.mapped().handler] {
            if (auto alive = handler.lock()) std::exchange(*alive, nullptr)();
        });
        return true;
    }
};

} // namespace gateway_points
