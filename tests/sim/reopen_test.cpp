// The disk fails in the middle of a commit. The node continues in memory, reopens its file, and writes the missing
// entries. They keep their dots, so no change is made twice and no saved change is lost.
#include "closing_fixture.hpp"

using namespace clusters;
using dunlin::sim::disk_fault;

namespace {

/// Makes one change at node 0 and waits for the save. Returns whether the change was saved.
bool save_one(cluster& c, std::string key) {
    return c.run(0, [key = std::move(key)](dunlin::node& n) -> awaitable<bool> {
        dunlin::ref<player> p;
        try {
            p = co_await n.open<player>(key);
        } catch (boost::system::system_error const& e) { // the object is cold, and the file has failed
            EXPECT_EQ(e.code().category().name(), std::string("dunlin.store"));
            co_return false;
        }
        p->score += 1;
        p->friends.insert("f" + std::to_string(long(p->score)));
        p->bag["b"] += 1;
        if (long(p->score) % 3 == 0) {
            p->friends.erase("f1");
            p->bag.erase("b");
        }
        auto r = n.seal();
        bool ok = true;
        try {
            co_await r.saved();
        } catch (boost::system::system_error const& e) {
            EXPECT_EQ(e.code(), dunlin::make_error_code(dunlin::node_errc::unsaved));
            ok = false;
        }
        co_return ok;
    });
}

std::string all(cluster& c, std::size_t i, std::string key) {
    return look(c, i, std::move(key), [](player& p) {
        std::string said = std::to_string(long(p.score)) + " " + std::to_string(long(p.bag["b"])) + " ";
        std::set<std::string> friends;
        for (auto f : p.friends) friends.insert(std::string(f));
        for (auto& f : friends) said += f + ",";
        return said;
    });
}

bool reopened(cluster& c) {
    for (auto& a : c.alarms(0))
        if (a.find("open again: the missing") != a.npos) return true;
    return false;
}

} // namespace

TEST(reopen, loses_nothing_wherever_the_disk_fails_once) {
    std::size_t failed = 0;
    for (std::uint64_t n = 1; n < 60; n += 2)
        for (auto fault : {disk_fault(dunlin::sim::on_sync, n), disk_fault(dunlin::sim::on_sync, n).dropping(),
                           disk_fault(dunlin::sim::on_write, 2 * n)}) {
            cluster c(2, seed(n), [](std::size_t, dunlin::options& o) { o.memory(24 << 10).log_budget(64 << 10); });
            c.advance(1s); // the roster is written
            c.disk(0).add(fault);
            int saved = 0;
            for (int k = 0; k < 60; ++k) {
                saved += save_one(c, "p" + std::to_string(k % 20));
                // Node 1 changes objects that are cold at node 0, also while the file of node 0 is closed.
                change(c, 1, "q" + std::to_string(k % 10), [&](player& p) {
                    p.score += 1;
                    p.friends.insert("f" + std::to_string(k));
                });
                c.advance(20ms);
            }
            c.advance(5s);
            // The file is not reopened if the fault hit nothing, or only a checkpoint that can be repeated.
            if (!reopened(c)) continue;
            ++failed;
            EXPECT_LT(saved, 60);
            EXPECT_TRUE(save_one(c, "p0")) << "saving works again";
            ASSERT_SETTLES(c);
            std::string before;
            for (int k = 0; k < 20; ++k) before += all(c, 0, "p" + std::to_string(k)) + ";";
            for (int k = 0; k < 10; ++k) {
                auto key = "q" + std::to_string(k);
                EXPECT_EQ(all(c, 0, key), all(c, 1, key)) << "fault " << n;
                before += all(c, 0, key) + ";";
            }
            c.partition({0}, {1});
            c.crash(0);
            c.restart(0);
            std::string after;
            for (int k = 0; k < 20; ++k) after += all(c, 0, "p" + std::to_string(k)) + ";";
            for (int k = 0; k < 10; ++k) after += all(c, 0, "q" + std::to_string(k)) + ";";
            EXPECT_EQ(after, before) << "fault " << n;
            c.heal();
            ASSERT_SETTLES(c);
        }
    EXPECT_GT(failed, 30u);
}

