// World: runs everything that is simulated, in virtual time, and provides the executors for it.
//
// A process is one run of a node, and is killed as a whole. A lane holds the handlers of one executor, and never
// reorders them. An alarm is a function that is due at a virtual time. The world owns them in this way:
//
//   world ── process "n1" ── lane ── FIFO of handlers
//     │         └─────────── lane ── FIFO of handlers
//     ├── process "n2" ── ...
//     └── alarms, ordered by (deadline, sequence)
//
// step() runs one handler. With `shuffle` the seed picks the lane, otherwise the oldest handler runs. Time moves only
// if no handler is ready. It then jumps to the next alarm, and the alarm calls its function. So the seed decides every
// order, a simulated year costs only its events, and nothing sleeps. asio's awaitable, co_spawn, channel and
// awaitable_operators run unchanged through any_io_executor.
//
// kill(process) is a crash. It destroys the queued handlers, alarms and suspended operations of the process, and runs
// none of them. Whatever is posted to the process later is destroyed too. First kill the process, then destroy the
// objects that its coroutines use. If a process kills itself, all this happens when the running handler returns.
//
// hold(process) is a pause, as by SIGSTOP: its handlers and alarms wait for release(). To simulate a suspended machine,
// whose timers stand still, release() can delay the alarms by the length of the sleep.
//
// The world must outlive everything that runs in it. It keeps dead processes until its end, because channels and timers
// may still point to them.
// Size     A process takes about 500 bytes, and a handler 64 bytes. An alarm allocates nothing.
// Threads  The whole world runs on one thread.
// Errors   step() passes on an exception of a handler, and the world can go on. Wrong use throws std::logic_error.
//
// Folder lib/sim/: the simulator, with virtual time, and a network and a disk that fail. Read next: network.hpp,
// disk.hpp and cluster.hpp (whole nodes). check_type.hpp and play.hpp test a type without a node.
#pragma once
#include "job.hpp"
#include "random.hpp"

#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/execution.hpp>
#include <boost/asio/execution_context.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/circular_buffer.hpp>
#include <boost/intrusive/list.hpp>
#include <boost/intrusive/set.hpp>
#include <boost/system/error_code.hpp>

#include <array>
#include <exception>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

namespace dunlin::sim {

using std::chrono::nanoseconds;
class world;
class process;

/// The handlers that were posted to one executor and have not run yet.
struct lane {
    process& owner;
    std::uint32_t number;
    boost::circular_buffer<job> jobs{8};
};

/// execute() never runs a handler, it only queues it. The executor accepts all properties that asio asks for.
class executor {
    lane* lane_;

public:
    explicit executor(lane& l) noexcept : lane_(&l) {}

    boost::asio::execution_context& query(boost::asio::execution::context_t) const noexcept;
    static constexpr boost::asio::execution::blocking_t query(boost::asio::execution::blocking_t) noexcept {
        return boost::asio::execution::blocking.never;
    }
    executor require(boost::asio::execution::blocking_t::never_t) const { return *this; }
    executor require(boost::asio::execution::relationship_t::fork_t) const { return *this; }
    executor require(boost::asio::execution::relationship_t::continuation_t) const { return *this; }
    executor require(boost::asio::execution::outstanding_work_t::tracked_t) const { return *this; }
    executor require(boost::asio::execution::outstanding_work_t::untracked_t) const { return *this; }

    template <class F> void execute(F f) const { push(job(std::move(f))); }
    void push(job j) const;
    lane& at() const { return *lane_; }
    process& owner() const { return lane_->owner; }
    bool operator==(executor const&) const noexcept = default;
};

/// Calls a function at a point in virtual time. The function runs in the process `owner`, and is destroyed if that
/// process is killed. Without an owner, it runs outside all processes.
class alarm : public boost::intrusive::set_base_hook<> {
    friend class world;
    world& world_;
    process* owner_;
    std::function<void()> handler_;
    nanoseconds at_{};
    std::uint64_t sequence_ = 0;
    bool parked_ = false; // the alarm became due while its process was held (world::hold)

public:
    explicit alarm(world& w, process* owner = nullptr) : world_(w), owner_(owner) {}
    ~alarm() { cancel(); }
    alarm(alarm const&) = delete;

