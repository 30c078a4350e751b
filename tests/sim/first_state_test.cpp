// A node with an empty file writes its first state directly to the final rows. The tests cut the power, kill the
// process or fail the disk at every point. The node must never show a partial state, must keep its own confirmed
// changes, and must converge in the end.
#include "damage.hpp"

using namespace clusters;

namespace {
using dunlin::node;
using dunlin::sim::disk_fault;

/// Disk images. Node 0 has cut its log, so it sends the state. Node 1 has every entry. Node 2 has never run.
struct disks_of_givers {
    std::vector<dunlin::sim::image> disks;
    static constexpr std::uint64_t seed = 78;
    static void small_log(std::size_t i, dunlin::options& o) {
        if (i != 1) o.log_budget(32 << 10);
    }
    disks_of_givers() {
        cluster c(3, seed, small_log, false);
        c.restart(0);
        c.restart(1);
        for (int k = 0; k < 12; ++k)
            change(
                c, 0, key_of(k),
                [](player& p) {
                    p.score += 3;
                    p.friends.insert("old");
                    p.bag["k"] += 3;
                },
                true);
        erase(c, 1, key_of(11));
        for (int k = 0; k < 60; ++k)
            change(
                c, 0, "filler", [&](player& p) { p.name = std::string(1500, char('a' + k % 26)); }, true);
        EXPECT_SETTLES(c);
        c.advance(5s);
        EXPECT_GT(cut_entries(c, 0), 20u) << "only a state can help";
        c.stop(0);
        c.stop(1);
        for (std::size_t i = 0; i < 2; ++i) disks.push_back(c.disk(i).contents());
    }
};

/// Node 2 writes repeatedly while the state arrives, until its disk dies. `confirmed` counts the saved changes.
void write_and_confirm(cluster& c, long& confirmed) {
    c.spawn(2, [&](node& n) -> awaitable<void> {
        for (long k = 1; k < 30; ++k) {
            dunlin::ref<player> mine = co_await n.open<player>("mine", 0s);
            dunlin::ref<player> both = co_await n.open<player>(key_of(1), 0s);
            mine->score += 1;
            both->bag["of 2"] += 1;
            auto r = n.seal();
            co_await r.saved();
            confirmed = std::max(confirmed, long(mine->score));
            co_await c.time().sleep(3ms);
        }
    });
}

bool dies_after(cluster& c, std::uint64_t after, long& confirmed) {
    c.disk(2).cut_power_after(after);
    try {
        c.restart(2);
        write_and_confirm(c, confirmed);
        for (int k = 0; k < 50 && !c.disk(2).dead(); ++k) c.advance(20ms);
    } catch (boost::system::system_error const&) {} // the disk died before the node had started
    return c.disk(2).dead();
}

/// Starts node 2 without peers, and checks that it shows all of the state or none of it.
void look_alone(cluster& c, std::string const& when) {
    c.partition({0}, {1}, {2});
    c.restart(2);
    c.advance(5s);
    bool whole = exists(c, 2, key_of(5));
    for (int k = 2; k < 11; ++k) EXPECT_EQ(exists(c, 2, key_of(k)), whole) << k << ", " << when;
    auto there = listed(c, 2);
    EXPECT_EQ(std::count(there.begin(), there.end(), key_of(5)), whole) << when;
    c.crash(2);
}

/// Like c.settle(), but retries while the file is closed after a failure.
bool settles(cluster& c) {
    for (int k = 0; k < 20; ++k) {
        try {
            return c.settle(2min);
        } catch (boost::system::system_error const&) { c.advance(5s); }
    }
    return false;
}

/// Cuts the power after `after` changes of the disk, and checks the recovery. False if there were fewer changes.
bool comes_in_the_end(disks_of_givers const& from, std::uint64_t after, bool alone, std::uint64_t again = 0) {
    auto when = "cut after change " + std::to_string(after) + " and " + std::to_string(again);
    cluster c(3, disks_of_givers::seed, disks_of_givers::small_log, false);
    for (std::size_t i = 0; i < 2; ++i) c.disk(i).load(from.disks[i]);
    c.partition({0, 2}, {1});
    c.restart(0);
    c.restart(1);
    long confirmed = 0;
    if (!dies_after(c, after, confirmed)) {
        EXPECT_GT(cut_entries(c, 2), 20u) << "by then it had the state";
        return false;
    }
    if (c.running(2))
        c.crash(2);
    else
        c.disk(2).lose_power();
    if (alone) {
        look_alone(c, when);
        c.heal();
        c.partition({0, 2}, {1});
    }
    change(c, 0, key_of(2), [](player& p) {
        p.score += 100;
        p.friends.insert("new");
    });
    erase(c, 0, key_of(4));
    if (again && dies_after(c, again, confirmed) && !c.running(2)) c.disk(2).lose_power();
    if (again && c.running(2)) c.crash(2);
    c.restart(2);
    c.advance(3s);
    c.heal();
    EXPECT_TRUE(c.settle(2min)) << when << "\n" << c.describe();
    EXPECT_GE(score(c, 2, "mine"), confirmed) << when;
    for (auto key : {"mine", "filler", "p0", "p1", "p2", "p4", "p5", "p11"})
        EXPECT_EQ(clusters::json(c, 1, key), clusters::json(c, 2, key)) << key << ", " << when;
    EXPECT_TRUE(c.node(2).space("main").body()->intake().is_idle()) << when;
    c.crash(2);
    c.restart(2);
    EXPECT_TRUE(c.settle(2min)) << when << ", started again\n" << c.describe();
    return true;
}
} // namespace

