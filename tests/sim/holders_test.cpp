// Spaces that only some nodes hold, and nodes that hold many spaces.
#include "match_fixture.hpp"

namespace matches {
namespace {

bool spends(cluster& c, std::size_t i, std::string const& space, std::int64_t amount) {
    return c.run(i, [&](dunlin::node& n) -> awaitable<bool> {
        auto const s = n.space(space);
        auto b = co_await s.open<board>("b");
        auto [ec, paid] = co_await b.spend(b->coins, amount, 10s, no_throw);
        co_return !ec && bool(paid);
    });
}

void end_runs(cluster& c, std::size_t i, std::string const& space, int runs) {
    for (int k = 0; k < runs; ++k) {
        add_points(c, i, space, 1);
        c.stop(i);
        c.restart(i);
        c.advance(20s);
    }
    add_points(c, i, space, 1);
    c.advance(3min);
}

TEST(holders, close_runs_without_the_other_members) {
    closing_cluster c(4, seed(1));
    open_single_copy(c, 0, "part");
    for (std::size_t const i : {0, 1, 2}) add_points(c, i, "part", 1);
    end_runs(c, 1, "part", 3);
    auto const before = closings(c, 0, "part");
    EXPECT_GT(before, 0);
    EXPECT_EQ(members(c, 0, "part"), 3U);
    EXPECT_FALSE(is_open(c, 3, "part"));
    c.kill(3);
    end_runs(c, 1, "part", 3);
    EXPECT_GT(closings(c, 0, "part"), before) << "a member that does not hold the space may be away";
}

TEST(holders, begin_no_first_closing_while_a_member_may_found_the_space_too) {
    closing_cluster c(4, seed(2));
    c.partition({0, 1}, {2, 3});
    c.advance(2min);
    for (std::size_t i = 0; i < 4; ++i) add_points(c, i, "part", 1);
    end_runs(c, 1, "part", 3);
    end_runs(c, 3, "part", 3);
    EXPECT_EQ(closings(c, 0, "part") + closings(c, 2, "part"), 0);
    c.heal();
    c.advance(5min);
    for (std::size_t i = 0; i < 4; ++i) EXPECT_EQ(points(c, i, "part"), 12) << i;
    EXPECT_GT(closings(c, 0, "part"), 0);
}

TEST(holders, move_rights_among_themselves) {
    cluster c(9, seed(3));
    for (std::size_t const i : {0, 4, 8}) add_points(c, i, "part", 1);
    edit(c, 0, "part", [](board& b) { b.coins.deposit(100); });
    c.advance(1s);
    EXPECT_TRUE(spends(c, 8, "part", 60));
    EXPECT_TRUE(spends(c, 4, "part", 40));
    EXPECT_FALSE(spends(c, 0, "part", 1));
}

TEST(holders, do_not_let_a_node_spend_again_what_it_spent_before_a_drop) {
    cluster c(5, seed(12));
    for (std::size_t const i : {0, 1, 2, 3}) add_points(c, i, "part", 1);
    edit(c, 0, "part", [](board& b) { b.coins.deposit(100); });
    ASSERT_FALSE(close(c, 0, "part")); // the rights go to the reserve
    add_points(c, 0, "part", 1);
    c.advance(2s);
    ASSERT_FALSE(close(c, 3, "part"));
    ASSERT_TRUE(spends(c, 0, "part", 100));
    for (std::size_t const i : {0, 2}) ASSERT_FALSE(drop(c, i, "part"));
    ASSERT_FALSE(close(c, 1, "part"));
    for (std::size_t const i : {3, 4, 0}) c.node(i).space("part");
    c.advance(10s);
    EXPECT_FALSE(spends(c, 0, "part", 100));
}

TEST(holders, wait_only_once_for_those_that_have_closed_the_space) {
    cluster c(2, seed(13));
    for (std::size_t const i : {0, 1}) add_points(c, i, "part", 1);
    for (std::size_t const i : {0, 1}) ASSERT_FALSE(close(c, i, "part"));
    EXPECT_EQ(points(c, 1, "part"), 2);
    auto const began = c.time().now();
    EXPECT_EQ(points(c, 1, "part", "other"), 0);
    EXPECT_LT(c.time().now() - began, 100ms);
}

TEST(holders, open_a_new_space_without_waiting_for_the_deadline) {
    cluster c(4, seed(4));
    c.advance(3s);
    for (std::size_t const i : {2, 0, 3}) {
        auto const began = c.time().now();
        add_points(c, i, "new", 1);
        EXPECT_LT(c.time().now() - began, 200ms) << i;
    }
    c.advance(20ms); // one holder that is synced is enough, so the last change must have arrived at all
    EXPECT_EQ(points(c, 1, "new"), 3) << "a new holder waits for the others";
}

TEST(holders, are_on_disk_before_they_get_entries) {
    cluster c(2, seed(5));
    add_points(c, 0, "part", 1);
    c.advance(1s);
    c.spawn(1, [](dunlin::node& n) -> awaitable<void> {
        auto const s = n.space("part");
        co_await s.open<board>("b");
    });
    c.advance(1us);
    while (c.vector(1, "part").empty()) c.advance(20us);
    c.crash(0);
    c.kill(1);
    c.restart(0);
    c.advance(1s);
    EXPECT_EQ(members(c, 0, "part"), 2U);
}

TEST(holders, get_their_spaces_back_after_a_lost_file) {
    cluster c(3, seed(6));
    for (std::size_t const i : {0, 1}) add_points(c, i, "part", 1);
    c.advance(1s);
    c.kill(1);
    c.disk(1).load({});
    c.skip_runs(1);
    c.advance(5s);
    c.restart(1);
    c.advance(5s);
    ASSERT_TRUE(is_open(c, 1, "part"));
    EXPECT_EQ(c.vector(1, "part"), c.vector(0, "part"));
}

TEST(holders, let_a_node_be_removed_whose_heir_lacks_its_space) {
    cluster c(4, seed(7));
    for (std::size_t const i : {1, 2, 3}) add_points(c, i, "part", 1);
    c.advance(1s);
    ASSERT_FALSE(close(c, 2, "part"));
    auto const gone = c.node(3).id();
    c.kill(3);
    c.advance(1s);
    c.run(0, [&](dunlin::node& n) -> awaitable<void> { co_await n.remove(gone); });
    c.advance(10s);
    EXPECT_EQ(status(c, 0).at("being_removed").as_array().size(), 0U);
    EXPECT_EQ(members(c, 1, "part"), 3U); // the heir has taken a copy
    for (std::size_t const i : {0, 1, 2}) EXPECT_EQ(points(c, i, "part"), 3) << i;
    EXPECT_FALSE(has_alarm(c, 2, "no other node has taken"));
}

void fill_spaces(cluster& c, std::size_t count) {
    for (std::size_t i = 0; i < c.size(); ++i)
        for (std::size_t s = 0; s < count; ++s) c.node(i).space("s" + std::to_string(s));
    for (std::size_t i = 0; i < c.size(); ++i)
        for (std::size_t s = 0; s < count; ++s) add_points(c, i, "s" + std::to_string(s), 1);
}

TEST(many_spaces, sleep_when_they_are_quiet_and_wake_for_a_change) {
    cluster c(3, seed(8));
    fill_spaces(c, 50);
    c.advance(5min);
    auto const before = c.wire().carried_bytes();
    c.advance(2min);
    EXPECT_LT((c.wire().carried_bytes() - before) / 3 / 120, 50U * 4 + 250) << "bytes a second for each node";
    add_points(c, 0, "s7", 1);
    c.advance(10ms);
    EXPECT_EQ(points(c, 2, "s7"), 4);
    c.partition({0}, {1, 2});
    add_points(c, 0, "s8", 1);
    c.advance(10min);
    c.heal();
    c.advance(40s);
    EXPECT_EQ(points(c, 2, "s8"), 4);
    EXPECT_FALSE(has_alarm(c, 1, "differ"));
}

struct pass {
    dunlin::counter uses;
    dunlin::expiry until;
};
DUNLIN_OBJECT_AS("matches.pass", pass, uses, until)

TEST(many_spaces, erase_in_their_sleep_what_a_former_holder_left_to_expire) {
    cluster c(3, seed(14));
    for (std::size_t const i : {0, 1}) add_points(c, i, "part", 1);
    c.run(2, [](dunlin::node& n) -> awaitable<void> {
        auto const s = n.space("part");
        auto p = co_await s.open<pass>("p");
        p->uses += 1;
        p->until(5min);
    });
    ASSERT_FALSE(drop(c, 2, "part"));
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        auto const s = n.space("part");
        co_await s.open<pass>("p");
    });
    c.advance(4min);
    auto const before = c.vector(1, "part");
    c.advance(3min);
    EXPECT_NE(c.vector(1, "part"), before);
}

