// Nodes compare their objects: in the background, and when `dunlin verify` asks.
// docs/operating/verify.md has the promises.
#include "damage.hpp"
#include "enemy.hpp"
#include <boost/json/parse.hpp>
#include <dunlin/lib/metrics.hpp>
#include <dunlin/net/mesh/tool.hpp>

namespace verify_tests {
using namespace clusters;

constexpr dunlin::comparison_pace quick{500ms, 8, 10}, never{std::chrono::hours(1000)};

void start_all(cluster& c, dunlin::comparison_pace pace) {
    c.compare_objects(pace);
    for (std::size_t i = 0; i < c.size(); ++i) c.restart(i);
}

void fill(cluster& c, int players) {
    c.run(0, [players](dunlin::node& n) -> awaitable<void> {
        for (int k = 0; k < players; ++k) {
            dunlin::ref<player> p = co_await n.open<player>(key_of(k));
            fill_player(*p);
        }
    });
    ASSERT_SETTLES(c);
}

/// Deletes the rows that match from the file of node i, and starts the node again. It still has all entries.
void lose_rows(cluster& c, std::size_t i, std::string const& keys) {
    c.stop(i);
    ASSERT_GT(change_file(c, i, "DELETE FROM object WHERE CAST(key AS TEXT) LIKE '" + keys + "'"), 0);
    c.restart(i);
}

/// Changes the first `players` players in turn, one every 5 ms, until the node ends.
void keep_writing(cluster& c, std::size_t i, int players) {
    c.spawn(i, [&c, i, players](dunlin::node& n) -> awaitable<void> {
        for (int k = int(i);; ++k) {
            co_await c.time().sleep(5ms);
            dunlin::ref<player> p = co_await n.open<player>(key_of(k % players));
            p->score += 1;
            if (k % 7 == 0) p->bag.erase("coin");
            if (k % 3 == 0) p->bag["coin"] += 1;
        }
    });
}

void delay_messages(cluster& c) {
    dunlin::sim::faults slow;
    slow.delay_min = 20ms;
    c.wire().set_faults(slow);
}

std::vector<std::string> difference_alarms(cluster& c, std::size_t i) {
    auto all = c.alarms(i);
    std::erase_if(all, [](auto& text) { return text.find("but differ in") == text.npos; });
    return all;
}
std::string id_of(cluster& c, std::size_t i) { return dunlin::to_hex(dunlin::view_of(c.node(i).stats().node)); }
std::uint64_t differing(cluster& c, std::size_t i, std::size_t peer) {
    for (auto& p : c.node(i).stats().peers)
        if (p.node == c.node(peer).stats().node) return p.differing_objects;
    return ~std::uint64_t(0);
}
dunlin::space_stats main_stats(cluster& c, std::size_t i) { return c.node(i).stats().spaces.at(0); }

#define EXPECT_HAS(text, part) EXPECT_NE((text).find(part), std::string::npos) << (text)

/// Asks node i as `dunlin verify` does, and returns the last report.
boost::json::value verify(cluster& c, std::size_t i) {
    enemy tool(c, "tool" + std::to_string(c.time().steps()));
    dunlin::sim::node_clock clock(c.time(), "tool");
    dunlin::seams world{clock, tool.chance(), tool.host()};
    std::vector<std::string> question{"verify", "begin"};
    for (;; question[1] = "report", c.advance(200ms)) {
        auto asking = dunlin::ask_node(world, "n" + std::to_string(i) + ":1", tool.own, tool.key, question);
        auto report = boost::json::parse(c.time().run(tool.process().get_executor(), std::move(asking)).text);
        if (report.at("result") != "running") return report;
    }
}

TEST(verify, finds_a_lost_object_with_the_default_pace_and_names_the_peer) {
    cluster c(3, seed(1));
    fill(c, 300);
    lose_rows(c, 1, "p17");
    c.advance(2min);
    for (std::size_t i : {0, 2}) {
        ASSERT_EQ(difference_alarms(c, i).size(), 1u) << "nothing has changed, so nothing is compared again";
        EXPECT_HAS(difference_alarms(c, i)[0], id_of(c, 1) + " at n1:1");
        EXPECT_HAS(difference_alarms(c, i)[0], "1 object of space main: player 'p17' (missing there).");
        EXPECT_EQ(differing(c, i, 1), 1u);
        EXPECT_EQ(differing(c, i, 2 - i), 0u);
    }
    ASSERT_EQ(difference_alarms(c, 1).size(), 2u);
    EXPECT_HAS(difference_alarms(c, 1)[0], "player 'p17' (missing here)");
    auto metrics = dunlin::metrics_text(c.node(0).stats());
    EXPECT_HAS(metrics, "dunlin_peer_differing_objects{peer=\"" + id_of(c, 1) + "\",peer_name=\"n1\"} 1\n");
    EXPECT_HAS(metrics, "dunlin_alarms_total{kind=\"difference\"} 1\n");

    erase(c, 0, "p17");
    c.advance(2min);
    for (std::size_t i : {0, 2}) EXPECT_EQ(differing(c, i, 1) + differing(c, 1, i), 0u);
    EXPECT_EQ(difference_alarms(c, 0).size(), 1u);
}

TEST(verify, finds_a_difference_in_an_object_that_all_nodes_change_without_a_pause) {
    cluster c(3, seed(2), {}, false);
    start_all(c, quick);
    fill(c, 30);
    lose_rows(c, 1, "p1");
    delay_messages(c);
    for (std::size_t i = 0; i < 3; ++i) keep_writing(c, i, 2);
    c.advance(100ms);
    for (int k = 0; k < 500; ++k) {
        c.advance(10ms);
        ASSERT_NE(c.vector(0), c.vector(1));
    }
    ASSERT_FALSE(difference_alarms(c, 0).empty());
    for (std::size_t i = 0; i < 3; ++i)
        for (auto& text : difference_alarms(c, i))
            EXPECT_HAS(text, "1 object of space main: player 'p1' (other content).");
    EXPECT_EQ(differing(c, 0, 1), 1u);
    EXPECT_EQ(differing(c, 0, 2), 0u);
    EXPECT_GE(main_stats(c, 0).comparisons, 2u);
}

TEST(verify, raises_no_alarm_while_entries_are_in_flight_and_objects_are_cold) {
    auto adjust = [](std::size_t i, dunlin::options& o) {
        little_memory(i, o);
        if (i == 2) o.data(":memory:");
    };
    cluster c(3, seed(3), adjust, false);
    start_all(c, {100ms, 16, 1});
    delay_messages(c);
    keep_writing(c, 0, 60);
    keep_writing(c, 2, 45);
    c.advance(6s);
    for (std::size_t i = 0; i < 3; ++i) {
        EXPECT_EQ(difference_alarms(c, i), std::vector<std::string>());
        EXPECT_GE(main_stats(c, i).comparisons, 4u);
    }
}

TEST(verify, compares_each_pair_once_at_rest_and_leaves_the_cache_as_it_is) {
    cluster c(3, seed(4), little_memory);
    fill(c, 600);
    auto const before = main_stats(c, 1);
    auto const entries_before = entries(c, 1);
    ASSERT_EQ(before.comparisons, 0u);
    c.advance(2min);
    auto const after = main_stats(c, 1);
    EXPECT_EQ(after.comparisons, 2u);
    EXPECT_NEAR(double(after.objects_compared), 1200, 6) << "the space has a few objects of its own";
    EXPECT_EQ(after.loads, before.loads);
    EXPECT_EQ(after.objects_in_memory, before.objects_in_memory);
    EXPECT_EQ(entries(c, 1), entries_before);
    c.advance(5min);
    EXPECT_EQ(main_stats(c, 1).objects_compared, after.objects_compared);
    change(c, 0, "p1", [](player& p) { p.score += 1; });
    c.advance(2min);
    EXPECT_EQ(main_stats(c, 1).comparisons, 4u);
}

TEST(verify, counts_all_differences_but_names_few_and_as_safe_text) {
    cluster c(2, seed(5), {}, false);
    start_all(c, never);
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        for (int k = 0; k < 150; ++k) {
            dunlin::ref<player> p = co_await n.space("other").open<player>("x\x1b[2J\n" + std::to_string(k));
            p->score += 1;
        }
    });
    (void)c.node(1).space("other");
    c.advance(5s);
    lose_rows(c, 1, "x%");
    (void)c.node(1).space("other");
    c.advance(5s);
    auto report = verify(c, 0);
    EXPECT_EQ(report.at("result"), "different");
    auto& round = report.at("rounds").as_array().back();
    EXPECT_EQ(round.at("space"), "other");
    EXPECT_EQ(round.at("differing"), 150);
    EXPECT_EQ(round.at("objects").as_array().size(), 100u);
    EXPECT_EQ(round.at("objects").at(0).at("is"), "missing there");
    ASSERT_EQ(difference_alarms(c, 0).size(), 1u);
    auto const text = difference_alarms(c, 0)[0];
    EXPECT_HAS(text, "150 objects of space other: player 'x\\x1b[2J\\n");
    EXPECT_HAS(text, ", and 145 more");
    EXPECT_EQ(text.find_first_of("\x1b\n"), text.npos);
    EXPECT_EQ(differing(c, 0, 1), 150u);
}

