// Mailbox: brings news from the engine's thread to Python, which waits for its file descriptor. Operations are the
// calls of Python that wait for a node. Requests are the calls of a node that wait for Python.
#pragma once
#include "engine.hpp"
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/bind_executor.hpp>
#include <dunlin/lib/call/any_waiter.hpp>
#include <dunlin/net/system/stop_signal.hpp>
#include <nanobind/stl/optional.h>
#include <nanobind/stl/pair.h>
#include <nanobind/stl/string.h>
#include <nanobind/stl/tuple.h>
#include <nanobind/stl/vector.h>

namespace dunlin::python {

/// Makes a Python object later, on a thread that has the GIL and not the lock. It may capture values and `held`.
using for_python = std::function<nb::object()>;

template <class T> for_python later(T value) {
    return [value = std::move(value)] { return nb::cast(value, nb::rv_policy::copy); };
}
inline for_python later() {
    return [] { return nb::none(); };
}
inline for_python later_bytes(std::string bytes) {
    return [bytes = std::move(bytes)] { return nb::bytes(bytes.data(), bytes.size()); };
}
inline std::string string_of(nb::bytes const& bytes) { return {bytes.c_str(), bytes.size()}; }

class mailbox {
public:
    mailbox();
    /// Any thread may call it. Of the letters that `may_be_lost`, it keeps 10,000.
    void put(for_python letter, bool may_be_lost = false) const;
    nb::list take() const;
    /// It is readable while there are letters.
    int descriptor() const;

private:
    struct inside;
    std::shared_ptr<inside> inside_;
};

/// Which thread works for an operation, see engine::call_here().
enum class run_by : std::uint8_t { engine, caller, caller_with_disk, caller_with_commit };

class operation {
public:
    /// Calls `start` under the lock, with the object and a completion handler. `convert` gets the values of a
    /// successful answer on the engine's thread, and returns a for_python.
    template <class T, class Start, class Convert>
    operation(held<T> const& of, Start start, Convert convert, run_by who = run_by::engine)
        : state_(of.with(std::make_unique<state>(of.its_engine()))) {
        auto done = [kept = *state_, convert](auto failure, auto... value) {
            auto& s = *kept.get();
            s.fail(failure);
            s.finish(s.failure ? for_python() : convert(std::move(value)...));
        };
        begin(who, [&] {
            own_state().before = own_state().turns.counts();
            start(of.get(), boost::asio::bind_cancellation_slot(
                                own_state().signal.slot(),
                                boost::asio::bind_executor(of.its_engine().executor(), std::move(done))));
        });
    }
    /// For values that nanobind converts.
    template <class T, class Start> operation(held<T> const& of, Start start, run_by who = run_by::engine)
        : operation(
              of, start, [](auto... value) { return later(std::move(value)...); }, who) {}

    /// One that has ended.
    explicit operation(nb::object result) : result_(std::move(result)) {}

    /// If it has not ended, `token` is put into the mailbox when it does. That replaces an earlier wish.
    bool has_ended(mailbox const& box, std::uint64_t token) const;
    bool is_done() const { return !state_ || own_state().has_ended; }
    nb::object result() const;
    /// Its result() then marks the request, and throws if the change is not kept.
    operation&& as_change(std::string_view space = {}) && {
        changed_space_ = space;
        return std::move(*this);
    }
    void cancel() const;

private:
    struct state {
        open_turns& turns;
        stop_signal signal;
        open_turns::tally before;
        std::atomic<bool> has_ended = false; // after that, the next three do not change
        open_turns::tally after;
        std::exception_ptr failure;
        for_python value;
        std::optional<std::pair<mailbox, std::uint64_t>> waiter;

        explicit state(engine& e) : turns(e.turns()), signal(e.executor()) {}
        void fail(boost::system::error_code ec);
        void fail(std::exception_ptr const& thrown) { failure = thrown; }
        void finish(for_python result);
    };
    std::optional<held<std::unique_ptr<state>>> state_;
    nb::object result_; // if there is no state
    std::optional<std::string> changed_space_;

    state& own_state() const { return *state_->get(); }
    void begin(run_by who, std::function<void()> const& start) const;
};

class request {
public:
    /// Puts (handler, serial, request, arguments) into the mailbox, and returns what Python answers. If it is
    /// cancelled, it puts (handler, serial, None, None). With `awaits_end`, the last is a request, which Python answers
    /// when the function has ended.
    static awaitable<std::string> ask(engine& e, mailbox box, std::uint64_t handler, for_python arguments,
                                      bool awaits_end = false);

    /// Only the first answer counts. After a failure, `bytes` is its text.
    void answer(bool has_failed, nb::bytes const& bytes) const;

private:
    using reply = any_handler_of<std::string>::type;
    held<reply> reply_;

    explicit request(held<reply> r) : reply_(std::move(r)) {}
};

/// Takes None as no limit. Throws ValueError for NaN.
std::chrono::nanoseconds from_seconds(std::optional<double> seconds);

} // namespace dunlin::python
