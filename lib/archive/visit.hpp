// Visit: lets a procedure of the archive work on the executor of a space, and wait for an event.
#pragma once
#include "../../net/explain.hpp"
#include "../node/membership/node_parts.hpp"
#include "../space/features/space_waits.hpp"
#include "archive_files.hpp"

namespace dunlin::archiving {

using nanoseconds = std::chrono::nanoseconds;
template <class T> using space_work = std::function<void(space_body&, std::function<void(T)>)>;

class space_visitor {
public:
    space_visitor(node_parts node, procedures& tasks) : node_(node), tasks_(tasks) {}

    /// Returns what `work` passes to its callback. Throws a failure if the space is not open, or does not answer.
    template <class T>
    awaitable<T> visit(std::string name, space_work<T> work, nanoseconds patience = std::chrono::minutes(1)) {
        auto const limit = node_.context.make_timer();
        auto const begin = [&](auto done) {
            auto const open = node_.spaces.all().find(name);
            if (open == node_.spaces.all().end()) return done(std::optional<T>());
            limit->expires_after(patience, [done] { done(std::optional<T>()); });
            boost::asio::post(open->second->executor(), [s = open->second, work = std::move(work), done] {
                thread_check::scope const inside(s->context().threads());
                if (s->stopped()) return done(std::optional<T>());
                work(*s, [done](T result) { done(std::optional<T>(std::move(result))); });
            });
        };
        auto result = co_await tasks_.call<std::optional<T>>(begin);
        if (!result) throw failure("the space '" + printable(name) + "' was closed, or does not answer");
        co_return std::move(*result);
    }
    /// Returns f(space).
    template <class F, class T = std::invoke_result_t<F, space_body&>> awaitable<T> ask(std::string name, F f) {
        return visit<T>(std::move(name), [f = std::move(f)](space_body& s, auto const& done) { done(f(s)); });
    }
    space_set::body const& at(std::string const& name) const { return node_.spaces.at(name); }
    /// Opens the space if it is closed or new, and waits until it has started.
    awaitable<void> open(std::string name) {
        node_.spaces.open_for_node(name);
        space_work<bool> const await_start = [](space_body& s, auto const& done) {
            s.waits().for_start([done](boost::system::error_code) { done(true); });
        };
        co_await visit(name, await_start, std::chrono::hours(1));
    }

private:
    node_parts const node_;
    procedures& tasks_;
};

/// For one procedure that sleeps until it has work.
class wakeup {
public:
    wakeup(node_context& node, procedures& tasks) : tasks_(tasks), limit_(node.make_timer()) {}

    void set() {
        is_set_ = true;
        if (auto const resume = std::exchange(resume_, nullptr)) resume();
    }
    /// Returns at once if set() was called since the last wait.
    awaitable<void> wait(nanoseconds at_most = nanoseconds::max()) {
        auto const begin = [&](auto done) {
            resume_ = done;
            if (at_most != nanoseconds::max()) limit_->expires_after(at_most, done);
        };
        if (!is_set_) co_await tasks_.call(begin);
        limit_->cancel();
        resume_ = nullptr;
        is_set_ = false;
    }

private:
    procedures& tasks_;
    std::unique_ptr<timer> const limit_;
    std::function<void()> resume_;
    bool is_set_ = false;
};

} // namespace dunlin::archiving