TEST(verify, on_request_compares_all_spaces_with_all_linked_peers) {
    cluster c(4, seed(6), {}, false);
    start_all(c, never);
    fill(c, 600);
    c.stop(3);
    keep_writing(c, 1, 5);
    auto const began = c.time().now();
    auto report = verify(c, 0);
    EXPECT_LT(c.time().now() - began, 1s) << "there are no pauses";
    EXPECT_EQ(report.at("result"), "equal") << report;
    EXPECT_EQ(report.at("percent"), 100);
    EXPECT_EQ(report.at("rounds").as_array().size(), 4u) << "the spaces main and dunlin, with two peers";
    EXPECT_GE(report.at("compared").as_int64(), 1200);
    EXPECT_EQ(report.at("not_linked").at(0).at("name"), "n3");
}

TEST(verify, does_not_call_a_node_equal_that_it_could_not_compare) {
    cluster c(2, seed(7), {}, false);
    start_all(c, never);
    change(c, 1, "p3", fill_player);
    ASSERT_SETTLES(c);
    c.stop(1);
    c.advance(1s);
    EXPECT_EQ(verify(c, 0).at("result"), "not_compared") << "there is no peer";
    ASSERT_EQ(flip(c, 1, "p3", "state"), 1);
    c.restart(1);
    c.advance(1s);
    // The damaged row is found and fetched again. It is never taken for a difference.
    for (int k = 0; k < 3; ++k) EXPECT_NE(verify(c, 0).at("result"), "different");
    EXPECT_TRUE(told(c, 1, "'p3' is damaged"));
    EXPECT_EQ(verify(c, 0).at("result"), "equal");
}