TEST(heavy_many_spaces, are_all_replicated_beyond_the_numbers_of_a_link) {
    cluster c(2, seed(9));
    fill_spaces(c, 4200);
    c.advance(5s);
    for (std::size_t s = 0; s < 4200; ++s) ASSERT_EQ(points(c, 0, "s" + std::to_string(s)), 2) << s;
}

std::uint64_t memory_of(cluster& c, std::string_view space = {}) {
    std::uint64_t sum = 0;
    for (auto& s : c.node(0).stats().spaces)
        if (space.empty() || s.name == space) sum += s.memory_bytes;
    return sum;
}

TEST(many_spaces, share_the_memory_of_the_node) {
    constexpr std::size_t limit = 200'000;
    cluster c(1, seed(10), [](std::size_t, dunlin::options& o) { o.node_memory(limit); });
    add_points(c, 0, "small", 1);
    for (auto const* space : {"first", "second", "third"}) {
        for (int k = 0; k < 100; ++k)
            edit(
                c, 0, space, [](board& b) { b.notes = std::string(3000, 'x'); }, key_of(k));
        c.advance(1s);
        EXPECT_LE(memory_of(c), limit) << space;
        EXPECT_GT(memory_of(c, space), limit / 4) << space << " gets memory from the idle ones";
    }
    EXPECT_TRUE(c.node(0).space("small").local<board>("b")) << "a small space keeps its objects";
}

TEST(many_spaces, refuse_an_open_when_refs_take_the_memory_of_the_node) {
    cluster c(1, seed(11), [](std::size_t, dunlin::options& o) { o.node_memory(100'000); });
    auto const failed = c.run(0, [](dunlin::node& n) -> awaitable<error_code> {
        std::vector<dunlin::ref<board>> kept;
        for (int k = 0; k < 1000; ++k) {
            auto const s = n.space("s" + std::to_string(k % 4));
            auto [ec, b] = co_await s.open<board>(key_of(k), no_throw);
            if (ec) co_return ec;
            kept.push_back(b);
        }
        co_return error_code();
    });
    EXPECT_EQ(failed, node_errc::memory_full);
    EXPECT_NE(failed.message().find("node_memory"), std::string::npos) << failed.message();
    EXPECT_EQ(points(c, 0, "s0", "after the refs are gone"), 0);
}

} // namespace
} // namespace matches
