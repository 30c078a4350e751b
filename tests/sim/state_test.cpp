// State transfers, for objects in every storage location of the sender, for different receivers, and with concurrent
// writes.
#include "cluster_fixture.hpp"

using namespace clusters;

namespace {
using dunlin::node;

std::string name_of(int k) { return "p" + std::to_string(k); }

std::map<std::string, std::string> objects(cluster& c, std::size_t i, std::vector<std::string> const& keys) {
    std::map<std::string, std::string> all;
    for (auto& key : keys) all[key] = json(c, i, key);
    return all;
}
void play(player& p, int k) {
    p.score += k;
    p.name = "round " + std::to_string(k);
    p.friends.insert(std::to_string(k % 9));
    p.bag["b" + std::to_string(k % 3)] += k;
    if (k % 4 == 1) {
        p.friends.erase(std::to_string((k + 3) % 9));
        p.bag.erase("b" + std::to_string((k + 1) % 3));
    }
    if (k % 2)
        p.online.enable();
    else
        p.online.disable();
}

/// A (node 0) sends the state, and B (node 1) receives it. C (node 2) gets all entries, and is the reference for both.
struct giving {
    cluster c;
    std::vector<std::string> keys;
    bool file;

    giving(std::uint64_t s, std::size_t memory_a, std::size_t memory_b, bool with_file)
        : c(3, seed(s),
            [=](std::size_t i, dunlin::options& o) {
                if (i == 2) return;
                o.log_budget(48 << 10).memory(i ? memory_b : memory_a);
                if (!with_file) o.data(":memory:");
            }),
          file(with_file) {
        for (int k = 0; k < 60; ++k) keys.push_back(name_of(k));
        for (auto key : {"fresh", "gone", "cold gone", "gone and written", "made by B", "replayed", "waiting"})
            keys.push_back(key);
    }

    void everything_is_known() {
        for (int k = 0; k < 120; ++k) change(c, std::size_t(k % 3), name_of(k % 60), [&](player& p) { play(p, k); });
        for (auto key : {"gone", "cold gone", "gone and written", "replayed", "waiting"})
            change(c, 1, key, [](player& p) { play(p, 5); });
        EXPECT_SETTLES(c);
        c.advance(2s);
    }

    void it_outgrows_the_log() {
        auto before = cut_entries(c, 0);
        for (int k = 0; k < 300; ++k)
            change(
                c, 0, name_of(k % 60),
                [&](player& p) {
                    play(p, k);
                    p.name = std::string(700, char('a' + k % 26));
                },
                true);
        for (auto key : {"gone", "cold gone", "gone and written"}) erase(c, 0, key);
        c.advance(3s);
        EXPECT_GT(cut_entries(c, 0), before + 100) << "the log was to be cut";
    }

    /// Arranges that some objects of A are only in memory, some in rows, some only in the log, and some have pending
    /// deltas.
    void they_are_everywhere() {
        if (file) { // A replays this object from its log at the start
            change(
                c, 0, "replayed", [](player& p) { play(p, 7); }, true);
            c.kill(0);
            c.restart(0);
        }
        EXPECT_SETTLES(c);
        for (int k = 0; k < 60; k += 7) change(c, 2, name_of(k), [&](player& p) { play(p, k); });
        change(c, 2, "waiting", [](player& p) { play(p, 9); });
        EXPECT_SETTLES(c);
        // This coroutine keeps two objects in memory from now on, because copies(100) never completes.
        c.spawn(0, [](node& n) -> awaitable<void> {
            dunlin::ref<player> fresh = co_await n.open<player>("fresh");
            dunlin::ref<player> hot = co_await n.open<player>("p3");
            play(*fresh, 11);
            play(*hot, 13);
            auto r = n.seal();
            co_await r.copies(100);
        });
        c.advance(1s);
    }

    void b_takes_it_and_writes_meanwhile() {
        EXPECT_SETTLES(c); // only A and C are running
        c.wire().block("n1", "n2");
        c.wire().block("n2", "n1");
        dunlin::sim::faults slow;
        slow.bandwidth_bytes_per_s = 30'000;
        c.wire().set_faults("n0", "n1", slow);
        c.restart(1);
        for (int k = 0; k < 20; ++k) {
            c.spawn(1, [k](node& n) -> awaitable<void> {
                auto deadline = std::chrono::milliseconds(0);
                dunlin::ref<player> p = co_await n.open<player>(name_of(3 * k), deadline);
                p->bag["mine"] += 1;
                p->friends.insert("of B");
                dunlin::ref<player> made = co_await n.open<player>("made by B", deadline);
                made->score += 1;
                dunlin::ref<player> gone = co_await n.open<player>("gone and written", deadline);
                gone->bag["mine"] += 1;
                n.seal();
            });
            c.advance(150ms);
            change(c, 0, name_of(k), [&](player& p) { play(p, 1000 + k); }); // A keeps writing too
        }
        c.wire().set_faults(dunlin::sim::faults());
    }

