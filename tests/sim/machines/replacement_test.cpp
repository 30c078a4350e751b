// Machines are replaced like those of a stateless service, and nothing is lost (docs/operating/disposable.md).
#include "platform.hpp"
#include <iostream>

namespace machines {
namespace {

// ---- any stop may be the last

void deploy_in_all_ways(platform& c) {
    c.install(3);
    for (int k = 0; k < 4; ++k) c.replace_oldest();
    c.expect_everything();
    auto const blue = c.live;
    c.start(3);
    c.retire(blue);
    c.expect_everything();
    c.start(4);
    c.retire({c.live.begin(), c.live.begin() + 4});
    c.expect_everything();
    for (int k = 0; k < 3; ++k) {
        c.retire({c.live.front()});
        c.start(1);
    }
    c.expect_everything();
    EXPECT_GT(c.calls, 8);
}

TEST(any_stop, may_be_the_last) {
    platform c(seed(1), without_options);
    deploy_in_all_ways(c);
    EXPECT_TRUE(health_says(c, c.live.back(), "DUNLIN_DISPOSABLE"));
}

TEST(any_stop, moves_nothing_for_a_restart_or_a_stop_of_all) {
    platform c(seed(2), without_options);
    c.install(6);
    auto const shares = [&] {
        numbers all;
        for (std::size_t i = 1; i < 6; ++i) all.push_back(c.held(i));
        return all;
    };
    auto const before = shares();
    c.stop(0);
    c.advance(20s);
    EXPECT_EQ(shares(), before);
    c.restart(0);
    ASSERT_RESTS(c);
    auto const began = c.time().now();
    c.stop_together(numbers(c.live));
    EXPECT_LT(c.time().now() - began, 5s);
    for (std::size_t i = 0; i < 6; ++i) c.restart(c.live.emplace_back(i));
    EXPECT_EQ(shares(), before);
    c.await_ready(c.live);
    c.expect_everything();
}

TEST(any_stop, hands_over_a_closed_space_and_one_that_the_other_holder_has_closed) {
    cluster c(3, seed(3));
    for (auto const* const space : {"closed here", "closed there", "closed at both"})
        matches::add_points(c, 0, space, 1);
    c.advance(2s);
    for (auto const* const space : {"closed there", "closed at both"}) {
        EXPECT_EQ(matches::points(c, 1, space), 1);
        c.advance(1s);
        ASSERT_FALSE(matches::close(c, 1, space));
        matches::add_points(c, 0, space, 1);
    }
    ASSERT_FALSE(matches::close(c, 0, "closed at both"));
    ASSERT_FALSE(matches::close(c, 0, "closed here"));
    c.stop(0);
    EXPECT_EQ(matches::points(c, 1, "closed at both"), 2);
    EXPECT_EQ(matches::points(c, 1, "closed there"), 2);
    EXPECT_EQ(matches::points(c, 2, "closed here"), 1);
}

TEST(any_stop, names_what_only_its_disk_has) {
    cluster c(2, seed(4));
    open_single_copy(c, 0, "tenant");
    matches::add_points(c, 0, "tenant", 5);
    c.advance(2s);
    c.disk(1).hangs = true;
    c.stop(0);
    EXPECT_TRUE(has_alarm(c, 0, "'tenant'. Keep"));
    c.disk(1).hangs = false;
    c.restart(0);
    EXPECT_EQ(matches::points(c, 0, "tenant"), 5);
}

TEST(any_stop, hands_over_right_after_a_start_and_to_a_member_that_pauses) {
    for (bool const restarts : {true, false}) {
        cluster c(2, seed(20));
        matches::add_points(c, 0, "tenant", 5);
        c.advance(2s);
        if (restarts) {
            c.kill(0);
            c.restart(0);
            ASSERT_TRUE(c.time().run_until([&] { return c.node(0).readiness() != readiness::starting; }, 1s));
        } else {
            c.hold(1);
            c.node(0).stop([](error_code) {});
            c.advance(8s);
            c.release(1);
        }
        c.stop(0);
        EXPECT_EQ(matches::points(c, 1, "tenant"), 5);
    }
}

TEST(any_stop, is_loud_if_the_other_member_has_crashed_or_confirms_nothing) {
    for (std::string const space : {"tenant", "main"}) {
        cluster c(2, seed(21));
        c.advance(5s);
        space == "main" ? c.hold(1) : c.kill(1);
        matches::add_points(c, 0, space, 5);
        c.advance(1s);
        c.stop(0);
        EXPECT_TRUE(has_alarm(c, 0, "'" + space + "'. Keep"));
    }
}

TEST(any_stop, gives_running_shard_calls_their_grace) {
    platform c(
        seed(5), [](std::size_t, dunlin::options& o) { o.stop_grace(8s); }, shards(1, 1));
    c.install(3);
    auto const holder = c.find("p", true), caller = c.find("p", false);
    c.spawn(caller, [&](dunlin::node&) { return c.at.at(caller).act("p", "sleep"); });
    c.advance(100ms);
    c.retire({holder});
    EXPECT_EQ(c.ended, 1);
    c.expect_everything();
}

TEST(a_new_machine, makes_up_for_a_lost_one_before_it_is_ready) {
    platform c(seed(6), without_options, shards(32, 2));
    c.install(5);
    c.lose(4);
    c.start(1);
    for (std::size_t k = 0; k < 32; ++k) {
        auto const has_data = [&](std::size_t i) {
            auto const shard = c.at.at(i).players.stats().shards.at(k);
            return shard.is_here && shard.waits_for != "the data of a holder";
        };
        EXPECT_GE(std::ranges::count_if(c.live, has_data), 2) << k;
    }
}

TEST(a_new_machine, waits_for_no_copy_that_nobody_has) {
    platform c(seed(7), without_options, shards(16, 1));
    c.install(3);
    c.lose(2);
    auto const began = c.time().now();
    c.start(1);
    EXPECT_LT(c.time().now() - began, 10s);
}

TEST(a_dead_member, holds_up_no_leave_and_no_drain) {
    for (std::size_t const more : {0, 3}) {
        platform c(seed(8), without_options);
        c.install(3);
        c.lose(2);
        c.start(more);
        value_of(call<bool>(c, 0, [](dunlin::node& n, auto done) { n.leave(20s, done); }));
        c.retire({0});
        if (more) {
            answer_to(c, 1, {"drain", "begin"});
            c.advance(10s);
            EXPECT_EQ(c.held(1), 0U);
        }
        c.expect_everything();
    }
}

TEST(a_drain, is_refused_for_shards_that_the_program_no_longer_names) {
    platform c(seed(9), without_options);
    c.install(4);
    c.kill(0);
    c.before_start([](std::size_t, dunlin::node& n) { n.sharded("other", shards(1, 1)); });
    c.restart(0);
    c.advance(5s);
    EXPECT_NE(answer_to(c, 0, {"drain", "begin"}).find("has shards of 'players'"), std::string::npos);
}

// ---- replaced members go by themselves

TEST(disposable_machines, leave_when_they_stop) {
    platform c(seed(10), disposable);
    deploy_in_all_ways(c);
    ASSERT_RESTS(c);
    EXPECT_EQ(roster_size(c, c.live.back()), 3U);
    EXPECT_EQ(answer_to(c, c.live.back(), {"health"}), R"({"ready":true,"problems":[]})");
}

TEST(heavy_machine_histories, lose_nothing) {
    for (std::uint64_t k = 0; k < 20 && !HasFailure(); ++k) {
        platform c(seed(100 + k), k % 2 ? disposable : without_options, shards(16, std::uint32_t(1 + k % 3)));
        deploy_in_all_ways(c);
    }
}

TEST(disposable_machines, wait_for_a_successor_that_pauses) {
    platform c(seed(19), [](std::size_t, dunlin::options& o) { o.expect(1).disposable(true); });
    c.install(1);
    c.start(1);
    c.hold(1);
    c.node(0).stop([](error_code) {});
    c.advance(6s);
    c.release(1);
    c.retire({0});
    c.expect_everything();
}

TEST(disposable_machines, keep_their_data_if_all_stop) {
    platform c(seed(11), disposable);
    c.install(3);
    c.stop_together(numbers(c.live));
    EXPECT_TRUE(has_alarm(c, 0, "only a backup"));
    for (std::size_t i = 0; i < 3; ++i) c.restart(c.live.emplace_back(i));
    c.await_ready(c.live);
    c.expect_everything();
}

TEST(disposable_machines, are_removed_after_a_crash_unless_they_are_last_holders) {
    platform c(seed(12), disposable, shards(2, 3));
    c.install(5);
    c.node(0).space("single", dunlin::space_options().copies(1));
    matches::add_points(c, 0, "single", 3);
    c.advance(30s);
    c.lose(4);
    c.advance(90s);
    c.lose(0);
    c.advance(10min);
    EXPECT_EQ(roster_size(c, 1), 4U);
    c.restart(0);
    c.advance(10s);
    c.expect_everything();
    EXPECT_EQ(matches::points(c, 1, "single"), 3);
}

TEST(disposable_machines, are_not_removed_while_decisions_wait_for_them) {
    platform c(seed(24), disposable, shards(2, 3));
    c.install(5);
    auto const leader = decider(c);
    auto const voters = figures(c, leader).voters;
    numbers away;
    for (auto const i : c.live)
        if (away.size() < 2 && std::ranges::count(voters, c.node(i).id())) away.push_back(i);
    for (auto const i : away) c.lose(i);
    c.advance(10min);
    EXPECT_EQ(roster_size(c, c.live.front()), 5U);
    c.restart(away.front());
    c.advance(10s);
    c.expect_everything();
}

TEST(disposable_machines, take_the_vote_of_a_lost_one_before_the_next_is_lost) {
    platform c(seed(22), disposable, shards(2, 3));
    c.install(3);
    for (std::size_t const i : {2, 1}) {
        c.kill(i);
        std::erase(c.live, i);
        c.start(1);
        c.advance(1s);
    }
    c.expect_everything();
}

TEST(disposable_machines, free_the_names_of_a_lost_one_while_each_leader_is_replaced) {
    platform c(seed(23), disposable, shards(2, 3));
    c.install(3);
    auto const lost = own(c, 2, "billing");
    c.kill(2);
    std::erase(c.live, 2);
    for (auto const until = c.time().now() + 10s; c.time().now() < until;) {
        c.start(1);
        auto const leader = figures(c, c.live.front()).decider;
        for (auto const i : numbers(c.live))
            if (c.node(i).id() == leader) c.retire({i});
    }
    EXPECT_FALSE(try_own(c, c.live.back(), "billing", 1s).first);
}

TEST(disposable_machines, that_were_cut_off_say_what_they_lose) {
    platform c(seed(13), disposable, shards(2, 3));
    c.install(3);
    c.partition({2}, {0, 1});
    auto const add_one = [](player& p) { p.score += 1; };
    EXPECT_THROW(change(c, 2, "late", add_one, true), boost::system::system_error) << "no second machine has it";
    c.advance(3min);
    EXPECT_TRUE(has_alarm(c, 2, "reaches no majority"));
    c.advance(5min);
    EXPECT_EQ(roster_size(c, 0), 2U);
    EXPECT_EQ(roster_size(c, 2), 3U);
    c.heal();
    c.advance(1min);
    EXPECT_TRUE(has_alarm(c, 2, "changes that no member has confirmed, in the space 'main'"));
}

TEST(remove_after, removes_a_majority_that_has_stopped_in_order) {
    platform c(
        seed(14), [](std::size_t, dunlin::options& o) { o.remove_after(1min); }, shards(2, 3));
    c.install(7);
    c.retire({0, 1, 2, 3});
    c.advance(4min);
    EXPECT_EQ(roster_size(c, 6), 3U);
    c.expect_everything();
}

/// Without the free pages of the SQLite file, which later writes use again. Its header has their size and number.
std::size_t used_bytes(std::string const& file) {
    auto const pair_at = [&](std::size_t k) {
        return std::size_t(std::uint8_t(file.at(k))) << 8 | std::uint8_t(file.at(k + 1));
    };
    return file.size() - pair_at(16) * pair_at(38);
}

TEST(heavy_machine_histories, of_300_replacements_leave_a_small_roster_and_a_small_file) {
    platform c(seed(15), disposable, shards(8, 3));
    c.install(3);
    auto const file_bytes = [&] {
        auto const i = c.live.back();
        c.advance(1min);
        auto const all = c.live;
        c.stop_together(all);
        auto const bytes = used_bytes(c.disk(i).contents().files.at("node.db"));
        for (auto const k : all) c.restart(c.live.emplace_back(k));
        c.await_ready(all);
        return double(bytes);
    };
    auto const replace = [&](int count) {
        for (int k = 0; k < count && !HasFailure(); ++k) {
            c.replace_oldest();
            if (k % 15 == 0) c.pass_a_day(); // five deployments a day; ended runs are closed daily
        }
    };
    constexpr int replacements = 300;
    replace(45); // the log and the records of closings then have their usual size
    auto const before = file_bytes();
    replace(replacements);
    auto const each = (file_bytes() - before) / replacements;
    std::cout << each << " bytes for each replacement\n";
    EXPECT_LE(each, 1100);
    EXPECT_EQ(roster_size(c, c.live.back()), 3U);
    c.expect_everything();
}

// ---- founding by a name

TEST(expected_machines, may_be_one) {
    platform c(seed(16), [](std::size_t, dunlin::options& o) { o.expect(1).disposable(true); });
    c.install(1);
    for (int k = 0; k < 3; ++k) c.replace_oldest();
    c.advance(5s);
    c.kill(c.live.back());
    c.restart(c.live.back());
    c.await_ready(c.live);
    c.expect_everything();
    EXPECT_EQ(roster_size(c, c.live.back()), 1U);
}

TEST(expected_machines, found_nothing_beside_their_cluster) {
    for (bool const is_listed : {false, true}) {
        platform c(seed(17), disposable, shards(2, 3));
        c.install(3);
        c.has_stale_name = true;
        c.publish({});
        auto const fresh = c.boot(3);
        c.partition({0, 1, 2}, {3, 4, 5});
        c.publish(is_listed ? c.live : fresh);
        auto const seen = std::make_shared<long>(-1);
        c.spawn(3, [seen](dunlin::node& n) -> awaitable<void> {
            auto const p = co_await n.open<player>("p");
            *seen = p->score;
        });
        c.advance(is_listed ? 180s : 55s);
        for (auto const i : fresh) EXPECT_FALSE(c.is_ready(i));
        c.publish(c.live);
        c.heal();
        c.await_ready(fresh);
        c.retire({0, 1, 2});
        c.expect_everything();
        EXPECT_EQ(*seen, 7);
    }
}

TEST(expected_machines, found_one_cluster_if_there_are_twice_as_many) {
    platform c(seed(18), disposable, shards(2, 3));
    c.boot(2);
    c.advance(2min);
    EXPECT_TRUE(health_says(c, 0, "needs 3 machines"));
    c.has_stale_name = true;
    c.boot(1);
    c.partition({0, 1, 2}, {});
    c.boot(3);
    c.partition({0, 1, 2}, {3, 4, 5});
    c.publish(c.live);
    c.advance(2min);
    for (auto const i : c.live) EXPECT_FALSE(c.is_ready(i));
    c.heal();
    c.await_ready(c.live);
    for (auto const i : c.live) EXPECT_EQ(claim(c, i, "ada", host(i)), i == 0);
}

} // namespace
} // namespace machines
