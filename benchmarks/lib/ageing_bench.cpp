// Measures how much data remains after long use: after many keys were erased, and after many restarts of a cluster.
#include "bench_node.hpp"
#include <dunlin/lib/sim/cluster.hpp>
#include <dunlin/lib/space/space_body.hpp>

using namespace bench;

namespace {

/// Adds range(0) keys to a map of counters, 100 per turn. Erases the oldest keys, so that the map keeps 1,000.
void keys_that_came_and_went(benchmark::State& state) {
    for (auto _ : state) {
        folder f;
        asio::io_context io{1};
        dunlin::node node{io.get_executor(), dunlin::options().data(f.file("a.db"))};
        run(io, [&]() -> asio::awaitable<void> {
            dunlin::ref<player> p = co_await node.open<player>("p");
            for (std::int64_t k = 0; k < state.range(0); ++k) {
                p->bag[std::to_string(k)] += 1;
                if (k >= 1000) p->bag.erase(std::to_string(k - 1000));
                if (k % 100 != 99) continue;
                auto made = node.seal();
                co_await made.saved();
            }
            asio::steady_timer quiet(io, std::chrono::seconds(1));
            co_await quiet.async_wait(asio::use_awaitable);
            auto& main = *node.space("main").body();
            state.counters["memory_KB"] = double(main.find(*main.find_type("player"), "p")->bytes()) / 1e3;
            co_await node.stop();
        });
        state.counters["file_MB"] = double(std::filesystem::file_size(f.file("a.db"))) / 1e6;
    }
}
BENCHMARK(keys_that_came_and_went)
    ->Arg(100'000)
    ->Arg(1'000'000)
    ->Iterations(1)
    ->UseRealTime()
    ->Unit(benchmark::kSecond);

asio::awaitable<std::int64_t> add_a_point(dunlin::node& node) {
    dunlin::ref<player> p = co_await node.open<player>("p");
    p->score += 1;
    co_return p->score.value();
}

/// Five simulated nodes restart range(0) times each, and each run adds to one counter. Then a sixth node joins.
void restarts_of_a_cluster(benchmark::State& state) {
    for (auto _ : state) {
        dunlin::sim::cluster c(6, 1, {}, false);
        for (std::size_t i = 0; i < 5; ++i) c.restart(i);
        for (std::size_t k = 0; k < 5 * std::size_t(state.range(0)); ++k) {
            c.stop(k % 5);
            c.restart(k % 5);
            c.run(k % 5, add_a_point);
            c.advance(std::chrono::seconds(2));
        }
        auto& main = *c.node(4).space("main").body();
        auto& counted = *main.find(*main.find_type("player"), "p");
        main.objects().fold(counted);
        auto bytes = dunlin::encode_object(counted, main.table(), dunlin::full_names(main.table())).size();
        state.counters["counter_bytes"] = double(bytes);
        state.counters["writers"] = double(c.vector(4).size());
        auto begun = steady::now();
        auto simulated = c.time().now();
        c.restart(5);
        if (c.run(5, add_a_point) != 5 * state.range(0) + 1) state.SkipWithError("the sum is wrong");
        state.counters["open_work_ms"] = us_since(begun) / 1e3;
        state.counters["open_simulated_ms"] =
            std::chrono::duration<double, std::milli>(c.time().now() - simulated).count();
    }
}
BENCHMARK(restarts_of_a_cluster)->Arg(250)->Arg(2000)->Iterations(1)->Unit(benchmark::kSecond);

} // namespace
