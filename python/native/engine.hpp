// Engine: the loop on which all nodes of this process run (lib/locked_loop.hpp), and how Python takes its lock.
//
// These rules keep a Python program from crashing or blocking the process:
//   - The engine's thread never takes the GIL, and touches no Python object. It answers through mailboxes.
//   - A Python thread may stand in for it (call_here()). It gives up the GIL and the lock to use the disk.
//   - No Python code runs under an `access`, and nothing there waits for a lock of Python. So a thread may keep the GIL
//     while it waits for the lock. In a free-threaded Python, "has the GIL" means that the thread is attached.
//   - The GIL guards no data of this module. Constant snapshots need no lock, and all else has the engine's or its own.
//   - An open atomic keeps all other threads out, also between calls. They wait for its end without the GIL.
//   - Each access first takes what the other workers of the folder have, and each change is sealed before it returns.
//   - Python has C++ objects only as `held`, which any thread may drop at any time.
//   - An engine is never destroyed. A forked child closes the sockets and files of its parent's, and makes its own.
//
// Folder python/native/: the C++ half of the Python package. Read next: mailbox.hpp (calls that wait).
#pragma once
#include "marks.hpp"
#include <dunlin/lib/call/function_view.hpp>
#include <dunlin/lib/dynamic.hpp>
#include <dunlin/lib/locked_loop.hpp>
#include <dunlin/lib/space/core/object/snapshots.hpp>
#include <dunlin/lib/store/store_runner.hpp>
#include <mutex>
#include <nanobind/nanobind.h>
#include <set>
#include <thread>

namespace dunlin {
class sibling_rings;
}

namespace dunlin::python {

namespace nb = nanobind;

[[noreturn]] void sleep_for_ever();

/// When the interpreter ends, it unwinds each daemon thread that asks for the GIL. C++ frames would abort then, so the
/// thread sleeps for ever instead. `call` uses only Python's C functions. Inlined into a noexcept function, the
/// destructor might not run.
template <class F> [[gnu::noinline]] void without_unwinding(F call) {
    struct sleeper {
        bool has_returned = false;
        ~sleeper() {
            if (!has_returned) sleep_for_ever();
        }
    } guard;
    call();
    guard.has_returned = true;
}

#ifdef Py_GIL_DISABLED
constexpr bool is_free_threaded = true;
using mutex_without_gil = std::mutex;
#else
constexpr bool is_free_threaded = false;
struct mutex_without_gil {
    void lock() {}
    void unlock() {}
};
#endif

class engine {
public:
    /// The first call in a process starts the thread. It needs the GIL.
    static engine& current();
    /// Called once, when the module is loaded.
    static void prepare();

    any_io_executor executor() { return loop_.executor(); }
    /// Throws in a forked child.
    void require_own_process() const;
    /// Destroys the object under the lock, now or soon. In a forked child, it stays.
    void dispose(void* object, void (*destroy)(void*));
    /// Calls `begin` under the lock, and runs what follows on this thread, until the call has ended or must wait. With
    /// `disk`, it also reads and commits. A thread with an event loop makes at most a quick commit, and only `in_loop`.
    void call_here(std::function<void()> const& begin, std::function<bool()> has_ended, bool disk, bool in_loop);
    /// These two need the lock.
    open_turns& turns() { return loop_.turns(); }
    void follow(std::shared_ptr<sibling_rings> siblings);
    /// A Python function that tells whether this thread may block.
    static inline constinit std::atomic<PyObject*> may_block = nullptr;
    /// If the caller is in a transaction (python/dunlin/_attempt.py), notes a change that is part of it, and refuses
    /// any other. Call it without the lock.
    static void mark_transaction(function_view<bool()> is_part);
    static bool runs_transaction();
    static inline constinit std::atomic<PyObject*> transaction_mark = nullptr; // a ContextVar, from the first on
    /// How often Python has changed fields, and taken the lock.
    std::uint64_t count_changes();
    std::uint64_t count_accesses() { return access(*this), accesses_; }
    /// The process is about to end: each later access sleeps for ever. It needs the lock.
    void halt_python() { halts_all_ = true; }
    /// The same as soon as `is_due` says so, but the threads that serve a node go on.
    void halt_program(std::function<bool()> is_due) { halts_program_ = std::move(is_due); }
    static inline thread_local constinit bool serves_node = false;
    /// No handler runs after this, because the libraries of the process end next.
    void end();

    /// Holds the lock. The thread must have the GIL.
    class access {
    public:
        explicit access(engine& e);
        ~access() {
            --engine_.depth_;
            engine_.loop_.unlock();
        }
        access(access const&) = delete;
        access& operator=(access const&) = delete;

        /// For calls that wait, or that do more than to change objects.
        void require_no_atomic() const;
        bool is_in_atomic() const { return engine_.atomic_.has_value(); }

    protected:
        engine& engine_;
    };
    /// An access that changes fields. Its end seals them, and throws if they are not kept.
    class change : access {
    public:
        /// Sets `is_refused` if it ends with an exception, and has changed nothing.
        change(engine& e, bool& is_refused)
            : access(e), before_(e.turns().counts()), is_refused_(is_refused), statement_(e.loop_) {
            ++e.changes_;
        }
        ~change() noexcept(false) {
            engine_.turns().end_all();
            if (std::uncaught_exceptions())
                is_refused_ = engine_.turns().counts().touched == before_.touched;
            else
                engine_.turns().require_kept_since(before_);
        }
        change(change const&) = delete;
        change& operator=(change const&) = delete;