    /// Sets the alarm to call `handler` at time `at`, and cancels any earlier setting. If `at` has passed, the alarm is
    /// due at the present time, after all alarms that are already due.
    void set(nanoseconds at, std::function<void()> handler);
    void cancel();
    bool is_set() const { return is_linked(); }
    nanoseconds at() const { return at_; }

    bool operator<(alarm const& o) const { return at_ != o.at_ ? at_ < o.at_ : sequence_ < o.sequence_; }
};

/// Lets a coroutine wait until something in the simulation resumes it. Only one coroutine may wait at a time.
/// Cancelling ends the wait with operation_aborted.
class pause : public boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
    friend class world;
    using token = boost::asio::use_awaitable_t<any_io_executor>;
    using signature = void(boost::system::error_code);
    using handler = boost::asio::async_result<token, signature>::handler_type;
    std::optional<handler> handler_;

    void start(handler h);

public:
    pause() = default;
    ~pause() { resume(boost::asio::error::operation_aborted); }
    pause(pause const&) = delete;

    /// Waits for resume(). If resume() is given an error, this throws it. The pause must live until then.
    awaitable<void> wait();
    bool waiting() const { return handler_.has_value(); }
    /// Posts the waiting coroutine to its executor. Does nothing if none waits.
    void resume(boost::system::error_code error = {});
};

/// One run of a node: its executors, and everything that waits on them.
class process : public boost::asio::execution_context {
    friend class world;
    friend class executor;
    friend class alarm;
    friend class pause;
    using pauses = boost::intrusive::list<pause, boost::intrusive::constant_time_size<false>>;

    world& world_;
    std::string name_;
    std::uint32_t number_;
    bool alive_ = true;
    bool held_ = false;
    bool burying_ = false;
    std::vector<std::unique_ptr<lane>> lanes_;
    pauses pauses_;
    std::vector<job> graves_;
    std::vector<lane*> held_tickets_;
    boost::intrusive::set<alarm, boost::intrusive::constant_time_size<false>> held_alarms_;

    void bury(job j);
    void drain();

public:
    process(world& w, std::string name, std::uint32_t number);
    ~process();

    std::string const& name() const { return name_; }
    bool alive() const { return alive_; }
    bool held() const { return held_; }
    world& in() const { return world_; }
    /// The first executor of the process. It is always the same.
    executor get_executor() const { return executor(*lanes_.front()); }
    /// Makes another executor of the same process.
    executor make_executor();
    /// Starts a coroutine. It runs until it ends or the process is killed. world::step() throws what it throws.
    void spawn(awaitable<void> work);
};

class world {
    friend class alarm;
    friend class process;
    friend class executor;
    friend class pause;
    using alarms = boost::intrusive::set<alarm, boost::intrusive::constant_time_size<false>>;

    struct note_record {
        nanoseconds at;
        std::array<char, 16> who;
        char const* what;
        std::uint64_t a, b;
    };

    std::uint64_t seed_;
    generator order_;
    bool shuffle_ = true;
    nanoseconds now_{};
    std::uint64_t sequence_ = 0, steps_ = 0, fingerprint_ = 0, instant_steps_ = 0;
    process* running_ = nullptr;
    bool stepping_ = false;
    alarms alarms_;
    boost::circular_buffer<lane*> tickets_{64};
    boost::circular_buffer<note_record> notes_;
    std::vector<std::unique_ptr<process>> processes_;

    void ready(lane& l);
    template <class F> void run_as(process* p, F&& f);
    bool run_ready();
    void move_to(nanoseconds at) {
        now_ = at;
        instant_steps_ = 0;
    }
    void stir(std::uint64_t n) { fingerprint_ = scramble(fingerprint_ ^ n) + 0x9E3779B97F4A7C15u; }

public:
    /// More steps than this at one instant mean that a loop never waits: step() throws std::logic_error with a trace.
    static constexpr std::uint64_t steps_at_one_instant_max = 2'000'000;

