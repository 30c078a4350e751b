// Nodes stop while they and their peers keep writing. Every accepted change must reach the file and the peers.
#include "cluster_fixture.hpp"

namespace last_words {
using namespace clusters;

/// Writes until a write is refused.
awaitable<void> write_on(cluster& c, dunlin::node& n, std::string key, long& accepted, std::size_t bytes) {
    dunlin::ref<player> p = co_await n.open<player>(key);
    try {
        for (;;) {
            if (bytes) p->name = std::string(bytes, char('a' + accepted % 26));
            p->score += 1;
            ++accepted;
            co_await c.time().sleep(200us);
        }
    } catch (boost::system::system_error const& e) { EXPECT_EQ(e.code(), dunlin::node_errc::stopped); }
}

/// Stops node 0 while it writes. Checks that node 1 has all its changes before it restarts, and that its file has them.
void stop_while_writing(cluster& c, std::size_t bytes, bool others_write) {
    c.run(0, [](dunlin::node& n) -> awaitable<void> { co_await n.seal().saved(); });
    ASSERT_SETTLES(c);
    long accepted = 0, theirs = 0;
    c.spawn(0, [&](dunlin::node& n) { return write_on(c, n, "last", accepted, bytes); });
    if (others_write) c.spawn(1, [&](dunlin::node& n) { return write_on(c, n, "other", theirs, 3000); });
    c.advance(50ms);
    c.stop(0);
    c.advance(10ms);
    EXPECT_GT(accepted, 100);
    EXPECT_EQ(score(c, 1, "last"), accepted) << "seed " << c.seed();
    c.restart(0);
    EXPECT_EQ(score(c, 0, "last"), accepted) << "seed " << c.seed();
}
} // namespace last_words

using namespace last_words;

TEST(last_words, of_a_node_that_stops_reach_its_peers_and_its_file) {
    for (std::uint64_t s = 0; s < 8; ++s) {
        cluster c(2, seed(7100 + s));
        stop_while_writing(c, 0, s % 2);
    }
}

TEST(last_words, reach_peers_over_slow_links_too) {
    for (std::uint64_t s = 0; s < 4; ++s) {
        cluster c(3, seed(7200 + s));
        dunlin::sim::faults slow;
        slow.bandwidth_bytes_per_s = 1'000'000;
        slow.delay_min = 5ms;
        c.wire().set_faults(slow);
        stop_while_writing(c, 4000, s % 2);
    }
}

// One turn is too large to be sent over a link at once. The peer fetches the rest before the node finishes stopping.
TEST(last_words, that_are_long_are_fetched_in_time) {
    cluster c(2, seed(7300));
    change(
        c, 0, "first", [](player& p) { p.score += 1; }, true);
    ASSERT_SETTLES(c);
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        std::vector<dunlin::ref<player>> all;
        for (int k = 0; k < 900; ++k) all.push_back(co_await n.open<player>(key_of(k)));
        for (auto& p : all) {
            p->name = std::string(10'000, 'n');
            p->score += 1;
        }
        co_await n.stop();
    });
    for (int k = 0; k < 900; k += 50) EXPECT_EQ(score(c, 1, key_of(k)), 1) << k;
}

TEST(last_words, wait_for_nobody_who_does_not_listen) {
    cluster c(3, seed(7400));
    change(
        c, 0, "a", [](player& p) { p.score += 1; }, true);
    ASSERT_SETTLES(c);
    c.hold(2);
    c.partition({0, 2}, {1});
    change(c, 0, "a", [](player& p) { p.score += 1; });
    auto begun = c.time().now();
    c.stop(0);
    EXPECT_LT(c.time().now() - begun, 7s) << "two seconds to suspect them, and five for the last messages";
    c.release(2);
    c.heal();
    c.advance(1s);
    EXPECT_EQ(score(c, 2, "a"), 2) << "it was in its socket";
}

TEST(last_words, of_all_that_stop_at_once_are_in_their_files) {
    cluster c(3, seed(7500));
    ASSERT_SETTLES(c);
    std::array<long, 3> accepted{};
    for (std::size_t i : {0, 1, 2})
        c.spawn(i, [&, i](dunlin::node& n) { return write_on(c, n, key_of(int(i)), accepted[i], 0); });
    c.advance(20ms);
    auto begun = c.time().now();
    int stopped = 0;
    for (std::size_t i : {0, 1, 2}) c.node(i).stop([&](boost::system::error_code) { ++stopped; });
    c.advance(3s);
    EXPECT_EQ(stopped, 3) << (c.time().now() - begun).count();
    for (std::size_t i : {0, 1, 2}) c.kill(i);
    for (std::size_t i : {0, 1, 2}) c.restart(i);
    ASSERT_SETTLES(c);
    for (std::size_t i : {0, 1, 2}) EXPECT_EQ(score(c, 0, key_of(int(i))), accepted[i]);
}
