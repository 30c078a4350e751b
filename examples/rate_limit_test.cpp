// How many requests three nodes let through: linked, cut off from each other, and with a quota that is never exceeded.
#include "rate_limit.hpp"
#include <dunlin/lib/sim/cluster.hpp>
#include <gtest/gtest.h>

namespace {

using namespace std::chrono_literals;
using dunlin::awaitable;
using dunlin::sim::cluster;
constexpr std::int64_t limit = 100;

bool ask(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<bool> {
        dunlin::ref<rate_limit::usage> ada = co_await n.open<rate_limit::usage>("ada");
        co_return rate_limit::allow(ada, limit, 1min);
    });
}

bool spend_one(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<bool> {
        dunlin::ref<rate_limit::quota> ada = co_await n.open<rate_limit::quota>("ada");
        co_return ada->left.try_spend(1);
    });
}

void refill(cluster& c, std::size_t i) {
    c.run(i, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<rate_limit::quota> ada = co_await n.open<rate_limit::quota>("ada");
        rate_limit::refill(ada, limit);
    });
}

/// Each node gets a request every 10 ms, `times` in all. Returns how many requests were allowed.
int rush(cluster& c, bool (*request)(cluster&, std::size_t), int times) {
    int allowed = 0;
    for (int k = 0; k < times; ++k) {
        for (std::size_t i = 0; i < c.size(); ++i) allowed += c.running(i) && request(c, i);
        c.advance(10ms);
    }
    return allowed;
}

void set_delay(cluster& c, std::chrono::milliseconds delay) {
    dunlin::sim::faults f;
    f.delay_min = delay;
    f.delay_mean = 0ms;
    c.wire().set_faults(f);
}

} // namespace

TEST(rate_limit, lets_through_as_much_above_the_limit_as_arrives_during_the_delay) {
    for (auto delay : {10ms, 50ms, 200ms}) {
        cluster c(3, dunlin::sim::world::seed_from_env(1));
        set_delay(c, delay - 1ms); // a change needs slightly more than the network delay to arrive
        c.advance(2s);             // gives the nodes time to connect
        int allowed = rush(c, ask, 200);
        EXPECT_GT(allowed, limit) << "a delay of " << delay.count() << " ms";
        EXPECT_LE(allowed, limit + 300 * delay / 1s)
            << "300 requests a second, and a delay of " << delay.count() << " ms";
    }
}

TEST(rate_limit, lets_through_the_limit_on_each_side_of_a_cut_and_nothing_after_it) {
    cluster c(3, dunlin::sim::world::seed_from_env(1));
    c.advance(2s); // gives the nodes time to connect
    c.partition({0}, {1}, {2});
    EXPECT_EQ(rush(c, ask, 200), 3 * limit);
    c.heal();
    ASSERT_TRUE(c.settle(30s)) << c.describe();
    EXPECT_EQ(rush(c, ask, 10), 0);
    c.advance(1min);
    EXPECT_GE(rush(c, ask, 200), limit) << "a new window";
}

TEST(rate_limit, a_client_can_use_up_two_windows_in_a_row) {
    cluster c(1, dunlin::sim::world::seed_from_env(1));
    EXPECT_TRUE(ask(c, 0));
    c.advance(59s);
    EXPECT_EQ(rush(c, ask, 200), 2 * limit - 1) << "99 at the end of a window, 100 at the start of the next one";
}

TEST(rate_limit, a_quota_is_never_exceeded) {
    cluster c(3, dunlin::sim::world::seed_from_env(1));
    refill(c, 0);
    EXPECT_EQ(rush(c, spend_one, 200), limit);

    refill(c, 0);
    c.advance(2s);
    c.partition({0}, {1}, {2});
    int cut_off = rush(c, spend_one, 200);
    c.heal();
    int healed = rush(c, spend_one, 500);
    EXPECT_GE(cut_off, 1);
    EXPECT_LE(cut_off, limit / 4) << "in quiet, a node may spend a quarter without the others";
    EXPECT_EQ(cut_off + healed, limit);

    refill(c, 0);
    c.advance(2s);
    c.crash(1);
    int crashed = rush(c, spend_one, 200);
    c.restart(1);
    int restarted = rush(c, spend_one, 500);
    EXPECT_LE(crashed + restarted, limit);
}

TEST(heavy_rate_limit, a_quota_holds_when_the_rights_of_a_crashed_run_are_freed) {
    cluster c(3, dunlin::sim::world::seed_from_env(1));
    refill(c, 0);
    rush(c, spend_one, 30); // so that each node has rights
    refill(c, 0);
    c.advance(2s);
    c.crash(1);
    c.restart(1);
    rush(c, spend_one, 500);

    refill(c, 0);
    int const at_once = rush(c, spend_one, 500);
    EXPECT_LT(at_once, limit) << "the crash has blocked some rights";
    c.advance(72h); // the crashed run is closed
    EXPECT_EQ(at_once + rush(c, spend_one, 500), limit);
}
