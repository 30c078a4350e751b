// The statistics and the readiness of a node match what the node did.
#include "cluster_fixture.hpp"
#include <dunlin/lib/metrics.hpp>

using namespace clusters;
using dunlin::readiness;

namespace {

dunlin::peer_stats peer(cluster& c, std::size_t i, dunlin::node_id const& id) {
    for (auto& p : c.node(i).stats().peers)
        if (p.node == id) return p;
    ADD_FAILURE() << "node " << i << " does not know the peer";
    return {};
}
dunlin::peer_stats peer(cluster& c, std::size_t i, std::size_t of) { return peer(c, i, c.node(of).id()); }

dunlin::space_stats main_space(cluster& c, std::size_t i) {
    for (auto& s : c.node(i).stats().spaces)
        if (s.name == "main") return s;
    ADD_FAILURE() << "node " << i << " has no space main";
    return {};
}

void change_times(cluster& c, std::size_t i, int times, bool saved = false) {
    for (int k = 0; k < times; ++k)
        change(
            c, i, "alice", [](player& p) { p.score += 1; }, saved);
}

/// Settles, and then waits for the confirmations. Nodes tell each other about once a second which entries they have.
void settle_and_confirm(cluster& c) {
    ASSERT_SETTLES(c);
    c.advance(30s);
}

} // namespace

TEST(stats, tell_how_far_a_peer_is_behind_that_was_cut_off) {
    cluster c(2, seed(1));
    change_times(c, 0, 3);
    settle_and_confirm(c);
    EXPECT_TRUE(peer(c, 0, 1).linked);
    EXPECT_EQ(peer(c, 0, 1).lag_changes, 0u);
    EXPECT_EQ(peer(c, 0, 1).lag_seconds, 0);

    c.partition({0}, {1});
    change_times(c, 0, 5);
    c.advance(30s);
    change_times(c, 0, 5);
    c.advance(30s);
    EXPECT_EQ(peer(c, 0, 1).lag_changes, 10u);
    EXPECT_NEAR(peer(c, 0, 1).lag_seconds, 60, 1);
    c.advance(2min);
    EXPECT_FALSE(peer(c, 0, 1).linked);
    EXPECT_EQ(peer(c, 0, 1).lag_changes, 10u);
    EXPECT_NEAR(peer(c, 0, 1).lag_seconds, 180, 1);

    c.heal();
    settle_and_confirm(c);
    EXPECT_TRUE(peer(c, 0, 1).linked);
    EXPECT_EQ(peer(c, 0, 1).lag_changes, 0u);
    EXPECT_EQ(peer(c, 0, 1).lag_seconds, 0);
}

TEST(stats, count_what_others_have_changed_into_the_lag_of_a_peer) {
    cluster c(3, seed(2), [](std::size_t i, dunlin::options& o) {
        if (i == 1) o.data(":memory:"); // node 1 has no file
    });
    change_times(c, 0, 1);
    settle_and_confirm(c);
    c.partition({0, 1}, {2});
    change_times(c, 0, 4);
    change_times(c, 1, 6);
    c.advance(1min);
    EXPECT_EQ(peer(c, 0, 1).lag_changes, 0u);
    EXPECT_EQ(peer(c, 1, 0).lag_changes, 0u);
    EXPECT_EQ(peer(c, 0, 2).lag_changes, 10u);
    EXPECT_EQ(peer(c, 1, 2).lag_changes, 10u);
    EXPECT_NEAR(peer(c, 1, 2).lag_seconds, 60, 1);
}

TEST(stats, never_count_what_a_peer_has_changed_itself_into_its_lag) {
    cluster c(2, seed(8));
    change_times(c, 1, 1);
    settle_and_confirm(c);
    for (int k = 0; k < 20; ++k) {
        change_times(c, 1, 1);
        c.advance(10ms);
        EXPECT_EQ(peer(c, 0, 1).lag_changes, 0u);
    }
    EXPECT_EQ(main_space(c, 0).changes_received, 21u);
}

