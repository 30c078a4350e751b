#include "engine.hpp"
#include <deque>
#include <dunlin/lib/node/spaces/sibling_rings.hpp>
#include <dunlin/lib/space/turns/atomic_now.hpp>
#include <dunlin/lib/store/store_fork.hpp>
#include <dunlin/net/explain.hpp>
#include <dunlin/net/system/parent_only.hpp>
#include <mutex>
#include <pthread.h>
#include <set>
#include <unistd.h>

namespace dunlin::python {

namespace {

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

} // namespace

void sleep_for_ever() {
    for (;;) ::pause();
}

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
        if (forking) forking->loop_.lock();
    };
    auto const in_parent = [] {
        if (forking) forking->loop_.unlock();
    };
    ::pthread_atfork(before, in_parent, [] {
        if (auto* const inherited = current_engine.exchange(nullptr)) inherited->is_forked_ = true;
    });
}

void engine::end() {
    has_ended_ = true;
    loop_.halt();
}

engine& engine::current() {
    static mutex_without_gil making;
    if (auto* const running = current_engine.load()) return *running;
    std::lock_guard const locked(making);
    if (!current_engine) current_engine = new engine;
    return *current_engine;
}

engine::engine() {
    thread_without_signals([this] { loop_.run(); }).detach();
}

void engine::require_own_process() const {
    if (is_forked_)
        throw boost::system::system_error(
            reworded(node_errc::forked,
                     "this node was started before os.fork(); use it only in the child, or only in the parent"));
}

void engine::dispose(void* object, void (*destroy)(void*)) {
    if (is_forked_ || has_ended_) return;
    if (std::unique_lock const locked(loop_, std::try_to_lock); locked && !atomic_) return destroy(object);
    std::unique_lock listed(dropped_mutex_);
    dropped_.emplace_back(object, destroy);
    if (std::exchange(is_freeing_posted_, true)) return;
    listed.unlock();
    boost::asio::post(executor(), [this] { free_dropped(true); });
}

void engine::free_dropped(bool was_posted) {
    std::unique_lock listed(dropped_mutex_);
    is_freeing_posted_ = is_freeing_posted_ && !was_posted;
    auto const all = std::exchange(dropped_, {});
    listed.unlock();
    for (auto const& [object, destroy] : all) destroy(object);
}

void engine::call_here(std::function<void()> const& begin, std::function<bool()> has_ended, bool disk, bool in_loop) {
    using blocks = locked_loop::blocks;
    auto const patience = disk && may_block && nb::handle(may_block.load())().is(Py_True) ? blocks::as_needed
                          : in_loop                                                       ? blocks::for_quick_commit
                                                                                          : blocks::never;
    std::optional<access> locked(std::in_place, *this);
    locked->require_no_atomic();
    std::optional<locked_loop::helper> here(std::in_place, loop_, std::move(has_ended), patience);
    begin();
    if (!here->run()) return;
    locked.reset();
    auto* const state = PyEval_SaveThread();
    here->use_disk();
    here.reset();
    without_unwinding([state] { PyEval_RestoreThread(state); });
}

void engine::follow(std::shared_ptr<sibling_rings> siblings) {
    std::erase_if(followed_, [&](auto const& one) { return one == siblings || !one->is_following(); });
    siblings->follow_folder();
    followed_.push_back(std::move(siblings));
}

/// A mark is a bytearray, which is empty once its transaction has ended.
static nb::object open_mark(PyObject* variable) {
    PyObject* found = nullptr;
    if (PyContextVar_Get(variable, nullptr, &found) < 0) throw nb::python_error();
    auto mark = nb::steal(found);
    return found && PyByteArray_Check(found) && PyByteArray_Size(found) ? mark : nb::object();
}

bool engine::runs_transaction() { return transaction_mark && open_mark(transaction_mark).is_valid(); }

void engine::mark_transaction(function_view<bool()> is_part) {
    auto const mark = open_mark(transaction_mark);
    if (!mark.is_valid()) return;
    if (!is_part())
        throw_bad_call("a transaction can change only objects of transactional classes, through fields that it has "
                       "read itself, and while its function runs; change other objects afterwards, or in a job");
    nb::ft_object_guard const locked(mark); // another thread may be emptying it
    if (PyByteArray_Size(mark.ptr())) *PyByteArray_AsString(mark.ptr()) = 1;
}

// ---- the lock