TEST(verify, reports_no_difference_to_a_peer_that_does_not_answer) {
    cluster c(1, seed(8), {}, false);
    start_all(c, quick);
    enemy mute(c);
    auto& line = mute.call(0);
    for (int k = 0; k < 6; ++k) {
        change(c, 0, "alice", [](player& p) { p.score += 1; });
        c.advance(10s);
    }
    EXPECT_FALSE(line.all<word::compare>().empty());
    EXPECT_EQ(difference_alarms(c, 0), std::vector<std::string>());
    auto report = verify(c, 0);
    EXPECT_EQ(report.at("result"), "not_compared");
    EXPECT_HAS(std::string(report.at("rounds").at(0).at("problem").as_string()), "does not answer");
}

TEST(verify, compares_objects_that_are_larger_than_a_page) {
    cluster c(2, seed(9), {}, false);
    start_all(c, never);
    for (int k = 0; k < 4; ++k)
        change(c, 0, key_of(k), [](player& p) {
            for (char n = 'a'; n < 'm'; ++n) p.friends.insert(std::string(60'000, n));
        });
    ASSERT_SETTLES(c);
    lose_rows(c, 1, "p2");
    c.advance(1s);
    auto round = verify(c, 0).at("rounds").at(1);
    EXPECT_EQ(round.at("differing"), 1) << round;
    EXPECT_EQ(round.at("objects").at(0).at("key"), "p2");
}

} // namespace verify_tests
