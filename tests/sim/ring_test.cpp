// A change that was sealed outlasts the process of its node. A ring never brings back what is gone, and never keeps a
// file closed.
#include "decision_fixture.hpp"
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/node/spaces/sibling_rings.hpp>

namespace rings {
namespace {

using namespace decided;
using dunlin::node;
using dunlin::sim::cut_style;
using dunlin::sim::disk_fault;

constexpr char const* ring_file = "node.db.ring";

void count_up(cluster& c, std::size_t i, std::string const& key, int times = 1) {
    for (int k = 0; k < times; ++k) change(c, i, key, [](player& p) { p.score += 1; });
}

void count_in(cluster& c, std::size_t i, std::string const& space) {
    c.run(i, [&](node& n) -> awaitable<void> {
        auto const in = n.space(space);
        dunlin::ref<player> const p = co_await in.open<player>("ada");
        p->score += 1;
        in.seal();
    });
}

long score_in(cluster& c, std::size_t i, std::string const& space) {
    return c.run(i, [&](node& n) -> awaitable<long> {
        auto const in = n.space(space);
        dunlin::ref<player> const p = co_await in.open<player>("ada");
        co_return long(p->score);
    });
}

void kill_and_start(cluster& c, std::size_t i = 0) {
    c.kill(i);
    c.disk(i).clear_faults();
    c.disk(i).hangs = false;
    c.restart(i);
}

/// A lone node that has saved one point of `ada`, and commits nothing more by itself for a second.
struct lone_player {
    cluster c;

