// How a node recovers from its file at a restart: after it got a state from a peer, and after damage.
#include "damage.hpp"

using namespace clusters;

// A damaged row has lost its key, so the node cannot tell which object it held. So listings fail until a peer has sent
// its state.
TEST(recovery, lists_objects_again_after_a_row_without_a_name) {
    cluster c(2, seed(834), little_memory);
    stop_with_alice(c);
    auto const nameless =
        "INSERT INTO quarantine SELECT 1, h + 4096, 0, type, X'', X'' FROM object WHERE key = X'616C696365'";
    ASSERT_EQ(change_file(c, 1, nameless), 1);
    c.restart(1);
    EXPECT_ANY_THROW(listed(c, 1));
    c.advance(5s);
    EXPECT_EQ(listed(c, 1), listed(c, 0));
}

// A peer's state removes an element, so the object's row is newer than the log row that inserted the element. The start
// replays that log row. It must not insert the element again, because the object's row records that it includes it.
TEST(recovery, does_not_bring_back_what_a_state_took) {
    cluster c(2, seed(31), [](std::size_t i, dunlin::options& o) {
        if (i == 0) o.log_budget(64 << 10);
    });
    change(c, 0, "alice", [](player& p) {
        p.score += 1;
        p.friends.insert("gone");
        p.bag["gone"] += 1;
    });
    ASSERT_SETTLES(c);
    c.advance(2s);
    c.crash(1);
    fill_log(c, 0);
    change(c, 0, "alice", [](player& p) {
        p.friends.erase("gone");
        p.bag.erase("gone");
    });
    c.advance(10s);
    c.restart(1);
    ASSERT_SETTLES(c);
    c.advance(2s);
    for (int k = 0; k < 3; ++k) {
        c.crash(1);
        c.restart(1);
        EXPECT_FALSE(look(c, 1, "alice", [](player& p) { return p.friends.contains("gone"); }));
        EXPECT_FALSE(look(c, 1, "alice", [](player& p) { return p.bag.contains("gone"); }));
        ASSERT_SETTLES(c);
    }
    EXPECT_EQ(score(c, 1, "alice"), 1);
}

// The node is alone, and the log row that removed an element is damaged. The start replays the log row that inserted
// the element. The element must not come back, because the object's row already includes both changes.
TEST(recovery, does_not_add_again_what_a_row_holds) {
    cluster c(1, seed(37), [](std::size_t, dunlin::options& o) { o.memory(8 << 10).log_budget(4 << 20); });
    for (int k = 0; k < 40; ++k) change(c, 0, "m" + std::to_string(k), fill_player, true);
    c.advance(1s);
    change(
        c, 0, "alice",
        [](player& p) {
            p.score += 1;
            p.friends.insert("gone");
        },
        true);
    change(
        c, 0, "alice", [](player& p) { p.friends.erase("gone"); }, true);
    for (int k = 0; k < 40; ++k) score(c, 0, "m" + std::to_string(k)); // alice is evicted, and her row is written
    c.advance(100ms);
    c.kill(0);
    auto damage = "UPDATE log SET bytes = zeroblob(length(bytes)) WHERE id = "
                  "(SELECT max(id) FROM log WHERE instr(bytes, CAST('alice' AS BLOB)))";
    ASSERT_EQ(change_file(c, 0, damage), 1);
    c.restart(0);
    c.advance(5s);
    EXPECT_EQ(score(c, 0, "alice"), 1);
    EXPECT_FALSE(look(c, 0, "alice", [](player& p) { return p.friends.contains("gone"); }));
}

