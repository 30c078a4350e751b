// Regression tests for failures that were found by reviewing the design.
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
/// Writes until the log of node i has dropped its present entries.
void cut_log(cluster& c, std::size_t i) {
    auto before = cut_entries(c, i);
    fill_log(c, i);
    c.advance(5s);
    EXPECT_GT(cut_entries(c, i), before + 100);
}
constexpr auto unknown = node_errc::object_unknown;
} // namespace

// A flipped bit in any column of an object's row deletes nothing on any node, whichever node sends first.
TEST(review, a_flipped_bit_in_an_objects_row_deletes_nothing_and_comes_back) {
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
TEST(review, an_unknown_object_comes_back_while_everybody_goes_on_writing) {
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
TEST(review, who_does_not_know_an_object_gives_no_state_without_it) {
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
    for (int k = 0; k < 60; ++k) change(c, 1, "p" + std::to_string(k), [](player& p) { p.score += 1; }, true);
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
TEST(review, a_row_that_cannot_be_decoded_is_unknown_and_comes_back) {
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
TEST(review, an_unknown_object_that_the_others_have_erased_is_gone) {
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
TEST(review, a_damaged_row_of_the_log_comes_back_as_entries) {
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

// While a state is being sent, a third node delivers an insertion that the state has already removed.
TEST(review, an_entry_that_overtakes_a_state_does_not_bring_back_what_the_state_removed) {
    for (std::uint64_t s = 80; s < 86; ++s) {
        SCOPED_TRACE(s);
        cluster c(3, seed(s), [](std::size_t i, dunlin::options& o) {
            if (i != 2) o.log_budget(64 << 10);
        });
        ASSERT_SETTLES(c);
        c.crash(1);
        change(c, 2, "alice", [](player& p) {
            p.friends.insert("x");
            p.bag["x"] += 1;
            p.score += 1;
        });
        ASSERT_SETTLES(c);
        c.partition({0}, {2});
        change(c, 0, "alice", [](player& p) {
            p.friends.erase("x");
            p.bag.erase("x");
        });
        cut_log(c, 0);
        // Node 1 gets the state of node 0 slowly, and the entries of node 2 at once.
        dunlin::sim::faults slow;
        slow.bandwidth_bytes_per_s = 20'000;
        c.heal();
        c.wire().block("n0", "n2");
        c.wire().block("n2", "n0");
        c.wire().set_faults("n0", "n1", slow);
        c.restart(1);
        c.advance(60s);
        c.wire().heal();
        c.wire().set_faults(dunlin::sim::faults());
        ASSERT_SETTLES(c);
        for (std::size_t i : {0, 1, 2}) {
            EXPECT_FALSE(look(c, i, "alice", [](player& p) { return p.friends.contains("x") || p.bag.contains("x"); }));
            EXPECT_EQ(score(c, i, "alice"), 1);
        }
    }
}

// Node 1 erases a key of a map while node 0 adds 1 to its counter. The counter must end as 1 on every node, whether the
// node gets entries or a state.
TEST(review, a_counter_under_an_erased_key_is_the_same_by_entries_and_by_state) {
    cluster c(4, seed(87), [](std::size_t i, dunlin::options& o) {
        if (i != 3) o.log_budget(64 << 10);
    });
    ASSERT_SETTLES(c);
    c.crash(2);
    change(c, 0, "alice", [](player& p) { p.bag["sword"] += 10; });
    ASSERT_SETTLES(c);
    c.partition({0}, {1, 3});
    change(c, 1, "alice", [](player& p) { p.bag.erase("sword"); });
    change(c, 0, "alice", [](player& p) { p.bag["sword"] += 1; });
    c.advance(2s);
    c.heal();
    ASSERT_SETTLES(c);
    cut_log(c, 0);
    cut_log(c, 1);
    ASSERT_SETTLES(c);
    c.crash(3);
    c.restart(2); // gets a state from node 0 or 1
    c.restart(3);
    ASSERT_SETTLES(c);
    for (std::size_t i : {0, 1, 2, 3})
        EXPECT_EQ(look(c, i, "alice", [](player& p) -> long { return p.bag["sword"]; }), 1) << i;
}

// A turn has not seen the entries that are absorbed after it began. So a clear removes only the elements
// that it saw.
TEST(review, a_clear_removes_what_it_saw_and_nothing_that_came_later) {
    for (std::uint64_t s = 90; s < 100; ++s) {
        cluster c(2, seed(s));
        ASSERT_SETTLES(c);
        std::set<std::string> inserted, cleared;
        c.spawn(1, [&](node& n) -> awaitable<void> {
            dunlin::ref<player> p = co_await n.open<player>("p");
            for (int k = 0; k < 300; ++k) {
                auto e = std::to_string(k);
                p->friends.insert(e);
                inserted.insert(e);
                co_await c.time().sleep(1ms);
            }
        });
        c.run(0, [&](node& n) -> awaitable<void> {
            dunlin::ref<player> p = co_await n.open<player>("p");
            for (int k = 0; k < 100; ++k) {
                for (auto& e : inserted)
                    if (p->friends.contains(e)) cleared.insert(e);
                p->friends.clear();
                co_await c.time().sleep(3ms); // entries arrive before the turn is sealed, or after
            }
        });
        ASSERT_SETTLES(c);
        for (std::size_t i : {0, 1})
            for (auto& e : inserted)
                EXPECT_EQ(look(c, i, "p", [&](player& p) { return p.friends.contains(e); }), !cleared.contains(e)) << e;
        EXPECT_GT(cleared.size(), 100u);
    }
}

// An atomic may change only one space. Changing two is a programming error, whose message names both.
TEST(review, an_atomic_over_two_spaces_is_refused_by_the_names_of_both) {
    cluster c(1, seed(101));
    auto work = [](node& n) -> awaitable<void> {
        auto shop = n.space("shop");
        dunlin::ref<player> here = co_await n.open<player>("p");
        dunlin::ref<player> there = co_await shop.open<player>("p");
        auto refused = [&](auto f, char const* text) {
            try {
                n.atomic(f);
            } catch (boost::system::system_error const& e) { return std::strstr(e.what(), text) && !here.exists(); }
            return false;
        };
        EXPECT_TRUE(refused([&] { here->score -= 1, there->score += 1; }, "main changes the space shop"));
        EXPECT_TRUE(refused([&] { shop.atomic([&] { there->score += 1; }); }, "main changes the space shop"));
        try {
            n.atomic([&] { throw 1; });
        } catch (int) {}
        there->score += 1; // the atomic has ended by an exception, so the other space can be changed again
        shop.atomic([&] { there->score += 1; });
        EXPECT_EQ(long(there->score), 2);
    };
    c.run(0, work);
}

// A node with a restored backup starts a new run. So no dot gets a second content, and the lost changes
// come back from peers.
TEST(review, a_restored_backup_takes_back_from_others_what_it_had_written) {
    cluster c(3, seed(102));
    change(
        c, 0, "alice",
        [](player& p) {
            p.score += 1;
            p.friends.insert("early");
        },
        true);
    ASSERT_SETTLES(c);
    c.advance(2s);
    auto backup = c.disk(0).contents();
    for (int k = 0; k < 20; ++k)
        change(
            c, 0, "alice",
            [&](player& p) {
                p.score += 10;
                p.friends.insert("f" + std::to_string(k));
            },
            true);
    change(c, 0, "alice", [](player& p) { p.friends.erase("early"); }, true);
    ASSERT_SETTLES(c);
    c.kill(0);
    c.disk(0).load(backup);
    c.partition({0}, {1, 2});
    c.restart(0);
    EXPECT_EQ(score(c, 0, "alice"), 1);
    change(c, 0, "alice", [](player& p) {
        p.score += 1000;
        p.friends.insert("after");
    });
    c.heal();
    ASSERT_SETTLES(c);
    for (std::size_t i : {0, 1, 2}) {
        EXPECT_EQ(score(c, i, "alice"), 1201);
        EXPECT_EQ(look(c, i, "alice", [](player& p) { return p.friends.size(); }), 21u);
        EXPECT_FALSE(look(c, i, "alice", [](player& p) { return p.friends.contains("early"); }));
        for (auto& a : c.alarms(i)) EXPECT_EQ(a.find("clone"), std::string::npos) << a;
    }
}

// The schema and the list of runs are always in memory. They must not cause memory_full, even if they exceed the limit.
TEST(review, what_a_space_itself_keeps_in_memory_is_no_memory_full_of_pins) {
    cluster c(1, seed(338), [](std::size_t, dunlin::options& o) { o.memory(100); });
    for (int k = 0; k < 5; ++k) change(c, 0, "p" + std::to_string(k), [](player& p) { p.score += 1; }, true);
    for (int k = 0; k < 5; ++k) EXPECT_EQ(score(c, 0, "p" + std::to_string(k)), 1);
}

// If the objects that refs keep in memory exceed the memory limit, open() fails with memory_full. The refs still work.
TEST(review, a_memory_full_of_pins_is_a_named_error) {
    cluster c(1, seed(103), [](std::size_t, dunlin::options& o) { o.memory(32 << 10); });
    c.run(0, [](node& n) -> awaitable<void> {
        std::vector<dunlin::ref<player>> pins;
        boost::system::error_code ec;
        for (int k = 0; k < 1000 && !ec; ++k) {
            try {
                dunlin::ref<player> p = co_await n.open<player>("p" + std::to_string(k));
                p->name = std::string(500, 'x');
                n.seal();
                pins.push_back(std::move(p));
            } catch (boost::system::system_error const& e) { ec = e.code(); }
        }
        EXPECT_EQ(ec, dunlin::make_error_code(node_errc::memory_full));
        EXPECT_GT(pins.size(), 20u);
        EXPECT_LT(pins.size(), 200u);
        pins[0]->score += 1; // an existing ref still works
        pins.clear();
        dunlin::ref<player> more = co_await n.open<player>("one more");
        EXPECT_FALSE(more.exists());
    });
}

// A clock that is a hundred years ahead wins only against concurrent writes. A write replaces every value
// that its writer had seen.
TEST(review, a_clock_far_ahead_freezes_no_register) {
    cluster c(3, seed(104));
    c.clock(1).skew(std::chrono::hours(24 * 365 * 100));
    change(c, 1, "alice", [](player& p) { p.name = "from the future"; });
    ASSERT_SETTLES(c);
    EXPECT_EQ(look(c, 2, "alice", [](player& p) { return p.name.value(); }), "from the future");
    change(c, 0, "alice", [](player& p) { p.name = "present"; });
    ASSERT_SETTLES(c);
    change(c, 2, "alice", [](player& p) { p.name = "later"; });
    ASSERT_SETTLES(c);
    for (std::size_t i : {0, 1, 2}) EXPECT_EQ(look(c, i, "alice", [](player& p) { return p.name.value(); }), "later");
    bool told = false;
    for (auto& a : c.alarms(0)) told = told || a.find("clock") != std::string::npos;
    EXPECT_TRUE(told) << "a clock that is far off is an alarm";
}
