// Ended runs are closed. So vectors, heads and counters grow with the number of nodes, not with the number of starts.
#include "damage.hpp"
#include <boost/asio/as_tuple.hpp>

using namespace clusters;

namespace {

/// A cluster that closes runs early: when four runs have ended, or twenty seconds after one has ended.
struct restarting : cluster {
    explicit restarting(std::size_t nodes, std::uint64_t s, adjuster const& adjust = {})
        : cluster(nodes, s, adjust, false) {
        close_runs(4, 20s);
        for (std::size_t i = 0; i < nodes; ++i) restart(i);
    }
    void renew(std::size_t i) {
        stop(i);
        restart(i);
    }
    dunlin::heads const& heads(std::size_t i) { return node(i).space("main").body()->known(); }
    std::uint64_t closings(std::size_t i) { return heads(i).closed().closing(); }
    std::size_t named(std::size_t i) { return vector(i).size(); }
    /// Advances time until each running node knows `wanted` closings. False if that takes longer than `most`.
    bool close(std::uint64_t wanted, nanoseconds most = 5min) {
        auto end = time().now() + most;
        auto all = [&] {
            for (std::size_t i = 0; i < size(); ++i)
                if (running(i) && closings(i) < wanted) return false;
            return true;
        };
        while (!all() && time().now() < end) advance(500ms);
        return all();
    }
};

void one_more(player& p) {
    p.score += 1;
    p.bag["b"] += 2;
    p.friends.insert("f");
}

bool says(cluster& c, std::size_t i, std::string const& text) {
    return std::any_of(c.alarms(i).begin(), c.alarms(i).end(), [&](auto& a) { return a.find(text) != a.npos; });
}
/// The error message of opening "alice" at node i; empty if it works.
std::string refusal(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<std::string> {
        auto [ec, p] = co_await n.open<player>("alice", boost::asio::as_tuple(boost::asio::deferred));
        co_return ec ? ec.message() : "";
    });
}

} // namespace

TEST(closing, keeps_vectors_short) {
    restarting c(3, seed(801));
    for (int k = 0; k < 30; ++k)
        for (std::size_t i = 0; i < 3; ++i) {
            change(c, i, "alice", one_more, true);
            c.advance(700ms);
            c.renew(i);
        }
    ASSERT_TRUE(c.close(3)) << c.describe();
    c.advance(1min);
    ASSERT_SETTLES(c);
    for (std::size_t i = 0; i < 3; ++i) {
        EXPECT_LT(c.named(i), 20u) << c.describe();
        EXPECT_EQ(score(c, i, "alice"), 90);
        EXPECT_EQ(look(c, i, "alice", [](player& p) { return p.bag["b"].value(); }), 180);
        EXPECT_FALSE(says(c, i, "malformed") || says(c, i, "outdated")) << c.describe();
    }
}

TEST(closing, of_a_node_that_is_alone_needs_nobody) {
    restarting c(1, seed(802));
    for (int k = 0; k < 60; ++k) {
        change(c, 0, "alice", one_more, true);
        c.advance(1s);
        c.renew(0);
    }
    EXPECT_EQ(c.closings(0), 0u) << "it may be joined to others yet";
    for (int k = 0; k < 60; ++k) {
        change(c, 0, "alice", one_more, true);
        c.advance(1s);
        c.renew(0);
    }
    EXPECT_GT(c.closings(0), 3u);
    EXPECT_LT(c.named(0), 10u) << c.describe();
    EXPECT_EQ(score(c, 0, "alice"), 120);
}

// Values that were removed before or after a closing stay removed. All other values stay, whichever run wrote them.
TEST(closing, leaves_all_values_as_they_are) {
    restarting c(3, seed(803));
    for (int k = 0; k < 12; ++k) {
        auto name = "f" + std::to_string(k);
        change(
            c, 0, "alice",
            [&](player& p) {
                p.friends.insert(name);
                p.bag[name] += k + 1;
                p.score += 10;
            },
            true);
        c.advance(1s);
        c.renew(0);
    }
    ASSERT_TRUE(c.close(2)) << c.describe();
    ASSERT_SETTLES(c);
    c.partition({1}, {0, 2});
    change(c, 1, "alice", [](player& p) {
        p.friends.erase("f1");
        p.bag.erase("f2");
        p.score.reset();
    });
    change(c, 2, "alice", [](player& p) {
        p.friends.erase("f3");
        p.score += 5;
    });
    c.heal();
    ASSERT_SETTLES(c);
    for (std::size_t i = 0; i < 3; ++i) {
        EXPECT_EQ(look(c, i, "alice", [](player& p) { return p.friends.size(); }), 10u);
        EXPECT_EQ(look(c, i, "alice", [](player& p) { return p.bag.size(); }), 11u);
        EXPECT_EQ(score(c, i, "alice"), 5);
    }
}