void engine::lock() {
    require_own_process();
    loop_.lock();
    if (atomic_ && atomic_->thread != std::this_thread::get_id()) wait_for_atomic();
    if (has_undone_elsewhere_ && !atomic_) atomic_now = nullptr;
    ++accesses_;
    if (!halts_all_ && (!halts_program_ || serves_node || !halts_program_())) return;
    bool const others_go_on = !halts_all_;
    loop_.unlock();
    if (others_go_on && PyGILState_Check()) PyEval_SaveThread(); // the stop needs the GIL
    sleep_for_ever();
}

/// The thread of the atomic needs the GIL to end it. If this throws, it has given up the lock.
void engine::wait_for_atomic() {
    auto const until = std::chrono::steady_clock::now() + 10s;
    for (; atomic_; loop_.lock()) {
        loop_.unlock();
        if (std::chrono::steady_clock::now() > until)
            throw boost::system::system_error(
                reworded(node_errc::timed_out,
                         "another thread has been inside an atomic for 10 s; do not wait or yield in an atomic"));
        auto* const state = PyEval_SaveThread();
        loop_.wait_while_paused(100ms);
        without_unwinding([state] { PyEval_RestoreThread(state); });
        if (PyErr_CheckSignals() < 0) throw nb::python_error();
    }
}

engine::access::access(engine& e) : engine_(e) {
    e.lock();
    std::unique_lock unless_it_fails(e.loop_, std::adopt_lock);
    if (e.atomic_ || !e.interrupted_.empty()) e.check_task();
    if (!e.atomic_ && !e.depth_ && !e.has_ended_)
        for (auto const& siblings : e.followed_) siblings->catch_up();
    ++e.depth_;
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
    std::uint64_t id = 0;
    {
        access const locked(*this);
        id = ++last_atomic_;
        atomic_ = {id, std::this_thread::get_id(), std::make_unique<dynamic_objects::atomic>(in)};
        has_atomic_ = true;
        loop_.pause(true);
    }
    if (nb::steal(PyContextVar_Set(atomic_of_task, nb::int_(id).ptr())).is_valid()) return id;
    undo_atomic(id);
    throw nb::python_error();
}

std::uint64_t engine::open_atomic_id() {
    if (!has_atomic_) return 0;
    access const locked(*this);
    return atomic_ ? atomic_->id : 0;
}

receipt engine::end_part(std::uint64_t id, space const& in, bool has_failed) {
    if (has_failed && is_forked_) return {};
    if (has_failed)
        if (std::lock_guard const locked(loop_); !is_open(id) || atomic_->thread != std::this_thread::get_id())
            return interrupt_atomic(id), receipt();
    access const locked(*this);
    if (!is_open(id)) throw_bad_call("the atomic around this one has ended already");
    return in.atomic([&] { return !has_failed; });
}

std::uint64_t engine::count_changes() {
    if (is_forked_) return 0;
    std::lock_guard const locked(loop_);
    return changes_;
}

bool engine::is_open(std::uint64_t id) const { return atomic_ && atomic_->id == id; }

void engine::end_atomic() {
    if (atomic_->thread != std::this_thread::get_id()) has_undone_elsewhere_ = true;
    atomic_.reset();
    has_atomic_ = false;
    free_dropped(false); // in a loop of atomics, they could fill the memory before the engine's thread gets to them
    loop_.pause(false);
}

receipt engine::commit_atomic(std::uint64_t id) {
    require_own_process();
    std::lock_guard const locked(loop_);
    if (interrupted_.erase(id)) throw_interrupted();
    if (!is_open(id)) throw_bad_call("this atomic has ended already");
    std::unique_ptr<engine, void (*)(engine*)> const ends(this, [](engine* e) { e->end_atomic(); });
    if (atomic_->thread != std::this_thread::get_id())
        throw_bad_call("this atomic was undone, because it has begun on another thread; begin and end it on one");
    auto const before = turns().counts();
    auto made = atomic_->scope->commit();
    turns().require_kept_since(before);
    return made;
}

void engine::undo_atomic(std::uint64_t id) {
    if (is_forked_ || has_ended_) return;
    std::lock_guard const locked(loop_);
    if (!id && atomic_) interrupt_atomic(atomic_->id);
    interrupted_.erase(id ? id : last_atomic_of_task());
    if (is_open(id)) end_atomic();
}

void engine::interrupt_atomic(std::uint64_t id) {
    if (is_forked_) return;
    std::lock_guard const locked(loop_);
    if (!is_open(id)) return;
    interrupted_.insert(id);
    end_atomic();
}

void engine::refuse_other_tasks() {
    if (!has_atomic_) return;
    std::lock_guard const locked(loop_);
    if (atomic_) atomic_->refuses_other_tasks = true;
}

} // namespace dunlin::python