    private:
        open_turns::tally before_;
        bool& is_refused_;
        locked_loop::statement statement_;
    };

    /// An atomic belongs to the task that has begun it. If another task of that thread uses a node, the first has
    /// awaited something. The atomic is then undone, and its task gets errors until it has ended the atomic.
    std::uint64_t begin_atomic(space const& in);
    /// That of the running task, or 0.
    std::uint64_t open_atomic_id();
    /// Ends a part of that atomic. If it `has_failed`, the whole cannot be committed.
    receipt end_part(std::uint64_t id, space const& in, bool has_failed);
    receipt commit_atomic(std::uint64_t id);
    /// Any thread may call these two. They do nothing if the atomic has ended. undo_atomic(0) ends that of any task.
    void undo_atomic(std::uint64_t id);
    void interrupt_atomic(std::uint64_t id);
    /// Other tasks of its thread get errors, and do not undo the open atomic.
    void refuse_other_tasks();

private:
    struct open_atomic {
        std::uint64_t id;
        std::thread::id thread;
        std::unique_ptr<dynamic_objects::atomic> scope;
        bool refuses_other_tasks = false;
    };

    locked_loop loop_;
    std::atomic<bool> is_forked_ = false, has_ended_ = false, has_atomic_ = false;
    // These need the lock.
    std::optional<open_atomic> atomic_;
    std::mutex dropped_mutex_; // for the next two: what dispose() could not destroy at once
    std::vector<std::pair<void*, void (*)(void*)>> dropped_;
    bool is_freeing_posted_ = false;
    std::uint64_t last_atomic_ = 0, changes_ = 0, accesses_ = 0;
    bool has_undone_elsewhere_ = false; // an atomic was undone by another thread than its own
    std::set<std::uint64_t> interrupted_;
    std::function<bool()> halts_program_;
    bool halts_all_ = false;
    int depth_ = 0; // of the accesses of the thread that has the lock
    std::vector<std::shared_ptr<sibling_rings>> followed_;

    engine();
    void lock();
    void wait_for_atomic();
    void check_task();
    // These two need the lock.
    bool is_open(std::uint64_t id) const;
    void end_atomic();
    void free_dropped(bool was_posted);
};

/// A C++ object that Python holds. Copies share it. It keeps its node from being destroyed, unless it is a constant
/// snapshot, which needs neither the node nor the lock.
template <class T> class held {
public:
    held(engine& e, std::shared_ptr<void> node, T value) : box_(boxed(e, std::move(node), std::move(value))) {}

    engine& its_engine() const { return box_->of; }
    /// The node itself has none above it.
    std::shared_ptr<void> node() const { return box_->node ? box_->node : box_; }
    /// Another object of the same node.
    template <class U> held<U> with(U other) const {
        auto above = held<U>::needs_no_lock(other) ? nullptr : node();
        return {box_->of, std::move(above), std::move(other)};
    }

    /// These two call f with the object. f must not use Python. It may set `is_declined` if it has done nothing.
    template <class F> auto read(F f) const {
        if (needs_no_lock(box_->value)) return f(box_->value);
        engine::access const locked(box_->of);
        return f(box_->value);
    }
    /// A change that only removes may not begin an object, so it sets `Adds` to false.
    template <bool Adds = true, class F> auto change(F f, bool const& is_declined = false) const {
        if (engine::transaction_mark) [[unlikely]]
            engine::mark_transaction([this] { return is_in_transaction(); });
        marks_at_end marking{*this, is_declined};
        engine::change const locked(box_->of, marking.is_refused);
        if constexpr (std::same_as<T, dynamic_field>) {
            auto const moment = box_->value.hold_time();
            box_->value.require_not_gone();
            if (Adds) box_->value.require_first_values();
            return f(box_->value);
        } else {
            return f(box_->value);
        }
    }
    /// Empty for `main`, and for what belongs to no ordinary space.
    std::string_view space_name() const {
        if constexpr (std::same_as<T, dynamic_field>) return box_->value.space_name();
        if constexpr (std::same_as<T, dynamic_objects>) return box_->value.space().name();
        return {};
    }
    /// For the engine's thread, for code under an access, and for what never changes.
    T& get() const { return box_->value; }

    static bool needs_no_lock(T const& value) {
        if constexpr (std::same_as<T, dynamic_field>) return value.is_frozen() && is_constant(object_in(value));
        return false;
    }

private:
    struct box {
        engine& of;
        std::shared_ptr<void> node; // it outlives the value
        T value;

        box(engine& e, std::shared_ptr<void> above, T&& own) : of(e), node(std::move(above)), value(std::move(own)) {}
    };
    std::shared_ptr<box> box_;
    struct marks_at_end {
        held const& changed;
        bool const& is_declined;
        bool is_refused = false;
        ~marks_at_end() noexcept(false) {
            if (!is_refused && !is_declined && marks::variable) marks::note_change(changed.space_name());
        }
    };

    static std::shared_ptr<box> boxed(engine& e, std::shared_ptr<void>&& node, T&& value) {
        if constexpr (std::same_as<T, dynamic_field>)
            if (needs_no_lock(value)) return std::make_shared<box>(e, nullptr, std::move(value));
        return {new box{e, std::move(node), std::move(value)}, [](box* last) { last->of.dispose(last, destroy); }};
    }
    bool is_in_transaction() const {
        if constexpr (requires(T const& value) { value.is_in_transaction(); })
            return read([](T const& value) { return value.is_in_transaction(); });
        return false;
    }
    static void destroy(void* last) { delete static_cast<box*>(last); }
};

} // namespace dunlin::python
