// Situations that random histories reach only once in thousands, each built step by step.
#include "closing_fixture.hpp"
#include "papers.hpp"
#include <dunlin/lib/space/features/run_closer.hpp>

namespace rare_histories {

using namespace early_closings;

/// The score of bob in the file of node 0, read by a node without links, as an operator would.
long score_in_file(dunlin::sim::image const& file, std::uint64_t cluster_seed) {
    cluster c(
        1, cluster_seed, [](std::size_t, dunlin::options& o) { o.listen(""); }, false);
    c.disk(0).load(file);
    c.skip_runs(0);
    c.restart(0);
    return score(c, 0, "bob");
}

/// Node 0 saves a change while it is cut off. Meanwhile a twin takes its place, and the others close its run. Then it
/// is offered a state. Returns its file.
dunlin::sim::image file_of_a_closed_run(std::uint64_t s, bool is_run_known, bool restarts) {
    closing_cluster c(3, s);
    c.advance(5s);
    if (is_run_known) c.add(0);
    EXPECT_SETTLES(c);
    auto twin = c.twin(0, c.disk(0).contents());
    c.partition({0}, {});
    change(
        c, 0, "bob", [](player& p) { p.score += 7; }, true);
    c.advance(15s);
    c.restart(twin);
    c.end_runs(twin, 4);
    EXPECT_TRUE(c.until([&] { return c.closings(1) == 1 && c.closings(2) == 1; })) << c.describe();
    c.stop(twin);
    if (restarts) {
        c.stop(0);
        c.restart(0);
    }
    c.heal();
    EXPECT_TRUE(c.until([&] { return c.says(0, "dunlin.node.outdated"); })) << c.describe();
    c.stop(0);
    return c.disk(0).contents();
}

TEST(rare_histories, a_state_erases_no_change_of_the_present_run_that_it_has_closed) {
    auto s = seed(3401);
    EXPECT_EQ(score_in_file(file_of_a_closed_run(s, true, false), s), 7);
}

TEST(rare_histories, a_state_erases_no_change_of_a_closed_run_that_nobody_else_knows) {
    auto s = seed(3402);
    EXPECT_EQ(score_in_file(file_of_a_closed_run(s, false, true), s), 7);
}

TEST(rare_histories, a_node_that_has_missed_the_withdrawal_of_a_closing_takes_a_state) {
    closing_cluster c(3, seed(3403), [](std::size_t, dunlin::options& o) { o.log_budget(16 << 10); });
    std::vector<std::size_t> by_id{0, 1, 2};
    std::ranges::sort(by_id, {}, [&](auto i) { return c.id(i); });
    auto const caller = by_id[0], away = by_id[1], writer = by_id[2];
    c.add(writer);
    ASSERT_SETTLES(c);
    c.advance(5s);
    // A twin makes the writer's run seem to have ended, but does not answer the proposal to close it.
    auto run = c.node(writer).body()->file.writer();
    auto twin = c.twin(writer, c.disk(writer).contents());
    c.partition({writer}, {});
    c.add(writer);
    c.advance(15s);
    c.restart(twin);
    c.add(twin);
    c.advance(5s);
    c.main(twin).runs().shut_out(dunlin::node_errc::outdated);
    ASSERT_TRUE(c.until([&] { return c.main(away).features().closer.last_of(run).has_value(); })) << c.describe();

    c.kill(twin);
    c.heal();
    c.partition({away}, {});
    ASSERT_TRUE(c.until([&] { return score(c, caller, "alice") == 3; })) << c.describe();
    c.kill(writer);
    cut_log(c, caller);
    c.heal();
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, away, "alice"), 3);
}

