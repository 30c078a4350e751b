// Answers: runs the callbacks of the store on the executor of the caller. If the caller has stopped or was destroyed,
// the callbacks are not called.
#pragma once
#include <functional>
#include <memory>
#include <tuple>
#include <utility>

namespace dunlin {

/// The interface of the caller that receives the answers of the store.
class answer_host {
public:
    virtual bool stopped() const = 0;
    /// Returns a pointer that expires with the host, for callbacks that may run later (while_alive.hpp).
    virtual std::weak_ptr<void const> life() const = 0;

protected:
    ~answer_host() = default;
};

class answers {
public:
    using run_there = std::function<void(std::function<void()>)>;

    /// `on_executor` runs a function on the host's executor. Leave it empty if the store uses that executor too.
    answers(answer_host const& host, run_there on_executor) : host_(host), on_executor_(std::move(on_executor)) {}

    /// Returns a callback for the store, which passes the answer to `f` on the host's executor.
    template <class F> auto to(F f) const {
        return [this, life = host_.life(), f = std::move(f)](auto... answer) mutable {
            auto alive = life.lock();
            if (!alive) return;
            if (!on_executor_) {
                if (!host_.stopped()) f(std::move(answer)...);
                return;
            }
            // Call a copy of on_executor_, because the host, and this object with it, may be destroyed during the call.
            auto there = on_executor_;
            auto kept = std::make_shared<std::tuple<decltype(answer)...>>(std::move(answer)...);
            // The lambda takes over `alive`. If that is the last owner of the host, the host is then destroyed on its
            // own executor.
            there([this, f = std::move(f), kept, alive = std::move(alive)]() mutable {
                if (!host_.stopped()) std::apply([&](auto&... a) { f(std::move(a)...); }, *kept);
            });
        };
    }

private:
    answer_host const& host_;
    run_there on_executor_;
};

} // namespace dunlin
