// Rate limit: a client may make 5 requests in a second. rate_limit_test.cpp shows what three nodes let through.
#include "rate_limit.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <iostream>

using namespace std::chrono_literals;

boost::asio::awaitable<bool> serve(dunlin::node& node) {
    dunlin::ref<rate_limit::usage> ada = co_await node.open<rate_limit::usage>("ada");
    int allowed = 0;
    for (int request = 0; request < 7; ++request) allowed += rate_limit::allow(ada, 5, 1s);
    std::cout << "allowed " << allowed << " of 7 requests\n";

    boost::asio::steady_timer pause(node.executor());
    while (ada.exists()) {
        pause.expires_after(20ms);
        co_await pause.async_wait(boost::asio::use_awaitable);
    }
    bool again = rate_limit::allow(ada, 5, 1s);
    std::cout << "a second later: " << (again ? "allowed" : "refused") << "\n";
    co_await node.stop();
    co_return allowed == 5 && again;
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
