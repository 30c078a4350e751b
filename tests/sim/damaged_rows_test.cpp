// A damaged row of an object or of the log deletes nothing on any node, and the peers bring its content back.
#include "damage.hpp"

using namespace clusters;

namespace {
using dunlin::node;
using dunlin::node_errc;

boost::system::error_code digesting(cluster& c, std::size_t i) {
    return c.run(i, [](node& n) -> awaitable<boost::system::error_code> {
        try {
            auto d = co_await n.digest();
        } catch (boost::system::system_error const& e) { co_return e.code(); }
        co_return boost::system::error_code();
    });
}
constexpr auto unknown = node_errc::object_unknown;
} // namespace

// A flipped bit in any column of an object's row deletes nothing on any node, whichever node sends first.
TEST(damaged_rows, a_flipped_bit_in_an_objects_row_deletes_nothing_and_comes_back) {
    for (std::string column : {"state", "key", "sum"})
        for (bool changed_meanwhile : {false, true}) {
            SCOPED_TRACE(column);
            cluster c(3, seed(71), little_memory);
            change(c, 1, "bob", fill_player);
            stop_with_alice(c);
            auto before = json(c, 0, "alice");
            ASSERT_EQ(flip(c, 1, "alice", column), 1);
            c.partition({0, 2}, {1});
            c.restart(1);
            EXPECT_EQ(opening(c, 1, "alice"), unknown);
            EXPECT_EQ(digesting(c, 1), unknown) << "never hashed as empty";
            EXPECT_FALSE(opening(c, 1, "bob")) << "nothing else stops";
            change(c, 1, "bob", [](player& p) { p.score += 1; });
            if (changed_meanwhile) change(c, 2, "alice", [](player& p) { p.score += 100; });
            // The others receive the new changes of node 1 while alice is still unknown there.
            c.heal();
            c.advance(30s);
            ASSERT_SETTLES(c);
            for (std::size_t i : {0, 1, 2}) {
                EXPECT_EQ(score(c, i, "alice"), changed_meanwhile ? 107 : 7);
                EXPECT_EQ(score(c, i, "bob"), 8);
                EXPECT_TRUE(look(c, i, "alice", [](player& p) { return p.friends.contains("x"); }));
            }
            EXPECT_EQ(json(c, 1, "alice") == before, !changed_meanwhile);
            c.crash(1); // the row of alice must be repaired on disk too
            c.restart(1);
            EXPECT_EQ(score(c, 1, "alice"), changed_meanwhile ? 107 : 7);
            ASSERT_SETTLES(c);
        }
}

// Continuous writes on both nodes do not delay the repair of a damaged object.
TEST(damaged_rows, an_unknown_object_comes_back_while_everybody_goes_on_writing) {
    cluster c(2, seed(72), little_memory);
    change(c, 0, "alice", fill_player);
    crowd_out(c);
    EXPECT_EQ(score(c, 1, "alice"), 7);
    crowd_out(c);
    ASSERT_SETTLES(c);
    c.advance(2s);
    c.stop(1);
    ASSERT_GT(flip(c, 1, "alice", "tail") + flip(c, 1, "alice", "state"), 0);
    c.restart(1);
    EXPECT_EQ(opening(c, 1, "alice"), unknown);
    for (std::size_t i : {0, 1})
        c.spawn(i, [&c](node& n) -> awaitable<void> {
            dunlin::ref<player> p = co_await n.open<player>("busy");
            for (;;) {
                p->score += 1;
                co_await c.time().sleep(500us);
            }
        });
    c.advance(30s);
    EXPECT_FALSE(opening(c, 1, "alice")) << "it is not the whole vector that has to be covered";
    EXPECT_EQ(score(c, 1, "alice"), 7);
}

// A damaged node sends no state. A newcomer that reaches only this node waits, and does not treat any
// object as empty.
TEST(damaged_rows, who_does_not_know_an_object_gives_no_state_without_it) {
    cluster c(
        3, seed(73),
        [](std::size_t i, dunlin::options& o) {
            o.log_budget(64 << 10);
            little_memory(i, o);
        },
        false);
    c.restart(0);
    c.restart(1);
    change(c, 0, "alice", fill_player);
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 1, "alice"), 7);
    cut_log(c, 0);
    ASSERT_SETTLES(c);
    cut_log(c, 1);
    for (int k = 0; k < 60; ++k)
        change(
            c, 1, "p" + std::to_string(k), [](player& p) { p.score += 1; }, true);
    ASSERT_SETTLES(c);
    c.advance(2s);
    c.stop(1);
    write_state(c, 1, "alice", "\xff\xff\xff\xff no state");
    c.crash(0);
    c.restart(1);
    c.restart(2);
    EXPECT_EQ(opening(c, 1, "alice"), unknown);
    c.advance(30s);
    EXPECT_TRUE(c.vector(2).empty()) << "nothing was taken";
    c.restart(0);
    ASSERT_SETTLES(c);
    for (std::size_t i : {0, 1, 2}) EXPECT_EQ(score(c, i, "alice"), 7);
}

// A row with a valid checksum that cannot be decoded makes the object unknown, like a bad checksum does.
TEST(damaged_rows, a_row_that_cannot_be_decoded_is_unknown_and_comes_back) {
    cluster c(2, seed(74), little_memory);
    stop_with_alice(c);
    write_state(c, 1, "alice", "\xff\xff\xff\xff no state");
    c.partition({0}, {1});
    c.restart(1);
    EXPECT_EQ(opening(c, 1, "alice"), unknown);
    EXPECT_EQ(opening(c, 1, "alice"), unknown) << "again";
    c.heal();
    c.advance(30s);
    ASSERT_SETTLES(c);
    for (std::size_t i : {0, 1}) EXPECT_EQ(score(c, i, "alice"), 7);
}

// An object that is damaged on one node and erased on another ends up erased, not unknown for ever.
TEST(damaged_rows, an_unknown_object_that_the_others_have_erased_is_gone) {
    cluster c(2, seed(75), little_memory);
    stop_with_alice(c);
    ASSERT_EQ(flip(c, 1, "alice", "state"), 1);
    erase(c, 0, "alice");
    c.restart(1);
    for (int k = 0; k < 3; ++k) {
        (void)opening(c, 1, "alice");
        c.advance(10s);
    }
    ASSERT_SETTLES(c);
    for (std::size_t i : {0, 1}) EXPECT_FALSE(exists(c, i, "alice"));
}

// No peer loses the entries of a damaged log row, and the damaged node gets them back.
TEST(damaged_rows, a_damaged_row_of_the_log_comes_back_as_entries) {
    cluster c(2, seed(76));
    for (int k = 0; k < 30; ++k) {
        change(
            c, 1, "p" + std::to_string(k % 5),
            [&](player& p) {
                p.score += 1;
                p.friends.insert(std::to_string(k));
            },
            true);
        if (k % 3 == 0)
            change(c, 0, "p" + std::to_string(k % 5), [&](player& p) { p.friends.erase(std::to_string(k - 3)); });
    }
    ASSERT_SETTLES(c);
    auto before = c.digest(0);
    c.advance(2s);
    c.stop(1);
    ASSERT_EQ(
        change_file(c, 1, "UPDATE log SET bytes = zeroblob(length(bytes)) WHERE id = (SELECT max(id) FROM log) / 2"),
        1);
    c.restart(1);
    ASSERT_SETTLES(c);
    EXPECT_EQ(c.digest(0), before);
    EXPECT_EQ(c.digest(1), before);
    change(c, 1, "p0", [](player& p) { p.score += 1; });
    c.crash(1);
    c.restart(1);
    ASSERT_SETTLES(c);
}
