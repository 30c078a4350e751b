// A new node receives the state of a whole space. Measures how long this takes, and how long the space is blocked.
//
// The sender (`giver`) has its own thread and no file. Its log is too short for any peer to catch up from. The receiver
// starts with an empty file.
//
// `stall_ms` is the longest time in which nothing else could run on the receiver's executor.
// `open_ms` is the longest wait for an object to open. Opens wait while the state is joined.
// In `newcomer_after_changes`, the giver has a file, and a log of range(0) changes to 100 objects of 300 bytes.
// `first_open_of_a_newcomer` measures the time until the new node can open an object of the giver.
// `cpu_s` is the CPU time of all threads, including the giver's.
#include "bench_node.hpp"
#include <dunlin/lib/space/space_body.hpp>
#include <future>
#include <thread>

using namespace bench;

namespace {

using filling = std::function<asio::awaitable<void>(dunlin::node&, std::vector<dunlin::ref<player>>&)>;

class giver {
    asio::io_context io_{1};
    std::promise<std::string> address_;
    std::thread thread_;

public:
    giver(dunlin::options mine, filling fill) {
        thread_ = std::thread([this, mine, fill] {
            run(io_, [&]() -> asio::awaitable<void> {
                dunlin::node node{io_.get_executor(), mine};
                co_await node.start();
                std::vector<dunlin::ref<player>> all;
                co_await fill(node, all);
                address_.set_value(node.address());
                asio::steady_timer never(io_, steady::time_point::max());
                co_await never.async_wait(asio::use_awaitable);
            });
        });
    }
    ~giver() {
        io_.stop();
        thread_.join();
    }
    std::string address() { return address_.get_future().get(); }
};

/// Options of a giver without a file. Its log is too short for any peer to catch up from.
dunlin::options many_objects(std::string const& key) {
    auto o = dunlin::options().data(":memory:");
    o.listen("127.0.0.1:0").key_file(key).log_budget(256 << 10).memory(std::size_t(4) << 30);
    return o;
}
filling with_objects(std::uint64_t count) {
    return [count](dunlin::node& node, std::vector<dunlin::ref<player>>& all) -> asio::awaitable<void> {
        for (std::uint64_t k = 0; k < count; ++k) {
            all.push_back(node.local<player>("p" + std::to_string(k)));
            all.back()->name = std::string(160, 'w'), all.back()->score += 1;
            if (k % 100 == 99) node.seal();
        }
        node.seal();
        co_return;
    };
}
filling with_changes(std::uint64_t count) {
    return [count](dunlin::node& node, std::vector<dunlin::ref<player>>& all) -> asio::awaitable<void> {
        for (int k = 0; k < 100; ++k) {
            auto key = "p" + std::to_string(k);
            dunlin::ref<player> p = co_await node.open<player>(key);
            all.push_back(p);
        }
        for (std::uint64_t k = 0; k < count; ++k) {
            auto& p = all[k % all.size()];
            p->name = std::string(160, char('a' + k % 26)), p->score += 1;
            auto made = node.seal();
            if (k % 1000 == 999) co_await made.saved();
        }
    };
}

double cpu_s() {
    timespec t;
    ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return double(t.tv_sec) + double(t.tv_nsec) * 1e-9;
}

/// Opens a new object every millisecond, and keeps the longest wait in `waited`.
asio::awaitable<void> open_until_done(asio::io_context& io, dunlin::node& node, bool const& done, double& waited) {
    for (int k = 0; !done; ++k) {
        auto asked = steady::now();
        dunlin::ref<player> p = co_await node.open<player>("new" + std::to_string(k));
        waited = std::max(waited, us_since(asked));
        asio::steady_timer timer(io, std::chrono::milliseconds(1));
        co_await timer.async_wait(asio::use_awaitable);
    }
}

void state_of_a_space(benchmark::State& state) {
    auto count = std::uint64_t(state.range(0));
    folder f;
    auto key = make_key(f);
    giver from(many_objects(key), with_objects(count));
    auto address = from.address();
    for (auto _ : state) {
        asio::io_context io{1};
        double stall = 0, waited = 0, began = 0;
        std::size_t staged = 0;
        run(io, [&]() -> asio::awaitable<void> {
            auto mine = dunlin::options().data(":memory:");
            mine.data(f.file("b.db"))
                .memory(64 << 20)
                .join(address)
                .key_file(key)
                .sync_deadline(std::chrono::milliseconds(0));
            dunlin::node node{io.get_executor(), mine};
            auto begun = steady::now();
            co_await node.start();
            auto body = node.space("main").body();
            bool done = false;
            asio::co_spawn(io, open_until_done(io, node, done, waited), [](std::exception_ptr e) {
                if (e) std::rethrow_exception(e);
            });
            while (!body->synced()) {
                auto due = steady::now() + std::chrono::milliseconds(1);
                asio::steady_timer timer(io, due);
                co_await timer.async_wait(asio::use_awaitable);
                stall = std::max(stall, us_since(due));
                staged += !body->intake().is_idle();
            }
            began = us_since(begun);
            done = true;
            asio::steady_timer timer(io, std::chrono::milliseconds(20));
            co_await timer.async_wait(asio::use_awaitable);
            auto there = co_await node.open<player>("p" + std::to_string(count - 1));
            if (!there.exists() || !staged) state.SkipWithError("no state was taken");
        });
        state.counters["total_s"] = began / 1e6, state.counters["stall_ms"] = stall / 1e3;
        state.counters["open_ms"] = waited / 1e3;
    }
}
BENCHMARK(state_of_a_space)->Arg(10'000)->Arg(100'000)->Iterations(1)->UseRealTime()->Unit(benchmark::kSecond);

/// Starts a new node, and measures the time until its object `wanted` has this score.
void newcomer(benchmark::State& state, folder const& f, std::string const& key, std::string const& address,
              std::string const& wanted, std::int64_t score) {
    for (auto _ : state) {
        asio::io_context io{1};
        run(io, [&]() -> asio::awaitable<void> {
            auto mine = dunlin::options().data(":memory:");
            mine.data(f.file("b.db")).join(address).key_file(key);
            dunlin::node node{io.get_executor(), mine};
            auto used = cpu_s();
            auto begun = steady::now();
            co_await node.start();
            for (bool there = false; !there;) {
                {
                    dunlin::ref<player> p = co_await node.open<player>(wanted);
                    there = p->score == score;
                }
                if (there) break;
                asio::steady_timer timer(io, std::chrono::milliseconds(5));
                co_await timer.async_wait(asio::use_awaitable);
            }
            state.counters["open_s"] = us_since(begun) / 1e6, state.counters["cpu_s"] = cpu_s() - used;
            co_await node.stop();
        });
        state.counters["file_MB"] = double(std::filesystem::file_size(f.file("b.db"))) / 1e6;
    }
}

void newcomer_after_changes(benchmark::State& state) {
    auto count = std::uint64_t(state.range(0));
    folder f;
    auto key = make_key(f);
    auto old = dunlin::options().data(":memory:");
    old.data(f.file("a.db")).listen("127.0.0.1:0").key_file(key);
    giver from(old, with_changes(count));
    newcomer(state, f, key, from.address(), "p7", std::int64_t(count / 100));
}
BENCHMARK(newcomer_after_changes)->Arg(100'000)->Arg(1'000'000)->Iterations(1)->UseRealTime()->Unit(benchmark::kSecond);

void first_open_of_a_newcomer(benchmark::State& state) {
    auto count = std::uint64_t(state.range(0));
    folder f;
    auto key = make_key(f);
    giver from(many_objects(key), with_objects(count));
    newcomer(state, f, key, from.address(), "p" + std::to_string(count / 2), 1);
}
BENCHMARK(first_open_of_a_newcomer)
    ->Arg(100'000)
    ->Arg(1'000'000)
    ->Iterations(1)
    ->UseRealTime()
    ->Unit(benchmark::kSecond);
} // namespace
