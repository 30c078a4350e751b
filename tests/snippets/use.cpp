// Wrapper `use` for code fragments of the manual. All fragments of a page become one program. Each runs in a coroutine
// with a node and the player alice.
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <cassert>
#include <dunlin/dunlin.hpp>
#include <iostream>

namespace asio = boost::asio;
using namespace std::chrono_literals;

struct player {
    dunlin::latest<std::string> name;
    dunlin::indexed<dunlin::counter> score;
    dunlin::map<std::string, dunlin::counter> bag;
    dunlin::bounded_counter coins;
};
DUNLIN_OBJECT(player, name, score, bag, coins)

using example = asio::awaitable<void> (*)(dunlin::node& node, dunlin::ref<player> alice);
std::vector<example> examples;
#define EXAMPLE(NAME)                                                                                                  \
    asio::awaitable<void> NAME(dunlin::node& node, dunlin::ref<player> alice);                                         \
    example NAME##_is_known = examples.emplace_back(NAME);                                                             \
    asio::awaitable<void> NAME([[maybe_unused]] dunlin::node& node, [[maybe_unused]] dunlin::ref<player> alice)

asio::awaitable<void> use(dunlin::node& node, example show) {
    dunlin::ref<player> alice = co_await node.open<player>("alice");
    co_await show(node, alice);
    co_await node.stop();
}

int main() {
    for (example show : examples) {
        asio::io_context io;
        dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
        std::exception_ptr failed;
        asio::co_spawn(io, use(node, show), [&](std::exception_ptr e) { failed = e; });
        io.run();
        if (failed) std::rethrow_exception(failed);
    }
}
//@examples
