// How ephemeral values reach a node: over slow or broken links, after it joins, and through other nodes.
#include "ephemeral_fixture.hpp"

namespace ephemeral_tests {

using namespace roaming;

TEST(ephemeral, over_a_slow_link_is_the_newest_and_no_queue) {
    cluster c(2, seed(904));
    move_to(c, 0, 0);
    ASSERT_SETTLES(c);
    c.advance(2s);
    std::vector<std::int64_t> told;
    follow_at(c, 1, told);
    dunlin::sim::faults slow;
    slow.bandwidth_bytes_per_s = 400;
    slow.window_bytes = 1024;
    c.wire().set_faults(slow);
    c.wire().reset("n0", "n1"); // only a new connection gets the small window
    c.advance(20s);
    auto most = std::make_shared<std::size_t>(0);
    c.spawn(0, [&c, most](dunlin::node& n) -> awaitable<void> {
        for (;;) {
            for (dunlin::peer_number p = 1; p < 10; ++p)
                *most = std::max(*most, n.space("main").body()->features().ephemerals.table().due(p));
            co_await c.time().sleep(5ms);
        }
    });
    told.clear();
    walk(c, 0, 1200);
    EXPECT_EQ(*most, 1u) << "of one field one value waits";
    EXPECT_LT(told.size(), 400u);
    EXPECT_GT(told.size(), 5u);
    EXPECT_TRUE(std::is_sorted(told.begin(), told.end()));
    c.wire().set_faults(dunlin::sim::faults());
    c.advance(3s);
    EXPECT_EQ(position(c, 1), 1200);
}

TEST(ephemeral, after_a_cut_is_told_once) {
    cluster c(2, seed(905));
    move_to(c, 0, 0);
    ASSERT_SETTLES(c);
    c.advance(2s);
    std::vector<std::int64_t> told;
    follow_at(c, 1, told);
    c.partition({0}, {1});
    c.advance(100s); // both have seen that the link is gone
    told.clear();
    walk(c, 0, 600);
    EXPECT_TRUE(told.empty());
    c.heal();
    c.advance(2min);
    EXPECT_EQ(told, std::vector<std::int64_t>{600});
}

TEST(ephemeral, is_told_to_who_joins_later) {
    cluster c(3, seed(906), [](std::size_t i, dunlin::options& o) {
        if (i == 2) o.data({});
    });
    c.kill(2);
    for (int k = 0; k < 200; ++k) move_to(c, std::size_t(k % 2), k, "p" + std::to_string(k));
    c.advance(1s);
    c.restart(2);
    c.advance(10s);
    for (int k = 0; k < 200; k += 7) EXPECT_EQ(position(c, 2, "p" + std::to_string(k)), k);
    EXPECT_EQ(table(c, 2).size(), 200u);
}

// The struct of node 1 lacks the ephemeral fields. Node 1 still forwards their values from node 0 to node 2. It also
// shows them in JSON, because it knows the fields from the schema.
TEST(ephemeral, that_a_program_does_not_have_is_told_on_and_shown) {
    cluster c(3, seed(926));
    auto use = [&](std::size_t i) {
        return c.run(i, [](dunlin::node& n) -> awaitable<std::string> {
            dunlin::ref<older::roamer> r = co_await n.open<older::roamer>("ada");
            co_return r.json();
        });
    };
    EXPECT_EQ(use(1), R"({"name":null,"score":0})");
    c.wire().block("n0", "n2");
    c.wire().block("n2", "n0");
    c.advance(100s);
    roam(c, 0, "ada", [](roamer& r) {
        r.name = "Ada";
        r.at = 6;
    });
    c.advance(10s);
    EXPECT_EQ(position(c, 2), 6);
    EXPECT_EQ(use(1), R"({"name":"Ada","score":0,"at":6})");
}

// n0 and n2 reach each other only through n1. It forwards each value at once, sixty times a second.
TEST(ephemeral, is_passed_on_where_the_mesh_is_not_full) {
    cluster c(3, seed(927));
    c.wire().block("n0", "n2");
    c.wire().block("n2", "n0");
    move_to(c, 0, 0);
    c.advance(2min);
    std::vector<std::int64_t> told;
    follow_at(c, 2, told);
    told.clear();
    walk(c, 0, 600);
    c.advance(1s);
    ASSERT_GT(told.size(), 500u);
    EXPECT_EQ(told.back(), 600);
}

// If all nodes are linked to the writer, forwarding adds little traffic.
TEST(ephemeral, is_not_told_by_everybody_where_all_hear_the_writer) {
    cluster c(5, seed(928));
    move_to(c, 0, 0);
    c.advance(1min);
    auto quiet = c.wire().carried_segments();
    c.advance(10s);
    quiet = c.wire().carried_segments() - quiet;
    auto before = c.wire().carried_segments();
    walk(c, 0, 600);
    auto segments = c.wire().carried_segments() - before - quiet;
    RecordProperty("segments", int(segments));
    EXPECT_GE(segments, 4u * 600);
    EXPECT_LE(segments, 4u * 600 * 5 / 4);
    EXPECT_EQ(all_positions(c), "600 600 600 600 600");
    c.advance(5s);
    before = c.wire().carried_segments();
    c.advance(10s);
    EXPECT_LE(c.wire().carried_segments() - before, quiet * 5 / 4) << "and then there is silence";
}

// The path between two of three nodes is cut, and no node has noticed. The third node forwards the value within about a
// second.
TEST(ephemeral, that_a_link_swallows_comes_another_way) {
    cluster c(3, seed(929));
    move_to(c, 0, 1);
    c.advance(30s);
    c.wire().block("n0", "n2");
    c.wire().block("n2", "n0");
    move_to(c, 0, 2);
    c.advance(3s);
    EXPECT_EQ(all_positions(c), "2 2 2");
}

} // namespace ephemeral_tests