TEST(reopen, opens_again_later_if_the_disk_stays_away) {
    cluster c(2, seed(41));
    c.advance(1s); // the nodes know each other
    EXPECT_TRUE(save_one(c, "a"));
    c.disk(0).add(disk_fault(dunlin::sim::on_sync | dunlin::sim::on_write, 1).for_good());
    EXPECT_FALSE(save_one(c, "a"));
    EXPECT_FALSE(save_one(c, "a")) << "and says so at once";
    c.advance(20s);
    EXPECT_FALSE(reopened(c));
    EXPECT_EQ(score(c, 0, "a"), 3) << "memory goes on";
    EXPECT_EQ(score(c, 1, "a"), 3) << "and gossip does";
    c.disk(0).clear_faults();
    c.advance(70s);
    EXPECT_TRUE(reopened(c));
    EXPECT_TRUE(save_one(c, "a"));
    c.partition({0}, {1});
    c.crash(0);
    c.restart(0);
    EXPECT_EQ(score(c, 0, "a"), 4);
}

TEST(reopen, refuses_changes_above_the_bound_of_what_is_not_saved) {
    cluster c(2, seed(42), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); });
    ASSERT_SETTLES(c);
    ASSERT_EQ(score(c, 0, "a") + score(c, 1, "b"), 0); // both have had their first data
    c.disk(0).add(disk_fault(dunlin::sim::on_sync, 1).for_good());
    bool refused = false;
    int done = 0;
    for (int k = 0; k < 200 && !refused; ++k) try {
            change(c, 0, "a", [](player& p) {
                p.name = std::string(1000, 'x');
                p.score += 1;
            });
            ++done;
        } catch (boost::system::system_error const& e) {
            EXPECT_EQ(e.code(), dunlin::make_error_code(dunlin::node_errc::overloaded));
            refused = true;
        }
    EXPECT_TRUE(refused);
    for (int k = 0; k < 200; ++k)
        change(
            c, 1, "b",
            [](player& p) {
                p.name = std::string(1000, 'y');
                p.score += 1;
            },
            true);
    c.advance(10s);
    EXPECT_NE(c.vector(0), c.vector(1)) << "what comes from others has the same bound";
    c.disk(0).clear_faults();
    c.advance(70s);
    EXPECT_TRUE(save_one(c, "a"));
    EXPECT_EQ(score(c, 0, "a"), done + 1);
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 0, "b"), 200);
}

TEST(reopen, is_waited_for_by_a_stop_so_that_its_tail_is_written) {
    std::vector<std::chrono::milliseconds> moments; // times after the failure; the file is reopened at 1 s
    for (auto m : {0, 200, 500, 999}) moments.push_back(std::chrono::milliseconds(m));
    for (int m = 1000; m < 1200; m += 10) moments.push_back(std::chrono::milliseconds(m));
    for (auto moment : moments) {
        cluster c(2, seed(43));
        ASSERT_SETTLES(c);
        for (int k = 0; k < 20; ++k) EXPECT_TRUE(save_one(c, "p" + std::to_string(k)));
        c.partition({0}, {1});
        c.disk(0).add(disk_fault(dunlin::sim::on_sync, 1));
        for (int k = 0; k < 10; ++k) save_one(c, "p" + std::to_string(k % 3));
        c.disk(0).timing.read = 1ms;
        c.advance(moment);
        std::string before;
        for (int k = 0; k < 3; ++k) before += all(c, 0, "p" + std::to_string(k)) + ";";
        c.stop(0);
        c.restart(0);
        std::string after;
        for (int k = 0; k < 3; ++k) after += all(c, 0, "p" + std::to_string(k)) + ";";
        EXPECT_EQ(after, before) << moment.count() << " ms";
        EXPECT_EQ(score(c, 0, "p7"), 1);
    }
}

