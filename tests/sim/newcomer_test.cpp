// New nodes, and nodes that were away for a long time. They get the state if it is much smaller than the log. The
// result must contain everything that the entries would have brought.
#include "cluster_fixture.hpp"

using namespace clusters;

namespace {
using dunlin::node;

/// Makes `entries` entries at node i, spread over `players` players.
void write_much(cluster& c, std::size_t i, int entries = 8000, int players = 10) {
    c.run(i, [=](node& n) -> awaitable<void> {
        std::vector<dunlin::ref<player>> all;
        for (int k = 0; k < players; ++k) {
            dunlin::ref<player> p = co_await n.open<player>(key_of(k));
            all.push_back(p);
        }
        for (int k = 0; k < entries; ++k) {
            auto& p = all[std::size_t(k % players)];
            p->score += 1;
            p->name = "change " + std::to_string(k);
            auto r = n.seal();
            if (k % 1000 == 999) co_await r.saved();
        }
    });
}

/// Two nodes that have 8,000 changes of ten players, and a third node that has not started yet.
struct old_space {
    cluster c;
    explicit old_space(std::uint64_t s, cluster::adjuster const& adjust = {}) : c(3, seed(s), adjust, false) {
        c.restart(0);
        c.restart(1);
        write_much(c, 0);
        EXPECT_SETTLES(c);
        c.advance(2s);
    }
};
} // namespace

TEST(newcomer, gets_little_data_after_many_changes_as_state) {
    old_space f(301);
    auto& c = f.c;
    auto begun = c.time().now();
    c.restart(2);
    for (int k = 0; k < 5000 && c.vector(2) != c.vector(0); ++k) c.advance(1ms);
    EXPECT_LT(c.time().now() - begun, 500ms);
    ASSERT_SETTLES(c);
    EXPECT_GE(cut_entries(c, 2), 8000u) << "it came as state";
    EXPECT_EQ(score(c, 2, key_of(3)), 800);
    auto kept = cut_entries(c, 0);
    change(c, 2, "mine", [](player& p) { p.score += 1; });
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 0, "mine"), 1);
    EXPECT_EQ(cut_entries(c, 0), kept) << "what it writes goes to the others as entries";
    c.crash(2);
    c.restart(2);
    ASSERT_SETTLES(c);
}

TEST(newcomer, gets_entries_where_the_state_is_not_much_less) {
    cluster c(2, seed(302), {}, false);
    c.restart(0);
    write_much(c, 0, 8000, 8000);
    c.restart(1);
    ASSERT_SETTLES(c);
    EXPECT_EQ(cut_entries(c, 1), 0u);
}

TEST(newcomer, without_files_anywhere_gets_the_state_too) {
    old_space f(303, [](std::size_t, dunlin::options& o) { o.data(":memory:"); });
    f.c.restart(2);
    ASSERT_SETTLES(f.c);
    EXPECT_GE(cut_entries(f.c, 2), 8000u);
    EXPECT_EQ(score(f.c, 2, key_of(3)), 800);
}

TEST(newcomer, hears_of_every_object_that_a_state_brings) {
    for (std::uint64_t s = 310; s < 316; ++s) {
        old_space f(s);
        auto& c = f.c;
        std::multiset<std::string> told;
        c.restart(2);
        c.spawn(2, [&](node& n) -> awaitable<void> {
            auto changes = n.watch<player>();
            for (;;) {
                auto one = co_await changes.next();
                if (!one) break;
                EXPECT_TRUE(one->remote() && !one->erased() && one->touched(&player::score));
                told.insert(one->key());
            }
        });
        ASSERT_EQ(cut_entries(c, 2), 0u) << "the watch came too late";
        ASSERT_SETTLES(c);
        c.advance(1s);
        ASSERT_GE(cut_entries(c, 2), 8000u);
        for (int k = 0; k < 10; ++k) EXPECT_EQ(told.count(key_of(k)), 1u) << k;
        EXPECT_EQ(told.size(), 10u);
    }
}

