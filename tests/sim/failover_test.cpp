// Ordinary deployments and failures need no operator (docs/guides/decisions.md, docs/operating/monitoring.md).
#include "shard_fixture.hpp"

namespace failover {
namespace {

using namespace sharded_players;
using dunlin::readiness;

void join_three(std::size_t, dunlin::options& o) { o.join("n0:1 n1:1 n2:1"); }
bool is_founded(cluster& c, std::size_t i) { return c.node(i).stats().health.is_founded; }
bool votes(cluster& c, std::size_t i) { return std::ranges::count(figures(c, i).voters, c.node(i).id()) == 1; }
std::uint64_t order_number(cluster& c, std::size_t i) {
    return value_of(
        call<std::uint64_t>(c, i, [](dunlin::node& n, auto done) { n.sequence("orders").next(10s, done); }));
}

// ---- founding

TEST(founding, is_not_repeated_by_new_nodes_that_reach_only_each_other) {
    voting_cluster c(3, seed(1), join_three);
    for (auto const* const join : {"n0:1 n1:1 n2:1", "n3:1"})
        c.add([&](std::size_t, dunlin::options& o) { o.join(join); });
    c.partition({3, 4}, {});
    c.restart(3);
    c.restart(4);
    change(c, 4, "p", [](player& p) { p.score += 5; });
    c.advance(2min);
    EXPECT_SAYS(try_claim(c, 4, "first", "late").first, "n0:1, n1:1, n2:1");
    EXPECT_EQ(c.node(4).readiness(), readiness::ready);
    for (std::size_t const i : {3, 4}) {
        c.crash(i);
        c.restart(i);
    }
    EXPECT_EQ(try_claim(c, 3, "first", "late").first, node_errc::no_majority);
    c.heal();
    EXPECT_FALSE(value_of(try_claim(c, 4, "first", "late", 1min)));
    ASSERT_TRUE(c.settle(1min));
    EXPECT_EQ(score(c, 0, "p"), 5);
}

TEST(founding, waits_for_all_join_addresses) {
    cluster c(2, seed(2), join_three);
    c.advance(5min);
    auto const ec = try_claim(c, 0, "ada", "1").first;
    EXPECT_SAYS(ec, "have not answered: n2:1");
    EXPECT_SAYS(ec, "DUNLIN_FOUNDERS");
    c.restart(c.add(join_three));
    EXPECT_TRUE(value_of(try_claim(c, 0, "ada", "1", 1min)));
}

TEST(founding, is_not_repeated_by_new_nodes_that_are_most_of_their_join_addresses) {
    cluster c(1, seed(6));
    ASSERT_TRUE(claim(c, 0, "ada", "first"));
    for (int k = 0; k < 2; ++k) c.add(join_three);
    c.partition({1, 2}, {});
    for (std::size_t const i : {1, 2}) c.restart(i);
    c.advance(5min);
    EXPECT_EQ(try_claim(c, 1, "ada", "second").first, node_errc::no_majority);
    c.heal();
    EXPECT_FALSE(value_of(try_claim(c, 1, "ada", "second", 2min)));
}

TEST(founding, is_left_to_most_of_the_founders) {
    cluster c(
        5, seed(3), [](std::size_t, dunlin::options& o) { o.founders("n0:1 n1:1 n2:1").join("n3:1 n4:1"); }, false);
    for (std::size_t const i : {2, 3, 4}) c.restart(i);
    c.advance(3min);
    for (std::size_t const i : {2, 3, 4}) EXPECT_FALSE(is_founded(c, i));
    c.restart(1);
    EXPECT_TRUE(claim(c, 4, "ada", "1"));
}

TEST(founding, needs_nobody_else_with_one_founder) {
    cluster c(1, seed(4), [](std::size_t, dunlin::options& o) { o.founders("n0:1").join("n1:1"); });
    EXPECT_TRUE(claim(c, 0, "ada", "1"));
}

TEST(founding, comes_before_the_first_shard) {
    fleet c(2, seed(5), dunlin::shard_options().shards(4).copies(2), join_three);
    auto const add = [&] {
        return c.run(0,
                     [&](dunlin::node&) -> awaitable<std::int64_t> { co_return co_await c.at.at(0).add("p", 1, 0); });
    };
    try {
        add();
        ADD_FAILURE() << "a shard was founded";
    } catch (boost::system::system_error const& e) {
        EXPECT_NE(std::string(e.what()).find("n2:1"), std::string::npos) << e.what();
    }
    c.restart(c.add(join_three));
    c.advance(5s);
    EXPECT_EQ(add(), 1);
}

/// Node 0 has no join address. It loses its file, and begins again while it is cut off.
struct split_cluster : voting_cluster {
    explicit split_cluster(std::uint64_t of_seed) : voting_cluster(3, of_seed) {}
    void lose_first_file() {
        kill(0);
        cut_off(0);
        disk(0).load({});
        advance(5s);
        restart(0);
    }
};

TEST(a_second_founding, yields_to_the_established_cluster) {
    split_cluster c(seed(6));
    auto const stock = [&](std::size_t i, std::int64_t amount, char const* delivery) {
        value_of(
            call<bool>(c, i, [&](dunlin::node& n, auto done) { n.stock("tea").add(amount, delivery, 10s, done); }));
        return value_of(call<std::int64_t>(c, i, [](dunlin::node& n, auto done) { n.stock("tea").left(10s, done); }));
    };
    EXPECT_EQ(order_number(c, 1), 1U);
    EXPECT_EQ(stock(1, 10, "a"), 10);
    c.lose_first_file();
    auto const established = own(c, 1, "match"), lone = own(c, 0, "match");
    for (int k = 0; k < 40; ++k) EXPECT_TRUE(claim(c, 0, std::to_string(k), "lone"));
    EXPECT_TRUE(claim(c, 0, "first", "second holder"));
    EXPECT_EQ(order_number(c, 0), 1U);
    EXPECT_EQ(stock(0, 5, "b"), 5);
    c.heal();
    for (int k = 0; k < 200; ++k) {
        ASSERT_FALSE(value_of(try_claim(c, 2, "first", "second holder", 200ms)));
        c.advance(200ms);
    }
    EXPECT_TRUE(established.valid());
    EXPECT_FALSE(lone.valid());
    EXPECT_TRUE(claim(c, 0, "first", "test"));
    EXPECT_FALSE(claim(c, 1, "7", "other")) << "a claim without a rival holds";
    EXPECT_EQ(stock(0, 5, "b"), 15);
    std::set<std::uint64_t> numbers{1};
    for (std::size_t k = 0; k < 30; ++k) EXPECT_TRUE(numbers.insert(order_number(c, k % 3)).second);
    EXPECT_TRUE(has_alarm(c, 0, "claim/email for 'second holder'"));
    EXPECT_FALSE(has_alarm(c, 1, "has now adopted"));
}

TEST(a_second_founding, does_not_win_by_a_clock_that_shows_1970) {
    split_cluster c(seed(7));
    c.clock(0).jump(-55 * 365 * 24h);
    c.lose_first_file();
    EXPECT_TRUE(claim(c, 0, "first", "second holder"));
    c.clock(0).jump(55 * 365 * 24h);
    c.heal();
    c.advance(1min);
    EXPECT_SAYS(try_claim(c, 1, "bob", "1").first, "two parts of this cluster");
    EXPECT_TRUE(has_alarm(c, 1, "two parts of this cluster"));
    value_of(call<bool>(c, 1, [](dunlin::node& n, auto done) { n.force_decisions(done); }));
    EXPECT_TRUE(claim(c, 2, "first", "test"));
}

// ---- voters

TEST(sound_files, let_two_of_three_decide_after_all_were_down) {
    for (bool const is_orderly : {true, false}) {
        voting_cluster c(3, seed(8), join_three);
        for (std::size_t i = 0; i < 3; ++i) is_orderly ? c.stop(i) : c.crash(i);
        c.restart(1);
        c.restart(2);
        EXPECT_FALSE(value_of(try_claim(c, 2, "first", "other", 2s)));
    }
}

TEST(sound_files, do_not_include_an_empty_one_that_was_started_twice) {
    voting_cluster c(3, seed(9), join_three);
    c.cut_off(2);
    EXPECT_TRUE(claim(c, 1, "ada", "1"));
    c.kill(0);
    c.kill(1);
    c.disk(1).load({});
    c.heal();
    c.advance(2s);
    for (int k = 0; k < 2; ++k) {
        c.restart(1);
        EXPECT_EQ(try_claim(c, 2, "ada", "2").first, node_errc::no_majority);
        c.stop(1);
    }
}

TEST(voter_choice, keeps_a_silent_voter_that_nobody_can_replace) {
    voting_cluster c(3, seed(10));
    c.cut_off(2);
    c.advance(70s);
    c.kill(1);
    c.heal();
    EXPECT_FALSE(value_of(try_claim(c, 0, "first", "other", 1min)));
}

TEST(voter_choice, spreads_the_votes_over_the_zones) {
    auto const in_zone = [](std::size_t i, dunlin::options& o) { o.zone(std::to_string(i / 2)); };
    voting_cluster c(3, seed(11), in_zone);
    for (int k = 0; k < 3; ++k) c.restart(c.add(in_zone));
    c.advance(5s);
    for (std::size_t const i : {0, 2, 4}) EXPECT_NE(votes(c, i), votes(c, i + 1)) << i;
}

TEST(voter_choice, passes_the_vote_on_within_a_disk) {
    voting_cluster c(2, seed(12), [](std::size_t, dunlin::options& o) { o.disk("folder"); });
    auto const old = decider(c);
    c.stop(old);
    EXPECT_FALSE(value_of(try_claim(c, 1 - old, "first", "other", 500ms)));
}

TEST(voter_choice, passes_no_vote_to_a_node_that_has_just_ended) {
    for (std::size_t const dead : {1, 2}) {
        voting_cluster c(3, seed(20), [](std::size_t, dunlin::options& o) { o.disk("folder"); });
        auto const old = decider(c);
        c.crash((old + dead) % 3);
        c.stop(old);
        EXPECT_FALSE(claim(c, (old + 3 - dead) % 3, "first", "other"));
    }
}

TEST(sound_files, are_trusted_if_the_first_voter_was_forced) {
    cluster c(2, seed(21));
    c.advance(2s);
    c.kill(1);
    value_of(call<bool>(c, 0, [](dunlin::node& n, auto done) { n.force_decisions(done); }));
    EXPECT_TRUE(figures(c, 0).trusts_files);
}

TEST(a_rolling_restart, holds_up_no_claim_for_half_a_second) {
    voting_cluster c(3, seed(13), join_three);
    for (std::size_t k = 0; k < 6; ++k) {
        c.stop(k % 3);
        EXPECT_TRUE(value_of(try_claim(c, (k + 1) % 3, std::to_string(k), "1", 500ms)));
        c.restart(k % 3);
        ASSERT_TRUE(c.time().run_until([&] { return c.node(k % 3).readiness() == readiness::ready; }, 1s));
    }
}

// ---- health

void spoil(cluster& c, std::size_t i, bool hangs) {
    c.run(i, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<player> const p = co_await n.open<player>("large");
        c.disk(i).hangs = hangs;
        if (!hangs) c.disk(i).set_room(0);
        p->name = std::string(900'000, 'x');
    });
}
void mend(cluster& c, std::size_t i) {
    c.disk(i).hangs = false;
    c.disk(i).set_room(~std::uint64_t(0));
}

TEST(a_bad_disk, costs_the_office_and_the_readiness_until_it_works) {
    for (bool const hangs : {true, false}) {
        voting_cluster c(3, seed(14));
        auto const old = decider(c), other = (old + 1) % 3;
        spoil(c, old, hangs);
        c.advance(3s);
        EXPECT_NE(decider(c, other), old);
        EXPECT_TRUE(value_of(try_claim(c, other, "ada", "1", 100ms)));
        c.advance(4s);
        EXPECT_EQ(c.node(old).readiness(), readiness::cannot_save);
        EXPECT_EQ(c.node(other).readiness(), readiness::ready);
        mend(c, old);
        c.advance(1min);
        EXPECT_EQ(c.node(old).readiness(), readiness::ready);
    }
}

TEST(a_bad_disk, costs_the_queues) {
    for (bool const hangs : {true, false}) {
        std::vector<std::size_t> ran_at;
        cluster c(3, seed(15), {}, false);
        c.before_start([&](std::size_t i, dunlin::node& n) {
            n.queue("mails").work([&, i](dunlin::queued_job) -> awaitable<void> {
                ran_at.push_back(i);
                co_return;
            });
        });
        for (std::size_t i = 0; i < 3; ++i) c.restart(i);
        c.node(0).queue("mails").push("first");
        c.advance(5s);
        ASSERT_EQ(ran_at.size(), 1U);
        spoil(c, ran_at[0], hangs);
        c.node((ran_at[0] + 1) % 3).queue("mails").push("second");
        c.advance(15s);
        ASSERT_EQ(ran_at.size(), 2U);
        EXPECT_NE(ran_at[1], ran_at[0]);
    }
}

TEST(a_bad_disk, of_every_node_takes_none_out_of_service) {
    voting_cluster c(3, seed(16));
    auto const leader = decider(c);
    for (std::size_t i = 0; i < 3; ++i) spoil(c, i, true);
    for (std::size_t k = 0; k < 200; ++k) {
        c.advance(100ms);
        ASSERT_EQ(c.node(k % 3).readiness(), readiness::ready);
    }
    EXPECT_FALSE(c.node(leader).stats().health.can_save);
    EXPECT_FALSE(c.node(leader).stats().health.gets_decisions);
}

TEST(a_bad_disk, of_every_node_is_no_worse_than_a_new_node_without_data) {
    cluster c(2, seed(22));
    c.advance(2s);
    for (std::size_t i = 0; i < 2; ++i) spoil(c, i, true);
    c.restart(c.add());
    c.advance(20s);
    EXPECT_EQ(c.node(0).readiness(), readiness::ready);
}

TEST(a_node_without_decisions, is_not_ready_while_a_peer_gets_them) {
    voting_cluster c(3, seed(17));
    auto const leader = decider(c), cut = (leader + 1) % 3;
    c.wire().block(voting_cluster::name(cut), voting_cluster::name(leader));
    c.wire().block(voting_cluster::name(leader), voting_cluster::name(cut));
    EXPECT_TRUE(try_claim(c, cut, "ada", "1").first);
    EXPECT_EQ(c.node(cut).readiness(), readiness::no_decisions);
    c.heal();
    c.advance(1min);
    EXPECT_EQ(c.node(cut).readiness(), readiness::ready);
}

TEST(a_member_without_a_vote, is_ready_although_it_has_started_before_the_voters_were) {
    cluster c(4, seed(23), [](std::size_t, dunlin::options& o) { o.voters(3); });
    c.advance(5s);
    std::size_t other = 0;
    while (votes(c, other)) ++other;
    distrust_files(c);
    for (std::size_t i = 0; i < 4; ++i) c.stop(i);
    for (std::size_t i = 0; i < 4; ++i) c.disk(i).timing.sync = i == other ? 5ms : 200ms;
    for (std::size_t i = 0; i < 4; ++i) c.restart((other + 1 + i) % 4);
    c.advance(20s);
    for (std::size_t i = 0; i < 4; ++i) EXPECT_EQ(c.node(i).readiness(), readiness::ready);
    std::size_t follower = 0;
    while (follower == other || follower == decider(c)) ++follower;
    c.kill(follower);
    c.advance(10s);
    EXPECT_EQ(c.node(other).readiness(), readiness::ready);
}

TEST(a_lone_member, waits_for_its_cluster_once) {
    cluster c(1, seed(18), join_three);
    auto const began = c.time().now();
    c.advance(1s);
    for (int k = 0; k < 5; ++k) EXPECT_FALSE(exists(c, 0, key_of(k)));
    EXPECT_NEAR(double((c.time().now() - began) / 1ms), 3000, 100);
}

// ---- rights

struct till {
    dunlin::bounded_counter coins;
};
DUNLIN_OBJECT(till, coins)

bool spends_with_one_away(bool trusts, bool is_orderly) {
    cluster c(3, seed(19), [&](std::size_t, dunlin::options& o) { o.trust_clean_stop(trusts); });
    c.run(1, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<till> const t = co_await n.open<till>("t");
        t->coins.deposit(300);
    });
    c.advance(5s);
    c.stop(1);
    c.kill(2);
    c.restart(1);
    c.advance(5s);
    is_orderly ? c.stop(1) : c.kill(1);
    c.restart(1);
    return c.run(1, [](dunlin::node& n) -> awaitable<bool> {
        dunlin::ref<till> const t = co_await n.open<till>("t");
        auto const [failed, spent] = co_await t.spend(t->coins, 1, 15s, as_values);
        co_return !failed && spent;
    });
}

TEST(a_clean_stop, lets_a_plain_majority_spend_only_with_the_option) {
    EXPECT_TRUE(spends_with_one_away(true, true));
    EXPECT_FALSE(spends_with_one_away(true, false));
    EXPECT_FALSE(spends_with_one_away(false, true));
}

} // namespace
} // namespace failover
