// spaces_node SPACES NODES: one of the NODES nodes of `./run bench cluster spaces`. It prints its address, and adds 1
// to a counter in each of SPACES spaces. When it has the increments of all nodes, it prints "complete" and stays idle.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <dunlin/dunlin.hpp>
#include <iostream>
#include <string>
#include <vector>

struct tally {
    dunlin::counter n;
};
DUNLIN_OBJECT(tally, n)

// No ref outlives this function, so nothing in the program keeps a space busy afterwards.
boost::asio::awaitable<void> write_once(dunlin::node& node, std::vector<dunlin::space> const& spaces, int nodes) {
    co_await node.start();
    std::cout << node.address() << std::endl;
    for (auto const& space : spaces) {
        auto counted = co_await space.open<tally>("k");
        counted->n += 1;
    }
    boost::asio::steady_timer pause(node.executor());
    for (auto const& space : spaces) {
        auto counted = co_await space.open<tally>("k");
        while (counted->n.value() < nodes) {
            pause.expires_after(std::chrono::milliseconds(50));
            co_await pause.async_wait(boost::asio::use_awaitable);
        }
    }
    std::cout << "complete" << std::endl;
}

int main(int argc, char** argv) {
    if (argc != 3) {
        std::cerr << "Usage: spaces_node SPACES NODES\n";
        return 2;
    }
    boost::asio::io_context io{1};
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    std::vector<dunlin::space> spaces;
    for (int i = 0, count = std::stoi(argv[1]); i < count; ++i) spaces.push_back(node.space("s" + std::to_string(i)));
    boost::asio::co_spawn(io, write_once(node, spaces, std::stoi(argv[2])), [](std::exception_ptr e) {
        if (e) std::rethrow_exception(e);
    });
    io.run();
    return 0;
}