TEST(first_state, is_there_whole_or_not_at_all_wherever_the_power_is_cut) {
    disks_of_givers from;
    std::uint64_t n = 1;
    while (!HasFailure() && comes_in_the_end(from, n, true)) ++n;
    EXPECT_GT(n, 20u);
    std::cout << n - 1 << " changes of the disk, the power cut after each\n";
}

TEST(heavy_first_state, comes_though_the_power_is_cut_twice) {
    disks_of_givers from;
    std::size_t pairs = 0;
    for (std::uint64_t n = 10; n < 60 && !HasFailure(); n += 3)
        for (std::uint64_t again = 1; again < 40 && comes_in_the_end(from, n, false, again); again += 3) ++pairs;
    EXPECT_GT(pairs, 40u);
}

// One write or one sync fails during the transfer. After a failed write, the commit has not happened; after a failed
// sync, it may have. In both cases the node must reopen the file and write the missing data.
TEST(first_state, comes_though_the_disk_fails_meanwhile) {
    disks_of_givers from;
    int failed = 0;
    for (std::uint64_t n = 1; n < 80 && !HasFailure(); ++n) {
        auto when = "fault " + std::to_string(n);
        cluster c(3, disks_of_givers::seed, disks_of_givers::small_log, false);
        for (std::size_t i = 0; i < 2; ++i) c.disk(i).load(from.disks[i]);
        c.partition({0, 2}, {1});
        c.restart(0);
        c.restart(1);
        c.restart(2);
        c.disk(2).add(disk_fault(n % 2 ? dunlin::sim::on_write : dunlin::sim::on_sync, n / 2 + 1));
        bool saved = false;
        c.spawn(2, [&](node& m) -> awaitable<void> {
            std::optional<dunlin::receipt> made;
            while (!saved) {
                try {
                    if (!made) {
                        dunlin::ref<player> mine = co_await m.open<player>("mine", 0s);
                        dunlin::ref<player> both = co_await m.open<player>(key_of(1), 0s);
                        mine->score += 1;
                        both->bag["of 2"] += 1;
                        made = m.seal();
                    }
                    co_await made->saved();
                    saved = true;
                } catch (boost::system::system_error const&) {} // the file is closed after the fault; try again
                co_await c.time().sleep(1s);
            }
        });
        for (int t = 0; t < 3000 && !(saved && c.vector(2) == c.vector(0)); ++t) c.advance(100ms);
        EXPECT_TRUE(saved) << when;
        c.disk(2).clear_faults();
        c.heal();
        EXPECT_TRUE(settles(c)) << when;
        auto is_open = [](std::string const& a) { return a.find("open again: the missing") != a.npos; };
        failed += std::any_of(c.alarms(2).begin(), c.alarms(2).end(), is_open);
        c.partition({0}, {1}, {2});
        c.crash(2);
        c.restart(2);
        c.advance(5s);
        EXPECT_EQ(score(c, 2, "mine"), 1) << when;
        EXPECT_EQ(look(c, 2, key_of(1), [](player& p) -> long { return p.bag["of 2"]; }), 1) << when;
        c.heal();
        EXPECT_TRUE(settles(c)) << when;
    }
    EXPECT_GT(failed, 5);
}

