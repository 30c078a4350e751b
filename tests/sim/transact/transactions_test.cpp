// Transactions where the network or the voters matter. tests/python/test_transactions.py has their other promises.
#include "../decision_fixture.hpp"
#include <dunlin/lib/decide/commit_feed.hpp>

namespace transacted {
using namespace decided;
using dunlin::transaction;

struct purse {
    dunlin::latest<std::int64_t> coins;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(purse, coins, rule)

struct booking {
    dunlin::unique<std::string> seat;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(booking, seat, rule)

namespace {

awaitable<bool> add_coins(transaction t, std::string key, std::int64_t amount, bool counts_first) {
    auto const all = t.all<purse>().keys();
    if (counts_first) co_await all.count();
    auto one = co_await t.find<purse>(key);
    auto const as_it_is = [](purse&) {};
    if (!one) one = co_await t.create<purse>(key, as_it_is);
    one->coins = one->coins.value() + amount;
    co_return one->coins.value() >= 0;
}

awaitable<bool> adding(dunlin::node& n, std::string const& key, std::int64_t amount, bool counts_first = false) {
    return n.transact([=](transaction t) { return add_coins(std::move(t), key, amount, counts_first); });
}
bool add(cluster& c, std::size_t i, std::int64_t amount, std::string const& key = "a") {
    return c.run(i, [&](dunlin::node& n) { return adding(n, key, amount); });
}
dunlin::ref<purse> purse_at(cluster& c, std::size_t i, std::string const& key = "a") {
    return c.run(i, [&](dunlin::node& n) { return n.get<purse>(key); });
}
std::string failure_of(std::function<void()> const& f) {
    try {
        f();
    } catch (boost::system::system_error const& e) { return e.what(); }
    return "";
}

awaitable<void> keep_adding(dunlin::node& n, std::int64_t& count, bool const& ends) {
    for (std::string const key = "a"; !ends; ++count) co_await adding(n, key, 1);
}

TEST(a_transaction, shows_at_its_node_when_it_returns_and_false_undoes_it) {
    cluster c(3, seed(1));
    c.advance(2s);
    for (std::size_t i = 0; i < 3; ++i) {
        EXPECT_TRUE(add(c, i, 10));
        EXPECT_FALSE(add(c, i, -100));
        EXPECT_EQ(purse_at(c, i)->coins.value(), 10 * std::int64_t(i + 1));
    }
    EXPECT_NE(failure_of([&] { purse_at(c, 0)->coins = 1; }).find("node.transact("), std::string::npos);
}

/// Runs f(i, transaction) at each node, from the same moment on. Returns how many have committed.
template <class F> int transact_at_all_nodes(cluster& c, F f) {
    int committed = 0;
    std::size_t ended = 0;
    for (std::size_t i = 0; i < c.size(); ++i)
        c.spawn(i, [&, i](dunlin::node& n) -> awaitable<void> {
            auto running = n.transact([&](transaction t) { return f(i, std::move(t)); });
            try {
                bool const has_committed = co_await std::move(running);
                committed += has_committed;
            } catch (boost::system::system_error const& e) { EXPECT_EQ(e.code(), node_errc::taken) << e.what(); }
            ++ended;
        });
    EXPECT_TRUE(c.time().run_until([&] { return ended == c.size(); }, 1min));
    return committed;
}

// While the voters save the commit of the leader, the other two arrive. So they are decided together.
TEST(transactions, that_are_decided_together_lose_no_change) {
    voting_cluster c(3, seed(11));
    for (std::size_t i = 0; i < 3; ++i) c.disk(i).timing.sync = 20ms;
    auto const pay = [leader = decider(c)](std::size_t i, transaction t) {
        return add_coins(std::move(t), i == leader ? "b" : "a", 1, false);
    };
    for (int k = 0; k < 5; ++k) {
        EXPECT_EQ(transact_at_all_nodes(c, pay), 3);
        c.advance(1s);
    }
    EXPECT_EQ(purse_at(c, 0)->coins.value(), 10);
}

awaitable<bool> create_the_only_purse(std::size_t i, transaction t) {
    auto const all = t.all<purse>().keys();
    auto const count = co_await all.count();
    if (count) co_return false;
    co_return co_await add_coins(t, std::to_string(i), 1, false);
}

TEST(transactions, that_each_found_no_object_do_not_all_create_one) {
    voting_cluster c(3, seed(12));
    EXPECT_EQ(transact_at_all_nodes(c, create_the_only_purse), 1);
}

awaitable<bool> book_the_seat(std::size_t i, transaction t) {
    auto const fill = [](booking& b) { b.seat = "12a"; };
    auto const key = std::to_string(i);
    co_await t.create<booking>(key, fill);
    co_return true;
}

TEST(transactions, give_a_unique_value_to_one_object) {
    voting_cluster c(3, seed(13));
    EXPECT_EQ(transact_at_all_nodes(c, book_the_seat), 1);
}

awaitable<std::int64_t> read_coins(transaction t) {
    auto const one = co_await t.get<purse>("a");
    co_return one->coins.value();
}

TEST(a_transaction, that_only_reads_sees_what_has_returned_at_another_node) {
    voting_cluster c(3, seed(14));
    add(c, 0, 10);
    c.advance(1s);
    auto const leader = decider(c), behind = (leader + 1) % 3;
    for (auto const other : {leader, (leader + 2) % 3})
        c.wire().clog(voting_cluster::name(other), voting_cluster::name(behind), 500ms);
    add(c, leader, 5);
    ASSERT_EQ(purse_at(c, behind)->coins.value(), 10);
    EXPECT_EQ(c.run(behind, [](dunlin::node& n) { return n.transact(read_coins); }), 15);
}

TEST(a_transaction, that_is_slow_loses_no_change_whose_commit_is_forgotten) {
    voting_cluster c(3, seed(15));
    c.discard_first_runs(false);
    add(c, 0, 10);
    int runs = 0;
    auto const slowly = [&](transaction t) -> awaitable<void> {
        auto const one = co_await t.get<purse>("a");
        if (++runs == 1) co_await c.time().sleep(1min);
        one->coins = one->coins.value() + 1;
    };
    c.spawn(0, [&](dunlin::node& n) { return n.transact(slowly, 5min); });
    c.advance(1s);
    add(c, 1, 5);
    c.advance(50s);
    ASSERT_EQ(figures(c, 0).commit_bytes, 0U);
    c.advance(20s);
    EXPECT_EQ(purse_at(c, 0)->coins.value(), 16);
}

TEST(a_transaction, with_an_id_takes_effect_once_and_repeats_its_result) {
    voting_cluster c(3, seed(16));
    auto const pay = [](transaction t) -> awaitable<std::int64_t> {
        co_await add_coins(t, "a", 10, false);
        co_return co_await read_coins(t);
    };
    for (std::size_t i = 0; i < 3; ++i)
        EXPECT_EQ(c.run(i, [&](dunlin::node& n) { return n.transact_once("payment", pay); }), 10);
    c.advance(1s);
    EXPECT_EQ(purse_at(c, 0)->coins.value(), 10);
}

// A node sends its request again if no answer comes. After a refusal, it would run the function again.
TEST(a_commit, that_is_requested_twice_is_accepted_twice_and_made_once) {
    namespace deciding = dunlin::deciding;
    voting_cluster c(3, seed(17));
    add(c, 0, 10);
    auto const ask = [&](deciding::request const& what) {
        return c.run(0, [&](dunlin::node& n) {
            auto const feed = n.body()->decisions.feed();
            return feed->ask(what, feed->now() + 10s);
        });
    };
    auto const& window = c.node(0).body()->decisions.feed()->window();
    dunlin::writers table;
    dunlin::entry_builder empty;
    empty.begin(table.intern({}));
    dunlin::encoder body;
    empty.finish(0, body);
    constexpr std::uint64_t name = 7;
    deciding::commit const made{.id = 1,
                                .position = window.last(),
                                .reads = {{name}},
                                .writes = {name},
                                .entries = {{"main", {}, 0, 0, body.take()}}};
    for (int k = 0; k < 2; ++k) {
        EXPECT_TRUE(ask({.operation = deciding::operation::commit, .value = made.bytes()}).is_yes());
        EXPECT_EQ(window.last(), made.position + 1);
    }
}

TEST(a_transaction, outlasts_a_power_cut_of_all_nodes) {
    for (std::size_t const nodes : {1U, 3U}) {
        voting_cluster c(nodes, seed(2));
        add(c, 0, 10);
        for (std::size_t i = 0; i < nodes; ++i) c.crash(i);
        for (std::size_t i = nodes / 2; i < nodes; ++i) c.restart(i);
        c.advance(20s);
        EXPECT_EQ(purse_at(c, nodes - 1)->coins.value(), 10);
    }
}

TEST(a_transaction, fails_without_a_majority_while_all_else_goes_on) {
    voting_cluster c(3, seed(3));
    add(c, 0, 10);
    c.cut_off(0);
    c.advance(10s);
    EXPECT_NE(failure_of([&] { add(c, 0, 1); }).find("has changed nothing"), std::string::npos);
    change(
        c, 0, "ada", [](player& p) { p.score += 1; }, true);
    EXPECT_EQ(purse_at(c, 0)->coins.value(), 10);
    EXPECT_TRUE(add(c, 1, 5));
    c.heal();
    c.advance(1min);
    EXPECT_EQ(purse_at(c, 0)->coins.value(), 15);
}

TEST(a_transaction, of_a_distant_node_does_not_starve_on_a_hot_object_or_with_a_query) {
    std::int64_t count = 0;
    bool ends = false;
    voting_cluster c(3, seed(4));
    c.discard_first_runs(false);
    dunlin::sim::faults slow;
    slow.delay_min = 40ms;
    auto const far = (decider(c) + 1) % 3;
    for (auto const near : {(far + 1) % 3, (far + 2) % 3}) {
        c.wire().set_faults(voting_cluster::name(near), voting_cluster::name(far), slow);
        c.wire().set_faults(voting_cluster::name(far), voting_cluster::name(near), slow);
        for (int k = 0; k < 4; ++k) c.spawn(near, [&](dunlin::node& n) { return keep_adding(n, count, ends); });
    }
    for (int k = 0; k < 3; ++k) {
        add(c, far, 1);
        c.run(far, [](dunlin::node& n) { return adding(n, "b", 1, true); });
    }
    ends = true;
    c.advance(10s);
    EXPECT_GT(count, 100);
    EXPECT_EQ(purse_at(c, far)->coins.value(), count + 3);
}

TEST(transactions, leave_nothing_behind) {
    voting_cluster c(3, seed(5));
    for (std::size_t k = 0; k < 300; ++k) add(c, k % 3, 1);
    EXPECT_GT(figures(c, 0).commit_bytes, 0U);
    c.advance(1min);
    for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(figures(c, i).commit_bytes, 0U);
}

TEST(transactions, go_on_if_the_recent_commits_are_larger_than_the_memory) {
    voting_cluster c(3, seed(7), [](std::size_t, dunlin::options& o) { o.memory(16 << 10); });
    for (int k = 0; k < 200; ++k) add(c, 0, 1);
    for (std::size_t i = 0; i < 3; ++i) c.kill(i);
    c.advance(1min);
    for (std::size_t i = 0; i < 3; ++i) c.restart(i);
    c.advance(1min);
    EXPECT_TRUE(claim(c, 0, "ada", "test"));
    EXPECT_TRUE(add(c, 1, 1));
    EXPECT_EQ(purse_at(c, 1)->coins.value(), 201);
    c.advance(1min);
    EXPECT_EQ(figures(c, 0).commit_bytes, 0U);
}

TEST(transactions, go_on_after_force_and_two_orders_converge_with_an_alarm) {
    for (bool const others_commit : {false, true}) {
        voting_cluster c(3, seed(6));
        add(c, 0, 10);
        c.advance(1s);
        c.cut_off(0);
        c.advance(10s);
        if (others_commit) add(c, 1, 7, "b");
        value_of(call<bool>(c, 0, [](dunlin::node& n, auto done) { n.force_decisions(done); }));
        add(c, 0, 5);
        c.heal();
        c.advance(2min);
        add(c, 2, 1);
        add(c, 0, 1, "b");
        c.advance(1min);
        for (std::size_t i = 0; i < 3; ++i) {
            EXPECT_EQ(purse_at(c, i)->coins.value(), 16);
            EXPECT_EQ(purse_at(c, i, "b")->coins.value(), others_commit ? 8 : 1);
            EXPECT_EQ(has_alarm(c, i, "two independent orders"), others_commit);
        }
    }
}

void create_in_match(cluster& c, std::size_t i, std::int64_t coins) {
    c.run(i, [&](dunlin::node& n) { return n.space("match").create<purse>("a", [=](purse& p) { p.coins = coins; }); });
}
std::int64_t coins_in_match(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) { return n.space("match").get<purse>("a"); })->coins.value();
}
/// The first nodes drop it at the same time.
std::vector<error_code> drop_match(cluster& c, std::size_t nodes) {
    std::vector<error_code> results;
    auto const note = [&](error_code ec) { results.push_back(ec); };
    for (std::size_t i = 0; i < nodes; ++i) c.node(i).space("match").drop(dunlin::drop_options().everywhere(), note);
    EXPECT_TRUE(c.time().run_until([&] { return results.size() == nodes; }, 2min));
    return results;
}

TEST(a_transaction, outlasts_a_long_absence_of_the_only_holder_that_has_not_saved_it) {
    voting_cluster c(3, seed(18));
    auto const holder = (decider(c) + 1) % 3;
    create_in_match(c, holder, 5);
    c.advance(1min);
    c.disk(holder).hangs = true;
    change(c, holder, "ada", [](player& p) { p.score += 1; }); // the disk hangs in this write
    c.advance(100ms);
    c.run(holder, [](dunlin::node& n) {
        return n.transact([&n](transaction const& t) { return add_coins(t.in(n.space("match")), "a", 1, false); });
    });
    c.crash(holder);
    c.disk(holder).hangs = false;
    c.advance(2min);
    c.restart(holder);
    c.node(holder).space("match");
    c.advance(20s);
    EXPECT_EQ(coins_in_match(c, holder), 6);
}

TEST(transactions, end_with_the_last_replica_of_their_space) {
    for (auto const& [nodes, holders] : {std::pair(1U, 1U), std::pair(3U, 1U), std::pair(3U, 3U)})
        for (auto const age : {0s, 60s}) {
            voting_cluster c(nodes, seed(8));
            create_in_match(c, 0, 5);
            for (std::size_t i = 0; i < holders; ++i) c.node(i).space("match");
            c.advance(age + 200ms);
            auto const began = c.time().now();
            EXPECT_EQ(drop_match(c, holders), std::vector<error_code>(holders));
            EXPECT_LT(c.time().now() - began, 1s);
            EXPECT_EQ(failure_of([&] { create_in_match(c, 0, 1); }), "");
            EXPECT_EQ(coins_in_match(c, 0), 1);
            EXPECT_FALSE(has_alarm(c, 0, "all its commits"));
        }
}

TEST(transactions, of_a_deleted_space_never_reach_a_node_that_comes_later) {
    for (auto const after : {0s, 5s, 11s, 30s}) {
        voting_cluster c(3, seed(19));
        open_single_copy(c, 0, "match");
        create_in_match(c, 0, 5);
        c.node(1).space("match").drop(dunlin::drop_options().everywhere(), [](error_code ec) { EXPECT_FALSE(ec); });
        c.advance(after + 1s);
        auto const late = c.add();
        c.restart(late);
        EXPECT_EQ(failure_of([&] { create_in_match(c, late, 1); }), "");
        c.advance(20s);
        for (std::size_t i = 0; i < c.size(); ++i) EXPECT_EQ(coins_in_match(c, i), 1) << i;
        EXPECT_TRUE(figures(c, 0).backlogs.empty());
    }
}

TEST(transactions, outlast_a_drop_that_has_no_majority) {
    voting_cluster c(3, seed(9));
    for (std::size_t i = 0; i < 2; ++i) c.node(i).space("match");
    c.advance(5s);
    c.crash(1);
    create_in_match(c, 0, 5);
    c.cut_off(0);
    c.advance(10s);
    EXPECT_TRUE(drop_match(c, 1).at(0));
    EXPECT_EQ(coins_in_match(c, 0), 5);
    c.heal();
    c.restart(1);
    c.advance(1min);
    c.run(1, [](dunlin::node& n) { return n.space("match").create<purse>("b", [](purse&) {}); });
    c.advance(1min);
    EXPECT_EQ(coins_in_match(c, 1), 5);
    EXPECT_FALSE(has_alarm(c, 1, "two independent orders"));
}

TEST(transactions, let_a_node_end_during_the_drop_of_their_space) {
    for (auto const after : {0ms, 1ms, 4ms, 16ms, 64ms, 1000ms})
        for (bool const is_killed : {false, true}) {
            std::optional<error_code> result;
            voting_cluster c(3, seed(10));
            create_in_match(c, 0, 5);
            c.node(0).space("match").drop(dunlin::drop_options().copies_left(0), [&](error_code ec) { result = ec; });
            c.advance(after);
            if (!is_killed) {
                c.node(0).stop([](error_code) {});
                EXPECT_TRUE(c.time().run_until([&] { return result.has_value(); }, 1min));
            }
            c.kill(0);
            c.restart(0);
            c.node(0).space("match");
            c.advance(20s);
            EXPECT_FALSE(drop_match(c, 1).at(0));
        }
}

} // namespace
} // namespace transacted
