// Measures the start time and the file size of a node after many restarts, with one change in each run.
#include "bench_node.hpp"

using namespace bench;

namespace {

/// Starts the node, changes one object, and stops the node. Returns the time of the start alone, in microseconds.
double one_run(dunlin::options const& o) {
    asio::io_context io;
    dunlin::node node{io.get_executor(), o};
    double start_us = 0;
    run(io, [&]() -> asio::awaitable<void> {
        auto begun = steady::now();
        co_await node.start();
        start_us = us_since(begun);
        dunlin::ref<player> p = co_await node.open<player>("p");
        p->score += 1;
        co_await node.stop();
    });
    return start_us;
}

/// Starts a node range(0) times, and measures the last hundred starts.
void restarts_of_a_node(benchmark::State& state) {
    folder f;
    auto with = dunlin::options().data(f.file("a.db"));
    for (std::int64_t k = 100; k < state.range(0); ++k) one_run(with);
    samples us;
    for (auto _ : state) us.add(one_run(with));
    us.tell(state);
    state.counters["file_KB"] = double(std::filesystem::file_size(f.file("a.db"))) / 1e3;
}
BENCHMARK(restarts_of_a_node)
    ->Arg(100)
    ->Arg(1'000)
    ->Arg(10'000)
    ->Iterations(100)
    ->UseRealTime()
    ->Unit(benchmark::kMicrosecond);

} // namespace
