// Many watches on one object. Measures the cost of one change for its writer, and the time to notify all watches.
#include "bench_node.hpp"

using namespace bench;

namespace {
void fails_all(std::exception_ptr e) {
    if (e) std::rethrow_exception(e);
}

/// The watches of a type that nobody reads. Each iteration changes one of 1,000 objects.
void change_with_idle_type_watches(benchmark::State& state) {
    asio::io_context io{1};
    dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
    run(io, [&]() -> asio::awaitable<void> {
        co_await node.start();
        std::vector<dunlin::watch<player>> watches;
        for (auto n = state.range(0); n; --n) watches.push_back(node.watch<player>());
        std::size_t changes = 0;
        for (auto _ : state) {
            node.local<player>("p" + std::to_string(changes++ % 1000))->score += 1;
            node.seal();
        }
        co_await node.stop();
    });
}
BENCHMARK(change_with_idle_type_watches)->Arg(1)->Arg(10'000)->Arg(100'000)->Unit(benchmark::kMicrosecond);

void change_with_watches(benchmark::State& state) {
    auto const count = std::size_t(state.range(0));
    asio::io_context io{1};
    dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
    samples change, told;
    run(io, [&]() -> asio::awaitable<void> {
        co_await node.start();
        dunlin::ref<player> p = node.local<player>("watched");
        std::size_t heard = 0;
        bell all(io.get_executor());
        auto follow = [&]() -> asio::awaitable<void> {
            auto changes = p.watch();
            for (;;) {
                auto one = co_await changes.next();
                if (!one) break;
                if (++heard == count) all.ring();
            }
        };
        for (std::size_t k = 0; k < count; ++k) asio::co_spawn(io, follow(), fails_all);
        while (heard < count) co_await all.rung(); // each watch first reports the present state
        for (auto _ : state) {
            heard = 0;
            auto begun = steady::now();
            p->score += 1;
            node.seal();
            auto us = us_since(begun);
            change.add(us), state.SetIterationTime(us / 1e6);
            while (heard < count) co_await all.rung();
            told.add(us_since(begun));
        }
        co_await node.stop();
    });
    change.tell(state);
    state.counters["all_told_ms"] = told.at(0.5) / 1000;
}
BENCHMARK(change_with_watches)
    ->Arg(1'000)
    ->Arg(10'000)
    ->Iterations(200)
    ->UseManualTime()
    ->Unit(benchmark::kMicrosecond);
} // namespace
