#include "engine.hpp"
#include <boost/asio/executor_work_guard.hpp>
#include <csignal>
#include <dunlin/lib/space/turns/atomic_now.hpp>
#include <dunlin/lib/store/store_fork.hpp>
#include <dunlin/net/explain.hpp>
#include <dunlin/net/system/parent_only.hpp>
#include <pthread.h>
#include <unistd.h>

namespace dunlin::python {

namespace {
namespace execution = boost::asio::execution;
using namespace std::chrono_literals;

std::atomic<engine*> current_engine = nullptr;
PyObject* atomic_of_task = nullptr; // a ContextVar with the id of the last atomic that the task has begun

std::uint64_t last_atomic_of_task() {
    PyObject* value = nullptr;
    if (PyContextVar_Get(atomic_of_task, nullptr, &value) < 0) throw nb::python_error();
    std::uint64_t id = 0;
    if (value) nb::try_cast(nb::steal(value), id, false);
    return id;
}

[[noreturn]] void throw_interrupted() {
    throw_bad_call("this atomic was undone, because its task has awaited something; await before or after it");
}

class blocked_signals {
public:
    blocked_signals() {
        sigset_t all;
        ::sigfillset(&all);
        ::pthread_sigmask(SIG_SETMASK, &all, &before_);
    }
    ~blocked_signals() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
    blocked_signals(blocked_signals const&) = delete;
    blocked_signals& operator=(blocked_signals const&) = delete;

private:
    sigset_t before_{};
};

template <class F> void logging_errors(F run) {
    try {
        run();
    } catch (std::exception const& e) { log_to_standard_error(severity::error, e.what(), {}); }
}
} // namespace

void start_thread(std::function<void()> run) {
    blocked_signals const inherited;
    std::thread(std::move(run)).detach();
}

void sleep_for_ever() {
    for (;;) ::pause();
}

thread_local bool engine::is_changing_ = false;
thread_local std::vector<engine::work>* engine::kept_by_leader_ = nullptr;

/// Runs each handler under the lock.
class engine::locking_executor {
public:
    explicit locking_executor(engine& e, bool posts = false) : engine_(&e), posts_(posts) {}

    boost::asio::execution_context& query(execution::context_t) const noexcept { return engine_->io_; }
    execution::blocking_t query(execution::blocking_t) const noexcept {
        return posts_ ? execution::blocking_t(execution::blocking.never) : execution::blocking.possibly;
    }
    locking_executor require(execution::blocking_t::never_t) const noexcept { return locking_executor(*engine_, true); }
    locking_executor require(execution::blocking_t::possibly_t) const noexcept { return locking_executor(*engine_); }
    bool operator==(locking_executor const&) const noexcept = default;

