// Wrapper `stopped` for a program of the manual that runs until SIGTERM. A thread sends that signal as soon as the
// program has installed its handler.
#include <csignal>
#include <thread>
#include <unistd.h>

static void stop_when_waited_for() {
    struct sigaction now = {};
    while (now.sa_handler == SIG_DFL) {
        std::this_thread::yield();
        ::sigaction(SIGTERM, nullptr, &now);
    }
    ::kill(::getpid(), SIGTERM);
}
static bool const stopped_later = (std::thread(stop_when_waited_for).detach(), true);

//@fragment
