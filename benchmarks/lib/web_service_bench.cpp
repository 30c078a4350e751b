// Measures a request of examples/web_service.hpp without HTTP. The service extends the session and counts the request.
// The time is measured while a second node is linked, and after that node has stopped.
#include "../../examples/web_service.hpp"
#include "bench_node.hpp"

using namespace bench;

namespace {
asio::awaitable<double> time_one(dunlin::node& node, dunlin::gateway_request const& q) {
    auto begun = steady::now();
    dunlin::gateway_page a;
    co_await web_service::greet(node, q, a);
    if (a.status == 401) throw std::runtime_error("the session is not known");
    co_return us_since(begun);
}

void web_service_request(benchmark::State& state) {
    // The requests are spread over many users, so that each user stays below the rate limit.
    constexpr int users = 1000;
    folder f;
    asio::io_context io{1};
    auto key = make_key(f);
    dunlin::node one{io.get_executor(), dunlin::options().data(f.file("a.db")).listen("127.0.0.1:0").key_file(key)};
    samples us;
    run(io, [&]() -> asio::awaitable<void> {
        co_await one.start();
        dunlin::node other{io.get_executor(), dunlin::options().data(f.file("b.db")).join(one.address()).key_file(key)};
        co_await other.start();
        std::vector<dunlin::gateway_request> requests;
        for (int n = 0; n < users; ++n) {
            dunlin::gateway_request q;
            q.method = "POST";
            q.body = "user " + std::to_string(n);
            dunlin::gateway_page a;
            co_await web_service::sign_in(one, q, a);
            q.headers["Cookie"] = a.headers.at(0).second;
            requests.push_back(std::move(q));
        }
        if (!state.range(0)) co_await other.stop();
        for (auto _ : state)
            for (auto& q : requests) {
                auto time = co_await time_one(one, q);
                us.add(time);
            }
        if (state.range(0)) co_await other.stop();
        co_await one.stop();
    });
    state.SetItemsProcessed(std::int64_t(us.size()));
    us.tell(state);
}
BENCHMARK(web_service_request)
    ->ArgName("linked")
    ->Arg(1)
    ->Arg(0)
    ->Iterations(50)
    ->UseRealTime()
    ->Unit(benchmark::kMillisecond);
} // namespace