    template <class F> void execute(F f) const {
        if (kept_by_leader_) return void(kept_by_leader_->emplace_back(std::move(f)));
        ++engine_->queued_;
        auto locked = [e = engine_, f = std::move(f)]() mutable {
            e->lock_on_own_thread();
            --e->queued_;
            std::lock_guard const unlocks(e->mutex_, std::adopt_lock);
            F own(std::move(f)); // what it has captured is destroyed under the lock too
            own();
        };
        if (!posts_ && engine_->io_.get_executor().running_in_this_thread()) return locked();
        is_changing_ ? engine_->pace(std::move(locked)) : boost::asio::post(engine_->io_, std::move(locked));
    }

private:
    engine* engine_;
    bool posts_;
};

// ---- life

void engine::prepare() {
    atomic_of_task = PyContextVar_New("dunlin.atomic", nullptr);
    if (!atomic_of_task) throw nb::python_error();
    // Before a fork, these three take their locks from the last to the first. A handler may need the other two.
    guard_sqlite_in_forks();
    parent_only::enable();
    static thread_local engine* forking = nullptr;
    auto const before = [] {
        forking = current_engine;
        if (forking) forking->lock_ahead();
    };
    auto const in_parent = [] {
        if (forking) forking->mutex_.unlock();
    };
    ::pthread_atfork(before, in_parent, [] {
        if (auto* const inherited = current_engine.exchange(nullptr)) inherited->is_forked_ = true;
    });
}

void engine::end() {
    has_ended_ = true;
    if (mutex_.try_lock_for(5s)) mutex_.unlock();
}

engine& engine::current() {
    if (!current_engine) current_engine = new engine;
    return *current_engine;
}

engine::engine() {
    start_thread([this] { run(); });
}

void engine::run() {
    auto const keeps_running = boost::asio::make_work_guard(io_);
    for (;;) logging_errors([this] { io_.run(); });
}

any_io_executor engine::executor() { return locking_executor(*this); }

void engine::require_own_process() const {
    if (is_forked_)
        throw boost::system::system_error(
            reworded(node_errc::forked,
                     "this node was started before os.fork(); use it only in the child, or only in the parent"));
}

void engine::dispose(void* object, void (*destroy)(void*)) {
    if (is_forked_ || has_ended_) return;
    if (std::unique_lock const locked(mutex_, std::try_to_lock); locked && !atomic_) return destroy(object);
    boost::asio::post(executor(), [object, destroy] { destroy(object); });
}

void engine::lead(commit_leader& leader) {
    if (!leader.leads()) return;
    auto* const state = PyEval_SaveThread();
    run_as_leader(leader);
    without_unwinding([state] { PyEval_RestoreThread(state); });
}

/// Handlers keep their order: none is run here while an earlier one waits, and later answers of the store come after
/// leader.end(). The leader never waits for the lock, because its holder may be waiting for the store.
void engine::run_as_leader(commit_leader& leader) noexcept {
    constexpr std::size_t handlers_max = 16;
    blocked_signals const as_on_other_threads;
    std::vector<work> kept;
    kept_by_leader_ = &kept;
    leader.run();
    std::unique_lock const locked(mutex_, std::try_to_lock);
    std::size_t next = 0;
    if (locked && !atomic_ && !has_ended_ && !queued_) {
        leader.end();
        for (; next < std::min(kept.size(), handlers_max); ++next) logging_errors(std::move(kept[next]));
    }
    kept_by_leader_ = nullptr;
    for (; next < kept.size(); ++next) boost::asio::post(executor(), std::move(kept[next]));
    leader.end();
}

/// Ending a turn costs far more than a change, so a busy program gets one turn for many changes.
void engine::pace(work w) {
    auto const now = std::chrono::steady_clock::now();
    if (paced_.empty() && now >= next_turn_) {
        next_turn_ = now + 1ms;
        return boost::asio::post(io_, std::move(w));
    }
    paced_.push_back(std::move(w));
    if (paced_.size() > 1) return;
    pace_.expires_at(next_turn_);
    pace_.async_wait([this](boost::system::error_code) {
        lock_on_own_thread();
        std::lock_guard const unlocks(mutex_, std::adopt_lock);
        next_turn_ = std::chrono::steady_clock::now() + 1ms;
        for (auto& one : std::exchange(paced_, {})) std::move(one)();
    });
}

// ---- the lock

/// A mutex is not fair, so a busy node could keep Python waiting. It gives way a few times.
void engine::lock_on_own_thread() {
    constexpr int yields_max = 100;
    for (int k = 0; waiting_ && k < yields_max; ++k) std::this_thread::yield();
    mutex_.lock();
    atomic_ended_.wait(mutex_, [this] { return !atomic_ && !has_ended_; });
}

void engine::lock_ahead() {
    if (mutex_.try_lock()) return;
    ++waiting_;
    mutex_.lock();
    --waiting_;
}

void engine::lock() {
    require_own_process();
    if (atomic_ && atomic_->thread != std::this_thread::get_id()) wait_for_atomic();
    if (has_undone_elsewhere_ && !atomic_) atomic_now = nullptr;
    lock_ahead();
    if (!halts_python_) return;
    mutex_.unlock();
    sleep_for_ever();
}

/// The thread of the atomic needs the GIL to end it.
void engine::wait_for_atomic() {
    auto const until = std::chrono::steady_clock::now() + 10s;
    while (atomic_) {
        if (std::chrono::steady_clock::now() > until)
            throw boost::system::system_error(
                reworded(node_errc::timed_out,
                         "another thread has been inside an atomic for 10 s; do not wait or yield in an atomic"));
        auto* const state = PyEval_SaveThread();
        std::unique_lock locked(mutex_);
        if (atomic_) atomic_ended_.wait_for(locked, 100ms);
        locked.unlock();
        without_unwinding([state] { PyEval_RestoreThread(state); });
        if (PyErr_CheckSignals() < 0) throw nb::python_error();
    }
}

engine::access::access(engine& e) : engine_(e) {
    e.lock();
    if (!e.atomic_ && e.interrupted_.empty()) return;
    std::unique_lock unless_it_fails(e.mutex_, std::adopt_lock);
    e.check_task();
    unless_it_fails.release();
}

void engine::access::require_no_atomic() const {
    if (engine_.atomic_) throw_bad_call("this call is not possible inside an atomic; make it before or after");
}

// ---- atomics

void engine::check_task() {
    auto const id = last_atomic_of_task();
    if (atomic_ && atomic_->id != id) {
        if (atomic_->refuses_other_tasks)
            throw_bad_call("a dependency has yielded inside an atomic; put the with block into the route instead");
        interrupt_atomic(atomic_->id);
    }
    if (interrupted_.contains(id)) throw_interrupted();
}

std::uint64_t engine::begin_atomic(space const& in) {
    {
        access const locked(*this);
        if (atomic_) throw_bad_call("an atomic was begun inside an atomic; make all changes in one");
        atomic_ = {++last_atomic_, std::this_thread::get_id(), std::make_unique<dynamic_objects::atomic>(in)};
    }
    auto const id = last_atomic_;
    if (nb::steal(PyContextVar_Set(atomic_of_task, nb::int_(id).ptr())).is_valid()) return id;
    undo_atomic(id);
    throw nb::python_error();
}

bool engine::is_open(std::uint64_t id) const { return !is_forked_ && atomic_ && atomic_->id == id; }

void engine::end_atomic() {
    if (atomic_->thread != std::this_thread::get_id()) has_undone_elsewhere_ = true;
    std::unique_lock locked(mutex_);
    atomic_.reset();
    locked.unlock();
    atomic_ended_.notify_all();
}

receipt engine::commit_atomic(std::uint64_t id) {
    require_own_process();
    if (interrupted_.erase(id)) throw_interrupted();
    if (!is_open(id)) throw_bad_call("this atomic has ended already");
    std::unique_ptr<engine, void (*)(engine*)> const ends(this, [](engine* e) { e->end_atomic(); });
    if (atomic_->thread != std::this_thread::get_id())
        throw_bad_call("this atomic was undone, because it has begun on another thread; begin and end it on one");
    std::lock_guard const locked(mutex_);
    return atomic_->scope->commit();
}

void engine::undo_atomic(std::uint64_t id) {
    if (is_forked_) return;
    if (!id && atomic_) interrupt_atomic(atomic_->id);
    interrupted_.erase(id ? id : last_atomic_of_task());
    if (is_open(id)) end_atomic();
}

void engine::interrupt_atomic(std::uint64_t id) {
    if (!is_open(id)) return;
    interrupted_.insert(id);
    end_atomic();
}

void engine::refuse_other_tasks() {
    if (atomic_) atomic_->refuses_other_tasks = true;
}

} // namespace dunlin::python
