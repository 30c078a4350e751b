// An address is not an identity, and no number comes twice (docs/guides/decisions.md).
#include "platform.hpp"
#include <dunlin/lib/decide/epoch.hpp>

namespace machines {
namespace {

/// Production has the nodes 0 to 2, and staging has 3 and 4. The nodes 2 and 3 announce names that a test can move.
struct two_clusters : cluster {
    explicit two_clusters(std::uint64_t of_seed, bool staging_decides = true)
        : cluster(
              5, of_seed,
              [](std::size_t i, dunlin::options& o) {
                  o.founders(i < 3 ? "n0:1" : "n3:1").join(i < 3 ? "of_production:1" : "of_staging:1");
                  if (i == 2) o.announce("pod:1");
              },
              false) {
        wire().set_name("pod", {"n2"});
        for (std::size_t i = 0; i < size(); ++i) restart(i);
        advance(3s);
        EXPECT_TRUE(claim(*this, 0, "ada", "real"));
        advance(3s);
        EXPECT_TRUE(!staging_decides || claim(*this, 3, "ada", "test"));
        for (std::size_t const i : {0, 3}) change(*this, i, "p", [](player& p) { p.score += 1; });
        advance(3s);
    }
    bool are_merged() {
        advance(90s);
        EXPECT_EQ(score(*this, 1, "p"), score(*this, 4, "p"));
        EXPECT_EQ(roster_size(*this, 1) == 3, score(*this, 1, "p") == 1);
        return score(*this, 1, "p") == 2;
    }
};

TEST(two_clusters_with_one_key, stay_apart_at_a_reused_address_until_an_operator_joins_them) {
    for (bool const staging_decides : {true, false}) {
        two_clusters c(seed(1), staging_decides);
        c.stop(2);
        c.wire().set_name("pod", {"n4"});
        c.kill(4);
        c.restart(4);
        EXPECT_FALSE(c.are_merged());
        EXPECT_TRUE(has_alarm(c, 0, "another cluster") && has_alarm(c, 4, "another cluster"));
        EXPECT_TRUE(health_says(c, 0, "dunlin join"));
        EXPECT_EQ(c.node(0).readiness(), readiness::ready);
        answer_to(c, 0, {"join", dunlin::hex_of(c.node(3).id()), "n3:1"});
        EXPECT_TRUE(c.are_merged());
        EXPECT_TRUE(claim(c, 4, "ada", "real"));
    }
}

TEST(two_clusters_with_one_key, merge_by_join_if_one_has_no_decisions_or_both_name_the_other) {
    for (bool const staging_decides : {true, false}) {
        two_clusters c(seed(2), staging_decides);
        c.wire().set_name("of_staging", {"n0"});
        EXPECT_EQ(c.are_merged(), !staging_decides);
        c.wire().set_name("of_production", {"n3"});
        EXPECT_TRUE(c.are_merged());
    }
}

TEST(two_clusters_with_one_key, stay_apart_if_a_stale_name_lists_a_node_of_the_other) {
    two_clusters c(seed(3), false);
    c.wire().set_name("of_staging", {"n0", "n3", "n4"});
    EXPECT_FALSE(c.are_merged());
}

TEST(two_clusters_with_one_key, stay_apart_if_an_old_join_address_goes_to_the_other) {
    two_clusters c(seed(8), false);
    c.wire().set_name("of_staging", {"n3", "n4"});
    c.advance(1min);
    for (int round = 0; round < 2; ++round) {
        if (round) c.wire().set_name("of_staging", {"n0"});
        c.stop(4);
        c.restart(4);
        EXPECT_FALSE(c.are_merged());
    }
}

TEST(two_clusters_with_one_key, are_not_bridged_by_a_new_node_at_a_reused_address) {
    two_clusters c(seed(4));
    auto const fresh = c.add([](std::size_t, dunlin::options& o) { o.join("of_staging:1").expect(2); });
    c.stop(2);
    c.wire().set_name("pod", {host(fresh)});
    c.restart(fresh);
    c.advance(20s);
    c.wire().set_name("of_staging", {"n0", host(fresh)});
    c.advance(20s);
    c.wire().set_name("of_staging", {"n3", "n4", host(fresh)});
    EXPECT_FALSE(c.are_merged());
    EXPECT_TRUE(claim(c, fresh, "ada", "test"));
}

TEST(a_new_machine, prefers_a_plain_address_to_its_name) {
    platform c(seed(9), [](std::size_t i, dunlin::options& o) {
        o.expect(1);
        if (i) o.join("10.0.0.1:1");
    });
    c.install(1);
    auto const restored = c.add([](std::size_t i, dunlin::options& o) { o.founders(host(i) + ":1"); });
    c.restart(restored);
    ASSERT_TRUE(claim(c, restored, "first", "restored"));
    auto const fresh = c.boot(1);
    c.advance(1s);
    c.wire().set_front("10.0.0.1", {host(restored)});
    c.await_ready(fresh);
    EXPECT_TRUE(claim(c, fresh.front(), "first", "restored"));
    c.advance(1min);
    EXPECT_EQ(roster_size(c, 0), 1U);
}

TEST(one_cluster, stays_one_if_its_parts_have_chosen_different_identities) {
    voting_cluster c(4, seed(5));
    c.kill(0);
    c.kill(1);
    dunlin::change_object<dunlin::cluster_entry>(c.node(2).body()->spaces.at("dunlin"), "cluster",
                                                 [](auto const& e) { e->identity.raise(UINT64_MAX); });
    c.advance(5s);
    c.restart(0);
    c.restart(1);
    c.advance(5s);
    EXPECT_EQ(matches::status(c, 0).at("identity").as_string(), std::to_string(UINT64_MAX));
}

TEST(a_node_without_a_file, does_not_look_replaced_however_soon_it_stops) {
    for (auto life = 2000us; life < 15ms; life += 250us) {
        cluster c(2, seed(std::uint64_t(life.count())));
        c.advance(2s);
        auto const guest = c.add(
            [&](std::size_t, dunlin::options& o) { o.data(":memory:").listen(life % 500us == 0ms ? "" : "n2:1"); });
        c.restart(guest);
        c.advance(life);
        c.stop(guest);
        c.advance(1s);
        EXPECT_FALSE(health_says(c, 0, "replaced") || health_says(c, 1, "replaced"));
    }
}

struct subscriber {
    dunlin::unique<std::string> email;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(subscriber, email, life)

TEST(first_voters, are_chosen_at_the_start_only_if_a_declared_type_needs_them) {
    cluster c(3, seed(6));
    c.node(0).declare<player>();
    c.advance(5s);
    EXPECT_FALSE(c.node(0).stats().decisions);
    c.node(0).declare<subscriber>();
    c.advance(5s);
    c.crash(2);
    EXPECT_TRUE(claim(c, 1, "ada", "1"));
}

TEST(numbers_after_a_restore, are_above_those_of_each_earlier_restore) {
    using dunlin::deciding::epoch_after;
    using dunlin::deciding::number_after_jump;
    constexpr std::chrono::milliseconds now{1'800'000'000'000};
    auto const first = epoch_after(0, now), second = epoch_after(first, now + 2s), again = epoch_after(0, now + 4s);
    auto const of_first = number_after_jump(17, 0, first), of_second = number_after_jump(of_first + 5, first, second);
    EXPECT_GT(of_second, of_first + 1'000'000);
    EXPECT_GT(number_after_jump(17, 0, again), of_second + 1'000'000);
    EXPECT_LT(number_after_jump(17, 0, again), std::uint64_t(1) << 53);
    EXPECT_EQ((second - first) << 32, std::uint64_t(1) << 32) << "the jump of release 0.4";
    EXPECT_EQ(number_after_jump(of_first, first, epoch_after(first, 0s)), of_first + (std::uint64_t(1) << 32));
}

TEST(a_wrong_clock, is_reported_by_health) {
    cluster c(2, seed(7));
    c.advance(3s);
    EXPECT_FALSE(health_says(c, 0, "clock"));
    c.clock(1).jump(-10min);
    c.advance(3s);
    EXPECT_TRUE(health_says(c, 0, "600 s behind"));
}

} // namespace
} // namespace machines
