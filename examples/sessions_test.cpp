// Sessions on three nodes: how long they last, what they cost, and what a cut does to a user who signs out.
#include "sessions.hpp"
#include <dunlin/lib/sim/cluster.hpp>
#include <gtest/gtest.h>

namespace {

using namespace std::chrono_literals;
using dunlin::awaitable;
using dunlin::sim::cluster;
using sessions::session;

template <class F> void with_session(cluster& c, std::size_t i, F change) {
    c.run(i, [=](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<session> s = co_await n.open<session>("5f0c7a");
        change(s);
    });
}

void sign_in(cluster& c, std::size_t i) {
    with_session(c, i, [](auto& s) { sessions::sign_in(s, "ada", 30min); });
}

/// Makes a request at node i, and returns the user of the session.
std::string user(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<std::string> {
        dunlin::ref<session> s = co_await n.open<session>("5f0c7a");
        co_return sessions::user_of(s, 30min);
    });
}

std::uint64_t entries(cluster& c, std::size_t i) {
    std::uint64_t sum = 0;
    for (auto& [writer, number] : c.vector(i)) sum += number;
    return sum;
}

} // namespace

TEST(sessions, last_from_30_to_32_minutes_after_the_last_request_at_any_node) {
    cluster c(3, dunlin::sim::world::seed_from_env(1));
    sign_in(c, 0);
    ASSERT_TRUE(c.settle(1min)) << c.describe();
    c.advance(20min);
    EXPECT_EQ(user(c, 1), "ada");
    c.advance(29min);
    EXPECT_EQ(user(c, 2), "ada");
    c.advance(32min);
    for (std::size_t i = 0; i < c.size(); ++i) EXPECT_EQ(user(c, i), "");
}

TEST(sessions, many_requests_in_its_time_make_16_changes) {
    cluster c(2, dunlin::sim::world::seed_from_env(1));
    sign_in(c, 0);
    auto before = entries(c, 0);
    for (int k = 0; k < 1800; ++k) {
        c.advance(1s);
        ASSERT_EQ(user(c, 0), "ada");
    }
    EXPECT_LE(entries(c, 0) - before, 16u);
}

TEST(sessions, a_user_who_signs_out_stays_signed_in_beyond_a_cut_until_it_heals) {
    cluster c(3, dunlin::sim::world::seed_from_env(1));
    sign_in(c, 0);
    ASSERT_TRUE(c.settle(1min)) << c.describe();
    c.partition({0, 1}, {2});
    with_session(c, 0, sessions::sign_out);
    c.advance(10min);
    EXPECT_EQ(user(c, 1), "");
    EXPECT_EQ(user(c, 2), "ada");
    c.heal();
    ASSERT_TRUE(c.settle(1min)) << c.describe();
    for (std::size_t i = 0; i < c.size(); ++i) EXPECT_EQ(user(c, i), "") << "though node 2 has put the end off";
}