    explicit lone_player(std::uint64_t number, std::size_t ring_bytes = dunlin::usual_thresholds.ring_bytes)
        : c(
              1, seed(number), [](std::size_t i, dunlin::options& o) { make_lone(i, o), o.save_delay(1s); }, false) {
        c.set_thresholds({.ring_bytes = ring_bytes});
        c.restart(0);
        count_up(c, 0, "ada");
        c.advance(5s);
    }
    std::string ring() { return c.disk(0).contents().files.at(ring_file); }
    /// Kills the node, and starts it with this ring.
    void start_with(std::string const& bytes) {
        c.kill(0);
        auto files = c.disk(0).contents();
        files.files[ring_file] = bytes;
        c.disk(0).load(files);
        c.restart(0);
    }
    /// Adds points until one is refused, and returns how many were taken.
    long count_until_refused() {
        for (long taken = 0; taken < 10'000; ++taken) {
            try {
                count_up(c, 0, "ada");
            } catch (boost::system::system_error const& e) {
                EXPECT_EQ(e.code(), node_errc::overloaded);
                return taken;
            }
        }
        ADD_FAILURE() << "no change was refused";
        return 0;
    }
};

TEST(ring, keeps_through_a_kill_what_a_power_cut_may_take) {
    for (bool const is_killed : {true, false}) {
        lone_player t(1);
        auto const syncs = t.c.disk(0).counts.syncs;
        count_up(t.c, 0, "ada", 50);
        EXPECT_EQ(t.c.disk(0).counts.syncs, syncs);
        is_killed ? t.c.kill(0) : t.c.crash(0, {cut_style::keep::only_sure});
        t.c.restart(0);
        EXPECT_EQ(score(t.c, 0, "ada"), is_killed ? 51 : 1);
        t.c.crash(0, {cut_style::keep::only_sure});
        t.c.restart(0);
        EXPECT_EQ(score(t.c, 0, "ada"), is_killed ? 51 : 1) << "a start saves what it has found";
    }
}

TEST(ring, keeps_a_bare_assignment_when_its_handler_has_ended) {
    lone_player t(2);
    t.c.run(0, [](node& n) -> awaitable<void> {
        dunlin::ref<player> const p = co_await n.open<player>("ada");
        p->score += 1;
        co_await boost::asio::post(n.executor(), boost::asio::use_awaitable);
    });
    kill_and_start(t.c);
    EXPECT_EQ(score(t.c, 0, "ada"), 2);
}

TEST(ring, keeps_the_changes_of_runs_that_have_never_committed) {
    lone_player t(3);
    for (long run = 1; run <= 4; ++run) {
        t.c.kill(0);
        t.c.disk(0).add(disk_fault(dunlin::sim::on_write, 1).for_good().no_room());
        t.c.restart(0);
        EXPECT_EQ(score(t.c, 0, "ada"), run);
        count_up(t.c, 0, "ada");
        count_in(t.c, 0, "new");
    }
    kill_and_start(t.c);
    EXPECT_EQ(score(t.c, 0, "ada"), 5);
    EXPECT_EQ(score_in(t.c, 0, "new"), 4);
}

TEST(ring, keeps_a_change_in_a_space_that_was_closed_before) {
    lone_player t(4);
    count_in(t.c, 0, "room");
    t.c.run(0, [](node& n) -> awaitable<void> { co_await n.space("room").close(); });
    t.c.disk(0).add(disk_fault(dunlin::sim::on_write, 1).for_good().no_room());
    count_in(t.c, 0, "room");
    kill_and_start(t.c);
    EXPECT_EQ(score_in(t.c, 0, "room"), 2);
}

TEST(ring, lets_a_change_wait_for_the_disk_if_it_is_full) {
    for (std::size_t const name_bytes : {10, 400, 5000}) {
        lone_player t(5, 1000);
        t.c.disk(0).timing.sync = 500ms;
        t.c.run(0, [&](node& n) -> awaitable<void> {
            dunlin::ref<player> const p = co_await n.open<player>("ada");
            p->score += 1;
            n.seal().saved([](auto) {}); // the disk is busy, so no later commit begins by itself
            co_await t.c.time().sleep(1ms);
            for (int k = 0; k < 100; ++k)
                n.atomic([&] { p->score += 1, p->name = std::string(name_bytes, char('a' + k % 26)); });
        });
        kill_and_start(t.c);
        EXPECT_EQ(score(t.c, 0, "ada"), 102) << name_bytes;
    }
}

TEST(ring, refuses_what_it_could_not_keep_while_the_disk_is_full_or_has_failed) {
    for (bool const is_full : {true, false}) {
        lone_player t(6, 8000);
        auto fault = disk_fault(is_full ? dunlin::sim::on_write : dunlin::sim::on_sync, 1).for_good();
        t.c.disk(0).add(is_full ? fault.no_room() : fault);
        count_up(t.c, 0, "ada");
        t.c.advance(1500ms);
        auto const taken = t.count_until_refused();
        EXPECT_GT(taken, 10);
        kill_and_start(t.c);
        EXPECT_EQ(score(t.c, 0, "ada"), 2 + taken) << is_full;
    }
}

TEST(ring, has_room_again_when_a_failed_file_is_open_again) {
    lone_player t(7, 8000);
    t.c.disk(0).add(disk_fault(dunlin::sim::on_sync, 1));
    count_up(t.c, 0, "ada");
    t.c.advance(1500ms);
    auto const taken = t.count_until_refused();
    t.c.advance(10s);
    auto const syncs = t.c.disk(0).counts.syncs;
    count_up(t.c, 0, "ada", 10);
    EXPECT_EQ(t.c.disk(0).counts.syncs, syncs);
    kill_and_start(t.c);
    EXPECT_EQ(score(t.c, 0, "ada"), 12 + taken);
}

TEST(ring, keeps_a_change_that_depends_on_a_state_that_was_just_joined) {
    cluster c(
        2, seed(8), [](std::size_t, dunlin::options& o) { o.log_budget(20'000); }, false);
    c.restart(0);
    cut_log(c, 0);
    c.disk(1).timing.sync = 500ms;
    c.restart(1);
    c.run(1, [&](node& n) -> awaitable<void> {
        dunlin::ref<player> const p = co_await n.open<player>("ada", 0s);
        while (entries(c, 1) < entries(c, 0)) co_await c.time().sleep(1ms);
        c.partition({0}, {1});
        p->score += 1;
        n.seal();
    });
    kill_and_start(c, 1);
    c.heal();
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 0, "ada"), 1);
}

/// The simulated disk takes the heads of a real join at once, so the test queues them itself.
TEST(ring, lets_a_change_wait_for_joined_heads_that_are_only_queued) {
    lone_player t(8);
    t.c.run(0, [&](node& n) -> awaitable<void> {
        dunlin::ref<player> const p = co_await n.open<player>("ada");
        auto& log = n.space("main").body()->log();
        log.adopt(log.known());
        log.save_heads(false);
        auto const syncs = t.c.disk(0).counts.syncs;
        p->score += 1;
        n.seal();
        EXPECT_GT(t.c.disk(0).counts.syncs, syncs);
    });
}

TEST(ring, gives_a_prefix_of_whole_changes_whatever_its_damage) {
    dunlin::sim::generator chance(seed(9), "damage");
    std::set<long> scores;
    for (int round = 0; round < 60; ++round) {
        lone_player t(9);
        for (int k = 0; k < 10; ++k) change(t.c, 0, "ada", [](player& p) { p.score += 1, p.bag["coin"] += 1; });
        auto bytes = t.ring();
        auto const at = round % 2 ? chance.below(200) : bytes.size() - 1 - chance.below(bytes.size() - 4096);
        round % 6 ? void(bytes[at] = char(bytes[at] ^ 1 << chance.below(8))) : bytes.resize(at);
        t.start_with(bytes);
        auto const found = score(t.c, 0, "ada");
        EXPECT_EQ(look(t.c, 0, "ada", [](player& p) { return long(p.bag["coin"]); }), found - 1);
        scores.insert(found);
        count_up(t.c, 0, "ada");
        kill_and_start(t.c);
        EXPECT_EQ(score(t.c, 0, "ada"), found + 1);
    }
    EXPECT_GT(scores.size(), 4U);
}

TEST(ring, is_ignored_beside_the_file_of_another_node_or_of_another_run) {
    lone_player other(10), t(11);
    count_in(other.c, 0, "room");
    count_in(other.c, 0, "room");
    t.start_with(other.ring());
    EXPECT_EQ(score_in(t.c, 0, "room"), 0);

    t.c.advance(5s);
    count_in(t.c, 0, "hall");
    auto const earlier = t.ring();
    t.c.crash(0, {cut_style::keep::only_sure});
    t.c.restart(0);
    t.c.advance(5s);
    t.start_with(earlier);
    EXPECT_EQ(score_in(t.c, 0, "hall"), 0);

    t.c.advance(5s);
    count_in(t.c, 0, "yard");
    t.c.kill(0);
    t.c.disk(0).load({{{ring_file, t.ring()}}}); // somebody has deleted the data file
    t.c.restart(0);
    EXPECT_EQ(score_in(t.c, 0, "yard"), 0);
}

TEST(ring, does_not_bring_back_a_dropped_space) {
    lone_player t(12);
    count_in(t.c, 0, "room");
    auto const stale = t.ring();
    t.c.run(0,
            [](node& n) -> awaitable<void> { co_await n.space("room").drop(dunlin::drop_options().copies_left(0)); });
    t.start_with(stale);
    EXPECT_EQ(score_in(t.c, 0, "room"), 0);
}

TEST(ring, has_nothing_that_was_purged_and_an_old_one_does_not_bring_it_back) {
    lone_player t(13);
    change(t.c, 0, "bob", [](player& p) { p.name = "a secret"; });
    auto const stale = t.ring();
    ASSERT_NE(stale.find("a secret"), std::string::npos);
    erase(t.c, 0, "bob");
    value_of(call<std::vector<std::string>>(t.c, 0, [](node& n, auto done) { n.purge(5min, done); }));
    dunlin::sim::generator chance(13, "cut");
    for (auto const& [name, bytes] : t.c.disk(0).cut(chance, {cut_style::keep::only_sure}).files)
        EXPECT_EQ(bytes.find("a secret"), std::string::npos) << name;
    EXPECT_EQ(t.ring().find("a secret"), std::string::npos);
    t.start_with(stale);
    EXPECT_FALSE(exists(t.c, 0, "bob"));
}

TEST(ring, is_deleted_by_a_clean_stop) {
    lone_player t(14);
    count_up(t.c, 0, "ada");
    t.c.stop(0);
    EXPECT_FALSE(t.c.disk(0).contents().files.contains(ring_file));
}

// ---- workers that read each other's rings

/// Node 1 reads the ring of node 0, and gets nothing over the network.
struct two_workers {
    cluster c;

    explicit two_workers(std::uint64_t number, std::size_t ring_bytes = dunlin::usual_thresholds.ring_bytes)
        : c(2, seed(number), {}, false) {
        c.set_thresholds({.ring_bytes = ring_bytes});
        c.restart(0);
        c.restart(1);
        count_up(c, 0, "ada");
        count_in(c, 0, "room");
        c.advance(5s);
        EXPECT_EQ(score_in(c, 1, "room"), 1);
        c.advance(5s);
        siblings().follow(c.disk(0).vfs_name(), ring_file, false);
        siblings().read_rings();
        EXPECT_EQ(score(c, 1, "ada"), 1);
        c.partition({0}, {1});
    }
    dunlin::sibling_rings& siblings() { return *c.node(1).body()->spaces.siblings(); }
    error_code failure_of_read() {
        try {
            score(c, 1, "ada");
        } catch (boost::system::system_error const& e) { return e.code(); }
        return {};
    }
};

TEST(sibling_rings, show_a_change_without_a_link_while_its_writer_is_paused) {
    two_workers t(20);
    for (long round = 2; round < 20; ++round) {
        count_up(t.c, 0, "ada");
        count_in(t.c, 0, "room");
        t.c.hold(0);
        t.siblings().read_rings();
        EXPECT_EQ(score(t.c, 1, "ada"), round);
        EXPECT_EQ(score_in(t.c, 1, "room"), round);
        t.c.release(0);
    }
    t.c.heal();
    EXPECT_SETTLES(t.c);
}

TEST(sibling_rings, show_a_new_worker_what_was_saved_lately_but_not_a_dropped_space) {
    two_workers t(24);
    count_in(t.c, 0, "hall");
    t.c.run(0,
            [](node& n) -> awaitable<void> { co_await n.space("hall").drop(dunlin::drop_options().copies_left(0)); });
    count_up(t.c, 0, "ada");
    t.c.advance(1s);
    t.c.node(1).space("hall");
    t.siblings().follow(t.c.disk(0).vfs_name(), ring_file, false);
    t.siblings().read_rings();
    EXPECT_EQ(score(t.c, 1, "ada"), 2);
    EXPECT_EQ(score_in(t.c, 1, "hall"), 0);
}

TEST(sibling_rings, let_a_call_wait_for_entries_that_were_overwritten) {
    two_workers t(21, 2000);
    count_up(t.c, 0, "ada");
    for (int k = 0; k < 100; ++k) count_in(t.c, 0, "room");
    t.siblings().read_rings();
    t.c.heal();
    EXPECT_EQ(score(t.c, 1, "ada"), 2);
    EXPECT_EQ(score_in(t.c, 1, "room"), 101);
}

TEST(sibling_rings, fail_one_call_if_these_do_not_come) {
    two_workers t(22, 2000);
    count_up(t.c, 0, "ada", 100);
    t.c.hold(0);
    t.siblings().read_rings();
    EXPECT_EQ(t.failure_of_read(), node_errc::timed_out);
    EXPECT_EQ(t.failure_of_read(), error_code());
}

TEST(sibling_rings, do_not_show_an_entry_that_is_held_back_before_it_is_on_disk) {
    two_workers t(23);
    auto& main = *t.c.node(1).space("main").body();
    EXPECT_TRUE(main.is_current());
    t.c.run(0, [&t](node& n) -> awaitable<void> {
        dunlin::ref<player> const p = co_await n.open<player>("ada");
        p->score += 1;
        n.space("main").body()->turns().seal_and_hold();
        t.siblings().read_rings(); // the commit is the next handler
    });
    EXPECT_FALSE(main.is_current());
    t.c.advance(500ms);
    t.siblings().read_rings();
    EXPECT_TRUE(main.is_current());
    EXPECT_EQ(score(t.c, 1, "ada"), 2);
}

} // namespace
} // namespace rings
