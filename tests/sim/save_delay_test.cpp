// Commits and pushes are gathered, but never at the cost of somebody who waits.
#include "match_fixture.hpp"

namespace matches {
namespace {

void slow_saves(std::size_t, dunlin::options& o) { o.save_delay(5s); }

void even_network(cluster& c) {
    dunlin::sim::faults even;
    even.delay_mean = 1us;
    c.wire().set_faults(even);
}

/// How long it takes to run `f` at node i.
template <class F> nanoseconds time_of(cluster& c, std::size_t i, F f) {
    auto const began = c.time().now();
    c.run(i, f);
    return c.time().now() - began;
}

TEST(save_delay, is_all_that_a_crash_can_lose) {
    cluster c(1, seed(1));
    for (int k = 0; k < 95; ++k) {
        add_one(c, 0);
        c.advance(10ms);
    }
    c.crash(0);
    c.restart(0);
    EXPECT_GE(score(c, 0, "p"), 84);
    EXPECT_LT(score(c, 0, "p"), 95) << "nothing was gathered";
}

TEST(save_delay, of_zero_commits_at_once) {
    cluster c(1, seed(2), [](std::size_t, dunlin::options& o) { o.save_delay(0s); });
    for (int k = 0; k < 10; ++k) {
        add_one(c, 0);
        c.advance(10ms);
    }
    c.crash(0);
    c.restart(0);
    EXPECT_EQ(score(c, 0, "p"), 10);
}

TEST(save_delay, never_delays_a_wait_for_the_disk_or_for_copies) {
    cluster c(3, seed(3), slow_saves);
    c.advance(20s);
    for (std::size_t const copies : {3, 1, 2, 3}) { // the first entry of a run is held back, so its `hurry` comes first
        auto const took = time_of(c, 1, [copies](dunlin::node& n) -> awaitable<void> {
            auto p = co_await n.open<player>("p");
            p->score += 1;
            auto const r = n.seal();
            if (copies == 1)
                co_await r.saved();
            else
                co_await r.copies(copies, 1min);
        });
        EXPECT_LT(took, 50ms) << copies;
    }
}

TEST(save_delay, never_delays_a_watch_of_saved_changes) {
    cluster c(2, seed(4), slow_saves);
    add_one(c, 0);
    c.advance(20s);
    bool is_seen = false;
    c.spawn(1, [&](dunlin::node& n) -> awaitable<void> {
        auto changes = n.watch<player>(dunlin::object_watch::when::saved);
        co_await changes.next();
        is_seen = true;
    });
    c.advance(1s);
    add_one(c, 0);
    c.advance(50ms);
    EXPECT_TRUE(is_seen);
}

TEST(save_delay, never_delays_a_move_of_rights) {
    cluster c(3, seed(5), slow_saves);
    edit(c, 0, "main", [](board& b) { b.coins.deposit(100); });
    c.advance(20s);
    auto const took = time_of(c, 1, [](dunlin::node& n) -> awaitable<void> {
        auto b = co_await n.open<board>("b");
        auto paid = co_await b.spend(b->coins, 60, 1min);
        EXPECT_TRUE(paid);
    });
    EXPECT_LT(took, 500ms);
}

TEST(save_delay, has_limits) {
    cluster c(
        1, seed(6), [](std::size_t, dunlin::options& o) { o.save_delay(11s); }, false);
    EXPECT_THROW(c.restart(0), boost::system::system_error);
}

TEST(gathered_pushes, share_messages_and_arrive_within_5_ms) {
    cluster c(2, seed(7));
    even_network(c);
    c.advance(3s);
    auto const before = c.wire().carried_segments();
    for (long k = 1; k <= 2000; ++k) {
        add_one(c, 0);
        c.advance(250us);
        if (k > 100) { ASSERT_GE(score(c, 1, "p"), k - 20); }
    }
    EXPECT_LT(c.wire().carried_segments() - before, 500U);
    c.advance(30ms);
    add_one(c, 0);
    c.advance(1ms);
    EXPECT_EQ(score(c, 1, "p"), 2001) << "a node that is idle again does not wait";
}

TEST(gathered_pushes, do_not_slow_a_program_that_waits_for_each_change) {
    cluster c(2, seed(8));
    even_network(c);
    c.advance(3s);
    int slow = 0;
    for (long k = 1; k <= 2000; ++k) {
        auto const began = c.time().now();
        add_one(c, 0);
        while (score(c, 1, "p") < k) c.advance(50us);
        slow += c.time().now() - began > 2ms;
    }
    EXPECT_LE(slow, 3);
}

/// Node 0 writes `count` times, and no write may take longer than `limit` to node 1. Returns the packets.
std::uint64_t packets_of_writes(cluster& c, long count, nanoseconds pause, nanoseconds limit) {
    auto const before = c.wire().carried_segments();
    auto const first = score(c, 0, "p");
    for (long k = 1; k <= count; ++k) {
        add_one(c, 0);
        c.advance(pause);
        EXPECT_GE(score(c, 1, "p"), first + k - limit / pause) << k;
    }
    return c.wire().carried_segments() - before;
}

TEST(push_delay, trades_packets_for_delay_but_not_at_a_quiet_node) {
    std::map<long, std::uint64_t> packets;
    for (auto const delay : {0ms, 5ms, 20ms}) {
        cluster c(2, seed(9), [delay](std::size_t, dunlin::options& o) { o.push_delay(delay); });
        even_network(c);
        add_one(c, 0);
        c.advance(3s);
        packets[delay.count()] = packets_of_writes(c, 3000, 1ms, delay);
        c.advance(200ms);
        packets_of_writes(c, 1, 1ms, 0ms);
    }
    EXPECT_GE(packets[0], 3000U);
    EXPECT_LT(packets[5], 1000U);
    EXPECT_LT(packets[20], packets[5] * 2 / 3);
}

TEST(push_delay, grows_with_the_peers_of_a_busy_node_only) {
    cluster c(9, seed(14));
    even_network(c);
    add_one(c, 0);
    c.advance(5s);
    packets_of_writes(c, 500, 1ms, 20ms);
    EXPECT_LT(packets_of_writes(c, 2000, 1ms, 20ms), 8 * 2000U / 10) << "a batch has more than ten entries";
    c.advance(500ms);
    for (long k = 2502; k < 2800; ++k) { // 200 writes a second
        add_one(c, 0);
        c.advance(1ms);
        ASSERT_EQ(score(c, 1, "p"), k);
        c.advance(4ms);
    }
}

TEST(push_delay, still_gathers_after_a_burst_that_ended_with_a_lone_entry) {
    cluster c(2, seed(15));
    even_network(c);
    add_one(c, 0);
    c.advance(3s);
    packets_of_writes(c, 1000, 250us, 6ms);
    c.advance(6ms);
    packets_of_writes(c, 1, 6ms, 0ms);
    EXPECT_LT(packets_of_writes(c, 2000, 250us, 6ms), 400U);
}

TEST(push_delay, is_not_waited_out_if_no_further_entry_is_likely) {
    cluster c(3, seed(13));
    even_network(c);
    c.advance(3s);
    packets_of_writes(c, 200, 3ms, 5ms);
    int at_once = 0;
    auto const before = c.wire().carried_segments();
    for (long k = 201; k <= 600; ++k) {
        add_one(c, 0);
        c.advance(1ms);
        at_once += score(c, 1, "p") == k;
        c.advance(2ms);
    }
    EXPECT_NEAR(at_once, 200, 20) << "every second entry ends a batch";
    EXPECT_LT(c.wire().carried_segments() - before, 560U) << "without batches, each write takes two packets";
}

TEST(push_delay, never_delays_a_wait_for_copies) {
    cluster c(2, seed(10), [](std::size_t, dunlin::options& o) { o.push_delay(100ms); });
    even_network(c);
    c.advance(3s);
    for (int k = 0; k < 300; ++k) {
        add_one(c, 0);
        add_one(c, 1);
        c.advance(10ms);
    }
    auto const took = time_of(c, 0, [](dunlin::node& n) -> awaitable<void> {
        auto p = co_await n.open<player>("p");
        p->score += 1;
        auto const r = n.seal();
        co_await r.copies(2, 1min);
    });
    EXPECT_LT(took, 20ms);
}

TEST(push_delay, has_limits) {
    cluster c(
        1, seed(11), [](std::size_t, dunlin::options& o) { o.push_delay(101ms); }, false);
    EXPECT_THROW(c.restart(0), boost::system::system_error);
}

TEST(disk_reports, arrive_although_the_push_that_they_wait_for_never_comes) {
    cluster c(2, seed(12));
    even_network(c);
    c.advance(3s);
    auto const space = c.node(0).space("main").body();
    auto const own = space->context().writer();
    for (int writes = 30; writes < 50; ++writes) { // so the last commit comes at any time after the last push
        for (int k = 0; k < writes; ++k) {
            add_one(c, 0);
            add_one(c, 1);
            c.advance(5ms);
        }
        c.advance(250ms);
        EXPECT_EQ(space->machine().copies(own, space->known().of(own).number), 1U) << writes;
    }
}

} // namespace
} // namespace matches
