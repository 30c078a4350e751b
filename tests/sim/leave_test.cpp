// A node that leaves loses nothing, whenever it fails. No removal loses data unless it is forced.
#include "match_fixture.hpp"
#include "shard_fixture.hpp"

namespace leave_tests {
using namespace sharded_players;
using matches::add_points;
using matches::board;
using matches::points;

using outcome = std::shared_ptr<std::optional<error_code>>;

outcome begin_leave(cluster& c, std::size_t i, nanoseconds deadline = 1min) {
    auto result = std::make_shared<std::optional<error_code>>();
    c.node(i).leave(deadline, [result](error_code ec) { *result = ec; });
    return result;
}
error_code end_of(cluster& c, outcome const& result) {
    EXPECT_TRUE(c.time().run_until([&] { return result->has_value(); }, 5min));
    return result->value_or(node_errc::stopped);
}
/// The text of the error, if there is one.
std::string leave(cluster& c, std::size_t i, nanoseconds deadline = 1min) {
    auto const ec = end_of(c, begin_leave(c, i, deadline));
    return ec ? ec.message() : "";
}
error_code remove(cluster& c, std::size_t i, dunlin::node_id const& member) {
    return call<bool>(c, i, [&](dunlin::node& n, auto done) { n.remove(member, done); }).first;
}
std::size_t roster(cluster& c, std::size_t i) { return matches::status(c, i).at("roster").as_array().size(); }

bool spends(cluster& c, std::size_t i, std::string const& space, std::int64_t coins) {
    return c.run(i, [&](dunlin::node& n) -> awaitable<bool> {
        auto const s = n.space(space);
        auto b = co_await s.open<board>("b");
        auto const paid = co_await b.spend(b->coins, coins, 30s);
        co_return bool(paid);
    });
}

TEST(leave, hands_over_spaces_and_rights) {
    cluster c(3, seed(1));
    auto const spaces = {"main", "own", "closed"};
    for (auto const* const space : spaces) matches::edit(c, 2, space, [](board& b) { b.coins.deposit(10); });
    ASSERT_FALSE(matches::close(c, 2, "closed"));
    ASSERT_EQ(leave(c, 2), "");
    EXPECT_EQ(c.node(2).readiness(), dunlin::readiness::left);
    EXPECT_EQ(leave(c, 2), "");
    for (std::size_t i = 0; i < 3; ++i) c.crash(i);
    for (std::size_t i = 0; i < 2; ++i) c.restart(i);
    for (auto const* const space : spaces) EXPECT_TRUE(spends(c, 0, space, 10)) << space;
    EXPECT_EQ(roster(c, 0), 2U);
}

TEST(leave, keeps_each_change_that_the_node_has_accepted) {
    cluster c(2, seed(2));
    long accepted = 0;
    c.spawn(1, [&](dunlin::node& n) -> awaitable<void> {
        auto b = co_await n.open<board>("b");
        try {
            for (;;) {
                b->points += 1;
                ++accepted;
                co_await c.time().sleep(1ms);
            }
        } catch (boost::system::system_error const& e) { EXPECT_EQ(e.code(), node_errc::stopped); }
    });
    c.advance(500ms);
    ASSERT_EQ(leave(c, 1), "");
    c.crash(1);
    c.crash(0);
    c.restart(0);
    EXPECT_GT(accepted, 100);
    EXPECT_EQ(points(c, 0, "main"), accepted);
}

TEST(leave, passes_the_vote_on_down_to_the_last_member) {
    voting_cluster c(3, seed(3));
    for (std::size_t i = 0; i < 2; ++i) {
        ASSERT_EQ(leave(c, i), "");
        c.crash(i);
        EXPECT_TRUE(claim(c, 2, std::to_string(i), "test"));
    }
    c.advance(1s);
    EXPECT_EQ(end_of(c, begin_leave(c, 2)), node_errc::last_copy);
    EXPECT_FALSE(claim(c, 2, "first", "other"));
}

TEST(leave, lets_the_last_member_restart_with_its_join_addresses) {
    for (bool const trusts : {false, true}) {
        int jobs = 0;
        voting_cluster c(2, seed(20),
                         [=](std::size_t, dunlin::options& o) { o.founders("n0:1 n1:1").trust_clean_stop(trusts); });
        matches::edit(c, 1, "main", [](board& b) { b.coins.deposit(10); });
        ASSERT_EQ(leave(c, 0), "");
        c.stop(0);
        c.stop(1);
        c.restart(1);
        c.node(1).queue("mails").work([&](dunlin::queued_job) -> awaitable<void> {
            ++jobs;
            co_return;
        });
        c.node(1).queue("mails").push("first");
        c.advance(10s);
        EXPECT_EQ(jobs, 1);
        EXPECT_EQ(c.node(1).stats().health.has_caught_up, trusts);
        EXPECT_TRUE(!trusts || spends(c, 1, "main", 10));
    }
}

TEST(leave, makes_no_second_cluster_of_nodes_that_start_again) {
    for (auto const* const founders : {"", "n0:1", "n0:1 n1:1 n2:1"}) {
        SCOPED_TRACE(founders);
        voting_cluster c(3, seed(21), [=](std::size_t, dunlin::options& o) { o.founders(founders); });
        for (std::size_t const i : {0, 1}) ASSERT_EQ(leave(c, i), "");
        c.stop(2);
        for (std::size_t const i : {0, 1, 0, 1}) {
            c.stop(i);
            c.restart(i);
        }
        EXPECT_SAYS(try_claim(c, 0, "first", "other", 2min).first, "has left a cluster");
        c.restart(2);
        EXPECT_FALSE(value_of(try_claim(c, 0, "first", "other", 2min)));
        c.advance(1s);
        EXPECT_TRUE(c.node(0).body()->file.former_peers().empty());
    }
}

TEST(leave, moves_shards_also_to_fewer_nodes_than_copies) {
    fleet c(3, seed(4), shards(8, 2));
    ASSERT_RESTS(c);
    for (int k = 0; k < 20; ++k) c.points(0, std::to_string(k), 1);
    auto const both = {begin_leave(c, 1), begin_leave(c, 2)};
    for (auto const& one : both) EXPECT_FALSE(end_of(c, one));
    c.crash(1);
    c.crash(2);
    for (int k = 0; k < 20; ++k) EXPECT_EQ(c.points(0, std::to_string(k)), 1);
}

TEST(leave, is_undone_by_its_deadline_or_a_restart) {
    fleet c(3, seed(5), shards(8, 2));
    ASSERT_RESTS(c);
    auto const share = c.held(2);
    for (bool const restarts : {false, true}) {
        for (std::size_t const i : {0, 1}) c.disk(i).hangs = true;
        auto const result = begin_leave(c, 2, 5s);
        c.advance(2s);
        if (restarts) {
            c.crash(2);
            c.restart(2);
        } else {
            EXPECT_SAYS(end_of(c, result), "shards to move");
        }
        for (std::size_t const i : {0, 1}) c.disk(i).hangs = false;
        ASSERT_RESTS(c);
        EXPECT_EQ(c.held(2), share);
    }
    EXPECT_EQ(leave(c, 0), "");
    EXPECT_EQ(leave(c, 1), "") << "node 2 can be an heir again";
}

TEST(leave, waits_for_the_disk_of_the_heir) {
    cluster c(2, seed(6));
    c.advance(2s);
    c.disk(0).add(dunlin::sim::disk_fault(dunlin::sim::on_write, 1).for_good());
    add_points(c, 1, "main", 1);
    EXPECT_SAYS(end_of(c, begin_leave(c, 1, 5s)), "to save the space 'main'");
    add_points(c, 1, "main", 1);
}

TEST(leave, of_all_nodes_at_once_keeps_one_with_all_data) {
    for (auto apart = 0ms; apart < 100ms; apart += 15ms) {
        cluster c(3, seed(7));
        std::array<outcome, 3> results;
        for (std::size_t i = 0; i < 3; ++i) add_points(c, i, std::to_string(i), 1);
        c.advance(1s);
        for (std::size_t i = 0; i < 3; ++i) {
            results[i] = begin_leave(c, i);
            c.advance(apart);
        }
        std::optional<std::size_t> stays;
        for (std::size_t i = 0; i < 3; ++i)
            if (end_of(c, results[i])) stays = i;
        ASSERT_TRUE(stays);
        for (std::size_t i = 0; i < 3; ++i)
            EXPECT_EQ(**results[i], i == stays ? error_code(node_errc::last_copy) : error_code()) << apart.count();
        for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(points(c, *stays, std::to_string(i)), 1);
    }
}

TEST(leave, can_be_repeated_after_a_failure_at_any_moment) {
    for (int steps = 0, has_ended = 0; !has_ended; steps += 23) {
        SCOPED_TRACE(steps);
        cluster c(2, seed(8));
        add_points(c, 1, "own", 7);
        c.advance(1s);
        auto const result = begin_leave(c, 1);
        for (int k = 0; k < steps; ++k) c.time().step();
        has_ended = result->has_value();
        c.crash(0);
        steps % 2 ? c.crash(1) : c.stop(1);
        c.restart(0);
        c.restart(1);
        ASSERT_EQ(leave(c, 1), "");
        c.crash(1);
        c.advance(1s);
        EXPECT_EQ(points(c, 0, "own"), 7);
        EXPECT_EQ(roster(c, 0), 1U);
    }
}

TEST(leave, works_without_a_file) {
    for (bool const heir_has_file : {true, false}) {
        cluster c(2, seed(11), [=](std::size_t i, dunlin::options& o) {
            if (i == 1 || !heir_has_file) o.data(":memory:");
        });
        c.advance(2s);
        c.run(1, [](dunlin::node& n) -> awaitable<void> {
            auto const s = n.space("own");
            auto b = co_await s.open<board>("b");
            b->points += 7;
        });
        ASSERT_EQ(leave(c, 1), "");
        c.crash(1);
        c.advance(2s);
        EXPECT_EQ(points(c, 0, "own"), 7);
        EXPECT_EQ(roster(c, 0), 1U);
    }
}

bool reaches_last_step(cluster& c, std::size_t i) {
    return c.time().run_until([&] { return c.node(i).readiness() == dunlin::readiness::left; }, 1min);
}

TEST(leave, is_confirmed_only_by_a_member_that_stays_and_has_saved_it) {
    cluster c(3, seed(12));
    c.advance(2s);
    auto const first = begin_leave(c, 1, 3min);
    auto const second = begin_leave(c, 2, 3min);
    ASSERT_TRUE(reaches_last_step(c, 1) && reaches_last_step(c, 2));
    c.disk(0).timing.sync = 20s;
    c.advance(15s);
    EXPECT_FALSE(first->has_value() && second->has_value());
    c.disk(0).timing.sync = 1ms;
    EXPECT_FALSE(end_of(c, first));
    EXPECT_FALSE(end_of(c, second));
}

TEST(leave, goes_on_after_a_crash_that_loses_the_own_record) {
    cluster c(2, seed(13));
    c.advance(2s);
    begin_leave(c, 1);
    ASSERT_TRUE(reaches_last_step(c, 1));
    c.disk(1).timing.sync = 1s;
    ASSERT_TRUE(c.time().run_until([&] { return matches::status(c, 0).at("removed") == 1; }, 1min));
    c.crash(1);
    c.crash(0);
    c.disk(1).timing.sync = 1ms;
    c.restart(1);
    EXPECT_EQ(c.node(1).readiness(), dunlin::readiness::left);
    c.restart(0);
    EXPECT_EQ(leave(c, 1), "");
}

TEST(last_holder, is_replaced_by_the_heir_of_another_holder) {
    cluster c(3, seed(14));
    add_points(c, 2, "own", 1);
    c.advance(2s);
    EXPECT_EQ(points(c, 1, "own"), 1);
    c.advance(2s);
    auto const id = c.node(2).id();
    c.stop(2);
    c.advance(1min);
    ASSERT_EQ(leave(c, 1), "");
    c.advance(2s);
    EXPECT_FALSE(remove(c, 0, id));
}

TEST(last_holder, is_not_replaced_by_empty_holders_after_a_restart) {
    cluster c(3, seed(15));
    open_single_copy(c, 2, "own");
    add_points(c, 2, "own", 1);
    c.advance(2s);
    auto const id = c.node(2).id();
    c.kill(2);
    for (std::size_t i = 0; i < 2; ++i) EXPECT_EQ(points(c, i, "own"), 0);
    c.stop(1);
    c.restart(1);
    c.advance(5s);
    EXPECT_SAYS(remove(c, 1, id), "last holder");
}

TEST(last_holder, of_a_shard_is_not_removed) {
    fleet c(3, seed(9), shards(16, 2));
    ASSERT_RESTS(c);
    auto const first = c.node(1).id(), second = c.node(2).id();
    c.kill(1);
    c.kill(2);
    c.advance(2s);
    EXPECT_FALSE(remove(c, 0, first));
    EXPECT_SAYS(remove(c, 0, second), "last holder of the space 'players#");
}

TEST(last_holder, of_a_space_is_removed_only_by_force) {
    cluster c(3, seed(10), [](std::size_t, dunlin::options& o) { o.remove_after(10min); });
    open_single_copy(c, 2, "own");
    add_points(c, 2, "own", 1);
    c.advance(2s);
    auto const id = c.node(2).id();
    c.kill(2);
    c.advance(12min);
    EXPECT_TRUE(has_alarm(c, 0, "last holder") || has_alarm(c, 1, "last holder"));
    EXPECT_EQ(points(c, 0, "own"), 0);
    EXPECT_SAYS(remove(c, 1, id), "last holder") << "a node that has only opened the space has no copy";
    c.advance(1min);
    EXPECT_EQ(roster(c, 1), 3U);
    value_of(call<bool>(c, 0, [&](dunlin::node& n, auto done) { n.force_remove(dunlin::hex_of(id), done); }));
    c.advance(1s);
    EXPECT_EQ(roster(c, 1), 2U);
}

} // namespace leave_tests