// The sender crashes during the transfer, and no other node has the state. The receiver keeps working with its own
// data, and deletes the rows of the partial state.
TEST(first_state, that_breaks_off_leaves_a_node_that_works) {
    disks_of_givers from;
    int broke_off = 0;
    for (auto after = 30ms; after < 90ms && !HasFailure(); after += 1ms) {
        cluster c(
            3, disks_of_givers::seed,
            [](std::size_t i, dunlin::options& o) {
                disks_of_givers::small_log(i, o);
                o.memory(i == 2 ? 16 << 10 : 64 << 20);
            },
            false);
        c.disk(0).load(from.disks[0]);
        c.restart(0);
        c.disk(2).timing.sync = 10ms;
        c.restart(2);
        c.advance(after);
        bool begun = !c.node(2).space("main").body()->intake().is_idle();
        c.crash(0);
        auto const as_it_is = [&](std::string const& key) {
            return c.run(2, [&](node& n) { return n.open<player>(key, 0s, boost::asio::use_awaitable); });
        };
        for (int k = 0; k < 200; ++k) {
            auto const p = as_it_is("own" + std::to_string(k));
            p->score += k;
            p->name = std::string(300, 'x');
            c.run(2, [](node& n) { return n.seal().saved(boost::asio::use_awaitable); });
        }
        c.advance(20s);
        EXPECT_EQ(as_it_is("own150")->score, 150);
        EXPECT_LT(c.node(2).space("main").body()->objects().cache().size(), 150u) << "objects leave memory again";
        bool whole = as_it_is(key_of(5)).exists();
        EXPECT_EQ(as_it_is(key_of(6)).exists(), whole);
        if (begun && !whole) { EXPECT_THROW(exists(c, 2, key_of(5)), boost::system::system_error); }
        broke_off += begun && !whole;
        c.crash(2);
        c.restart(0);
        c.restart(2);
        ASSERT_SETTLES(c);
        EXPECT_EQ(score(c, 0, "own150"), 150);
        EXPECT_EQ(score(c, 2, key_of(5)), 3);
    }
    EXPECT_GT(broke_off, 2);
}

// A clean stop during the transfer. The file keeps the node's own changes, and no part of the incomplete state.
TEST(first_state, that_is_on_its_way_when_the_node_stops_begins_anew) {
    disks_of_givers from;
    int on_its_way = 0;
    for (auto after = 30ms; after < 90ms && !HasFailure(); after += 1ms) {
        cluster c(3, disks_of_givers::seed, disks_of_givers::small_log, false);
        c.disk(0).load(from.disks[0]);
        c.restart(0);
        c.disk(2).timing.sync = 10ms;
        c.restart(2);
        long accepted = 0;
        c.spawn(2, [&accepted](node& n) -> awaitable<void> {
            try {
                dunlin::ref<player> mine = co_await n.open<player>("mine", 0s);
                mine->score += 5;
                accepted = 5;
            } catch (boost::system::system_error const& e) { EXPECT_EQ(e.code(), dunlin::node_errc::stopped); }
        });
        c.advance(after);
        on_its_way += !c.node(2).space("main").body()->intake().is_idle();
        c.stop(2);
        c.partition({0}, {2});
        c.restart(2);
        c.advance(5s);
        EXPECT_EQ(score(c, 2, "mine"), accepted);
        EXPECT_EQ(exists(c, 2, key_of(5)), exists(c, 2, key_of(6)));
        c.heal();
        ASSERT_SETTLES(c);
        EXPECT_EQ(score(c, 0, "mine"), accepted);
        EXPECT_EQ(score(c, 2, key_of(5)), 3);
    }
    EXPECT_GT(on_its_way, 2);
}