TEST(stats, know_the_lag_when_the_oldest_change_is_no_longer_in_memory) {
    cluster c(2, seed(3));
    change_times(c, 0, 1);
    settle_and_confirm(c);
    c.partition({0}, {1});
    change_times(c, 0, 1, true);
    c.advance(1min);
    fill_log(c, 0, 400); // more than the 256 KiB of saved entries that the node keeps in memory
    EXPECT_EQ(peer(c, 0, 1).lag_changes, 401u);
    EXPECT_GE(peer(c, 0, 1).lag_seconds, 60);
}

TEST(stats, count_after_a_restart_what_was_changed_since_then) {
    cluster c(2, seed(4));
    change_times(c, 0, 5);
    settle_and_confirm(c);
    auto other = c.node(1).id();
    c.stop(1);
    c.stop(0);
    c.restart(0);
    change_times(c, 0, 2);
    c.advance(1min);
    EXPECT_EQ(peer(c, 0, other).lag_changes, 2u);
    EXPECT_NEAR(peer(c, 0, other).lag_seconds, 60, 1);
    c.restart(1);
    settle_and_confirm(c);
    EXPECT_EQ(peer(c, 0, 1).lag_changes, 0u);
}

TEST(stats, count_changes_and_how_long_their_saves_took) {
    cluster c(2, seed(5));
    settle_and_confirm(c);
    change_times(c, 0, 10, true);
    settle_and_confirm(c);
    auto here = main_space(c, 0), there = main_space(c, 1);
    EXPECT_EQ(here.changes_made, 10u);
    EXPECT_EQ(here.changes_received, 0u);
    EXPECT_EQ(here.saves.count(), 10u);
    EXPECT_GT(here.saves.sum_seconds, 0);
    EXPECT_GE(here.opens, 10u);
    EXPECT_GT(here.memory_bytes, 0u);
    EXPECT_EQ(there.changes_made, 0u);
    EXPECT_EQ(there.changes_received, 10u);
    EXPECT_EQ(there.saves.count(), 0u);
    auto s = c.node(0).stats();
    EXPECT_GT(s.file_bytes, s.log_bytes);
    EXPECT_GT(s.log_bytes, 0u);
}

TEST(stats, show_a_slow_disk_in_the_histogram_of_saves) {
    cluster c(1, seed(6));
    change_times(c, 0, 1, true);
    auto before = main_space(c, 0).saves;
    c.disk(0).timing.sync = 300ms;
    change_times(c, 0, 1, true);
    auto after = main_space(c, 0).saves;
    EXPECT_EQ(after.count(), before.count() + 1);
    EXPECT_NEAR(after.sum_seconds - before.sum_seconds, 0.3, 0.1);
    for (std::size_t k = 0; k < after.counts.size(); ++k) {
        auto bound = k < after.bounds_seconds.size() ? after.bounds_seconds[k] : 0;
        EXPECT_EQ(after.counts[k] - before.counts[k], bound == 0.5 ? 1u : 0u) << "up to " << bound << " s";
    }
}

TEST(stats, count_alarms_by_kind) {
    cluster c(2, seed(7));
    settle_and_confirm(c);
    auto none = c.node(0).stats().alarms;
    EXPECT_EQ(none.size(), 8u);
    for (auto& [kind, times] : none) EXPECT_EQ(times, 0u) << kind;
    c.kill(1);
    c.advance(1min);
    auto alarms = c.node(0).stats().alarms;
    EXPECT_EQ(alarms.at("link"), 1u);
    EXPECT_EQ(c.alarms(0).size(), 1u);
    c.disk(0).add(dunlin::sim::disk_fault(dunlin::sim::on_sync, 1).for_good());
    change_times(c, 0, 1);
    c.advance(1min);
    EXPECT_GT(c.node(0).stats().alarms.at("file"), 0u);
    EXPECT_EQ(c.node(0).stats().alarms.at("link"), 1u);
}

// ---- readiness

TEST(readiness, of_a_node_that_joins_nobody_comes_with_its_file) {
    cluster c(1, seed(10));
    EXPECT_EQ(c.node(0).readiness(), readiness::ready);
}

