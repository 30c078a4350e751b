// Many WebSocket clients watch one object that changes ten times a second. Measures the time from a change until the
// last client has it. The clients are plain sockets in a thread of their own.
#include "bench_node.hpp"
#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <sys/resource.h>
#include <thread>

namespace gateway_bench {
using namespace bench;
using asio::ip::tcp;

class watching_client {
    tcp::socket socket_;
    std::string received_;

    void read_until(std::string_view end) {
        received_.erase(0, asio::read_until(socket_, asio::dynamic_buffer(received_), end));
    }

public:
    watching_client(asio::io_context& io, tcp::endpoint const& gateway) : socket_(io) {
        std::string const upgrade = "GET /v1 HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\n"
                                    "Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                                    "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";
        std::string const watch = R"({"watch":"/v1/main/player/watched"})";
        socket_.connect(gateway);
        asio::write(socket_, asio::buffer(upgrade));
        read_until("\r\n\r\n");
        std::string const frame{'\x81', char(0x80 | watch.size()), 0, 0, 0, 0}; // a text, with a mask of zeros
        asio::write(socket_, asio::buffer(frame + watch));
        read_state();
    }
    void read_state() { read_until("}}}"); }
};

bool may_open(rlim_t files) {
    rlimit limit{};
    getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_cur = std::max(limit.rlim_cur, files);
    return setrlimit(RLIMIT_NOFILE, &limit) == 0;
}

void websockets_watch_one_object(benchmark::State& state) {
    if (!may_open(rlim_t(2 * state.range(0) + 500))) return state.SkipWithError("the limit of open files is too low");
    asio::io_context io{1}, of_clients{1};
    dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
    dunlin::gateway web{node, dunlin::gateway_options().listen("127.0.0.1:0").anonymous()};
    dunlin::ref<player> watched;
    run(io, [&]() -> asio::awaitable<void> { watched = co_await node.open<player>("watched"); });
    for (int n = 0; n < 100; ++n) watched->bag["thing " + std::to_string(n)] += 1; // about 1.3 KB of JSON
    web.start();
    auto const address = web.address();
    tcp::endpoint const where(asio::ip::address_v4::loopback(),
                              std::uint16_t(std::stoi(address.substr(address.rfind(':') + 1))));
    io.restart();
    std::thread server([&] { io.run(); });
    std::vector<watching_client> clients;
    for (auto n = state.range(0); n; --n) clients.emplace_back(of_clients, where);
    samples told;
    for (auto _ : state) {
        auto const begun = steady::now();
        asio::post(io, [&] { watched->score += 1; });
        for (auto& one : clients) one.read_state();
        auto const us = us_since(begun);
        told.add(us);
        state.SetIterationTime(us / 1e6);
        std::this_thread::sleep_until(begun + std::chrono::milliseconds(100));
    }
    told.tell(state);
    clients.clear();
    io.stop();
    server.join();
    run(io, [&]() -> asio::awaitable<void> {
        co_await web.stop();
        co_await node.stop();
    });
}
BENCHMARK(websockets_watch_one_object)
    ->Arg(400)
    ->Arg(4000)
    ->Iterations(50)
    ->UseManualTime()
    ->Unit(benchmark::kMillisecond);
} // namespace gateway_bench
