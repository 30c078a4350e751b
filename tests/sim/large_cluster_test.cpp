// Clusters of up to 256 nodes, and what a write costs in them.
#include "history.hpp"
#include "match_fixture.hpp"

namespace matches {
namespace {

void join_the_first(std::size_t i, dunlin::options& o) {
    if (i) o.join("n0:1");
}

void expect_whole_and_closing(cluster& c) {
    c.advance(10s);
    for (std::size_t i = 0; i < c.size(); ++i) ASSERT_EQ(links(c, i), c.size() - 1) << "n" << i;
    for (int k = 0; k < 2; ++k) {
        add_one(c, 1);
        c.stop(1);
        c.restart(1);
        c.advance(3s);
    }
    add_one(c, 1);
    for (int k = 0; k < 40 && !closings(c, c.size() - 1, "main"); ++k) c.advance(5s);
    EXPECT_GT(closings(c, c.size() - 1, "main"), 0);
    EXPECT_EQ(score(c, c.size() - 1, "p"), 3);
}

TEST(heavy_large_cluster, of_200_nodes_that_join_one_by_one_closes_runs) {
    cluster c(200, seed(1), join_the_first, false);
    c.close_runs(2, 5s);
    for (std::size_t i = 0; i < c.size(); ++i) {
        c.restart(i);
        c.advance(100ms);
    }
    expect_whole_and_closing(c);
}

TEST(heavy_large_cluster, of_200_nodes_that_start_together_closes_runs) {
    cluster c(
        200, seed(2), [](std::size_t i, dunlin::options& o) { o.join("n" + std::to_string(i ? i / 2 : 1) + ":1"); },
        false);
    c.close_runs(2, 5s);
    for (std::size_t i = 0; i < c.size(); ++i) c.restart(i, 0s);
    c.advance(20s);
    expect_whole_and_closing(c);
}

TEST(heavy_large_cluster, keeps_every_promise_with_20_nodes) {
    for (std::uint64_t s = 1; s <= 3; ++s) EXPECT_EQ(history(s, nullptr, 20).run(60), "");
}

TEST(large_cluster, refuses_a_node_beyond_its_size_even_while_a_member_is_away) {
    cluster c(5, seed(3), join_the_first, false);
    c.set_thresholds({.cluster_nodes = 4});
    for (std::size_t i = 0; i < 4; ++i) c.restart(i);
    c.advance(3s);
    auto const away = c.node(3).id();
    c.stop(3);
    c.restart(4);
    c.advance(5s);
    EXPECT_EQ(links(c, 4), 0U);
    EXPECT_TRUE(has_alarm(c, 4, "dunlin.net.cluster_full"));
    EXPECT_TRUE(has_alarm(c, 0, "dunlin.net.cluster_full"));
    c.restart(3);
    c.advance(5s);
    EXPECT_EQ(links(c, 3), 3U) << "a member keeps its place";
    c.stop(3);
    c.run(0, [&](dunlin::node& n) -> awaitable<void> { co_await n.remove(away); });
    c.advance(1min);
    EXPECT_EQ(links(c, 4), 3U) << "a removal makes room";
}

/// The bytes on the wire for each of these writes, without those of an idle cluster.
std::uint64_t bytes_of_a_write(cluster& c, std::size_t writers, nanoseconds apart, std::size_t writes) {
    c.advance(5s);
    auto const start = c.wire().carried_bytes();
    c.advance(apart * writes + 1s);
    auto const before = c.wire().carried_bytes();
    for (std::size_t k = 0; k < writes; ++k) {
        add_one(c, k * 37 % writers);
        c.advance(apart);
    }
    c.advance(1s);
    return (c.wire().carried_bytes() - before - (before - start)) / writes;
}

TEST(heavy_large_cluster, sends_few_bytes_for_a_write) {
    cluster c(60, seed(4), join_the_first, false);
    c.compare_objects({.every = 1h}); // their rounds would come into only some of the measurements
    for (std::size_t i = 0; i < c.size(); ++i) {
        c.restart(i);
        c.advance(100ms);
    }
    c.advance(20s);
    add_one(c, 0);
    auto const one_writer = bytes_of_a_write(c, 1, 1s, 10);
    for (std::size_t i = 0; i < c.size(); ++i) add_one(c, i);
    auto const all_have_written = bytes_of_a_write(c, 1, 1s, 10), all_write = bytes_of_a_write(c, 60, 5ms, 600);
    std::cout << "bytes for a write at 60 nodes: one writer " << one_writer << ", all have written " << all_have_written
              << ", all write " << all_write << '\n';
    EXPECT_LT(one_writer, 15'000U);
    EXPECT_LT(all_have_written, 40'000U); // it varies with the digests that are sent before the write is on disk
    EXPECT_LT(all_write, 30'000U);
}

TEST(large_cluster, costs_in_proportion_to_its_copies) {
    auto const for_each_copy = [](std::size_t nodes) {
        cluster c(nodes, seed(5), join_the_first);
        c.advance(5s);
        for (std::size_t i = 0; i < nodes; ++i) add_one(c, i);
        return bytes_of_a_write(c, nodes, 20ms, 100) / (nodes - 1);
    };
    EXPECT_LT(for_each_copy(16), for_each_copy(5) * 3 / 2);
}

TEST(large_cluster, relays_between_all_nodes_that_do_not_listen) {
    cluster c(10, seed(7), [](std::size_t i, dunlin::options& o) {
        if (i) o.listen({}).join("n0:1");
    });
    c.advance(5s);
    add_one(c, 1);
    c.advance(200ms);
    for (std::size_t i = 0; i < c.size(); ++i) EXPECT_EQ(score(c, i, "p"), 1) << i;
}

TEST(large_cluster, reaches_a_node_that_has_no_link_to_the_author) {
    cluster c(8, seed(6));
    c.advance(5s);
    c.wire().block("n0", "n7");
    c.wire().block("n7", "n0");
    c.advance(2min);
    add_one(c, 0);
    c.advance(1500ms);
    EXPECT_EQ(score(c, 7, "p"), 1);
}

} // namespace
} // namespace matches