TEST(reopen, is_not_waited_for_by_a_stop_if_the_disk_stays_away) {
    cluster c(2, seed(44));
    EXPECT_TRUE(save_one(c, "a"));
    c.disk(0).add(disk_fault(dunlin::sim::on_sync | dunlin::sim::on_write, 1).for_good());
    EXPECT_FALSE(save_one(c, "a"));
    auto begun = c.time().now();
    c.stop(0);
    EXPECT_LT(c.time().now() - begun, 1s);
}

// A stop opens the failed file again, and the space reads its log. If that fails, nobody opens the file once more.
TEST(reopen, lets_a_stop_end_if_the_log_cannot_be_read) {
    cluster c(1, seed(3342), [](std::size_t, dunlin::options& o) { o.memory(64 << 10); }); // so little is cached
    fill_log(c, 0, 40);
    c.disk(0).add(disk_fault(dunlin::sim::on_sync, 1));
    EXPECT_FALSE(save_one(c, "a"));
    auto& state = c.node(0).space("main").body()->context().state;
    c.spawn(0, [](dunlin::node& n) -> awaitable<void> { co_await n.stop(); });
    ASSERT_TRUE(c.time().run_until([&] { return state.is(dunlin::file_stage::rereading); }, 500ms));
    c.disk(0).add(disk_fault(dunlin::sim::on_read, 1).for_good());
    EXPECT_NO_THROW(c.stop(0));
}

// When a stop has opened the file again, the join that the failure has interrupted goes on. It may fail once more.
TEST(reopen, lets_a_stop_end_if_the_file_fails_twice_during_a_join) {
    for (std::uint64_t sync = 1; sync < 8; ++sync) {
        cluster c(2, seed(3343), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); });
        change(
            c, 1, "a", [](player& p) { p.score += 1; }, true);
        ASSERT_SETTLES(c);
        c.stop(1); // now it has rows, so a state is not written in place
        c.restart(1);
        c.partition({0}, {1});
        c.advance(2min);
        cut_log(c, 0);
        change(
            c, 1, "a", [](player& p) { p.score += 1; }, true); // so there is a log to read
        c.heal();
        auto& state = c.node(1).space("main").body()->context().state;
        ASSERT_TRUE(c.time().run_until([&] { return state.is_rebuilding(); }, 2min));
        c.disk(1).add(disk_fault(dunlin::sim::on_sync, 1));
        c.advance(100ms);
        c.disk(1).add(disk_fault(dunlin::sim::on_sync, sync).for_good());
        ASSERT_NO_THROW(c.stop(1)) << "sync " << sync;
        c.disk(1).clear_faults();
        c.restart(1);
        EXPECT_SETTLES(c);
        EXPECT_EQ(score(c, 1, "a"), 2);
    }
}

// The kernel still returns the pages that a failed sync dropped, although they are not on disk. So after reopening, the
// node writes them again before any later change counts as saved.
TEST(reopen, loses_no_dropped_pages_if_the_power_goes_soon) {
    cluster c(1, seed(49));
    for (int k = 0; k < 3; ++k)
        change(
            c, 0, "a", [](player& p) { p.score += 1; }, true);
    c.disk(0).add(dunlin::sim::disk_fault(dunlin::sim::on_sync, 1).dropping());
    change(c, 0, "b", [](player& p) { p.score += 1; });
    auto again = [&] {
        return std::any_of(c.alarms(0).begin(), c.alarms(0).end(),
                           [](auto& a) { return a.find("open again") != a.npos; });
    };
    for (int k = 0; k < 1000 && !again(); ++k) c.advance(10ms);
    ASSERT_TRUE(again());
    change(
        c, 0, "c", [](player& p) { p.score += 1; }, true);
    c.crash(0);
    c.restart(0);
    EXPECT_EQ(score(c, 0, "a"), 3);
    EXPECT_EQ(score(c, 0, "b"), 1) << "it came before what was confirmed";
    EXPECT_EQ(score(c, 0, "c"), 1);
}

