// A release that fails loses nothing, and neither does a machine that has little time (docs/operating/disposable.md).
#include "rollouts.hpp"

namespace machines::probations {
namespace {

using home = rollouts::home;

dunlin::cluster_view const& view_at(cluster& c, std::size_t i) { return c.node(i).body()->members.view(); }
bool is_on_probation(cluster& c, std::size_t i) { return view_at(c, i).on_probation.contains(c.node(i).id()); }
bool votes(cluster& c, std::size_t i) { return std::ranges::count(figures(c, i).voters, c.node(i).id()) > 0; }

void separate(cluster& c, numbers const& some, numbers const& others) {
    for (auto const a : some)
        for (auto const b : others) {
            c.wire().block(host(a), host(b));
            c.wire().block(host(b), host(a));
        }
}

awaitable<void> replicate(dunlin::space in) {
    dunlin::ref<player> const p = co_await in.open<player>("p");
    p->score += 1;
    dunlin::receipt const change = in.seal();
    co_await change.replicated(2s);
}
bool replicates(rollouts& c, std::size_t i, std::string const& space = "main") {
    return !c.failure(i, replicate(c.node(i).space(space))).first;
}

// ---- who is on probation

TEST(probation, is_only_for_newcomers_and_ends_by_itself) {
    rollouts c(seed(1), 3, 1min);
    c.found();
    EXPECT_TRUE(view_at(c, 0).on_probation.empty());
    c.start(1);
    c.advance(50s);
    EXPECT_EQ(view_at(c, 0).on_probation, std::set{c.node(3).id()});
    EXPECT_EQ(c.held(0) + c.held(1) + c.held(2), 24U);
    EXPECT_GT(c.held(3), 0U);
    c.advance(20s);
    EXPECT_TRUE(view_at(c, 0).on_probation.empty());
    ASSERT_RESTS(c);
}

TEST(probation, begins_again_after_a_crash_but_not_after_a_reload) {
    rollouts c(seed(2), 1, 1min);
    c.found();
    c.start(1);
    for (int k = 0; k < 3; ++k) {
        c.advance(40s);
        c.kill(1);
        c.restart(1);
    }
    c.advance(40s);
    EXPECT_TRUE(is_on_probation(c, 1));
    c.reload(1);
    c.advance(30s);
    EXPECT_FALSE(is_on_probation(c, 1));
    EXPECT_EQ(roster_size(c, 0), 2U);
}

TEST(probation, ends_with_a_finished_rollout_so_that_the_next_release_may_fail) {
    rollouts c(seed(3), 3);
    c.found();
    c.roll_out(1, [] { return ending::stops; });
    c.advance(2s);
    auto const fresh = c.launch(3);
    c.work(15s);
    for (auto const i : fresh) c.lose(i);
    c.expect_decisions(c.live.front());
    c.expect_ledger(c.live.front());
}

TEST(probation, ends_although_the_last_old_machine_has_crashed) {
    platform c(seed(17), [](std::size_t, dunlin::options& o) { o.expect(1).disposable(true); });
    c.install(1);
    c.start(2);
    c.advance(6min);
    c.lose(2);
    c.advance(10s);
    for (int k = 0; k < 2; ++k) c.replace_oldest();
    auto const i = c.live.back();
    c.advance(5s);
    EXPECT_TRUE(view_at(c, i).on_probation.empty());
    EXPECT_EQ(c.points(i, "new", 1, 2), 1);
    c.advance(12min);
    EXPECT_EQ(roster_size(c, i), 2U);
}

TEST(probation, ends_although_all_old_machines_have_crashed_in_turn) {
    rollouts c(seed(25), 3, 1min);
    c.found();
    c.is_writing = false;
    c.start(4);
    for (std::size_t const i : {0, 1, 2}) {
        c.kill(i);
        std::erase(c.live, i);
        c.advance(5s);
    }
    c.advance(1min);
    EXPECT_TRUE(c.write_now(3, home::main));
}

/// The stop of the first process lasts, because its disk is slow.
TEST(probation, ends_when_one_process_of_the_last_machine_has_not_said_that_it_ends) {
    platform c(seed(28),
               [](std::size_t i, dunlin::options& o) { o.expect(1).disposable(true).disk(i < 2 ? "old" : "new"); });
    c.install(2);
    auto const fresh = c.start(1).front();
    c.advance(2s);
    c.disk(0).hangs = true;
    c.node(0).prepare_restart();
    c.node(0).stop([](error_code) {});
    c.node(1).prepare_stop();
    c.advance(2s);
    EXPECT_FALSE(is_on_probation(c, fresh));
}

// ---- a failed release

TEST(a_failed_release, takes_no_data_and_no_vote_with_it_and_is_removed) {
    for (std::size_t const machines : {1, 3}) {
        rollouts c(seed(4), machines, 5min, shards(32, 2));
        c.found();
        auto const fresh = c.launch(4);
        c.work(20s);
        for (auto const i : fresh) EXPECT_FALSE(votes(c, i));
        for (auto const i : fresh) c.lose(i);
        c.expect_decisions(0);
        c.expect_ledger(0);
        c.calm_down();
        EXPECT_EQ(answer_to(c, 0, {"health"}), R"({"ready":true,"problems":[]})");
    }
}

TEST(a_failed_release, leaves_what_it_has_confirmed_in_a_new_class) {
    rollouts c(seed(5), 3);
    c.found();
    c.has_badges = true;
    auto const fresh = c.start(3);
    for (auto const i : fresh) {
        for (int k = 0; k < 8; ++k) EXPECT_TRUE(c.write_now(i, home::badges));
    }
    for (auto const i : fresh) c.lose(i);
    c.expect_ledger(c.start(1).front());
}

TEST(a_failed_release, is_removed_although_only_it_had_a_new_space) {
    for (auto const age : {100ms, 70'000ms}) {
        platform c(seed(18), disposable);
        c.install(3);
        c.start(1);
        c.advance(2s);
        for (std::size_t const i : {0, 1, 2}) c.disk(i).hangs = true;
        matches::add_points(c, 3, "unconfirmed", 1);
        c.advance(age);
        c.lose(3);
        for (std::size_t const i : {0, 1, 2}) c.disk(i).hangs = false;
        c.advance(10min);
        EXPECT_EQ(roster_size(c, 0), 3U) << age.count();
        EXPECT_EQ(matches::points(c, 0, "unconfirmed"), 0);
    }
}

TEST(a_lost_machine, is_removed_although_it_had_just_begun_a_space) {
    platform c(seed(29), disposable);
    c.install(3);
    for (std::size_t const i : {1, 2}) c.disk(i).hangs = true;
    matches::add_points(c, 0, "unconfirmed", 1);
    c.advance(100ms);
    c.lose(0);
    for (std::size_t const i : {1, 2}) c.disk(i).hangs = false;
    c.advance(10min);
    EXPECT_EQ(roster_size(c, 1), 2U);
}

TEST(a_lost_machine, is_removed_together_with_a_failed_release) {
    rollouts c(seed(31), 3);
    c.found();
    auto const fresh = c.launch(4);
    c.work(10s);
    for (auto const i : fresh) c.lose(i);
    c.work(1min);
    c.lose(0);
    c.start(1);
    c.calm_down();
    c.expect_ledger(1);
}

TEST(a_failed_release, leaves_three_copies_of_the_spaces_that_it_began) {
    platform c(seed(33), disposable);
    c.install(3);
    auto const fresh = c.start(3);
    matches::add_points(c, fresh[0], "young", 1);
    c.advance(5s);
    for (std::size_t const i : {0, 1, 2}) EXPECT_TRUE(c.node(i).body()->spaces.holds("young")) << i;
}

TEST(a_failed_release, leaves_no_empty_shards_that_hold_up_the_next_rollout) {
    rollouts c(seed(34), 3);
    c.found();
    c.is_writing = false;
    c.has_badges = true;
    auto const fresh = c.launch(1);
    c.pass(10s);
    c.lose(fresh[0]);
    c.has_badges = false;
    c.pass(5s);
    auto const successors = c.launch(3);
    c.await_successors(successors);
    for (std::size_t const i : {0, 1, 2}) c.terminate(i, ending::stops);
    c.await_ends();
    c.pass(2s); // the last removal is still on its way
    EXPECT_EQ(roster_size(c, successors[0]), 4U);
}

TEST(a_rollout, shows_in_health_while_it_relies_on_one_old_machine) {
    rollouts c(seed(35), 3);
    c.found();
    auto const fresh = c.launch(3);
    c.await_successors(fresh);
    for (std::size_t const i : {0, 1}) c.terminate(i, ending::stops);
    c.await_ends();
    EXPECT_TRUE(health_says(c, fresh[0], "only one machine is past probation"));
    c.lose(2);
    c.pass(15s);
    EXPECT_TRUE(health_says(c, fresh[0], "no machine that is past probation runs"));
}

TEST(a_failed_release, removes_nobody_while_it_is_cut_off_with_one_old_machine) {
    rollouts c(seed(32), 3, 1min);
    c.found();
    c.is_writing = false;
    auto side = c.start(4);
    side.push_back(2);
    c.advance(5s);
    separate(c, {0, 1}, side);
    c.advance(12min);
    EXPECT_EQ(roster_size(c, 3), 7U);
    EXPECT_TRUE(is_on_probation(c, 3));
    EXPECT_EQ(roster_size(c, 0), 2U);
}

TEST(a_lost_machine, stays_a_member_while_only_it_has_an_older_space) {
    platform c(seed(30), disposable);
    c.install(3);
    c.node(0).space("single", dunlin::space_options().copies(1));
    matches::add_points(c, 0, "single", 1);
    c.advance(2min);
    c.lose(0);
    c.advance(10min);
    EXPECT_EQ(roster_size(c, 1), 3U);
}

TEST(a_failed_release, confirms_nothing_and_removes_nobody_while_it_is_cut_off) {
    rollouts c(seed(6), 3, 1min);
    c.start(3); // without decisions, because voters that are needed are never removed
    c.advance(2s);
    auto const fresh = c.start(4);
    c.advance(5s);
    separate(c, {0, 1, 2}, fresh);
    EXPECT_FALSE(c.write_now(3, home::main));
    EXPECT_TRUE(c.write_now(0, home::main));
    c.advance(12min);
    EXPECT_EQ(roster_size(c, 3), 7U);
    EXPECT_EQ(roster_size(c, 0), 3U);
}

TEST(a_rollback, keeps_the_shards_of_a_class_that_it_lacks) {
    for (std::size_t const machines : {1, 3}) {
        rollouts c(seed(7), machines);
        c.has_badges = true;
        c.found();
        auto const helper = c.start(1).front();
        for (int k = 0; k < 16; ++k) EXPECT_TRUE(c.write_now(0, home::badges));
        c.retire({helper});
        c.has_badges = false;
        for (int k = 0; k < 2; ++k) c.roll_out(1, [] { return ending::stops; });
        c.advance(5s);
        EXPECT_EQ(answer_to(c, c.live.back(), {"health"}), R"({"ready":true,"problems":[]})");
        if (machines > 1) c.lose(c.live.front());
        c.has_badges = true;
        c.expect_ledger(c.start(1).front());
    }
}

TEST(a_rollback, does_not_rely_on_dead_members_that_had_the_class) {
    rollouts c(seed(27), 3);
    c.has_badges = true;
    c.found();
    auto const fresh = c.launch(3);
    c.work(10s);
    for (auto const i : {fresh[0], fresh[1], std::size_t(0)}) c.lose(i);
    c.advance(15s);
    for (int k = 0; k < 16; ++k) EXPECT_TRUE(c.write_now(c.live.front(), home::badges));
    c.has_badges = false;
    c.roll_out(3, [] { return ending::stops; });
    c.has_badges = true;
    c.expect_ledger(c.start(1).front());
}

TEST(a_leave, passes_shards_to_a_member_whose_program_lacks_their_class) {
    platform c(seed(8), without_options);
    c.install(2);
    c.before_start([](std::size_t, dunlin::node&) {});
    auto const heir = c.start(1).front();
    c.stop(1);
    c.restart(1); // its file has shards, which its program no longer names
    for (std::size_t const i : {0, 1}) {
        value_of(call<bool>(c, i, [](dunlin::node& n, auto done) { n.leave(20s, done); }));
        c.stop(i);
    }
    auto const add = c.node(heir).sharded("players", c.terms).function("add", add_points);
    EXPECT_EQ(c.await(heir, add("p1", 0, 0)), 1);
}

// ---- votes

TEST(disposable_voters, go_from_one_to_three_but_not_to_two) {
    rollouts c(seed(9), 1, 20s);
    c.found();
    c.start(1);
    c.advance(40s);
    EXPECT_EQ(figures(c, 0).voters, std::vector{c.node(0).id()});
    c.start(1);
    c.advance(10s);
    EXPECT_EQ(figures(c, 0).voters.size(), 3U) << "the two proven ones can decide without the newcomer";
}

TEST(disposable_voters, prefer_a_proven_member_to_a_newcomer) {
    rollouts c(seed(10), 4);
    c.found();
    auto const fresh = c.start(1).front();
    numbers voters;
    std::ranges::copy_if(c.live, std::back_inserter(voters), [&](std::size_t i) { return votes(c, i); });
    auto const spare = *std::ranges::find_if(c.live, [&](std::size_t i) { return !votes(c, i); });
    c.kill(spare);
    std::erase(c.live, spare);
    c.retire({voters.front()});
    c.advance(5s);
    EXPECT_TRUE(votes(c, fresh));
    c.restart(spare);
    c.advance(10s);
    EXPECT_TRUE(votes(c, spare));
    EXPECT_FALSE(votes(c, fresh));
}

TEST(disposable_voters, do_not_make_the_last_old_machine_depend_on_one_newcomer) {
    rollouts c(seed(12), 3);
    c.found();
    auto const fresh = c.start(1).front();
    c.retire({0});
    c.retire({1});
    c.advance(4s);
    c.lose(fresh);
    c.expect_decisions(2);
}

TEST(disposable_voters, are_three_again_when_the_successor_of_an_evicted_one_is_there) {
    rollouts c(seed(11), 3);
    c.found();
    c.retire({0});
    EXPECT_TRUE(health_says(c, 1, "loss of another machine"));
    c.start(1);
    c.advance(5s);
    EXPECT_EQ(answer_to(c, 1, {"health"}), R"({"ready":true,"problems":[]})");
    c.lose(1);
    c.expect_decisions(2);
}

TEST(a_reload, is_no_leave_and_gives_a_newcomer_no_vote) {
    rollouts c(seed(12), 1);
    c.found();
    auto const id = c.node(0).id();
    c.start(1);
    c.advance(5s);
    auto const began = c.time().now();
    c.reload(0);
    EXPECT_LT(c.time().now() - began, 3s);
    c.advance(5s);
    c.lose(1);
    EXPECT_EQ(c.node(0).id(), id);
    c.expect_decisions(0);
}

TEST(a_reload, of_one_of_three_voters_leaves_its_vote_where_it_is) {
    rollouts c(seed(26), 3);
    c.found();
    auto const fresh = c.start(1).front();
    c.node(0).prepare_restart();
    c.stop(0);
    c.advance(10s);
    EXPECT_FALSE(votes(c, fresh));
}

// ---- SIGTERM

TEST(a_terminated_machine, serves_on_and_has_handed_over_when_it_is_killed) {
    rollouts c(seed(13), 3);
    c.found();
    auto const old = c.live;
    c.await_successors(c.launch(3));
    for (auto const i : old) c.terminate(i, ending::never_drains);
    c.pass(10s);
    EXPECT_TRUE(c.is_ready(0));
    for (auto const in : {home::main, home::players}) EXPECT_TRUE(c.write_now(0, in));
    EXPECT_TRUE(c.run(0, [&](dunlin::node&) { return c.at.at(0).players.open<player>("p"); }));
    c.expect_decisions(0);
    c.await_ends();
    c.expect_decisions(c.live.front());
    c.expect_ledger(c.live.front());
}

TEST(a_terminated_machine, is_removed_by_its_only_successor) {
    for (std::uint64_t k = 0; k < 4; ++k) { // ties between two nodes depend on their ids
        rollouts c(seed(20 + k), 1);
        c.found();
        c.roll_out(1, [] { return ending::never_drains; });
        c.calm_down();
    }
}

TEST(the_last_machines, wait_for_a_successor) {
    for (std::size_t const machines : {1, 3}) {
        platform c(seed(14), [machines](std::size_t, dunlin::options& o) { o.expect(machines).disposable(true); });
        c.install(machines);
        auto const old = c.live;
        for (auto const i : old) c.node(i).stop([](error_code) {});
        c.advance(15s);
        c.start(1);
        c.advance(5s);
        c.retire(old);
        c.expect_everything();
        EXPECT_EQ(roster_size(c, c.live.back()), 1U);
    }
}

// ---- a second machine

TEST(replicated, waits_only_for_a_machine_that_is_past_probation) {
    rollouts c(seed(15), 1, 1min);
    c.found();
    c.is_writing = false;
    EXPECT_TRUE(replicates(c, 0));
    c.start(1);
    c.advance(5s);
    EXPECT_TRUE(replicates(c, 1));
    separate(c, {0}, {1});
    EXPECT_TRUE(replicates(c, 0));
    EXPECT_FALSE(replicates(c, 1));
    c.heal();
    c.advance(3min);
    EXPECT_TRUE(replicates(c, 0));
    c.kill(1);
    c.advance(2s);
    EXPECT_FALSE(replicates(c, 0));
}

TEST(replicated, reaches_members_whose_programs_have_closed_the_space) {
    rollouts c(seed(19), 3);
    c.found();
    for (auto const i : c.live) matches::add_points(c, i, "idle", 1);
    c.advance(2s);
    for (std::size_t const i : {1, 2}) ASSERT_FALSE(matches::close(c, i, "idle"));
    c.advance(10s);
    EXPECT_TRUE(replicates(c, 0, "idle"));
}

TEST(health, is_silent_about_a_loss_where_fewer_than_three_machines_are_expected) {
    for (std::size_t const machines : {1, 2}) {
        rollouts c(seed(16), machines);
        c.found();
        EXPECT_EQ(answer_to(c, 0, {"health"}), R"({"ready":true,"problems":[]})");
    }
}

} // namespace
} // namespace machines::probations
