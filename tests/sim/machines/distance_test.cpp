// A bad or distant peer costs little. All times are virtual, so they count waits and round trips, not work.
#include "platform.hpp"
#include <iostream>

namespace machines {
namespace {

constexpr auto round_trip = 150ms;

void move_far_away(cluster& c, std::size_t far) {
    dunlin::sim::faults way;
    way.delay_min = round_trip / 2;
    way.window_bytes = 4 << 20; // the largest send buffer that Linux chooses by itself
    way.segment_bytes = 64 << 10;
    c.wire().attach(host(far));
    for (std::size_t i = 0; i < far; ++i) {
        c.wire().set_faults(host(i), host(far), way);
        c.wire().set_faults(host(far), host(i), way);
    }
}

TEST(a_distant_node, gets_a_state_at_more_than_8_megabytes_a_second) {
    constexpr int objects = 10'000, object_bytes = 4000;
    cluster c(1, seed(1));
    auto chance = c.time().chance("names");
    std::string name(object_bytes, 'a');
    for (auto& letter : name) letter = char('!' + chance.below(90));
    for (int k = 0; k < objects; ++k)
        change(
            c, 0, std::to_string(k), [&](player& p) { p.name = name; }, k % 100 == 99);
    move_far_away(c, 1);
    c.restart(c.add());
    auto const main = c.node(1).space("main");
    ASSERT_TRUE(c.time().run_until([&] { return main.body()->gossip().contact().links() > 0; }, 1min));
    auto const began = c.time().now();
    ASSERT_TRUE(c.time().run_until([&] { return main.synced(); }, 5min));
    auto const megabytes_s = double(objects) * object_bytes / double((c.time().now() - began) / 1us);
    std::cout << megabytes_s << " MB/s\n";
    EXPECT_GT(megabytes_s, 8);
    EXPECT_EQ(c.digest(1), c.digest(0));
}

TEST(a_distant_node, has_its_part_of_256_shards_within_60_round_trips) {
    platform c(seed(2), without_options, shards(256, 3));
    c.install(3);
    move_far_away(c, 3);
    auto const began = c.time().now();
    c.start(1);
    auto const trips = (c.time().now() - began) / round_trip;
    std::cout << trips << " round trips\n";
    EXPECT_LT(trips, 60);
    EXPECT_GT(c.held(3), 150U);
}

TEST(a_suspected_holder, holds_up_no_write) {
    platform c(seed(3), without_options, shards(1, 3));
    c.install(3);
    c.hold(2);
    c.advance(3s);
    c.points(0, "p", 1);
    auto const began = c.time().now();
    auto const& node = c.node(0).body();
    EXPECT_FALSE(c.await(0, dunlin::rules::spread({node->spaces.at("players#0"), node}))) << "it lacks the change";
    EXPECT_LT(c.time().now() - began, 20ms);
    EXPECT_EQ(c.points(1, "p"), 1);
}

} // namespace
} // namespace machines
