// A service whose objects can be read, changed and watched over HTTP.
// docs/reference/gateway.md shows what to do with it.
//
//   gateway [HOST:PORT]       default 127.0.0.1:8080; prints where it listens, and runs until it is stopped by a signal
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <csignal>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <iostream>

namespace asio = boost::asio;

struct page {
    dunlin::latest<std::string> title;
    dunlin::counter visits;
    dunlin::set<std::string> tags;
    dunlin::map<std::string, dunlin::counter> votes;
};
DUNLIN_OBJECT(page, title, visits, tags, votes)

struct player {
    dunlin::indexed<dunlin::counter> score;
    dunlin::bounded_counter coins;
};
DUNLIN_OBJECT(player, score, coins)

asio::awaitable<void> serve(dunlin::node& node, dunlin::gateway& web) {
    auto executor = co_await asio::this_coro::executor;
    asio::signal_set stop(executor, SIGINT, SIGTERM);
    co_await node.start();
    dunlin::ref<page> home = co_await node.open<page>("home"); // a type is known from its first use on
    dunlin::ref<player> alice = co_await node.open<player>("alice");
    if (!home.exists()) home->title = "Home";
    if (!alice.exists()) alice->coins.deposit(10);
    web.order_by(&player::score);
    web.start();
    std::cout << "http://" << web.address() << std::endl;
    co_await stop.async_wait(asio::use_awaitable);
    node.prepare_stop();
    co_await web.stop();
    co_await node.stop();
}

int main(int count, char** arguments) {
    asio::io_context io{1};
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    char const* address = count > 1 ? arguments[1] : "127.0.0.1:8080";
    dunlin::gateway web{node, dunlin::gateway_options().listen(address).anonymous()}; // for all users of this machine
    asio::co_spawn(io, serve(node, web), [](std::exception_ptr e) {
        if (e) std::rethrow_exception(e);
    });
    io.run();
}