// An object with an unsaved change may leave memory only after the change is on disk. Otherwise a load could read the
// old row, because the store serves a load before a write if both arrive during a commit. To provoke that, this test
// keeps the disk busy, and loads alice as soon as she is evicted.
TEST(recovery, shows_what_leaves_memory_before_it_is_on_the_disk) {
    int left = 0;
    for (std::uint64_t n = 0; n < 20; ++n) {
        cluster c(1, seed(38) + n, [](std::size_t, dunlin::options& o) { o.memory(64 << 10); });
        auto large = [](player& p) { p.name = std::string(4000, 'm'); };
        change(c, 0, "alice", fill_player, true);
        for (int k = 0; k < 40; ++k) change(c, 0, "m" + std::to_string(k), large, true);
        c.advance(1s);
        auto& body = *c.node(0).space("main").body();
        auto in_memory = [&] { return body.find(*body.find_type("player"), "alice") != nullptr; };
        c.disk(0).timing.sync = 2ms;
        bool over = false;
        c.spawn(0, [&](dunlin::node& m) -> awaitable<void> {
            std::vector<dunlin::ref<player>> kept; // fills most of the memory limit
            for (int k = 0; k < 12; ++k) {
                dunlin::ref<player> one = co_await m.open<player>("m" + std::to_string(k));
                kept.push_back(std::move(one));
            }
            dunlin::ref<player> busy = co_await m.open<player>("busy");
            while (!over) {
                busy->score += 1;
                m.seal();
                co_await c.time().sleep(500us);
            }
        });
        c.advance(1s);
        for (int k = 1; k <= 5; ++k) {
            change(c, 0, "alice", [](player& p) { p.score += 1; });
            // The large name exceeds the memory limit. So alice is evicted after a commit, and not by a load.
            change(c, 0, "big", [](player& p) { p.name = std::string(12'000, 'b'); });
            for (int t = 0; t < 100'000 && in_memory(); ++t) c.advance(10us);
            left += !in_memory();
            ASSERT_EQ(score(c, 0, "alice"), 7 + k) << "seed + " << n;
            change(c, 0, "big", [](player& p) { p.name = ""; });
        }
        over = true;
        c.advance(1s);
    }
    EXPECT_EQ(left, 100);
}

// An object with a damaged row is unknown, not absent. It is not shown as empty, no node deletes it, and a peer sends
// it again.
TEST(recovery, takes_a_damaged_row_for_unknown_and_fetches_it) {
    cluster c(2, seed(32), little_memory);
    change(c, 1, "bob", fill_player);
    stop_with_alice(c);
    auto damage = "UPDATE object SET state = zeroblob(length(state)) WHERE key = CAST('alice' AS BLOB)";
    ASSERT_EQ(change_file(c, 1, damage), 1);
    c.partition({0}, {1});
    c.restart(1);
    EXPECT_EQ(opening(c, 1, "alice"), dunlin::node_errc::object_unknown);
    EXPECT_EQ(score(c, 1, "bob"), 7);
    change(c, 1, "bob", [](player& p) { p.score += 1; });
    c.heal();
    c.advance(30s);
    EXPECT_EQ(score(c, 0, "alice"), 7) << "the damage of one node is nobody's deletion";
    EXPECT_EQ(score(c, 1, "alice"), 7);
    EXPECT_TRUE(look(c, 1, "alice", [](player& p) { return p.friends.contains("x"); }));
    EXPECT_EQ(score(c, 0, "bob"), 8);
    ASSERT_SETTLES(c);
}

TEST(recovery, says_saved_only_when_the_disk_has_it) {
    cluster c(1, seed(33));
    change(
        c, 0, "alice", [](player& p) { p.score += 1; }, true);
    c.advance(2s);
    c.disk(0).set_room(c.disk(0).used_bytes());
    bool saved = false;
    c.spawn(0, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<player> p = co_await n.open<player>("alice");
        p->name = std::string(100'000, 'x');
        auto r = n.seal();
        EXPECT_FALSE(r.is_saved());
        co_await r.saved();
        saved = true;
    });
    c.advance(10s);
    EXPECT_FALSE(saved) << "there is no room for it";
    EXPECT_EQ(score(c, 0, "alice"), 1) << "memory goes on";
    c.disk(0).set_room(std::uint64_t(-1));
    c.advance(10s);
    EXPECT_TRUE(saved);
    c.crash(0);
    c.restart(0);
    EXPECT_EQ(look(c, 0, "alice", [](player& p) { return p.name.value().size(); }), 100'000u);
}
// The checkpoint row belongs to the file, but a checkpoint covers one space. Changes that another space has only in the
// log must survive.
TEST(recovery, keeps_every_space_when_one_is_checkpointed) {
    cluster c(1, seed(34), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); });
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        auto another = n.space("another");
        dunlin::ref<player> p = co_await another.open<player>("alice");
        p->score += 7;
        auto r = another.seal();
        co_await r.saved();
    });
    fill_log(c, 0, 200);
    c.advance(5s);
    c.crash(0);
    c.restart(0);
    long there = c.run(0, [](dunlin::node& n) -> awaitable<long> {
        auto another = n.space("another");
        dunlin::ref<player> p = co_await another.open<player>("alice");
        co_return long(p->score);
    });
    EXPECT_EQ(there, 7);
}

// A checkpoint of many objects waits for the disk. An object that is changed meanwhile is not part of it, so the next
// start must still read that change from the log.
TEST(recovery, keeps_a_change_that_was_saved_during_a_checkpoint) {
    cluster c(1, seed(37), [](std::size_t, dunlin::options& o) { o.save_delay(0s); });
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        for (int k = 0; k < 12'000; ++k) {
            auto const key = key_of(k);
            dunlin::ref<player> p = co_await n.open<player>(key);
            p->score += 1;
        }
        auto r = n.seal();
        co_await r.saved();
    });
    auto& space = *c.node(0).space("main").body();
    auto const before = space.log().checkpoint_row();
    auto const has_ended = [&] { return space.log().checkpoint_row() > before; };
    space.checkpoints().begin();
    change(
        c, 0, "alice", [](player& p) { p.score += 1; }, true);
    ASSERT_FALSE(has_ended());
    ASSERT_TRUE(c.time().run_until(has_ended, 1min));
    c.crash(0);
    c.restart(0);
    EXPECT_EQ(score(c, 0, "alice"), 1);
}