TEST(closing, waits_for_a_member_that_is_away_and_names_it) {
    restarting c(3, seed(804));
    ASSERT_SETTLES(c);
    c.advance(5s);
    auto away = dunlin::to_hex({reinterpret_cast<char const*>(c.node(2).id().data()), 16});
    c.stop(2);
    for (int k = 0; k < 8; ++k) {
        change(c, 0, "alice", one_more, true);
        c.advance(1s);
        c.renew(0);
    }
    c.advance(2min);
    EXPECT_EQ(c.closings(0), 0u);
    EXPECT_NE(c.node(0).status().find("\"closing_waits_for\":[\"" + away), std::string::npos) << c.node(0).status();
    c.restart(2);
    EXPECT_TRUE(c.close(1)) << c.describe();
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 2, "alice"), 8);
}

TEST(closing, lets_new_nodes_in) {
    restarting c(3, seed(805), [](std::size_t i, dunlin::options& o) {
        if (i == 2) o.join("n0:1,n1:1");
    });
    c.stop(2);
    c.disk(2).load({});
    ASSERT_SETTLES(c);
    c.node(0);
    for (int k = 0; k < 30; ++k) {
        change(c, 0, "alice", one_more, true);
        c.advance(1s);
        c.renew(0);
    }
    c.skip_runs(2);
    c.restart(2);
    ASSERT_TRUE(c.close(1)) << c.describe();
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 2, "alice"), 30);
    change(c, 2, "alice", one_more);
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 0, "alice"), 31);
}

// A new node reaches one member, which then loses power at once. The member must not forget the new node. Otherwise the
// others close runs without asking the new node, and no node accepts its changes any more.
namespace {
void expect_new_node_kept(std::chrono::milliseconds met, bool has_full_disk) {
    SCOPED_TRACE(met.count());
    restarting c(4, seed(813), [](std::size_t i, dunlin::options& o) {
        if (i == 3) o.join("n1:1");
    });
    c.stop(3);
    c.disk(3).load({});
    c.skip_runs(3);
    for (std::size_t i = 0; i < 3; ++i) change(c, i, "alice", one_more, true);
    ASSERT_SETTLES(c);
    c.partition({0, 2}, {1, 3});
    if (has_full_disk) c.disk(1).add(dunlin::sim::disk_fault(dunlin::sim::on_write, 1).for_good().no_room());
    c.restart(3);
    c.advance(met);
    c.crash(1);
    c.disk(1).clear_faults();
    c.heal();
    c.partition({0, 1, 2}, {3});
    try {
        change(c, 3, "alice", one_more, true);
    } catch (boost::system::system_error const&) { // it has heard of data, but has not got them
        ASSERT_TRUE((met < 50ms || has_full_disk) && c.node(3).space("main").body()->gossip().lacks_first_state());
        return;
    }
    c.restart(1);
    for (int k = 0; k < 40; ++k) {
        change(c, 0, "alice", one_more, true);
        c.advance(3s);
        c.renew(0);
    }
    c.heal();
    ASSERT_SETTLES(c);
    EXPECT_FALSE(says(c, 3, "outdated")) << c.describe();
    EXPECT_EQ(score(c, 0, "alice"), 44);
}
} // namespace

TEST(closing, asks_a_new_node_that_only_one_member_has_met) {
    for (auto met : {1ms, 3ms, 8ms, 18ms, 50ms, 200ms, 1000ms}) expect_new_node_kept(met, false);
}

// This member does forget the new node, so it must not have given it any data.
TEST(closing, spares_a_new_node_that_its_only_member_could_not_save) { expect_new_node_kept(1000ms, true); }

// Node 0 restarts from an old copy of its file that has missed at least two closings. No peer can tell any more which
// entries of closed runs the copy lacks, so node 0 must refuse to use it.
TEST(closing, stops_an_old_copy_of_a_file_and_leaves_the_others_alone) {
    restarting c(3, seed(806));
    change(c, 0, "alice", one_more, true);
    for (int k = 0; k < 3; ++k) {
        change(c, 1, "alice", one_more, true);
        c.advance(1s);
        c.renew(1);
    }
    ASSERT_SETTLES(c);
    c.stop(0);
    auto old = c.disk(0).contents();
    c.restart(0);
    for (std::uint64_t closed = c.closings(0); closed < 4; ++closed) {
        for (int k = 0; k < 5; ++k) {
            change(c, 1, "alice", one_more, true);
            c.advance(1s);
            c.renew(1);
        }
        ASSERT_TRUE(c.close(closed + 1)) << c.describe();
    }
    ASSERT_SETTLES(c);
    auto before = score(c, 1, "alice");
    c.stop(0);
    c.disk(0).load(old);
    c.restart(0);
    c.advance(10s);
    EXPECT_NE(refusal(c, 0).find("dunlin.node.outdated"), std::string::npos) << refusal(c, 0);
    EXPECT_TRUE(says(c, 0, "dunlin.node.outdated")) << c.describe();
    change(c, 1, "alice", one_more);
    c.advance(5s);
    EXPECT_EQ(score(c, 2, "alice"), before + 1);
    c.kill(0);
    c.restart(0);
    EXPECT_TRUE(says(c, 0, "node.db.outdated-1")) << c.describe();
    ASSERT_SETTLES(c);
    change(c, 0, "alice", one_more, true);
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 2, "alice"), before + 2) << "it is the same node, with a new file";
}

