// Runs the example of bank.cpp with several seeds, and checks the effect of a power cut.
#include "bank.hpp"
#include <gtest/gtest.h>
#include <sstream>

TEST(bank_example, keeps_its_sum_and_nobody_falls_below_zero) {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        std::ostringstream told;
        EXPECT_TRUE(bank::play(seed, told)) << "seed " << seed << "\n" << told.str();
    }
}

TEST(bank_example, does_a_refused_transfer_when_it_is_tried_again) {
    bank::house h(1);
    h.open_accounts(1000);
    h.cluster().advance(std::chrono::seconds(1)); // gives the nodes time to connect
    auto transfer = [&] {
        return h.cluster().run(1, [](dunlin::node& node) -> dunlin::awaitable<bool> {
            dunlin::ref<bank::account> a = co_await node.open<bank::account>("account 0");
            dunlin::ref<bank::account> b = co_await node.open<bank::account>("account 1");
            co_return bank::transfer(node, a, b, 500);
        });
    };
    EXPECT_FALSE(transfer()) << "the money was deposited at node 0";
    h.cluster().advance(std::chrono::milliseconds(10));
    EXPECT_TRUE(transfer());
}

TEST(bank_example, loses_no_saved_money_in_a_power_cut) {
    bank::house h(7);
    h.open_accounts(1000);
    h.cluster().settle(std::chrono::minutes(1));
    h.day(5);
    h.cluster().settle(std::chrono::minutes(1));
    // An idle node moves most of its rights to its reserve, where they survive the crash.
    h.cluster().advance(std::chrono::seconds(2));
    h.cluster().crash(0);
    h.cluster().restart(0);
    h.cluster().settle(std::chrono::minutes(1));
    EXPECT_GT(h.day(5), 0);
    h.cluster().settle(std::chrono::minutes(1));
    for (std::size_t i = 0; i < 3; ++i) {
        EXPECT_EQ(h.look(i).sum, 10'000);
        EXPECT_GE(h.look(i).least, 0);
        EXPECT_GT(h.look(i).stranded, 0);
        EXPECT_LE(h.look(i).stranded, 10'000 / 4);
    }
}
