// An io_context begins a spawned coroutine at once, inside the handler that spawns it. The simulator does not.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <dunlin/dunlin.hpp>
#include <gtest/gtest.h>

namespace spawned_in_transaction {

struct voucher {
    dunlin::latest<int> worth;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(voucher, worth, rule)

struct doormat {
    dunlin::counter steps;
};
DUNLIN_OBJECT(doormat, steps)

TEST(a_coroutine_of_the_node, stays_outside_of_the_transaction_in_whose_handler_it_begins) {
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
    int ended = 0;
    auto const count = [&](std::exception_ptr const& thrown, auto const&) { ended += !thrown; };
    auto const undone = [&](dunlin::transaction) -> dunlin::awaitable<bool> {
        boost::asio::co_spawn(node.executor(), node.create<voucher>("v", [](voucher& v) { v.worth = 5; }), count);
        boost::asio::co_spawn(node.executor(), node.create<doormat>("d", [](doormat& d) { d.steps += 1; }), count);
        co_return false;
    };
    boost::asio::co_spawn(io, node.transact(undone), count);
    while (ended < 3 && io.run_one_for(std::chrono::seconds(30))) {}
    EXPECT_EQ(ended, 3);
    EXPECT_EQ(node.local<voucher>("v")->worth, 5);
    EXPECT_EQ(node.local<doormat>("d")->steps, 1);
}

} // namespace spawned_in_transaction
