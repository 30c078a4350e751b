// How often a job runs and a request counts on three nodes that are cut apart and crash.
#include "run_once.hpp"
#include <dunlin/lib/sim/cluster.hpp>
#include <gtest/gtest.h>

namespace {

using namespace std::chrono_literals;
using dunlin::awaitable;
using dunlin::sim::cluster;
using run_once::account;
using run_once::job;

void create(cluster& c, std::size_t i) {
    c.run(i, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<job> report = co_await n.open<job>("report");
        run_once::create(report);
        co_await n.seal().saved();
    });
}

bool take(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<bool> {
        dunlin::ref<job> report = co_await n.open<job>("report");
        bool mine = co_await run_once::take(report, 5s);
        co_return mine;
    });
}

/// Lets every running node try to take the job. Returns how many got it.
int runs(cluster& c) {
    int n = 0;
    for (std::size_t i = 0; i < c.size(); ++i) n += c.running(i) && take(c, i);
    return n;
}

void send(cluster& c, std::size_t i) {
    c.run(i, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<account> ada = co_await n.open<account>("ada");
        run_once::add_points(n, ada, "request 17", 10);
        ada->points_by_request["request 17"] = 10;
    });
}

std::pair<std::int64_t, std::int64_t> points(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<std::pair<std::int64_t, std::int64_t>> {
        dunlin::ref<account> ada = co_await n.open<account>("ada");
        std::int64_t by_request = 0;
        for (auto [id, p] : ada->points_by_request) by_request += p.value();
        co_return std::pair(ada->points.value(), by_request);
    });
}

bool is_first(cluster& c, std::size_t i) {
    return c.run(i, [i](dunlin::node& n) { return run_once::is_first(n, "pay invoice 9", std::to_string(i)); });
}

} // namespace

TEST(run_once, one_node_writes_the_daily_report_and_no_other_repeats_it_after_a_crash) {
    std::vector<std::size_t> writers;
    cluster c(3, dunlin::sim::world::seed_from_env(1));
    for (std::size_t i = 0; i < 3; ++i)
        c.run(i, [&writers, i](dunlin::node& n) -> awaitable<void> {
            run_once::report_daily(n, [&writers, i] { writers.push_back(i); });
            co_return;
        });
    c.advance(1min);
    ASSERT_EQ(writers.size(), 1u);
    c.crash(writers[0]);
    c.advance(2min);
    EXPECT_EQ(writers.size(), 1u);
}

TEST(run_once, a_claim_gives_a_job_to_one_caller_although_a_node_is_cut_off) {
    cluster c(3, dunlin::sim::world::seed_from_env(1));
    ASSERT_TRUE(c.settle(1min)) << c.describe();
    c.run(0, [](dunlin::node& n) { return run_once::is_first(n, "the first call chooses the voters", "0"); });
    c.advance(10s);
    c.partition({0}, {1, 2});
    EXPECT_THROW(is_first(c, 0), boost::system::system_error);
    EXPECT_TRUE(is_first(c, 1));
    c.heal();
    c.advance(1min);
    for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(is_first(c, i), i == 1);
}

TEST(run_once, nobody_runs_a_job_while_all_are_cut_off_and_one_node_does_later) {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
        cluster c(3, dunlin::sim::world::seed_from_env(seed));
        create(c, 0);
        ASSERT_TRUE(c.settle(1min)) << c.describe();
        c.advance(2s);
        c.partition({0}, {1}, {2});
        EXPECT_EQ(runs(c), 0) << "DUNLIN_SEED=" << c.seed();
        c.heal();
        c.advance(1min);
        EXPECT_EQ(runs(c), 1) << "DUNLIN_SEED=" << c.seed();
    }
}

TEST(run_once, a_job_is_run_while_its_node_reaches_a_majority) {
    for (std::size_t nodes : {3u, 5u}) {
        cluster c(nodes, dunlin::sim::world::seed_from_env(1));
        create(c, 0);
        ASSERT_TRUE(c.settle(1min)) << c.describe();
        c.advance(2s);
        if (nodes == 3) c.partition({0, 1}, {2});
        if (nodes == 5) c.partition({0, 1, 2, 3}, {4});
        EXPECT_FALSE(take(c, nodes - 1));
        EXPECT_TRUE(take(c, 1));
        c.heal();
        c.advance(1min);
        EXPECT_EQ(runs(c), 0) << "the ticket is spent";
    }
}

TEST(run_once, a_job_whose_node_died_waits_for_a_new_ticket) {
    cluster c(3, dunlin::sim::world::seed_from_env(1));
    create(c, 0);
    ASSERT_TRUE(take(c, 1));
    c.crash(1);
    EXPECT_EQ(runs(c), 0);
    c.restart(1);
    EXPECT_EQ(runs(c), 0);
    create(c, 2);
    EXPECT_EQ(runs(c), 1);
}

TEST(run_once, a_job_waits_for_the_node_that_created_it) {
    cluster c(3, dunlin::sim::world::seed_from_env(1));
    create(c, 0);
    ASSERT_TRUE(c.settle(1min)) << c.describe();
    c.advance(2s);
    c.crash(0);
    EXPECT_EQ(runs(c), 0);
    c.restart(0);
    c.advance(1min);
    EXPECT_EQ(runs(c), 1);
}

TEST(run_once, a_request_counts_once_where_it_was_seen_and_once_on_each_side_of_a_cut) {
    cluster c(3, dunlin::sim::world::seed_from_env(1));
    send(c, 0);
    ASSERT_TRUE(c.settle(1min)) << c.describe();
    send(c, 1);
    EXPECT_EQ(points(c, 1).first, 10);

    cluster cut(3, dunlin::sim::world::seed_from_env(1));
    cut.partition({0}, {1}, {2});
    for (std::size_t i = 0; i < 3; ++i) send(cut, i);
    cut.heal();
    ASSERT_TRUE(cut.settle(1min)) << cut.describe();
    EXPECT_EQ(points(cut, 0).first, 30);
    EXPECT_EQ(points(cut, 0).second, 10) << "written under the request's id, and not added";
}
