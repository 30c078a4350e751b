#include "mailbox.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cmath>
#include <fcntl.h>
#include <unistd.h>

namespace dunlin::python {

struct mailbox::inside {
    engine& of = engine::current();
    std::array<int, 2> pipe{-1, -1};
    std::mutex mutex;
    std::vector<for_python> letters;

    inside() {
        if (::pipe(pipe.data()) != 0) throw boost::system::system_error(errno, boost::system::generic_category());
        for (int const end : pipe) {
            ::fcntl(end, F_SETFD, FD_CLOEXEC);
            ::fcntl(end, F_SETFL, O_NONBLOCK);
        }
    }
    inside(inside const&) = delete;
    inside& operator=(inside const&) = delete;
    ~inside() {
        for (int const end : pipe) ::close(end);
    }
};

mailbox::mailbox() : inside_(std::make_shared<inside>()) {}

int mailbox::descriptor() const { return inside_->pipe[0]; }

void mailbox::put(for_python letter, bool may_be_lost) const {
    constexpr std::size_t letters_max = 10'000;
    std::unique_lock locked(inside_->mutex);
    if (may_be_lost && inside_->letters.size() >= letters_max) return;
    inside_->letters.push_back(std::move(letter));
    if (inside_->letters.size() > 1) return;
    locked.unlock();
    [[maybe_unused]] auto const written = ::write(inside_->pipe[1], "!", 1); // a full pipe is readable too
}

nb::list mailbox::take() const {
    inside_->of.require_own_process();
    std::array<char, 64> signs{};
    [[maybe_unused]] auto const count = ::read(descriptor(), signs.data(), signs.size());
    std::unique_lock locked(inside_->mutex);
    auto const letters = std::exchange(inside_->letters, {});
    locked.unlock();
    nb::list all;
    for (auto const& letter : letters) all.append(letter());
    return all;
}

// ---- operations

void operation::state::fail(boost::system::error_code ec) {
    if (ec) failure = std::make_exception_ptr(boost::system::system_error(ec));
}

void operation::state::finish(for_python result) {
    turns.end_all();
    after = turns.counts();
    value = std::move(result);
    has_ended = true;
    if (auto const who = std::exchange(waiter, std::nullopt)) who->first.put(later(who->second));
}

void operation::begin(run_by who, std::function<void()> const& start) const {
    auto& e = state_->its_engine();
    if (who != run_by::engine)
        return e.call_here(
            start, [this] { return is_done(); }, who != run_by::caller, who == run_by::caller_with_commit);
    engine::access const locked(e);
    locked.require_no_atomic();
    start();
}

bool operation::has_ended(mailbox const& box, std::uint64_t token) const {
    if (is_done()) return true;
    engine::access const locked(state_->its_engine());
    if (is_done()) return true;
    locked.require_no_atomic();
    own_state().waiter.emplace(box, token);
    return false;
}

nb::object operation::result() const {
    if (!state_) return result_;
    state_->its_engine().require_own_process();
    auto const& s = own_state();
    if (!s.has_ended) throw_bad_call("this operation has not ended");
    if (changed_space_ && (!s.failure || s.after.touched != s.before.touched)) marks::note_change(*changed_space_);
    if (s.failure) std::rethrow_exception(s.failure);
    if (changed_space_ && s.after.unkept != s.before.unkept) open_turns::throw_unkept();
    return s.value();
}

void operation::cancel() const {
    if (!state_) return;
    state_->its_engine().require_own_process();
    boost::asio::post(state_->its_engine().executor(), [kept = *state_] {
        if (auto& s = *kept.get(); !s.has_ended) s.signal.emit(boost::asio::cancellation_type::terminal);
    });
}

// ---- requests

awaitable<std::string> request::ask(engine& e, mailbox box, std::uint64_t handler, for_python arguments,
                                    bool awaits_end) {
    static std::uint64_t last_serial = 0;
    auto const serial = ++last_serial;
    call_start<std::string> const asking = [&](auto who) {
        request const r({e, nullptr, handler_of(std::move(who), e.executor())});
        box.put([=] { return nb::make_tuple(handler, serial, nb::cast(r, nb::rv_policy::copy), arguments()); });
    };
    auto [failed, bytes] = co_await wait_for<void(boost::system::error_code, std::string)>(
        boost::asio::as_tuple(boost::asio::use_awaitable), asking);
    if (failed == node_errc::call_failed) throw std::runtime_error(bytes);
    if (!failed) co_return std::move(bytes);
    if (awaits_end) {
        call_start<std::string> const cancelling = [&](auto who) {
            request const r({e, nullptr, handler_of(std::move(who), e.executor())});
            box.put([=] { return nb::make_tuple(handler, serial, nb::none(), nb::cast(r, nb::rv_policy::copy)); });
        };
        co_await boost::asio::this_coro::reset_cancellation_state(boost::asio::disable_cancellation());
        co_await wait_for<void(boost::system::error_code, std::string)>(boost::asio::use_awaitable, cancelling);
    } else {
        box.put([=] { return nb::make_tuple(handler, serial, nb::none(), nb::none()); });
    }
    throw boost::system::system_error(failed);
}

void request::answer(bool has_failed, nb::bytes const& bytes) const {
    reply_.its_engine().require_own_process();
    boost::asio::post(reply_.its_engine().executor(), [kept = reply_, has_failed, text = string_of(bytes)] {
        if (auto once = std::move(kept.get()))
            std::move(once)(has_failed ? node_errc::call_failed : boost::system::error_code(), text);
    });
}

std::chrono::nanoseconds from_seconds(std::optional<double> seconds) {
    constexpr double longest = 9e9; // nanoseconds count up to 292 years
    if (seconds && std::isnan(*seconds)) throw nb::value_error("a number of seconds is NaN");
    if (!seconds || *seconds > longest) return std::chrono::nanoseconds::max();
    return std::chrono::nanoseconds(std::llround(std::max(*seconds, -longest) * 1e9));
}

} // namespace dunlin::python