// The newcomer counts for copies() only when the roster lists it as a member. This must happen as soon when it catches
// up by a state as when it catches up by entries.
TEST(newcomer, counts_as_a_copy_as_soon_with_a_state_as_with_entries) {
    std::chrono::nanoseconds took[2];
    for (int as_state = 0; as_state < 2; ++as_state) {
        cluster c(3, seed(320), {}, false);
        c.restart(0);
        c.restart(1);
        write_much(c, 0, as_state ? 8000 : 100);
        ASSERT_SETTLES(c);
        auto never = std::chrono::nanoseconds(0), done = never;
        c.spawn(0, [&](node& n) -> awaitable<void> {
            dunlin::ref<player> p = co_await n.open<player>(key_of(1));
            p->score += 1;
            auto r = n.seal();
            co_await r.copies(3);
            done = c.time().now();
        });
        c.advance(1s);
        ASSERT_EQ(done, never);
        auto begun = c.time().now();
        c.restart(2);
        for (int k = 0; k < 5000 && done == never; ++k) c.advance(1ms);
        ASSERT_NE(done, never);
        took[as_state] = done - begun;
        EXPECT_EQ(cut_entries(c, 2) >= 8000, as_state);
    }
    EXPECT_LT(took[1], took[0] + 100ms);
}

TEST(newcomer, brings_what_it_wrote_before_the_state_came) {
    old_space f(321);
    auto& c = f.c;
    c.partition({0, 1}, {2});
    c.restart(2);
    for (int k = 0; k < 20; ++k)
        c.spawn(2, [k](node& n) -> awaitable<void> {
            dunlin::ref<player> p = co_await n.open<player>(key_of(k), 0s);
            p->score += 1000;
            p->friends.insert("of 2");
            n.seal();
        });
    c.advance(100ms);
    auto kept = cut_entries(c, 0);
    c.heal();
    ASSERT_SETTLES(c);
    EXPECT_GE(cut_entries(c, 2), 8000u);
    EXPECT_EQ(cut_entries(c, 0), kept);
    for (std::size_t i = 0; i < 3; ++i) {
        EXPECT_EQ(score(c, i, key_of(3)), 1800);
        EXPECT_EQ(score(c, i, key_of(13)), 1000);
        EXPECT_TRUE(look(c, i, key_of(3), [](player& p) { return p.friends.contains("of 2"); }));
    }
}

// The newcomer's log has no entries from before the state that it received. Node 1 lacks a few of these entries. It
// must get them from the log of node 0, and not take a whole state from the newcomer.
TEST(newcomer, makes_nobody_take_a_state_who_lacks_little) {
    for (std::uint64_t s = 330; s < 342; ++s) {
        old_space f(s);
        auto& c = f.c;
        auto before = cut_entries(c, 1);
        c.crash(1);
        for (int k = 0; k < 5; ++k)
            change(
                c, 0, key_of(k), [](player& p) { p.score += 1; }, true);
        c.restart(2);
        for (int k = 0; k < 5000 && c.vector(2) != c.vector(0); ++k) c.advance(1ms);
        ASSERT_GE(cut_entries(c, 2), 8000u);
        c.restart(1);
        ASSERT_SETTLES(c);
        EXPECT_EQ(cut_entries(c, 1), before) << "seed " << s;
    }
}

// Like a newcomer, but this node was a member before and has changes of its own.
TEST(newcomer, who_was_away_for_long_gets_the_state_and_gives_what_it_has) {
    cluster c(3, seed(345));
    for (int k = 0; k < 20; ++k)
        change(c, 1, key_of(k), [](player& p) {
            p.score += 1;
            p.friends.insert("before");
        });
    ASSERT_SETTLES(c);
    c.partition({0, 1}, {2});
    for (int k = 5; k < 15; ++k)
        change(
            c, 2, key_of(k),
            [](player& p) {
                p.bag["of 2"] += 1;
                p.friends.erase("before");
            },
            true);
    write_much(c, 0);
    erase(c, 0, key_of(12));
    erase(c, 0, key_of(19));
    c.heal();
    ASSERT_SETTLES(c);
    EXPECT_GE(cut_entries(c, 2), 8000u);
    for (std::size_t i = 0; i < 3; ++i) {
        EXPECT_EQ(score(c, i, key_of(7)), 801);
        EXPECT_EQ(look(c, i, key_of(7), [](player& p) -> long { return p.bag["of 2"]; }), 1);
        EXPECT_FALSE(look(c, i, key_of(7), [](player& p) { return p.friends.contains("before"); }));
        EXPECT_TRUE(exists(c, i, key_of(12))) << "what was written beside the erase stays";
        EXPECT_FALSE(exists(c, i, key_of(19)));
    }
}
