// Nodes with different protocols get no link, and a careless upgrade loses nothing (docs/operating/upgrading.md).
#include "../archive/fixture.hpp"

namespace protocols {
namespace {

using namespace archived;
constexpr auto next_protocol = dunlin::protocol_number + 1;

void upgrade(cluster& c, std::size_t i) {
    c.stop(i);
    c.set_protocol(next_protocol);
    c.restart(i);
}
void add_point(cluster& c, std::size_t i) {
    change(
        c, i, "p", [](player& p) { p.score += 1; }, true);
}
bool is_founded(cluster& c, std::size_t i) { return c.node(i).body()->members.is_founded(); }
awaitable<error_code> try_to_open_in(dunlin::space in) {
    auto [failed, opened] = co_await in.open<player>("p", as_values);
    co_return failed;
}
awaitable<error_code> try_to_open(dunlin::node& n) { return try_to_open_in(n.space("main")); }
void expect_waiting(cluster& c, numbers const& some) {
    for (auto const i : some) {
        EXPECT_EQ(c.node(i).readiness(), readiness::other_protocol) << i;
        EXPECT_FALSE(is_founded(c, i)) << i;
        EXPECT_EQ(c.run(i, try_to_open), dunlin::node_errc::timed_out) << "the object would seem absent at " << i;
    }
}

TEST(another_protocol, is_named_and_the_larger_side_serves) {
    cluster c(5, seed(1), [](std::size_t i, dunlin::options& o) { o.name("shop-" + std::to_string(i)); });
    add_point(c, 0);
    c.advance(5s);
    for (std::size_t upgraded = 1; upgraded <= c.size(); ++upgraded) {
        upgrade(c, upgraded - 1);
        c.advance(40s);
        for (std::size_t i = 0; i < c.size(); ++i) {
            bool const is_on_larger_side = (i < upgraded) == (upgraded >= 3);
            EXPECT_EQ(c.node(i).readiness(), is_on_larger_side ? readiness::ready : readiness::other_protocol)
                << i << " of " << upgraded;
            add_point(c, i);
        }
    }
    for (auto const* const part : {"'shop-4' at n4:1 runs dunlin 0.", "wrong_version", "docs/operating/upgrading.md"})
        EXPECT_TRUE(has_alarm(c, 0, std::string(part))) << part;
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 0, "p"), 26);
}

TEST(another_protocol, counts_only_while_its_node_runs) {
    cluster c(2, seed(2));
    add_point(c, 0);
    c.advance(5s);
    upgrade(c, 0);
    c.advance(10min);
    EXPECT_EQ(c.node(0).readiness(), readiness::other_protocol);
    EXPECT_TRUE(health_says(c, 1, "with another protocol) gets no link"));
    c.stop(1);
    c.advance(61s);
    EXPECT_EQ(c.node(0).readiness(), readiness::ready);
}

TEST(another_protocol, of_a_script_or_a_new_machine_does_not_take_the_only_member_out_of_service) {
    for (bool const is_script : {true, false}) {
        cluster c(1, seed(3));
        add_point(c, 0);
        c.set_protocol(next_protocol);
        c.restart(c.add([is_script](std::size_t, dunlin::options& o) {
            if (is_script) o.data(":memory:").listen("");
        }));
        c.advance(10s);
        EXPECT_TRUE(has_alarm(c, 0, std::string("wrong_version")));
        EXPECT_EQ(c.node(0).readiness(), readiness::ready);
    }
}

TEST(another_protocol, is_no_reason_to_remove_a_member) {
    cluster c(3, seed(4), [](std::size_t, dunlin::options& o) { o.remove_after(10min); });
    c.advance(5s);
    c.stop(1);
    upgrade(c, 0);
    c.restart(1);
    add_point(c, 2);
    c.advance(1h);
    upgrade(c, 2);
    ASSERT_SETTLES(c);
    EXPECT_EQ(roster_size(c, 0), 3U);
    EXPECT_EQ(score(c, 0, "p"), 1);
}

TEST(another_protocol, of_a_majority_that_may_remove_this_node_keeps_it_from_taking_changes) {
    cluster c(3, seed(9), [](std::size_t, dunlin::options& o) { o.remove_after(10min); });
    c.advance(5s);
    add_point(c, 0);
    c.advance(1s);
    upgrade(c, 0);
    c.advance(100ms);
    EXPECT_EQ(c.run(0, try_to_open), dunlin::net_error::wrong_version);
    auto const in_new_space = [](dunlin::node& n) { return try_to_open_in(n.space("tenant")); };
    EXPECT_EQ(c.run(0, in_new_space), dunlin::net_error::wrong_version);
    EXPECT_EQ(c.node(0).readiness(), readiness::needs_restart);
    for (std::size_t i = 0; i < 3; ++i) c.stop(i);
    for (std::size_t i = 0; i < 3; ++i) c.restart(i);
    add_point(c, 0);
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 2, "p"), 2);
}