TEST(readiness, waits_until_the_node_has_heard_from_the_cluster_but_not_longer_than_sync_deadline) {
    auto joins = [](std::size_t, dunlin::options& o) { o.join("n0:1").join("n1:1").sync_deadline(20s); };
    cluster c(2, seed(11), joins, false);
    c.restart(0); // like the first pod of a StatefulSet: it joins others, and there are none
    EXPECT_EQ(c.node(0).readiness(), readiness::awaiting_cluster);
    c.advance(19s);
    EXPECT_EQ(c.node(0).readiness(), readiness::awaiting_cluster);
    c.advance(1s);
    EXPECT_EQ(c.node(0).readiness(), readiness::ready);
    c.restart(1);
    c.advance(5s);
    EXPECT_EQ(c.node(1).readiness(), readiness::ready) << "it has heard from the first";
}

TEST(readiness, stays_when_peers_are_lost) {
    cluster c(3, seed(12));
    settle_and_confirm(c);
    c.partition({0}, {1}, {2});
    c.advance(10min);
    for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(c.node(i).readiness(), readiness::ready) << i;
    c.kill(1);
    c.kill(2);
    c.advance(10min);
    EXPECT_EQ(c.node(0).readiness(), readiness::ready);
}

TEST(readiness, ends_while_the_file_has_failed) {
    cluster c(1, seed(13));
    change_times(c, 0, 1, true);
    c.disk(0).add(dunlin::sim::disk_fault(dunlin::sim::on_sync, 1));
    change_times(c, 0, 1);
    c.advance(100ms);
    EXPECT_EQ(c.node(0).readiness(), readiness::file_failed);
    c.advance(1min);
    EXPECT_EQ(c.node(0).readiness(), readiness::ready) << "it was opened again";
}

TEST(readiness, is_what_the_probes_say) {
    using namespace dunlin;
    for (auto r : {readiness::starting, readiness::awaiting_cluster, readiness::file_failed, readiness::repairing}) {
        EXPECT_FALSE(ready_answer(r).ok);
        EXPECT_TRUE(live_answer(r).ok) << "a restart would not help";
    }
    EXPECT_TRUE(ready_answer(readiness::ready).ok && live_answer(readiness::ready).ok);
    for (auto r : {readiness::stopped, readiness::removed, readiness::needs_restart})
        EXPECT_FALSE(ready_answer(r).ok || live_answer(r).ok);
}

// ---- log

namespace {
struct record {
    dunlin::severity severity;
    std::string text;
    std::map<std::string, std::string> fields;
};
std::vector<record> of_kind(std::vector<record> const& all, std::string const& kind) {
    std::vector<record> found;
    for (auto& r : all)
        if (r.fields.at("kind") == kind) found.push_back(r);
    return found;
}
} // namespace

TEST(log, has_alarms_and_events_with_their_fields) {
    cluster c(2, seed(20));
    settle_and_confirm(c);
    std::vector<record> heard;
    c.node(0).on_log([&](dunlin::severity s, std::string const& text, dunlin::log_fields const& fields) {
        heard.push_back({s, text, {fields.begin(), fields.end()}});
    });
    auto id = dunlin::to_hex(dunlin::view_of(c.node(1).id()));
    c.kill(1);
    c.advance(1min);
    auto events = of_kind(heard, "event");
    ASSERT_EQ(events.size(), 1u);
    EXPECT_EQ(events[0].severity, dunlin::severity::note);
    EXPECT_EQ(events[0].fields["peer"], id);
    EXPECT_EQ(events[0].fields["node"], "n0:1");
    auto alarms = of_kind(heard, "link");
    ASSERT_EQ(alarms.size(), 1u);
    EXPECT_EQ(alarms[0].severity, dunlin::severity::warning);
    EXPECT_EQ(c.alarms(0), std::vector<std::string>{alarms[0].text}) << "on_alarm hears alarms, and no events";
}

TEST(log, does_not_grow_with_a_link_that_comes_and_goes) {
    cluster c(2, seed(21));
    settle_and_confirm(c);
    int heard = 0;
    c.node(0).on_log([&](auto, auto&, auto&) { ++heard; });
    for (int k = 0; k < 60; ++k) {
        c.kill(1);
        c.advance(5s);
        c.restart(1);
        c.advance(5s);
    }
    EXPECT_GE(heard, 2);
    EXPECT_LE(heard, 12) << "in ten minutes";
}
