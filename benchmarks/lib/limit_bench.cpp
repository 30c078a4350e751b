// Writes small objects as fast as possible, beyond the memory limit. Measures how long the executor is blocked, and how
// long no write is possible. The executor's times are CPU time of its thread, so other programs do not count.
#include "bench_node.hpp"
#include <ctime>
#include <dunlin/lib/space/space_body.hpp>
#include <fstream>
#include <malloc.h>

using namespace bench;

namespace {
void fails_all(std::exception_ptr e) {
    if (e) std::rethrow_exception(e);
}

struct coin {
    dunlin::counter n;
    dunlin::latest<std::string> owner;
};
DUNLIN_OBJECT(coin, n, owner)

double thread_ms() {
    timespec t;
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return double(t.tv_sec) * 1000 + double(t.tv_nsec) / 1e6;
}

/// Measures the longest time in which nothing else could run on the executor. The resolution is 0.2 ms.
class stalls {
    asio::steady_timer timer_;
    double last_ = thread_ms();

    void look() {
        longest_ms = std::max(longest_ms, thread_ms() - last_), last_ = thread_ms();
        timer_.expires_after(std::chrono::microseconds(200));
        timer_.async_wait([this](boost::system::error_code cancelled) {
            if (!cancelled) look();
        });
    }

public:
    double longest_ms = 0;
    explicit stalls(asio::io_context& io) : timer_(io) { look(); }
    void stop() { timer_.cancel(); }
};

void reaching_the_limit(benchmark::State& state) {
    auto const count = std::uint64_t(state.range(0)), memory = std::uint64_t(state.range(1)) << 20;
    for (auto _ : state) {
        ::malloc_trim(0);
        std::ofstream("/proc/self/clear_refs") << "5"; // resets the peak memory figure (VmHWM)
        folder f;
        asio::io_context io{1};
        dunlin::node node{io.get_executor(), dunlin::options().data(f.file("a.db")).memory(memory)};
        double longest_pause_ms = 0; // the longest time in which no coroutine made a change
        std::uint64_t refused = 0, next = 0, writers = 64, most = 0;
        steady::time_point written = steady::now();
        auto write = [&]() -> asio::awaitable<void> {
            while (next < count) {
                auto key = "coin" + std::to_string(next++);
                dunlin::ref<coin> c = co_await node.open<coin>(key);
                for (bool done = false; !done;) {
                    try {
                        c->n += 1, c->owner = key, done = true;
                    } catch (boost::system::system_error const& e) {
                        if (e.code() != dunlin::node_errc::overloaded) throw;
                        ++refused;
                    }
                    if (!done) co_await node.ready();
                }
                longest_pause_ms = std::max(longest_pause_ms, us_since(written) / 1000);
                written = steady::now();
                most = std::max<std::uint64_t>(most, node.space("main").body()->objects().cache().bytes());
            }
            --writers;
        };
        auto begun = steady::now();
        run(io, [&]() -> asio::awaitable<void> {
            co_await node.start();
            stalls executor(io);
            written = steady::now();
            for (int k = 0; k < 64; ++k) asio::co_spawn(io, write, fails_all);
            asio::steady_timer pause(io);
            while (writers) {
                pause.expires_after(std::chrono::milliseconds(5));
                co_await pause.async_wait(asio::use_awaitable);
            }
            state.counters["blocked_ms"] = executor.longest_ms, executor.stop();
            state.counters["written_s"] = us_since(begun) / 1e6;
            co_await node.stop();
        });
        state.counters["pause_ms"] = longest_pause_ms, state.counters["refused"] = double(refused);
        state.counters["process_MiB"] = mib_of("VmHWM");
        state.counters["most_MiB"] = double(most) / (1 << 20);
    }
}
BENCHMARK(reaching_the_limit)
    ->Args({100'000, 26})
    ->Args({1'000'000, 256})
    ->Iterations(1)
    ->UseRealTime()
    ->Unit(benchmark::kSecond);
} // namespace