    void all_are_equal() {
        auto truth = objects(c, 2, keys);
        auto live = listed(c, 2);
        auto digest = c.digest(2);
        for (std::size_t i : {0, 1}) {
            if (!c.running(i)) continue;
            EXPECT_EQ(c.digest(i), digest) << i;
            EXPECT_EQ(listed(c, i), live) << i;
            for (auto& [key, json] : objects(c, i, keys)) EXPECT_EQ(json, truth[key]) << key << " at " << i;
        }
        for (auto key : {"gone", "cold gone"}) EXPECT_EQ(std::count(live.begin(), live.end(), key), 0) << key;
    }

    void run() {
        everything_is_known();
        c.crash(1);
        if (!file) c.advance(2s);
        it_outgrows_the_log();
        they_are_everywhere();
        b_takes_it_and_writes_meanwhile();
        for (int k = 0; k < 600 && c.vector(1) != c.vector(0); ++k) c.advance(100ms);
        ASSERT_EQ(c.vector(1), c.vector(0)) << c.describe();
        EXPECT_GT(cut_entries(c, 1), 100u) << "it came as state";
        for (int k = 0; k < 600 && c.vector(2) != c.vector(0); ++k) c.advance(100ms);
        // While A is away, B sends its latest changes to C as entries from its log.
        change(c, 1, "made by B", [](player& p) { p.score += 1; });
        c.advance(1us);
        c.crash(0);
        c.heal();
        auto by_state = cut_entries(c, 2);
        for (int k = 0; k < 600 && c.vector(1) != c.vector(2); ++k) c.advance(100ms);
        ASSERT_EQ(c.vector(1), c.vector(2)) << c.describe();
        EXPECT_EQ(cut_entries(c, 2), by_state) << "to C nothing came as state";
        all_are_equal();
        for (int k = 0; k < 20; ++k)
            EXPECT_EQ(look(c, 2, name_of(3 * k), [](player& p) -> long { return p.bag["mine"]; }), 1) << k;
        EXPECT_EQ(score(c, 2, "made by B"), 21);
        EXPECT_EQ(look(c, 1, "gone and written", [](player& p) -> long { return p.bag["mine"]; }), 20);
        EXPECT_EQ(look(c, 1, "gone and written", [](player& p) { return p.friends.size(); }), 0u);
        c.restart(0);
        ASSERT_SETTLES(c);
        all_are_equal();
        if (!file) return;
        for (std::size_t i : {0, 1}) {
            c.crash(i);
            c.restart(i);
        }
        // A and B have lost their memory, so this checks that all their data was on disk.
        ASSERT_SETTLES(c);
        all_are_equal();
    }
};
} // namespace

TEST(state, gives_every_object_wherever_it_is_to_one_with_room) { giving(111, 24 << 10, 64 << 20, true).run(); }
TEST(state, gives_every_object_wherever_it_is_to_one_without_room) { giving(112, 64 << 20, 24 << 10, true).run(); }
TEST(state, gives_every_object_wherever_it_is_without_room_on_either_side) {
    giving(113, 24 << 10, 24 << 10, true).run();
}
TEST(state, gives_every_object_without_a_file) { giving(114, 64 << 20, 64 << 20, false).run(); }

