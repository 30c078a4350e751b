#include "last_stop.hpp"
#include <boost/asio/bind_executor.hpp>
#include <csignal>
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/space/space_body.hpp>
#include <dunlin/net/explain.hpp>
#include <fcntl.h>
#include <future>
#include <map>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#ifdef __ELF__
/// The static variables of this module register their destructors here, and so are never destroyed. Nodes need them
/// during exit(): uWSGI ends Python from a handler that would run after these destructors.
int keep_static_variable(void (*)(void*), void*, void*) noexcept asm("__cxa_atexit");
[[gnu::used]] int keep_static_variable(void (*)(void*), void*, void*) noexcept { return 0; }
asm(".hidden __cxa_atexit");
#endif

namespace dunlin::python {

namespace {
enum class python_stop : std::uint8_t { none, running, ended };

/// A forked child makes its own.
struct started_nodes {
    engine& of;
    std::map<node const*, held<node>> all{};   // needs the engine's lock
    std::map<node const*, mailbox> watchers{}; // likewise
    std::atomic<bool> has_any = false, had_sigterm = false;
    std::atomic<bool> is_replaced = false; // a server may start another process in place of this one
    std::atomic<python_stop> stop = python_stop::none;
    std::array<int, 2> sigterm_pipe{-1, -1};
};
std::atomic<started_nodes*> of_this_process = nullptr;
std::atomic<void (*)(int)> programs_handler = nullptr;
constexpr char unhandled = '!', handled = '?'; // what the pipe says of a SIGTERM
std::atomic<std::chrono::seconds> longest_grace{std::chrono::seconds(1)};

void report_unsaved(std::string const& why) {
    log_to_standard_error(severity::error, "the node could not save everything: " + why, {});
}

std::chrono::seconds time_for_stop() {
    return 2 * longest_grace.load() + std::chrono::seconds(27); // the handover may take 20 s
}

/// Only Python can finish jobs, and tell whether the machine ends. It may never get to that, if a thread keeps the GIL.
/// The program's own threads stand still once the jobs have ended. Otherwise they would report errors of the stop.
void stop_in_python(started_nodes& nodes) {
    using namespace std::chrono_literals;
    nodes.had_sigterm = true;
    boost::asio::post(nodes.of.executor(), [&nodes] {
        nodes.of.halt_program([&nodes, count = nodes.all.size()] {
            return nodes.all.size() < count || std::ranges::any_of(nodes.all, [](auto const& one) {
                       auto& body = *one.first->body();
                       return body.context.state.has_ended() ||
                              body.spaces.at("main")->context().state.is(run_stage::leaving);
                   });
        });
        if (nodes.watchers.empty()) return void(nodes.stop = python_stop::ended);
        nodes.watchers.begin()->second.put([] { return nb::make_tuple(-3); });
    });
    auto const began = std::chrono::steady_clock::now();
    for (auto last_node_at = began; nodes.stop != python_stop::ended;) {
        auto const now = std::chrono::steady_clock::now();
        if (nodes.has_any) last_node_at = now; // a thread that stands still may have a lock that the rest needs
        if (now - began > (nodes.stop == python_stop::none ? 2s : time_for_stop()) || now - last_node_at > 2s) return;
        std::this_thread::sleep_for(5ms);
    }
}

/// All threads of Python stand still from here on.
void stop_and_wait(started_nodes& nodes) {
    if (!nodes.has_any) return;
    auto pending = std::make_shared<std::promise<void>>();
    auto const stopped = pending->get_future(); // ready when the last handler has dropped the promise
    boost::asio::post(nodes.of.executor(), [&nodes, pending = std::move(pending)] {
        nodes.of.halt_python();
        for (auto const& one : std::exchange(nodes.all, {})) {
            auto const done = [pending, kept = one.second](boost::system::error_code failed) {
                if (failed) report_unsaved(failed.message());
            };
            if (nodes.is_replaced) one.second.get().prepare_restart();
            one.second.get().stop(boost::asio::bind_executor(nodes.of.executor(), done));
        }
    });
    auto const limit = time_for_stop();
    if (stopped.wait_for(limit) == std::future_status::timeout)
        report_unsaved("it has not stopped within " + std::to_string(limit.count()) + " s");
}

/// It returns in the first process of a container, which the signal does not end.
void die_of_sigterm() {
    std::signal(SIGTERM, SIG_DFL);
    ::kill(::getpid(), SIGTERM);
}

void on_unhandled_sigterm(int) {
    auto* const nodes = of_this_process.load();
    if (!nodes || !nodes->has_any || ::write(nodes->sigterm_pipe[1], &unhandled, 1) != 1) die_of_sigterm();
}

void on_handled_sigterm(int number) {
    int const error = errno;
    if (auto* const nodes = of_this_process.load(); nodes && !nodes->had_sigterm.exchange(true))
        std::ignore = ::write(nodes->sigterm_pipe[1], &handled, 1);
    errno = error;
    programs_handler.load()(number);
}

void wake(mailbox const& watcher) {
    watcher.put([] { return nb::make_tuple(-2); });
}

void follow_pipe(started_nodes& nodes) {
    for (char sign = 0; ::read(nodes.sigterm_pipe[0], &sign, 1) == 1;) {
        if (sign == unhandled) {
            stop_in_python(nodes);
            stop_and_wait(nodes);
            die_of_sigterm();
            if (::getpid() == 1) ::_exit(128 + SIGTERM);
            return;
        }
        boost::asio::post(nodes.of.executor(), [&nodes] {
            for (auto const& one : nodes.watchers) wake(one.second);
        });
    }
}

/// It needs the GIL.
started_nodes& own_nodes() {
    static mutex_without_gil making;
    std::lock_guard const locked(making);
    if (auto* const nodes = of_this_process.load()) return *nodes;
    std::unique_ptr<started_nodes> made(new started_nodes{engine::current()});
    if (::pipe(made->sigterm_pipe.data()) != 0)
        throw boost::system::system_error(errno, boost::system::generic_category());
    for (int const end : made->sigterm_pipe) ::fcntl(end, F_SETFD, FD_CLOEXEC);
    thread_without_signals([&nodes = *made] { follow_pipe(nodes); }).detach();
    return *(of_this_process = made.release());
}

/// A handler in Python would not run while the main thread is in a long call, and other libraries would see it.
void catch_unhandled_sigterm() {
    struct sigaction action {};
    ::sigaction(SIGTERM, nullptr, &action);
    if (action.sa_handler != SIG_DFL) return;
    action.sa_handler = on_unhandled_sigterm;
    action.sa_flags = SA_RESTART;
    ::sigaction(SIGTERM, &action, nullptr);
}

/// Puts on_handled_sigterm() in front of the program's handler. A handler that a library in C has installed over one of
/// ours is left alone, because the two might call each other for ever.
void watch_handled_sigterm(bool is_from_python) {
    struct sigaction action {};
    ::sigaction(SIGTERM, nullptr, &action);
    auto const present = action.sa_handler;
    if ((action.sa_flags & SA_SIGINFO) || present == SIG_DFL || present == SIG_IGN || present == on_handled_sigterm ||
        present == on_unhandled_sigterm)
        return;
    if (!is_from_python && programs_handler && present != programs_handler) return;
    programs_handler = present;
    action.sa_handler = on_handled_sigterm;
    ::sigaction(SIGTERM, &action, nullptr);
}

bool is_listening(int descriptor) {
    int answer = 0;
    socklen_t size = sizeof answer;
    return ::getsockopt(descriptor, SOL_SOCKET, SO_ACCEPTCONN, &answer, &size) == 0 && answer;
}

[[gnu::destructor]] void stop_at_exit() {
    auto* const nodes = of_this_process.load();
    if (!nodes) return;
    stop_and_wait(*nodes);
    of_this_process = nullptr;
    nodes->of.end();
}
} // namespace

void prepare_last_stop() {
    ::pthread_atfork(nullptr, nullptr, [] { of_this_process = nullptr; });
    Py_AtExit(stop_at_exit);
}

void bind_sigterm(nb::module_& m) {
    m.def("watch_sigterm", [](bool is_replaced) {
        own_nodes().is_replaced = is_replaced;
        watch_handled_sigterm(false);
    });
    m.def("sigterm_handler_changed", [] {
        auto const* const nodes = of_this_process.load();
        if (nodes && nodes->has_any) catch_unhandled_sigterm();
        if (nodes) watch_handled_sigterm(true);
    });
    m.def("wake_at_sigterm", [](held<node> const& n, mailbox const& box) {
        auto& nodes = own_nodes();
        n.read([&](node const& it) { nodes.watchers.insert_or_assign(&it, box); });
        if (nodes.had_sigterm) wake(box);
    });
    m.def("halt_if_dying", [] {
        if (auto* const nodes = of_this_process.load(); nodes && nodes->stop != python_stop::none)
            engine::access const halts(nodes->of);
    });
    m.def("serve_node", [] { engine::serves_node = true; });
    m.def("note_last_stop",
          [](bool has_ended) { own_nodes().stop = has_ended ? python_stop::ended : python_stop::running; });
    m.def("had_sigterm", [] { return of_this_process && of_this_process.load()->had_sigterm; });
    m.def("is_listening", is_listening);
}

void allow_for_jobs(std::chrono::milliseconds stop_grace) {
    longest_grace = std::max(longest_grace.load(), std::chrono::ceil<std::chrono::seconds>(stop_grace));
}

void stop_at_the_end(held<node> const& started) {
    auto& nodes = own_nodes();
    catch_unhandled_sigterm();
    nodes.all.emplace(&started.get(), started);
    nodes.has_any = true;
}

void forget_at_the_end(held<node> const& stopped) {
    auto* const nodes = of_this_process.load();
    if (!nodes) return;
    nodes->watchers.erase(&stopped.get());
    if (nodes->all.erase(&stopped.get())) nodes->has_any = !nodes->all.empty();
}

} // namespace dunlin::python
