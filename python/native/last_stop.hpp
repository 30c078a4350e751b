// Last stop: stops the nodes when the process ends without asking Python.
//
// That happens at a SIGTERM that nobody handles, with which multiprocessing ends its workers. It also happens when a
// host calls exit() and skips Python's atexit, as uWSGI may. python/dunlin/_hosts.py has the ends that Python sees.
//
// A SIGTERM that the program handles is only noted, and passed on to its handler (python/dunlin/_shutdown.py).
#pragma once
#include "mailbox.hpp"

namespace dunlin::python {

/// Called once, when the module is loaded.
void prepare_last_stop();

/// Binds the functions by which Python learns of SIGTERM.
void bind_sigterm(nb::module_& m);

/// These need the engine's lock.
void allow_for_jobs(std::chrono::milliseconds stop_grace);
void stop_at_the_end(held<node> const& started);
void forget_at_the_end(held<node> const& stopped);

} // namespace dunlin::python
