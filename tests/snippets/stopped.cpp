// Wrapper `stopped` for a program of the manual that waits for SIGTERM. The signal is pending from its start.
#include <csignal>
#include <unistd.h>

static bool const is_stopped = [] {
    sigset_t term;
    sigemptyset(&term);
    sigaddset(&term, SIGTERM);
    return ::pthread_sigmask(SIG_BLOCK, &term, nullptr) == 0 && ::kill(::getpid(), SIGTERM) == 0;
}();

//@fragment
