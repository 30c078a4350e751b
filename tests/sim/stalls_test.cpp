// No link stays deaf and no closing stalls in silence. A node that only a restart can help says so in its probes.
#include "closing_fixture.hpp"
#include <dunlin/lib/space/features/run_closer.hpp>

namespace stalls {
namespace {

using namespace early_closings;
using names = std::vector<std::string>;

TEST(stalls, a_link_that_is_made_during_a_join_carries_changes) {
    closing_cluster c(3, seed(3301), [](std::size_t, dunlin::options& o) { o.log_budget(32 << 10); });
    ASSERT_TRUE(c.close_by(2)) << c.describe();
    ASSERT_SETTLES(c);
    c.stop(0);
    fill_log(c, 1, 100);
    ASSERT_SETTLES(c);
    c.advance(5s);
    c.stop(2);
    c.disk(0).timing.sync = 300ms;
    c.restart(0);
    ASSERT_TRUE(c.time().run_until([&] { return c.main(0).context().state.is_rebuilding(); }, 1min));
    c.restart(2);
    ASSERT_TRUE(c.time().run_until([&] { return c.main(0).machine().is_linked(c.node(2).id()); }, 1min));
    ASSERT_TRUE(c.main(0).context().state.is_rebuilding()) << "the join must last until the link is made";
    // The test plays one more peer, which sends `closed` only once.
    constexpr dunlin::peer_number one_more = 999;
    auto& closed = c.main(0).known().closed();
    c.main(0).gossip().peer_up(one_more, {9}, false);
    c.main(0).receive(one_more, dunlin::word::closed{closed.closing(), closed.mark(), closed.origin(), false});
    c.advance(10ms);
    c.stop(1);
    ASSERT_TRUE(c.time().run_until([&] { return !c.main(0).context().state.is_rebuilding(); }, 1min));
    dunlin::word::heads all;
    all.complete = true;
    c.main(0).receive(one_more, all);
    EXPECT_TRUE(c.until([&] { return c.main(0).gossip().is_level(); }, 30s)) << "it has heard all its peers";
    c.main(0).gossip().peer_down(one_more);
    change(c, 2, "news", [](player& p) { p.score += 1; });
    EXPECT_TRUE(c.until([&] { return score(c, 0, "news") == 1; }, 30s)) << c.describe();
}

// A peer that has missed `closed` does not ask for it.
TEST(stalls, a_peer_is_told_again_how_many_closings_there_are) {
    closing_cluster c(2, seed(3308));
    ASSERT_TRUE(c.close_by(1));
    dunlin::replication machine(c.main(0), c.node(0).body()->file.writer());
    dunlin::actions dropped, out;
    dunlin::sim::generator chance(1, "ticks", 1);
    machine.peer_up(1, {9}, false, 1s, dropped);
    machine.tick(3s, chance, out);
    ASSERT_FALSE(out.empty());
    auto told = std::get_if<dunlin::word::closed>(&std::get<dunlin::event::send>(out.front()).content);
    ASSERT_TRUE(told);
    EXPECT_EQ(told->closing, c.closings(0));
}

TEST(stalls, an_outdated_node_fails_both_probes_until_it_is_restarted) {
    closing_cluster c(3, seed(3302));
    c.end_runs(1, 2);
    ASSERT_SETTLES(c);
    c.stop(0);
    auto backup = c.disk(0).contents();
    c.restart(0);
    for (int k = 0; k < 3; ++k) ASSERT_TRUE(c.close_by(1)) << c.describe();
    c.stop(0);
    c.disk(0).load(backup);
    c.restart(0);
    c.advance(10s);
    ASSERT_EQ(opening(c, 0, "alice"), dunlin::node_errc::outdated);
    EXPECT_EQ(c.probes(0), "");
    EXPECT_EQ(c.probes(1), healthy);
    c.stop(0);
    c.restart(0);
    ASSERT_SETTLES(c);
    c.advance(5s);
    EXPECT_EQ(c.probes(0), healthy);
}

TEST(stalls, a_removed_node_fails_both_probes) {
    closing_cluster c(3, seed(3303));
    c.advance(5s);
    c.partition({0, 1}, {2});
    c.advance(1min);
    c.run(0, [id = c.id(2)](dunlin::node& n) -> awaitable<void> { co_await n.remove(id); });
    c.heal();
    ASSERT_TRUE(c.until([&] { return c.says(2, "dunlin.node.removed"); }));
    EXPECT_EQ(c.probes(2), "");
}

TEST(stalls, a_node_whose_file_is_lost_for_this_run_fails_both_probes) {
    closing_cluster c(2, seed(3304));
    c.add(1);
    ASSERT_SETTLES(c);
    c.disk(1).add(dunlin::sim::disk_fault(dunlin::sim::on_sync, 1));
    change(c, 1, "alice", [](player& p) { p.score += 1; });
    c.advance(100ms);
    EXPECT_EQ(c.probes(1), "live") << "the node will open the file again";
    c.disk(1).load({});
    ASSERT_TRUE(c.until([&] { return c.says(1, "restart this node"); })) << c.describe();
    c.advance(1s);
    EXPECT_EQ(c.probes(1), "");
}

TEST(stalls, a_closing_does_not_wait_for_healthy_nodes) {
    closing_cluster c(3, seed(3305), {}, 10min);
    c.advance(5s);
    c.end_runs(2, 5);
    c.advance(1s);
    // The first closing is announced ten minutes ahead.
    c.until(
        [&] {
            for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(c.waits_for(i), names()) << i;
            return c.closings(0) || testing::Test::HasFailure();
        },
        15min);
    EXPECT_EQ(c.closings(0), 1u);
}

TEST(stalls, a_closing_waits_for_a_linked_node_that_takes_no_step) {
    for (std::size_t stuck = 0; stuck < 3; ++stuck) {
        closing_cluster c(3, seed(3306));
        ASSERT_TRUE(c.close_by(2));
        c.main(stuck).runs().shut_out(dunlin::node_errc::outdated);
        auto other = (stuck + 1) % 3;
        c.end_runs(other, 5);
        c.advance(4min);
        EXPECT_EQ(c.waits_for(other), names{c.id(stuck)}) << c.describe();
        EXPECT_EQ(c.waits_for((stuck + 2) % 3), names{c.id(stuck)}) << c.describe();
    }
}

// Each node in turn is the restored one, so once it is the node that proposes closings.
TEST(stalls, closings_go_on_after_a_restore_that_follows_quick_restarts) {
    for (std::size_t i = 0; i < 6; ++i) {
        auto restored = i % 3, other = (i + 1) % 3;
        bool writes = i < 3;
        SCOPED_TRACE(i);
        closing_cluster c(3, seed(3307));
        ASSERT_TRUE(c.close_by(other));
        c.advance(1min);
        c.stop(restored);
        auto backup = c.disk(restored).contents();
        auto third = (i + 2) % 3;
        c.stop(third); // so that nothing is closed before the restore
        c.restart(restored);
        c.end_runs(restored, 12, 50ms);
        ASSERT_SETTLES(c);
        auto ahead = c.node(restored).body()->file.writer().run;
        c.stop(restored);
        c.disk(restored).load(backup);
        c.restart(restored);
        ASSERT_LT(c.node(restored).body()->file.writer().run, ahead - 1);
        if (writes) c.add(restored);
        c.restart(third);
        for (int k = 0; k < 3; ++k) ASSERT_TRUE(c.close_by(other)) << c.describe();
        EXPECT_EQ(c.probes(restored), healthy) << c.describe();
        c.add(restored);
        c.stop(restored);
        c.restart(restored);
        EXPECT_GT(c.node(restored).body()->file.writer().run, ahead);
        c.add(restored);
        ASSERT_TRUE(c.close_by(other)) << c.describe();
        c.advance(2min);
        ASSERT_SETTLES(c);
        EXPECT_LT(c.vector(other).size(), 6u) << c.describe();
        EXPECT_EQ(score(c, other, "alice"), 5 * 6 + 13 + 2 + writes);
    }
}

} // namespace
} // namespace stalls
