// A node behind a relay: it listens on one address and announces another address to its peers.
#include "cluster_fixture.hpp"

using namespace clusters;

TEST(announce, is_the_address_that_others_are_told_and_dial) {
    cluster c(3, seed(61), [](std::size_t i, dunlin::options& o) {
        if (i == 1) o.announce("door:9");
        if (i == 2) o.join("n0:1"); // node 2 learns of node 1 only from the roster
    });
    auto& host = c.wire().attach("door");
    auto& process = c.time().make_process("door");
    auto door = host.listen(process.get_executor(), "door:9");
    int knocks = 0;
    process.spawn([](dunlin::acceptor& a, int& n) -> awaitable<void> {
        for (;;) {
            auto caller = co_await a.accept(); // drops the connection, like a broken relay
            ++n;
        }
    }(*door, knocks));
    c.wire().block("n1", "n2"); // node 1 cannot dial node 2, so node 2 must dial "door:9"
    c.advance(30s);
    for (std::size_t i : {0, 1, 2}) {
        auto status = c.node(i).status();
        EXPECT_NE(status.find("door:9"), std::string::npos) << status;
        EXPECT_EQ(status.find("\"address\":\"n1:1\"}"), std::string::npos) << status;
    }
    EXPECT_EQ(c.node(1).address(), "n1:1");
    EXPECT_GT(knocks, 0);
    c.time().kill(process);
    ASSERT_SETTLES(c); // nodes 1 and 2 exchange their changes through node 0
}

// A node without a file has a new id at each start. For a while, its peers still tell each other that the old id is at
// this address. That must not make them dial the address again and again.
TEST(announce, an_address_that_another_node_had_before_is_not_dialled_again_and_again) {
    for (std::uint64_t s = 1; s <= 8; ++s) {
        cluster c(5, seed(s), [](std::size_t i, dunlin::options& o) {
            if (i) o.data(":memory:");
        });
        auto bytes_at_rest = [&] {
            c.advance(10s);
            auto const before = c.wire().carried_bytes();
            c.advance(10s);
            return c.wire().carried_bytes() - before;
        };
        auto const usual = bytes_at_rest();
        for (std::size_t i = 1; i < c.size(); ++i) {
            c.kill(i);
            c.advance(100ms);
            c.restart(i);
        }
        ASSERT_LT(bytes_at_rest(), 4 * usual) << "seed " << s;
    }
}