/// Two members, and a node without a file that has made a change while it was cut off for some minutes.
struct cut_off_guest : closing_cluster {
    static constexpr std::size_t guest = 2;
    explicit cut_off_guest(std::uint64_t s)
        : closing_cluster(3, s, [](std::size_t i, dunlin::options& o) {
              if (i == guest) o.data(":memory:");
          }) {
        EXPECT_TRUE(close_by(0)); // later closings are not announced, and begin at once
        add(guest);
        advance(5s);
        partition({guest}, {});
        add(guest);
        advance(5min);
    }
    void expect_that_it_comes_back() {
        auto before = score(*this, 0, "alice");
        advance(5min);
        heal();
        ASSERT_SETTLES(*this);
        EXPECT_FALSE(says(guest, "restart this node"));
        EXPECT_EQ(score(*this, 0, "alice"), before + 1);
    }
};

TEST(rare_histories, a_guest_is_not_gone_when_all_clocks_jump) {
    cut_off_guest c(seed(3404));
    for (std::size_t i = 0; i < 2; ++i) c.clock(i).skew(25h);
    c.wire().reset("n0", "n1"); // a new link makes both look at once who is gone
    c.expect_that_it_comes_back();
}

// Each member in turn has the wrong clock, so once it is the node that proposes closings.
TEST(rare_histories, a_guest_is_not_gone_when_one_member_starts_with_a_wrong_clock) {
    for (std::size_t i = 0; i < 2; ++i) {
        cut_off_guest c(seed(3405));
        c.stop(i);
        c.clock(i).skew(25h);
        c.restart(i);
        c.expect_that_it_comes_back();
    }
}

// Seed 150870 found this. The withdrawal depends on entries that the others have promised to refuse.
TEST(rare_histories, a_closing_that_a_dead_twin_has_proposed_does_not_cut_the_original_off) {
    closing_cluster c(3, seed(3404));
    std::vector<std::size_t> by_id{0, 1, 2};
    std::ranges::sort(by_id, {}, [&](auto i) { return c.id(i); });
    auto const caller = by_id[0], other = by_id[1];
    c.add(caller);
    ASSERT_SETTLES(c);
    c.advance(5s);
    auto run = c.node(caller).body()->file.writer();
    auto twin = c.twin(caller, c.disk(caller).contents());
    c.partition({caller}, {});
    c.add(caller);
    c.advance(15s);
    c.restart(twin);
    c.add(twin);
    c.disk(twin).timing.sync = 1s; // so that it dies before it completes the closing
    auto has_promised = [&] { return c.main(other).features().closer.last_of(run).has_value(); };
    ASSERT_TRUE(c.until(has_promised)) << c.describe();
    c.kill(twin);
    c.advance(5s);
    ASSERT_TRUE(has_promised() && c.closings(other) == 0) << c.describe();

    c.heal();
    c.advance(60s);
    ASSERT_SETTLES(c);
    for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(score(c, i, "alice"), 3) << "node " << i;
}

// Seed 160683 found this. A step of a closing seals the program's changes first.
TEST(rare_histories, a_step_of_a_closing_waits_if_the_turn_before_it_fills_the_log) {
    closing_cluster c(
        2, seed(3405), [](std::size_t, dunlin::options& o) { o.log_budget(1 << 20); }, 1h);
    std::size_t const caller = c.id(0) < c.id(1) ? 0 : 1;
    c.end_runs(caller, 1);
    c.advance(5min);
    c.run(caller, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<player> one = co_await n.open<player>("one");
        dunlin::ref<player> two = co_await n.open<player>("two");
        for (std::size_t i = 0; i < 2; ++i) c.clock(i).jump(2h);
        one->name = std::string(600'000, 'x');
        two->name = std::string(600'000, 'y');
        auto& closer = c.main(caller).features().closer;
        EXPECT_FALSE(c.main(caller).overloaded());
        EXPECT_NO_THROW(closer.cluster_is(closer.cluster())); // which looks for a step at once
        EXPECT_TRUE(c.main(caller).overloaded());
    });
    c.advance(5min);
    for (std::size_t i = 0; i < 2; ++i) c.clock(i).jump(2h);
    EXPECT_TRUE(c.until([&] { return c.closings(caller) > 0; })) << c.describe();
}

} // namespace rare_histories