// A node that only receives changes also checkpoints and cuts its log, although none of the objects is in its memory.
TEST(recovery, cuts_the_log_of_a_node_that_only_listens) {
    cluster c(2, seed(35), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); });
    fill_log(c, 0);
    ASSERT_SETTLES(c);
    c.advance(5s);
    EXPECT_GT(cut_entries(c, 1), 200u);
    auto before = c.digest(1);
    c.partition({0}, {1});
    c.crash(1);
    c.restart(1);
    EXPECT_EQ(c.digest(1), before);
}

// A commit fails that contains the state of alice, with one entry that no log row above the checkpoint row has. The
// node must then count alice as unsaved again. Otherwise it could evict her while her row lacks that entry. To get
// there, the test changes alice right after the commit that makes the log long enough for a checkpoint. So the change
// and her state are both in the next commit, which fails.
TEST(recovery, writes_again_the_states_that_a_failed_commit_held) {
    std::size_t failed = 0;
    for (int when = 28; when < 34; ++when)
        for (int n = 0; n < 20; ++n) {
            cluster c(1, seed(36), [](std::size_t, dunlin::options& o) { o.memory(24 << 10).log_budget(64 << 10); });
            long made = 0;
            c.spawn(0, [&](dunlin::node& node) -> awaitable<void> {
                dunlin::ref<player> alice = co_await node.open<player>("alice");
                try {
                    for (int k = 0; k < 60; ++k) {
                        dunlin::ref<player> other = co_await node.open<player>("p" + std::to_string(k % 20));
                        other->name = std::string(1000, char('a' + k % 26));
                        auto r = node.seal();
                        if (k == when)
                            c.disk(0).add(dunlin::sim::disk_fault(dunlin::sim::on_write, std::uint64_t(2 * n + 1)));
                        co_await r.saved();
                        if (k != when) continue;
                        other->name = "one commit is under way,";
                        node.seal();
                        alice->score += 1;
                        ++made; // this change is sealed just before the checkpoint begins
                    }
                } catch (boost::system::system_error const&) {} // the file is closed
                co_await c.time().sleep(5s);                    // holds alice in memory while the file is reopened
            });
            c.advance(20s);
            auto& said = c.alarms(0);
            failed += std::any_of(said.begin(), said.end(), [](auto& a) { return a.find("open again") != a.npos; });
            for (int round = 0; round < 2; ++round) {
                for (int k = 0; k < 20; ++k) score(c, 0, "p" + std::to_string(k)); // evicts alice
                EXPECT_EQ(score(c, 0, "alice"), made) << "change " << when << ", fault " << n << ", round " << round;
                if (round == 0) {
                    c.crash(0);
                    c.restart(0);
                }
            }
        }
    EXPECT_GT(failed, 80u);
}

// A node with a restored backup starts a new run. So no dot gets a second content, and the lost changes
// come back from peers.
TEST(recovery, a_restored_backup_takes_back_from_others_what_it_had_written) {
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
    change(
        c, 0, "alice", [](player& p) { p.friends.erase("early"); }, true);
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
