// Procedures: runs the coroutines of a node, such as its start or a backup, and lets them wait for callbacks.
//
// Unlike a task_group, it can end them at once, as a destructor needs it: interrupt() makes each wait throw
// `interrupted`, and returns when all have unwound. So a procedure may use `this` and references without any guard, if
//   - it waits only in call() and sleep(), or in other procedures, and
//   - it does not wait again after it has caught `interrupted`.
// Threads  Used only on one executor. The callbacks of call() may be called on any thread, at any time.
#pragma once
#include "../../net/system/seams.hpp"
#include "../error.hpp"
#include "waiting.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <map>
#include <optional>

namespace dunlin {

class procedures {
public:
    /// It is no system_error, so that the handlers of ordinary errors let it pass.
    struct interrupted : std::runtime_error {
        interrupted() : runtime_error(make_error_code(node_errc::stopped).message()) {}
    };

    procedures(any_io_executor executor, clock& time) : executor_(std::move(executor)), clock_(time) {}

    /// Runs `work` soon. Then posts done(error_code), or done(error_code, T). An interruption gives `stopped`.
    template <class T, class Handler> void spawn(awaitable<T> work, Handler done) {
        auto ended = [to = executor_, done = std::move(done)](std::exception_ptr e, auto... value) mutable {
            boost::asio::post(to, [done = std::move(done), e, ... value = std::move(value)]() mutable {
                std::move(done)(code_of(e), std::move(value)...);
            });
        };
        boost::asio::co_spawn(executor_, unless_interrupted(executor_, waits_, std::move(work)), std::move(ended));
    }
    /// For work that handles its errors. Any other comes out of the executor's run().
    void spawn(awaitable<void> work);

    /// Calls f(arguments..., callback), and makes the result of the arguments of the callback's first call.
    template <class Result = nothing, class F, class... Arguments> awaitable<Result> call(F f, Arguments... arguments) {
        if (!waits_) throw interrupted();
        std::optional<Result> result;
        auto const number = ++last_wait_;
        std::invoke(f, std::move(arguments)..., callback(number, &result));
        co_await suspend(number);
        co_return std::move(*result);
    }
    /// Awaits a member of a part that outlives the procedures. An interruption ends only the wait. An error gives T().
    template <class Part, class T> awaitable<T> await(std::shared_ptr<Part> part, awaitable<T> (Part::*work)()) {
        auto const begin = [this, part, work](auto done) {
            boost::asio::co_spawn(executor_, (*part.*work)(),
                                  [part, done](std::exception_ptr const&, T value) { done(std::move(value)); });
        };
        return call<T>(begin);
    }
    awaitable<void> sleep(std::chrono::nanoseconds time);
    /// How many waits have begun. A test strikes at each.
    std::uint64_t waits_begun() const { return last_wait_; }

    /// Ends all procedures so far, also those that have not begun.
    void interrupt() { end(std::make_shared<waits>()); }
    /// The same, and no later one runs. Call it before anything that they use is destroyed.
    void close() { end(nullptr); }

private:
    using resumer = boost::asio::any_completion_handler<void(std::exception_ptr)>;
    using waits = std::map<std::uint64_t, resumer>;

    any_io_executor executor_;
    clock& clock_;
    std::shared_ptr<waits> waits_ = std::make_shared<waits>(); // each interruption replaces it
    std::uint64_t last_wait_ = 0;

    template <class T>
    static awaitable<T> unless_interrupted(any_io_executor on, std::weak_ptr<waits> since, awaitable<T> work) {
        co_await boost::asio::post(on, boost::asio::use_awaitable);
        if (since.expired()) throw interrupted();
        co_return co_await std::move(work);
    }
    template <class Result> auto callback(std::uint64_t number, std::optional<Result>* result) {
        return [to = executor_, all = std::weak_ptr(waits_), number, result](auto... values) -> void {
            boost::asio::post(to, [all, number, result, value = Result(std::move(values)...)]() mutable {
                auto resume = take(all, number);
                if (!resume) return;
                result->emplace(std::move(value));
                std::move(resume)(nullptr);
            });
        };
    }
    awaitable<void> suspend(std::uint64_t number);
    static resumer take(std::weak_ptr<waits> const& all, std::uint64_t number);
    static boost::system::error_code code_of(std::exception_ptr const& e);
    void end(std::shared_ptr<waits> next);
};

/// What a callback with an error and a value gives to procedures::call().
template <class T> using error_and = std::pair<boost::system::error_code, T>;

} // namespace dunlin
