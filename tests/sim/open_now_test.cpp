// open_now(): a cold object inside an atomic (docs/guides/objects.md).
// index_histories_test.cpp uses it in random histories.
#include "query_fixture.hpp"

namespace opening_now {
namespace {

using namespace queries;

template <class F> boost::system::error_code code_of(F f) {
    try {
        f();
    } catch (boost::system::system_error const& e) { return e.code(); }
    return {};
}

/// Advances until node 1 is writing deltas to the row of a cold runner, and returns its key.
std::string key_being_written(cluster& c) {
    auto& rows = c.node(1).space("main").body()->objects().rows();
    for (int k = 0; k < 3000 && !rows.has_objects(); ++k) {
        c.spawn(0, [k](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<runner> const r = co_await n.open<runner>(key_of(k));
            r->score += 7;
            r->name = std::string(400, 'n');
        });
        c.advance(100us);
    }
    std::string key;
    rows.each_object([&](dunlin::type_and_key const& name) { key = name.key; });
    return key;
}

TEST(open_now, works_in_the_first_atomic_after_a_start_and_is_undone_with_it) {
    cluster c(1, seed(1), little);
    fill(c, 0, 300, true);
    auto const before = by_index(c, 0);
    for (bool const is_kept : {false, true}) {
        c.kill(0);
        c.restart(0);
        auto& n = c.node(0);
        n.atomic([&] {
            n.open_now<runner>("new")->score += 1000;
            EXPECT_EQ(n.open_now<runner>("p3")->score.value(), 22);
            n.open_now<runner>("p3")->score += 2000;
            return is_kept;
        });
        EXPECT_EQ(by_index(c, 0), by_hand(c, 0));
        EXPECT_TRUE(by_index(c, 0).starts_with(is_kept ? "p3:2022 new:1000 " : before));
    }
}

TEST(open_now, blames_the_stop_and_not_the_disk_while_the_node_stops) {
    cluster c(2, seed(9), little);
    fill(c, 0, 300, true);
    c.kill(0);
    c.restart(0);
    c.advance(3s);
    auto const space = c.node(0).space("main").body();
    c.node(0).stop([](boost::system::error_code) {});
    ASSERT_TRUE(c.time().run_until([&] { return space->file()->state() == dunlin::store_state::stopped; }, 1min));
    ASSERT_FALSE(space->stopped());
    EXPECT_EQ(code_of([&] { c.node(0).open_now<runner>("p3"); }), dunlin::node_errc::stopped);
}

TEST(open_now, has_the_changes_that_are_on_their_way_to_the_row) {
    cluster c(2, seed(2), little);
    ASSERT_SETTLES(c);
    auto const key = key_being_written(c);
    ASSERT_NE(key, "");
    c.node(1).atomic([&] {
        auto const r = c.node(1).open_now<runner>(key);
        EXPECT_EQ(r->score.value(), 7);
        r->score += 1;
    });
    ASSERT_SETTLES(c);
    c.stop(1);
    c.restart(1);
    c.advance(5s);
    EXPECT_EQ(c.node(1).open_now<runner>(key)->score.value(), 8);
}

TEST(open_now, gives_no_stale_object_after_a_restart_unless_no_peer_answers) {
    for (bool const is_cut_off : {false, true}) {
        cluster c(2, seed(4));
        auto const add = [&](std::size_t i) { c.node(i).open_now<runner>("a")->score += 1; };
        ASSERT_SETTLES(c);
        c.advance(5s);
        add(1);
        ASSERT_SETTLES(c);
        c.stop(1);
        add(0);
        c.partition({0}, {1});
        c.restart(1);
        EXPECT_EQ(code_of([&] { c.node(1).open_now<runner>("a"); }), dunlin::node_errc::timed_out);
        if (!is_cut_off) c.heal();
        c.advance(is_cut_off ? 4s : 1min);
        EXPECT_EQ(c.node(1).open_now<runner>("a")->score.value(), is_cut_off ? 1 : 2);
    }
}

TEST(open_now, and_open_give_no_stale_object_while_a_long_backlog_arrives) {
    cluster c(2, seed(5));
    auto const add = [](player& p) { p.score += 1; };
    change(c, 1, "ada", add, true);
    ASSERT_SETTLES(c);
    c.stop(1);
    dunlin::sim::generator chance(seed(5), "noise");
    for (int k = 0; k < 200; ++k) {
        std::string noise(1000, ' ');
        for (auto& one : noise) one = char('!' + chance.below(90));
        change(c, 0, "filler" + std::to_string(k), [&](player& p) { p.name = noise; });
    }
    change(c, 0, "ada", add, true);
    dunlin::sim::faults slow;
    slow.bandwidth_bytes_per_s = 20'000;
    slow.segment_bytes = 1400;
    c.wire().set_faults(slow);
    c.restart(1);
    c.advance(5s);
    EXPECT_EQ(code_of([&] { c.node(1).open_now<player>("ada"); }), dunlin::node_errc::timed_out);
    EXPECT_EQ(score(c, 1, "ada"), 2);
}

TEST(open_now, fails_if_a_full_disk_holds_these_changes_up) {
    cluster c(2, seed(3), little);
    ASSERT_SETTLES(c);
    auto const key = key_being_written(c);
    ASSERT_NE(key, "");
    c.disk(1).add(dunlin::sim::disk_fault(dunlin::sim::on_write, 1).for_good().no_room());
    EXPECT_EQ(code_of([&] { c.node(1).open_now<runner>(key); }), dunlin::store_errc::disk_full);
    EXPECT_EQ(code_of([&] { c.node(1).open_now<runner>(""); }), node_errc::bad_name);
    c.disk(1).clear_faults();
    ASSERT_SETTLES(c);
    EXPECT_EQ(c.node(1).open_now<runner>(key)->score.value(), 7);
}

} // namespace
} // namespace opening_now