// If the disk fails before the node has read its file, the start must fail. A node that continued without the schema
// would give answers about fields that it does not know.
TEST(reopen, is_no_start_if_the_disk_fails_before_all_was_read) {
    int failed = 0, started = 0;
    for (auto calls : {std::uint8_t(dunlin::sim::on_read), std::uint8_t(dunlin::sim::on_write | dunlin::sim::on_sync)})
        for (std::uint64_t n = 1; n < 80; n += 3) {
            cluster c(2, seed(n));
            for (int k = 0; k < 5; ++k) save_one(c, "p" + std::to_string(k));
            ASSERT_SETTLES(c);
            c.kill(0);
            c.disk(0).add(disk_fault(calls, n));
            try {
                c.restart(0);
                ++started;
            } catch (boost::system::system_error const& e) {
                EXPECT_EQ(e.code().category().name(), std::string("dunlin.store"));
                ++failed;
                c.kill(0);
                c.disk(0).clear_faults();
                c.restart(0);
            }
            c.disk(0).clear_faults();
            c.advance(3s); // lets the node reopen its file, if the disk failed just after the start
            ASSERT_SETTLES(c);
            for (int k = 0; k < 5; ++k) EXPECT_EQ(all(c, 0, "p" + std::to_string(k)), "1 1 f1,") << "call " << n;
            EXPECT_EQ(c.digest(0), c.digest(1)) << "call " << n;
        }
    EXPECT_GT(failed, 5);
    EXPECT_GT(started, 5);
}

// Any page may be damaged, and the node may find that at any time. After a few starts, it must have all data again.
TEST(reopen, begins_empty_in_the_end_if_a_page_is_damaged) {
    int again = 0;
    for (std::uint64_t page = 1; page < 12; ++page) {
        cluster c(3, seed(page));
        for (int k = 0; k < 5; ++k) save_one(c, "p" + std::to_string(k));
        ASSERT_SETTLES(c);
        c.stop(1);
        c.disk(1).flip_at_rest("node.db", page * 4096 * 8);
        bool started = false;
        std::string said;
        for (int tries = 0; !started && tries < 4; ++tries) {
            try {
                c.restart(1);
                started = true;
            } catch (boost::system::system_error const& e) {
                said = e.what();
                c.kill(1);
                ++again;
            }
        }
        ASSERT_TRUE(started) << "page " << page << ": " << said;
        c.advance(5s);
        for (auto& a : c.alarms(1))
            if (a.find("restart this node") != a.npos) {
                c.kill(1);
                c.restart(1);
                ++again;
                break;
            }
        ASSERT_SETTLES(c);
        for (int k = 0; k < 5; ++k) EXPECT_EQ(all(c, 1, "p" + std::to_string(k)), "1 1 f1,") << "page " << page;
    }
    EXPECT_GT(again, 0);
}

// Heads in the file would claim the entries that the file has lost, so no peer would send them again.
TEST(reopen, writes_no_heads_to_a_file_that_has_lost_saved_entries) {
    early_closings::closing_cluster c(2, seed(1));
    c.end_runs(0, 5);
    ASSERT_TRUE(c.time().run_until([&] { return c.closings(0) + c.closings(1) == 1; }, 5min));
    std::size_t const late = c.closings(0) ? 1 : 0;
    c.partition({0}, {1});
    c.add(late);
    c.advance(5s); // SQLite checkpoints the WAL
    for (int k = 0; k < 11; ++k) c.add(late);
    c.disk(late).flip_at_rest("node.db-wal", (32 + 24 + 2000) * 8);
    c.disk(late).add({dunlin::sim::on_sync, 1});
    change(c, late, "alice", [](player& p) { p.friends.insert("last"); });
    ASSERT_TRUE(c.until([&] { return c.says(late, "nothing more is saved"); }, 10s));
    auto changes = c.disk(late).counts.changes;
    c.heal();
    ASSERT_TRUE(c.until([&] { return c.closings(late) == 1; }));
    c.advance(5s);
    EXPECT_EQ(c.disk(late).counts.changes, changes);
    c.kill(late);
    c.restart(late);
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, late, "alice"), 6 + 12);
}
