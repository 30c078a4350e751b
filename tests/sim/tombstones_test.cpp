// Erased counters leave nothing behind, in memory or in the file, and what was erased never comes back.
#include "damage.hpp"

namespace tombstones_test {
using namespace clusters;

void add_keys(player& p) {
    for (int k = 0; k < 2000; ++k) p.bag[key_of(k)] += 5;
}
void erase_keys(player& p) { p.bag.clear(); }
std::size_t bytes_of_bag(cluster& c, std::size_t i) {
    return look(c, i, "alice", [](player& p) { return decltype(p.bag)::of().heap_bytes(&p.bag); });
}
long in_bag(cluster& c, std::size_t i) {
    return look(c, i, "alice", [](player& p) {
        long sum = 0;
        for (auto [key, count] : p.bag) sum += count;
        return sum;
    });
}
/// Stops node i, and returns the number of player rows in its file.
int rows_of_players(cluster& c, std::size_t i) {
    c.stop(i);
    return change_file(c, i, "UPDATE object SET upto = upto WHERE CAST(key AS TEXT) GLOB 'p[0-9]*'");
}

/// Three nodes that have already closed runs. So a node frees tombstones without waiting for every member.
struct closed_cluster : cluster {
    explicit closed_cluster(std::uint64_t s)
        : cluster(
              3, s, [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); }, false) {
        close_runs(2, 20s);
        for (std::size_t i = 0; i < 3; ++i) restart(i);
        for (int k = 0; k < 4; ++k) {
            stop(0);
            restart(0);
            change(
                *this, 0, "bob", [](player& p) { p.score += 1; }, true);
        }
        advance(3min);
        EXPECT_GT(node(0).space("main").body()->known().closed().closing(), 0u);
    }
};

TEST(tombstones, are_gone_from_all_nodes_after_a_quiet_minute) {
    cluster c(3, seed(1701), [](std::size_t i, dunlin::options& o) {
        if (i == 2) o.data(":memory:");
    });
    for (std::size_t i = 0; i < 3; ++i) change(c, i, "alice", add_keys);
    ASSERT_SETTLES(c);
    change(c, 0, "alice", erase_keys);
    c.advance(1min);
    for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(bytes_of_bag(c, i), 0u) << i;
    change(c, 1, "alice", [](player& p) { p.bag["p1"] += 2; });
    ASSERT_SETTLES(c);
    EXPECT_EQ(in_bag(c, 0), 2);
}

TEST(tombstones, of_objects_that_are_not_in_memory_leave_the_file) {
    cluster c(2, seed(1702));
    for (int k = 0; k < 200; ++k) change(c, 0, key_of(k), [](player& p) { p.score += 1; });
    ASSERT_SETTLES(c);
    c.stop(1);
    c.restart(1);
    for (int k = 1; k < 200; ++k) erase(c, 0, key_of(k));
    c.advance(62min);
    ASSERT_SETTLES(c);
    for (std::size_t i = 0; i < 2; ++i) EXPECT_EQ(rows_of_players(c, i), 1) << i;
}

// Until runs are closed, a tombstone stays until all members have saved its reset. So node 0 must
// keep them while node 1 is stopped and has not saved the erase.
TEST(tombstones, wait_for_every_member_until_runs_were_closed) {
    cluster c(2, seed(1703));
    change(c, 0, "alice", add_keys);
    ASSERT_SETTLES(c);
    c.stop(1);
    change(c, 0, "alice", erase_keys);
    c.advance(2min);
    EXPECT_GT(bytes_of_bag(c, 0), 0u);
    c.restart(1);
    c.advance(1min);
    EXPECT_EQ(bytes_of_bag(c, 0), 0u);
}

TEST(tombstones, wait_for_a_node_without_a_file_too) {
    cluster c(2, seed(1707), [](std::size_t i, dunlin::options& o) {
        if (i == 1) o.data(":memory:");
    });
    change(c, 0, "alice", add_keys);
    c.advance(5s);
    c.partition({0}, {1});
    c.advance(2min);
    change(c, 0, "alice", erase_keys);
    c.advance(1min);
    EXPECT_GT(bytes_of_bag(c, 0), 0u);
}

TEST(tombstones, are_freed_beside_a_damaged_row) {
    cluster c(1, seed(1708));
    change(c, 0, "bob", fill_player, true);
    c.stop(0);
    ASSERT_EQ(flip(c, 0, "bob", "state"), 1);
    c.restart(0);
    c.advance(1s); // until the node has read its roster
    change(c, 0, "alice", add_keys);
    change(c, 0, "alice", erase_keys);
    c.advance(1min);
    EXPECT_EQ(bytes_of_bag(c, 0), 0u);
}

TEST(tombstones, stay_while_their_writer_has_not_seen_the_erase) {
    closed_cluster c(seed(1704));
    change(c, 2, "alice", add_keys);
    ASSERT_SETTLES(c);
    c.partition({0, 1}, {2});
    change(c, 0, "alice", erase_keys);
    c.advance(3min);
    change(c, 2, "alice", [](player& p) { p.bag["p1"] += 2; });
    c.heal();
    ASSERT_SETTLES(c);
    for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(in_bag(c, i), 2) << i;
}

// The seed decides which side joins the state of the other first, and some faults show in only one of these orders.
TEST(tombstones, are_not_needed_by_nodes_that_exchange_whole_states) {
    for (std::uint64_t n = 1710; n < 1715; ++n) {
        closed_cluster c(seed(n));
        change(c, 1, "alice", add_keys);
        ASSERT_SETTLES(c);
        c.partition({0, 1}, {2});
        change(c, 0, "alice", erase_keys);
        c.advance(3min);
        ASSERT_EQ(bytes_of_bag(c, 0) + bytes_of_bag(c, 1), 0u);
        change(c, 2, "alice", [](player& p) { p.bag["p1"] += 2; });
        fill_log(c, 0);
        fill_log(c, 2);
        ASSERT_GT(std::min(cut_entries(c, 0), cut_entries(c, 2)), 100u);
        c.heal();
        ASSERT_SETTLES(c);
        for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(in_bag(c, i), 2) << i;
    }
}

// Node 0 has freed the tombstone and deleted the row of "p1" when it is killed. Its start replays only the second
// addition and the erase. The object must stay erased.
TEST(tombstones, are_not_needed_by_a_start_after_a_crash) {
    closed_cluster c(seed(1706));
    auto add = [](player& p) { p.score += 3; };
    change(c, 1, "p1", add, true);
    ASSERT_SETTLES(c);
    c.stop(0);
    c.restart(0);
    change(c, 1, "p1", add);
    erase(c, 1, "p1");
    c.advance(1min);
    c.kill(0);
    c.restart(0);
    EXPECT_FALSE(exists(c, 0, "p1"));
}

} // namespace tombstones_test
