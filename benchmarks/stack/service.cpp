// The same web service as app.py in this folder, built with dunlin. The gateway answers the requests, and objects hold
// the data.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <iostream>

struct tally {
    dunlin::counter n;
};
DUNLIN_OBJECT_AS("counter", tally, n)

struct cart {
    dunlin::map<std::string, dunlin::counter> items;
};
DUNLIN_OBJECT_AS("cart", cart, items)

boost::asio::awaitable<void> serve(dunlin::node& node, dunlin::gateway& web) {
    // The node knows a type only after its first use. So open one object of each type before the gateway starts.
    co_await node.open<tally>("0");
    co_await node.open<cart>("0");
    web.page("/constant", [](dunlin::gateway_page& p) { p.type = "application/json", p.body = R"({"n":1})"; });
    web.start();
    std::cout << web.address() << " " << node.address() << std::endl;
}

int main() {
    boost::asio::io_context io{1};
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    dunlin::gateway web{node, dunlin::gateway_options().listen("127.0.0.1:0").anonymous().requests_max(10'000'000)};
    boost::asio::co_spawn(io, serve(node, web), [](std::exception_ptr e) {
        if (e) std::rethrow_exception(e);
    });
    io.run();
}
