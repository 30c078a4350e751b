// Run once: a daily report is written, five workers want the same job, and a client sends the same request three times.
#include "run_once.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <iostream>

using namespace std::chrono_literals;

boost::asio::awaitable<bool> serve(dunlin::node& node) {
    co_await node.start();
    boost::asio::steady_timer written(node.executor(), 10s);
    int reports = 0;
    run_once::report_daily(node, [&] { ++reports, written.cancel(); });
    co_await written.async_wait(boost::asio::as_tuple(boost::asio::deferred));
    std::cout << "daily reports so far: " << reports << "\n";

    int runs = 0;
    for (int worker = 0; worker < 5; ++worker) {
        bool mine = co_await run_once::is_first(node, "pay invoice 9", "worker " + std::to_string(worker));
        if (mine) ++runs;
    }
    std::cout << "five workers, and the job ran " << runs << " time\n";

    dunlin::ref<run_once::account> ada = co_await node.open<run_once::account>("ada");
    for (int attempt = 0; attempt < 3; ++attempt) run_once::add_points(node, ada, "request 17", 10);
    std::cout << "three times the same request: " << ada->points.value() << " points\n";
    co_await node.stop();
    co_return reports == 1 && runs == 1 && ada->points == 10;
}

int main() {
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
    bool good = false;
    boost::asio::co_spawn(io, serve(node), [&](std::exception_ptr failed, bool result) {
        if (failed) std::rethrow_exception(failed);
        good = result;
    });
    io.run();
    return good ? 0 : 1;
}