// A crash must not lose data that the vector covers. The vector says that nothing is missing, so no peer would ever
// send that data again.
TEST(state, loses_nothing_by_a_crash_when_all_is_saved) {
    for (std::uint64_t s = 120; s < 132; ++s) {
        SCOPED_TRACE(s);
        cluster c(2, seed(s), [](std::size_t i, dunlin::options& o) {
            if (i) o.memory(12 << 10).log_budget(24 << 10);
        });
        auto chance = c.time().chance("test");
        c.disk(1).timing.sync = std::chrono::milliseconds(1 + 10 * (s % 3));
        for (int round = 0; round < 5; ++round) {
            for (int k = 0; k < 120; ++k) {
                auto key = name_of(int(chance.below(120)));
                auto from = std::size_t(chance.below(2));
                c.spawn(from, [key, k](node& n) -> awaitable<void> {
                    try {
                        dunlin::ref<player> p = co_await n.open<player>(key);
                        play(*p, k);
                        p->name = std::string(200, 'x');
                    } catch (boost::system::system_error const&) {} // a write may fail with overloaded or memory_full
                });
                c.advance(std::chrono::microseconds(chance.below(4000)));
            }
            c.heal();
            for (int k = 0; k < 600 && c.vector(0) != c.vector(1); ++k) c.advance(100ms);
            ASSERT_EQ(c.vector(0), c.vector(1)) << c.describe();
            c.advance(3s);
            if (c.digest(0) != c.digest(1))
                for (int k = 0; k < 120; ++k) {
                    auto there = objects(c, 1, {name_of(k)}), here = objects(c, 0, {name_of(k)});
                    EXPECT_EQ(there, here) << name_of(k);
                }
            auto vector = c.vector(1);
            auto digest = c.digest(0);
            ASSERT_EQ(c.digest(1), digest) << "round " << round;
            c.partition({0}, {1});
            c.crash(1);
            c.restart(1);
            ASSERT_EQ(c.vector(1), vector);
            ASSERT_EQ(c.digest(1), digest) << "after a crash, round " << round;
        }
    }
}

// Before a program has used a type, the node knows the type's objects only from the schema. At the first use, it
// rebuilds them with the program's struct. Objects that were unsaved before must still be saved after that.
TEST(state, of_objects_that_were_loaded_before_their_type_was_known_is_saved_all_the_same) {
    cluster c(2, seed(139), [](std::size_t i, dunlin::options& o) {
        if (i) o.memory(12 << 10);
    });
    for (int k = 0; k < 40; ++k)
        change(
            c, 0, name_of(k),
            [&](player& p) {
                play(p, k);
                p.name = std::string(300, 'x');
            },
            true);
    ASSERT_SETTLES(c);
    c.advance(2s);
    c.kill(1);
    c.restart(1);
    EXPECT_EQ(c.digest(1), c.digest(0)); // loads the objects that are only in the log
    for (int k = 0; k < 40; ++k) EXPECT_EQ(objects(c, 1, {name_of(k)}), objects(c, 0, {name_of(k)}));
    EXPECT_EQ(c.digest(1), c.digest(0));
}

// If an object is opened while a write of its row is queued, the row is read only after that write.
TEST(state, is_whole_when_an_object_comes_back_as_its_row_is_being_written) {
    for (std::uint64_t s = 140; s < 146; ++s) {
        SCOPED_TRACE(s);
        cluster c(2, seed(s), [](std::size_t i, dunlin::options& o) {
            if (i) o.memory(6 << 10);
        });
        c.disk(1).timing.sync = 20ms; // every row stays queued for a while
        auto chance = c.time().chance("test");
        std::map<std::string, long> expected;
        std::map<std::string, std::set<std::string>> friends;
        bool wrong = false;
        for (int k = 0; k < 300; ++k) {
            auto key = name_of(int(chance.below(40)));
            auto from = std::size_t(chance.below(2));
            change(c, from, key, [&](player& p) {
                p.score += 1;
                p.friends.insert(std::to_string(k));
                p.name = std::string(300, 'x');
            });
            expected[key] += 1;
            friends[key].insert(std::to_string(k));
            c.advance(std::chrono::milliseconds(chance.below(25)));
            if (from) continue;
            c.advance(3ms);
            auto all = look(c, 1, key, [](player& p) { return p.friends.size(); });
            wrong = wrong || all > friends[key].size();
        }
        ASSERT_SETTLES(c);
        for (auto& [key, sum] : expected) {
            EXPECT_EQ(score(c, 1, key), sum) << key;
            EXPECT_EQ(look(c, 1, key, [](player& p) { return p.friends.size(); }), friends[key].size()) << key;
        }
        EXPECT_FALSE(wrong);
    }
}

// While a state is being sent, a third node delivers an insertion that the state has already removed.
TEST(state, an_entry_that_overtakes_a_state_does_not_bring_back_what_the_state_removed) {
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
TEST(state, a_counter_under_an_erased_key_is_the_same_by_entries_and_by_state) {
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
