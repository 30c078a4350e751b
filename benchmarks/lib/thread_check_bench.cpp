// Measures the check that detects two threads using a node at once. Each call into a node runs this check once. Of the
// changes to fields, only the first in each turn runs it.
#include "bench_node.hpp"
#include <dunlin/lib/call/thread_check.hpp>

using namespace bench;

namespace {
constexpr int batch = 1000;

void each(benchmark::State& state) {
    state.counters["each"] = benchmark::Counter(double(state.iterations()) * batch,
                                                benchmark::Counter::kIsRate | benchmark::Counter::kInvert);
}

void thread_check_entered(benchmark::State& state) {
    dunlin::thread_check check;
    for (auto _ : state)
        for (int k = 0; k < batch; ++k) {
            dunlin::thread_check::scope inside(check);
            benchmark::ClobberMemory();
        }
    each(state);
}
BENCHMARK(thread_check_entered);

void thread_check_inside_already(benchmark::State& state) {
    dunlin::thread_check check;
    dunlin::thread_check::scope first(check);
    for (auto _ : state)
        for (int k = 0; k < batch; ++k) {
            dunlin::thread_check::scope inside(check);
            benchmark::ClobberMemory();
        }
    each(state);
}
BENCHMARK(thread_check_inside_already);

/// Measures `counter += 1` on a node, with a thousand changes per turn or with one turn per change.
void thread_check_in_a_change(benchmark::State& state) {
    bool own_turn = state.range(0);
    asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
    dunlin::ref<player> p = node.local<player>("alice");
    for (auto _ : state) {
        for (int k = 0; k < batch; ++k) {
            p->score += 1;
            benchmark::ClobberMemory();
            if (own_turn) node.seal();
        }
        if (!own_turn) node.seal();
    }
    each(state);
}
BENCHMARK(thread_check_in_a_change)->ArgName("own_turn")->Arg(false)->Arg(true);
} // namespace
