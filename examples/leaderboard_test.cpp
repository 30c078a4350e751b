// Runs the example of leaderboard.cpp with fewer players. `./run tests` also runs the program itself, with a million.
#include "leaderboard.hpp"
#include <dunlin/lib/sim/cluster.hpp>
#include <gtest/gtest.h>
#include <sstream>

namespace {

using dunlin::sim::cluster;

void score(cluster& c, std::size_t i, std::string key, int points) {
    c.run(i, [=](dunlin::node& node) -> dunlin::awaitable<void> {
        dunlin::ref<leaderboard::player> p = co_await node.open<leaderboard::player>(key);
        p->score += points;
    });
}

std::string standings(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& node) -> dunlin::awaitable<std::string> {
        std::string text;
        auto best = co_await leaderboard::top(node, 10).read();
        for (auto& [key, points] : best) text += key + " " + std::to_string(points) + "\n";
        co_return text;
    });
}

} // namespace

TEST(leaderboard_example, shows_who_leads_as_counted_by_hand) {
    for (std::size_t players : {1u, 7u, 11u, 5000u}) {
        std::ostringstream told;
        EXPECT_TRUE(leaderboard::play(players, players, told)) << told.str();
    }
}

TEST(leaderboard_example, adds_what_was_scored_on_both_sides_of_a_cut) {
    cluster c(2, dunlin::sim::world::seed_from_env(1));
    score(c, 0, "ada", 5);
    score(c, 1, "bob", 9);
    ASSERT_TRUE(c.settle(std::chrono::minutes(1))) << c.describe();
    c.partition({0}, {1});
    score(c, 0, "ada", 3);
    score(c, 1, "ada", 2);
    EXPECT_EQ(standings(c, 0), "bob 9\nada 8\n");
    EXPECT_EQ(standings(c, 1), "bob 9\nada 7\n");
    c.heal();
    ASSERT_TRUE(c.settle(std::chrono::minutes(1))) << c.describe();
    for (std::size_t i = 0; i < c.size(); ++i) EXPECT_EQ(standings(c, i), "ada 10\nbob 9\n");
}