    explicit world(std::uint64_t seed, std::size_t notes_max = 256);
    ~world();
    world(world const&) = delete;

    std::uint64_t seed() const { return seed_; }
    /// The seed in the environment variable DUNLIN_SEED, or `fallback`.
    static std::uint64_t seed_from_env(std::uint64_t fallback);
    /// A random generator that depends on the seed, the label and the number.
    generator chance(std::string_view label, std::uint64_t n = 0) const { return generator(seed_, label, n); }
    void shuffle(bool on) { shuffle_ = on; }

    process& make_process(std::string name);
    void kill(process& p);
    void hold(process& p);
    /// Ends hold(). Delays all alarms of the process by `late`.
    void release(process& p, nanoseconds late = {});

    nanoseconds now() const { return now_; }
    std::uint64_t steps() const { return steps_; }

    /// Runs one handler. If none is ready, moves the clock to the next alarm and runs it. Returns false if there is no
    /// handler and no alarm.
    bool step();
    /// Runs everything that is ready now. Time stands still. Returns the number of steps, as do advance() and
    /// run_for().
    std::uint64_t run_until_idle();
    /// Moves time forward by exactly `duration`, and runs everything that becomes due.
    std::uint64_t advance(nanoseconds duration);
    /// Like advance(), but if nothing is left to run, time stays at the last event.
    std::uint64_t run_for(nanoseconds duration);
    /// Calls step() until `yes` returns true. Returns false if `limit` passes first, or if nothing is left to run.
    template <class F> bool run_until(F&& yes, nanoseconds limit);
    /// Runs a coroutine until it ends, and returns its result. Throws std::logic_error if it does not end in time.
    template <class T> T run(executor where, awaitable<T> work, nanoseconds limit = std::chrono::hours(1));

    /// Lets a coroutine wait for `duration`. It continues on its own executor.
    awaitable<void> sleep(nanoseconds duration);

    /// Records an event for trace(). Only the last few events are kept. `what` must be a string literal.
    void note(std::string_view who, char const* what, std::uint64_t a = 0, std::uint64_t b = 0);
    /// One line for each remembered event, oldest first: "1.250000000 n1 killed 3 0".
    std::string trace() const;
    /// A hash of everything that has run and was noted. Equal seeds give equal fingerprints.
    std::uint64_t fingerprint() const { return fingerprint_; }
};

/// The process that an executor belongs to, also if the executor is wrapped, for example in a strand. Throws
/// std::logic_error if it belongs to no world.
process& process_of(any_io_executor const& executor);

template <class F> bool world::run_until(F&& yes, nanoseconds limit) {
    nanoseconds const end = now_ + limit;
    while (!yes()) {
        if (tickets_.empty()) {
            if (alarms_.empty()) return false;
            if (alarms_.begin()->at_ > end) {
                move_to(end);
                return false;
            }
        }
        step();
    }
    return true;
}

template <class T> T world::run(executor where, awaitable<T> work, nanoseconds limit) {
    using slot = std::conditional_t<std::is_void_v<T>, char, std::optional<T>>;
    struct outcome {
        bool done = false;
        std::exception_ptr failure;
        [[no_unique_address]] slot value{};
    };
    auto out = std::make_shared<outcome>();
    if constexpr (std::is_void_v<T>)
        boost::asio::co_spawn(where, std::move(work), [out](std::exception_ptr e) {
            out->failure = e;
            out->done = true;
        });
    else
        boost::asio::co_spawn(where, std::move(work), [out](std::exception_ptr e, T value) {
            out->failure = e;
            out->done = true;
            if (!e) out->value.emplace(std::move(value));
        });
    if (!run_until([&] { return out->done; }, limit)) throw std::logic_error("a coroutine does not end\n" + trace());
    if (out->failure) std::rethrow_exception(out->failure);
    if constexpr (!std::is_void_v<T>) return std::move(*out->value);
}

} // namespace dunlin::sim
