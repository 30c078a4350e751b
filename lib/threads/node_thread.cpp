#include "node_thread.hpp"
#include "../../net/explain.hpp"
#include "../../net/system.hpp"
#include "../call/run_on.hpp"
#include "../call/transaction_mark.hpp"
#include "../service/rules/places.hpp"
#include "../space/features/space_waits.hpp"
#include "../space/space_body.hpp"
#include "../space/turns/atomic_now.hpp"
#include "../transact/attempt.hpp"

namespace dunlin::blocking {

/// Wakes a waiting thread: its coroutine has ended, or has a function for it.
class ending {
public:
    std::exception_ptr thrown;
    struct errand {
        function_view<void()> f;
        boost::asio::any_completion_handler<void(std::exception_ptr)> done;
        any_io_executor executor; // of `done`
    };

    void set() {
        std::lock_guard const locked(mutex_);
        has_come_ = true;
        changed_.notify_one();
    }
    /// Lets the waiting thread call f, without the lock.
    awaitable<void> give(function_view<void()> f) {
        auto begin = [this, f](auto handler) {
            any_io_executor executor = boost::asio::get_associated_executor(handler);
            errand_.emplace(errand{f, std::move(handler), std::move(executor)});
            set();
        };
        return boost::asio::async_initiate<boost::asio::use_awaitable_t<> const, void(std::exception_ptr)>(
            begin, boost::asio::use_awaitable);
    }
    /// Call it after await(). Nothing if the coroutine has ended.
    std::optional<errand> take_errand() {
        if (errand_) has_come_ = false;
        return std::exchange(errand_, std::nullopt);
    }
    bool has_come() const { return has_come_; }
    /// Returns false if the terms have ended the wait.
    bool await(wait_terms const& terms) {
        constexpr std::chrono::nanoseconds longest = std::chrono::hours(24 * 365 * 100); // no overflow in a sum
        if (has_come_) return true;
        std::stop_callback const on_stop(terms.stop, [this] {
            std::lock_guard const locked(mutex_);
            changed_.notify_one();
        });
        std::unique_lock locked(mutex_);
        changed_.wait_for(locked, std::min(terms.limit.value_or(longest), longest),
                          [&] { return has_come_ || terms.stop.stop_requested(); });
        return has_come_;
    }

private:
    std::mutex mutex_;
    std::condition_variable changed_;
    std::atomic<bool> has_come_ = false;
    std::optional<errand> errand_;
};

namespace {
constexpr std::size_t watch_threads_max = 64;

awaitable<void> noting_exception(awaitable<void> work, std::exception_ptr& thrown) {
    try {
        co_await std::move(work);
    } catch (...) { thrown = std::current_exception(); }
}

/// The call that follows may not need the data, and reports their lack itself.
awaitable<void> first_contact(space in) {
    try {
        if (in.body()->waits().awaits_first_contact()) co_await service::ready(in);
    } catch (boost::system::system_error const& e) {
        if (e.code() == boost::asio::error::operation_aborted) throw;
    }
}

/// Sets a variable of this thread for a while.
template <class T> class setting {
    T& variable_;
    T const before_;

public:
    setting(T& variable, std::type_identity_t<T> value)
        : variable_(variable), before_(std::exchange(variable, value)) {}
    ~setting() { variable_ = before_; }
    setting(setting const&) = delete;
    setting& operator=(setting const&) = delete;
};
} // namespace

node_thread::node_thread(options const& o)
    : forks_before_(forks()), node_(loop_.executor(), o), main_(node_.space("main")),
      threads_(main_.body()->context().setup.threads) {
    threads_->lock = loop_.mutex();
    loop_.note_program_mask();
    add_pool(watch_threads_max);
    thread_ = thread_without_signals([this] {
        thread_check::held = threads_->lock.get(); // whenever it runs a handler
        loop_.run();
    });
}

node_thread::~node_thread() {
    await_threads();
    loop_.stop();
    thread_.join();
    last_lock_.emplace(*threads_);
}

bool node_thread::is_forked() const { return forks() != forks_before_; }

node_thread::busy::busy(node_thread& of) : of_(of) {
    std::lock_guard const locked(of_.busy_mutex_);
    ++of_.busy_;
}

node_thread::busy::~busy() {
    std::lock_guard const locked(of_.busy_mutex_);
    if (!--of_.busy_) of_.is_less_busy_.notify_all();
}

void node_thread::await_threads() {
    std::vector<worker_pool*> all;
    {
        thread_check::borrowed_lock const locked(*threads_);
        for (auto& one : pools_) all.push_back(&one);
    }
    for (auto* const one : all) one->close();
    std::unique_lock locked(busy_mutex_);
    is_less_busy_.wait(locked, [this] { return busy_ == 0; });
}

// ---- under the lock

node_thread::access::access(node_thread& of, bool may_change) : of_(of) {
    if (thread_check::held)
        throw_bad_call(of_.has_lock() && atomic_now
                           ? "this call may wait, so it is not possible inside an atomic; make it before or after"
                           : "this call would wait for itself (a deadlock), because it is made by a function or a "
                             "handler that runs under the lock of a node; use the node that run() passes, or make the "
                             "call afterwards");
    if (of_.is_forked()) throw boost::system::system_error(node_errc::forked);
    of_.loop_.give_way();
    of_.loop_.lock();
    thread_check::held = of_.threads_->lock.get();
    if (may_change) statement_.emplace(of_.loop_);
}

node_thread::access::~access() {
    statement_.reset();
    thread_check::held = nullptr;
    of_.loop_.unlock();
}

void node_thread::locked(function_view<void()> f) {
    if (has_lock()) return f();
    access const locked(*this, true);
    f();
}

void node_thread::keep(function_view<void()> f) {
    auto const before = loop_.turns().counts();
    f();
    loop_.turns().end_all();
    loop_.turns().require_kept_since(before);
}

bool node_thread::is_in_atomic(space const& in) const { return has_lock() && atomic_now == &in.body()->context(); }

void node_thread::with_room(space const& in, function_view<void()> f) {
    using namespace std::chrono_literals;
    auto& body = *in.body();
    for (std::optional<instant> end;; wait([&](node&) { return rules::pause(main_, 2ms); })) {
        access const locked(*this, true);
        if (!body.overloaded() || body.context().ended()) return f();
        if (!end) end = body.context().now() + 10s;
        if (body.context().now() >= *end) return f();
    }
}

void node_thread::call(function_view<void(node&)> f) {
    std::optional<access> locked(std::in_place, *this, true);
    loop_.note_program_mask();
    auto const wait_for_data = [&](std::shared_ptr<space_body> const& body) {
        setting const not_again(thread_check::blocking_wait, nullptr);
        space const in(body, node_.body());
        std::exception_ptr failure;
        locked.reset();
        try {
            wait([&](node&) { return service::ready(in); });
        } catch (...) { failure = std::current_exception(); }
        locked.emplace(*this, true);
        if (failure) std::rethrow_exception(failure);
    };
    function_view<void(std::shared_ptr<space_body> const&)> const view(wait_for_data);
    setting const may_wait(thread_check::blocking_wait, &view);
    keep([&] { f(node_); });
}

// ---- waiting

void node_thread::wait(function_view<awaitable<void>(node&)> make, wait_terms const& terms) {
    ending end;
    boost::asio::cancellation_signal cancel;
    boost::intrusive_ptr<transaction_mark> mark;
    ending* unused = nullptr;
    setting const innermost(runs_plain_function() ? running_here->waiting_ : unused, &end);
    auto const go_on = [&](function_view<void()> begin) {
        std::optional<access> locked(std::in_place, *this, false);
        locked_loop::helper here(
            loop_, [&] { return end.has_come(); },
            terms.uses_disk ? locked_loop::blocks::as_needed : locked_loop::blocks::never);
        begin();
        if (here.run()) {
            locked.reset();
            setting const for_handlers(thread_check::held, threads_->lock.get());
            here.use_disk();
        }
    };
    open_turns::tally before;
    go_on([&] {
        before = loop_.turns().counts();
        loop_.note_program_mask();
        auto executor = locked_loop::for_program(loop_.executor());
        if (auto const run = terms.is_marked ? transaction() : nullptr) {
            mark = new transaction_mark(executor, loop_.executor());
            mark->running = run;
            executor = mark->executor();
        }
        auto work = noting_exception(make(node_), end.thrown);
        waiting_.emplace(&cancel, terms.outlasts_stop);
        auto const ended = [&end, mark](std::exception_ptr const& before_it_began) {
            if (mark) mark->running.reset();
            if (before_it_began) end.thrown = before_it_began;
            end.set();
        };
        run_on(executor, std::move(work), boost::asio::bind_cancellation_slot(cancel.slot(), ended));
    });
    for (;;) {
        if (!end.await(terms)) {
            locked([&] { cancel.emit(boost::asio::cancellation_type::terminal); });
            end.await({});
        }
        auto errand = end.take_errand();
        if (!errand) break;
        std::exception_ptr thrown;
        try {
            errand->f();
        } catch (...) { thrown = std::current_exception(); }
        go_on([&] {
            boost::asio::post(errand->executor, [done = std::move(errand->done), thrown = std::move(thrown)]() mutable {
                std::move(done)(std::move(thrown));
            });
        });
    }
    access const after_its_frames(*this, false); // their destructors may still use variables of the caller
    waiting_.erase(&cancel);
    call_ended_.notify_all();
    loop_.turns().end_all();
    try {
        if (end.thrown) std::rethrow_exception(end.thrown);
        if (terms.is_change) loop_.turns().require_kept_since(before);
    } catch (boost::system::system_error const& e) {
        if (e.code() != boost::asio::error::operation_aborted || !main_.body()->stopped()) throw;
        throw boost::system::system_error(node_errc::stopped);
    }
}

void node_thread::await_first_contact() {
    if (has_had_contact_) return;
    wait([&](node&) { return first_contact(main_); });
    has_had_contact_ = true;
}

void node_thread::stop() {
    wait([](node& n) { return n.stop(boost::asio::use_awaitable); }, {.outlasts_stop = true});
    access const locked(*this, false);
    for (auto const& [call, outlasts] : waiting_)
        if (!outlasts) call->emit(boost::asio::cancellation_type::terminal);
    call_ended_.wait_for(loop_, std::chrono::seconds(10), [&] { return waiting_.empty(); });
}

// ---- transactions

node_thread::running::running(node_thread const& at, std::shared_ptr<transacting::attempt> const& attempt)
    : at_(at), attempt_(attempt) {
    running_here = this;
    attempt_->call_function = [this](function_view<void()> f) { return waiting_->give(f); };
}

node_thread::running::~running() {
    running_here = nullptr;
    attempt_->call_function = nullptr;
}

std::shared_ptr<transacting::attempt> node_thread::transaction() const {
    if (!running_here) return nullptr;
    if (&running_here->at_ != this)
        throw_bad_call("this call is made inside a transaction of another node; make it before or after");
    return running_here->attempt_;
}

void node_thread::refuse_in_transaction(char const* call) const {
    if (runs_plain_function() && transaction()) throw_not_in_transaction(call);
}

} // namespace dunlin::blocking
