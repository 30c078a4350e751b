// The node of the crash test. It runs as a separate process, or inside the test to read a file.
#pragma once
#include <string>

namespace crash {

struct holding;

/// Runs the program `dunlin_crash node ...` and returns its exit status.
int run_node(int argc, char** argv);
/// Runs the program `dunlin_crash threaded FOLDER RUN` until it is killed.
int run_threads(std::string const& folder, std::string const& run);
/// Opens a node without peers on the file `data`, and returns its contents. This writes to the file. Throws on errors.
holding look_alone(std::string const& data);

} // namespace crash
