// Measures how fast one coroutine creates objects. It opens one, writes to it, and opens the next.
#include "bench_node.hpp"

using namespace bench;

namespace {
struct coin {
    dunlin::counter n;
};
DUNLIN_OBJECT(coin, n)

void objects_created_in_sequence(benchmark::State& state) {
    for (auto _ : state) {
        folder f;
        asio::io_context io{1};
        dunlin::node node{io.get_executor(), dunlin::options().data(f.file("a.db"))};
        double seconds = 0;
        run(io, [&]() -> asio::awaitable<void> {
            co_await node.start();
            auto begun = steady::now();
            for (std::int64_t k = 0; k < state.range(0); ++k) {
                auto key = "coin" + std::to_string(k);
                dunlin::ref<coin> c = co_await node.open<coin>(key);
                for (bool done = false; !done;) {
                    try {
                        c->n += 1, done = true;
                    } catch (boost::system::system_error const& e) {
                        if (e.code() != dunlin::node_errc::overloaded) throw;
                    }
                    if (!done) co_await node.ready();
                }
            }
            seconds = us_since(begun) / 1e6;
            co_await node.stop();
        });
        state.SetIterationTime(seconds);
        state.counters["per_second"] = double(state.range(0)) / seconds;
    }
}
BENCHMARK(objects_created_in_sequence)
    ->Arg(10'000)
    ->Arg(100'000)
    ->Arg(1'000'000)
    ->Iterations(1)
    ->UseManualTime()
    ->Unit(benchmark::kSecond);
} // namespace
