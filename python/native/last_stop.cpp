#include "last_stop.hpp"
#include <boost/asio/bind_executor.hpp>
#include <csignal>
#include <dunlin/net/explain.hpp>
#include <fcntl.h>
#include <future>
#include <map>
#include <pthread.h>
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
/// A forked child makes its own.
struct started_nodes {
    engine& of;
    std::map<node const*, held<node>> all{}; // needs the engine's lock
    std::atomic<bool> has_any = false;
    std::array<int, 2> sigterm_pipe{-1, -1};
};
std::atomic<started_nodes*> of_this_process = nullptr;
std::atomic<std::chrono::seconds> longest_grace{std::chrono::seconds(1)};

void report_unsaved(std::string const& why) {
    log_to_standard_error(severity::error, "the node could not save everything: " + why, {});
}

/// Python's threads stand still from here on. With errors, they would report failures that the program never had.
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
            one.second.get().stop(boost::asio::bind_executor(nodes.of.executor(), done));
        }
    });
    auto const limit = 2 * longest_grace.load() + std::chrono::seconds(27); // the handover may take 20 s
    if (stopped.wait_for(limit) == std::future_status::timeout)
        report_unsaved("it has not stopped within " + std::to_string(limit.count()) + " s");
}

void die_of_sigterm() {
    std::signal(SIGTERM, SIG_DFL);
    ::kill(::getpid(), SIGTERM);
}

void on_sigterm(int) {
    auto* const nodes = of_this_process.load();
    if (!nodes || !nodes->has_any || ::write(nodes->sigterm_pipe[1], "!", 1) != 1) die_of_sigterm();
}

/// A handler in Python would not run while the main thread is in a long call, and other libraries would see it.
void catch_unhandled_sigterm(started_nodes& nodes) {
    struct sigaction action {};
    ::sigaction(SIGTERM, nullptr, &action);
    if (action.sa_handler != SIG_DFL && action.sa_handler != on_sigterm) return;
    if (::getpid() == 1) return; // the signal does not end the first process of a container
    if (nodes.sigterm_pipe[0] < 0) {
        if (::pipe(nodes.sigterm_pipe.data()) != 0)
            throw boost::system::system_error(errno, boost::system::generic_category());
        for (int const end : nodes.sigterm_pipe) ::fcntl(end, F_SETFD, FD_CLOEXEC);
        thread_without_signals([&nodes] {
            char sign = 0;
            if (::read(nodes.sigterm_pipe[0], &sign, 1) != 1) return;
            stop_and_wait(nodes);
            die_of_sigterm();
        }).detach();
    }
    action.sa_handler = on_sigterm;
    action.sa_flags = SA_RESTART;
    ::sigaction(SIGTERM, &action, nullptr);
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

void allow_for_jobs(std::chrono::milliseconds stop_grace) {
    longest_grace = std::max(longest_grace.load(), std::chrono::ceil<std::chrono::seconds>(stop_grace));
}

void stop_at_the_end(held<node> const& started) {
    if (!of_this_process) of_this_process = new started_nodes{started.its_engine()};
    auto& nodes = *of_this_process.load();
    catch_unhandled_sigterm(nodes);
    nodes.all.emplace(&started.get(), started);
    nodes.has_any = true;
}

void forget_at_the_end(held<node> const& stopped) {
    auto* const nodes = of_this_process.load();
    if (nodes && nodes->all.erase(&stopped.get())) nodes->has_any = !nodes->all.empty();
}

} // namespace dunlin::python