TEST(a_rollout_to_another_protocol, founds_no_empty_cluster_after_the_old_machines_are_gone) {
    platform c(seed(5), disposable);
    c.install(3);
    auto const old = c.live;
    c.set_protocol(next_protocol);
    auto const witness = c.boot(1).front();
    c.advance(2s);
    for (auto const i : old) c.lose(i);
    c.crash(witness);
    c.restart(witness);
    c.boot(3);
    c.advance(3min);
    expect_waiting(c, c.live);
    c.lose(witness);
    c.advance(3min);
    expect_waiting(c, c.live);

    c.live.insert(c.live.begin(), old.begin(), old.end());
    c.publish(c.live);
    for (auto const i : old) c.restart(i);
    c.await_ready(c.live);
    c.advance(1min);
    c.expect_everything();
}

TEST(a_rollout_to_another_protocol, restores_the_archive_only_when_the_old_machines_are_gone) {
    platform c(seed(6), disposable_with_archive);
    c.install(3);
    auto const old = c.live;
    c.set_protocol(next_protocol);
    auto const fresh = c.boot(3);
    c.advance(1s);
    c.publish(fresh); // so the rule for a founding holds
    c.advance(3min);
    expect_waiting(c, fresh);
    EXPECT_FALSE(archive_points(c, old.front(), 0));
    c.live = old;
    c.retire(old);
    c.live = fresh;
    c.publish(fresh);
    c.advance(2min);
    c.await_ready(fresh);
    c.expect_everything();
}

TEST(a_rollout_to_another_protocol, does_not_take_an_empty_archive_for_an_empty_cluster) {
    platform c(seed(7),
               [](std::size_t i, dunlin::options& o) { (i < 3 ? disposable : disposable_with_archive)(i, o); });
    c.install(3);
    auto const old = c.live;
    c.set_protocol(next_protocol);
    auto const fresh = c.boot(3);
    c.advance(2s);
    for (auto const i : old) c.lose(i);
    c.advance(3min);
    expect_waiting(c, fresh);
    EXPECT_TRUE(c.bucket().files.empty());
}

TEST(a_rollout_to_another_protocol, is_not_held_up_by_a_forgotten_script) {
    platform c(seed(10), disposable_with_archive);
    c.install(3);
    c.retire(numbers(c.live));
    auto const script = c.add([](std::size_t, dunlin::options& o) { o.data(":memory:").listen("").join("peers:1"); });
    c.restart(script);
    c.set_protocol(next_protocol);
    c.start(3);
    c.expect_everything();
}

TEST(an_empty_node_without_join, serves_nothing_until_the_cluster_that_has_sought_it_is_upgraded) {
    cluster c(3, seed(11));
    add_point(c, 0);
    ASSERT_SETTLES(c);
    c.kill(0);
    c.disk(0).load({});
    c.skip_runs(0);
    c.settings(0) = dunlin::options().data("node.db").listen("n0:1");
    c.set_protocol(next_protocol);
    c.restart(0);
    c.advance(31s);
    EXPECT_EQ(c.run(0, try_to_open), dunlin::net_error::wrong_version);
    for (std::size_t i = 0; i < 3; ++i) c.stop(i);
    c.restart(0);
    c.advance(3min);
    EXPECT_EQ(c.run(0, try_to_open), dunlin::net_error::wrong_version);
    EXPECT_NE(c.node(0).readiness(), readiness::ready);

    for (std::size_t const i : {1, 2}) c.restart(i);
    c.advance(31s);
    c.stop(0);
    c.restart(0);
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 0, "p"), 1);
}

TEST(empty_nodes_with_join_addresses, found_no_cluster_beside_one_with_another_protocol) {
    cluster c(1, seed(8));
    add_point(c, 0);
    c.set_protocol(next_protocol);
    for (int k = 0; k < 2; ++k) c.restart(c.add([](std::size_t, dunlin::options& o) { o.join("n0:1,n1:1,n2:1"); }));
    c.advance(3min);
    expect_waiting(c, {1, 2});
    upgrade(c, 0);
    ASSERT_SETTLES(c);
    c.advance(5s);
    EXPECT_EQ(c.node(2).readiness(), readiness::ready);
    EXPECT_EQ(score(c, 2, "p"), 1);
}

} // namespace
} // namespace protocols