// The restored copy has missed only one closing. So node 0 catches up, as if it had been away since the copy was made.
TEST(closing, takes_a_copy_that_has_missed_one_closing) {
    restarting c(3, seed(807));
    for (int k = 0; k < 9; ++k) {
        change(c, 1, "alice", one_more, true);
        c.advance(1s);
        c.renew(1);
    }
    ASSERT_TRUE(c.close(1)) << c.describe();
    ASSERT_SETTLES(c);
    c.stop(0);
    auto old = c.disk(0).contents();
    c.restart(0);
    auto closed = c.closings(1);
    for (int k = 0; k < 4; ++k) {
        change(c, 1, "alice", one_more, true);
        c.advance(100ms);
        c.renew(1);
    }
    ASSERT_TRUE(c.close(closed + 1)) << c.describe();
    ASSERT_EQ(c.closings(1), closed + 1) << "another seed is needed";
    c.stop(0);
    c.disk(0).load(old);
    c.restart(0);
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 0, "alice"), 13);
    change(c, 0, "alice", one_more);
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 2, "alice"), 14);
}

TEST(closing, leaves_nothing_of_nodes_without_a_file) {
    restarting c(3, seed(808), [](std::size_t i, dunlin::options& o) {
        if (i == 2) o.data(":memory:");
    });
    for (int k = 0; k < 20; ++k) {
        if (k == 19) c.close(1); // so that the last run is left for a second closing
        change(c, 2, "alice", one_more);
        c.advance(2s);
        c.renew(2);
    }
    ASSERT_TRUE(c.close(2)) << c.describe();
    c.advance(1min);
    ASSERT_SETTLES(c);
    EXPECT_LT(c.named(0), 12u) << c.describe();
    EXPECT_EQ(score(c, 0, "alice"), 20);
}

namespace {

/// Adds 1 to the score of one of four players, changes another field at random, and waits until that is saved.
void change_some_player(cluster& c, std::size_t i, dunlin::sim::generator& chance) {
    auto key = std::to_string(chance.below(4));
    auto how = chance.below(6);
    change(
        c, i, "p" + key,
        [&](player& p) {
            p.score += 1;
            if (how < 3) p.bag[key] += 1;
            if (how == 3) p.bag.erase(std::to_string(chance.below(4)));
            if (how == 4) p.friends.insert(key);
            if (how == 5) {
                p.friends.erase(key);
                p.bag.clear();
            }
        },
        true);
}

/// Simulates months in which nodes stop, crash, are cut off and come back. `score` is only ever incremented, so its sum
/// is known.
void live_for_months(std::uint64_t s, int steps) {
    SCOPED_TRACE("seed " + std::to_string(s));
    restarting c(3, s);
    dunlin::sim::generator chance(s, "closings", 1);
    long sum = 0;
    bool cut = false;
    for (int k = 0; k < steps && !testing::Test::HasFailure(); ++k) {
        auto i = std::size_t(chance.below(3));
        auto what = chance.below(20);
        if (!c.running(i)) {
            if (what < 12) c.restart(i);
        } else if (what < 9) {
            try {
                change_some_player(c, i, chance);
                ++sum;
            } catch (boost::system::system_error const&) { // all peers of a new node may fail before it has their data
                if (k > 10 || !c.node(i).space("main").body()->gossip().lacks_first_state()) throw;
            }
        } else if (what < 14)
            c.renew(i);
        else if (what == 14)
            c.crash(i);
        else if (what == 15)
            c.kill(i);
        else if (what == 16) {
            c.partition({i}, {(i + 1) % 3, (i + 2) % 3});
            cut = true;
        } else if (cut) {
            c.heal();
            cut = false;
        }
        c.advance(std::chrono::milliseconds(chance.below(chance.below(3) ? 500 : 20'000)));
    }
    c.heal();
    for (std::size_t i = 0; i < 3; ++i)
        if (!c.running(i)) c.restart(i);
    c.advance(2min);
    bool settled = c.settle(3min);
    for (int k = 0; k < 4 && !settled; ++k)
        for (std::size_t i = 0; i < 3; ++i) std::cout << i << " " << json(c, i, "p" + std::to_string(k)) << "\n";
    ASSERT_TRUE(settled) << c.describe();
    EXPECT_GT(c.closings(0), 1u) << c.describe();
    for (std::size_t i = 0; i < 3; ++i) {
        long all = 0;
        for (int k = 0; k < 4; ++k) all += score(c, i, "p" + std::to_string(k));
        EXPECT_EQ(all, sum) << i << "\n" << c.describe();
        EXPECT_LT(c.named(i), 20u) << c.describe();
        EXPECT_FALSE(says(c, i, "malformed") || says(c, i, "outdated")) << c.describe();
    }
}

} // namespace

TEST(closing, changes_nothing_in_months_of_trouble) { live_for_months(seed(810), 150); }
TEST(heavy_closings, change_nothing_in_months_of_trouble) {
    for (auto s = seed(2000), end = s + (std::getenv("ONE") ? 1 : 60); s < end && !testing::Test::HasFailure(); ++s)
        live_for_months(s, 200);
}
