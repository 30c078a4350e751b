// Transactions in spaces whose holders are few or away.
#include "../decision_fixture.hpp"
#include <dunlin/lib/decide/commit_feed.hpp>

namespace held_commits {
using namespace decided;
using dunlin::transaction;

struct till {
    dunlin::latest<std::int64_t> coins;
    dunlin::latest<std::string> filling;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(till, coins, filling, rule)

namespace {

awaitable<std::int64_t> add_in(transaction t, std::int64_t amount, std::size_t bytes = 0) {
    auto one = co_await t.find<till>("a");
    auto const as_it_is = [](till&) {};
    if (!one) one = co_await t.create<till>("a", as_it_is);
    if (amount) one->coins = one->coins.value() + amount;
    if (bytes) one->filling = std::string(bytes, 'x');
    co_return one->coins.value();
}
std::int64_t add(cluster& c, std::size_t i, std::string const& space, std::int64_t amount, std::size_t bytes = 0) {
    return c.run(i, [&](dunlin::node& n) {
        return n.transact([&](transaction const& t) { return add_in(t.in(n.space(space)), amount, bytes); });
    });
}
void remove_member(cluster& c, std::size_t by, dunlin::node_id const& id) {
    value_of(call<bool>(c, by, [&](dunlin::node& n, auto done) { n.force_remove(dunlin::hex_of(id), done); }));
}

TEST(a_commit, in_a_new_space_outlasts_the_loss_of_its_only_holder) {
    for (auto const age : {0ms, 30ms, 300ms, 15'000ms}) {
        voting_cluster c(3, seed(1));
        auto const both = [&](transaction t) -> awaitable<void> {
            co_await add_in(t, -70);
            co_await add_in(t.in(c.node(2).space("match")), 70);
        };
        c.run(2, [&](dunlin::node& n) { return n.transact(both); });
        c.advance(age);
        auto const lost = c.node(2).id();
        c.crash(2);
        c.advance(2min);
        remove_member(c, 0, lost); // without a second copy, only the voters have its commits
        c.advance(1min);
        EXPECT_EQ(add(c, 0, "main", 0), -70);
        EXPECT_EQ(add(c, 1, "match", 0), 70) << age.count();
        c.advance(1min);
        EXPECT_TRUE(figures(c, 0).backlogs.empty());
        EXPECT_FALSE(has_alarm(c, 1, "all its commits"));
    }
}

TEST(a_named_space, with_commits_gets_three_copies_and_goes_on_while_one_is_away) {
    voting_cluster c(3, seed(2));
    add(c, 0, "match", 1);
    c.advance(10s);
    c.crash(0);
    c.advance(10s);
    for (int k = 0; k < 20; ++k) add(c, 1, "match", 1);
    c.advance(30s);
    EXPECT_TRUE(figures(c, 1).backlogs.empty());
    EXPECT_EQ(figures(c, 1).commit_bytes, 0U);
    EXPECT_EQ(add(c, 2, "match", 0), 21);
}

/// Five members, of which two do not vote. The space is on these two and one voter, because the others have dropped it.
struct stuck_space : cluster {
    std::vector<std::size_t> others; // they do not vote
    std::size_t holder = 0;

    explicit stuck_space(std::uint64_t of_seed)
        : cluster(
              5, of_seed, [](std::size_t, dunlin::options& o) { o.voters(3); }, false) {
        set_thresholds({.decision_bytes = 20'000, .backlog_bytes = 300'000});
        for (std::size_t i = 0; i < size(); ++i) restart(i);
        advance(1min);
        for (std::size_t i = 0; i < size(); ++i)
            std::ranges::count(figures(*this, 0).voters, node(i).id()) ? void(holder = i) : others.push_back(i);
        for (auto const i : {holder, others.at(0), others.at(1)}) node(i).space("match");
        advance(5s);
        held_commits::add(*this, holder, "match", 1);
        advance(30s);
        for (std::size_t i = 0; i < size(); ++i) disk(i).hangs = std::ranges::count(others, i);
        for (auto const i : others) crash(i), disk(i).hangs = false;
    }
};

TEST(a_space, whose_holders_are_away_stops_alone_and_loses_nothing) {
    stuck_space c(seed(3));
    std::int64_t count = 1;
    std::string failure;
    for (int k = 0; k < 100 && failure.empty(); ++k) try {
            add(c, c.holder, "main", 1);
            count = add(c, c.holder, "match", 1, 30'000);
            c.advance(200ms);
        } catch (boost::system::system_error const& e) { failure = e.what(); }
    EXPECT_NE(failure.find("the space 'match'; start or remove"), std::string::npos) << failure;
    EXPECT_NE(c.node(c.holder).stats().decisions->backlogs.at(0).missing_holders, "");
    add(c, c.holder, "main", 1);
    c.crash(c.holder);
    for (auto const i : c.others) c.restart(i), c.node(i).space("match");
    c.advance(1min);
    EXPECT_EQ(add(c, c.others[0], "match", 1), count + 1);
    c.advance(1min);
    EXPECT_TRUE(figures(c, c.others[0]).backlogs.empty());
    EXPECT_FALSE(has_alarm(c, c.others[0], "all its commits"));
}

TEST(a_backlog, goes_with_the_last_replica_of_its_space) {
    stuck_space c(seed(4));
    add(c, c.holder, "match", 1);
    c.advance(15s);
    ASSERT_FALSE(figures(c, c.holder).backlogs.empty());
    for (auto const i : c.others) c.restart(i);
    std::vector<error_code> results;
    c.node(c.holder).space("match").drop(dunlin::drop_options().everywhere(),
                                         [&](error_code ec) { results.push_back(ec); });
    c.advance(2min);
    EXPECT_EQ(results, std::vector<error_code>(1));
    EXPECT_TRUE(figures(c, c.holder).backlogs.empty());
    EXPECT_EQ(add(c, c.holder, "match", 0), 0);
}

TEST(a_commit, never_overtakes_an_ordinary_change_that_its_caller_had_made) {
    voting_cluster c(3, seed(5));
    add(c, 0, "main", 1);
    auto const leader = decider(c), caller = (leader + 1) % 3, third = (leader + 2) % 3;
    c.advance(2s);
    c.wire().clog(voting_cluster::name(caller), voting_cluster::name(third), 500ms);
    change(c, caller, "ada", [](player& p) { p.score += 1; });
    add(c, caller, "main", 1);
    auto const has_commit = [&] { return c.node(third).open_now<till>("a")->coins.value() == 2; };
    for (int k = 0; k < 3000 && !has_commit(); ++k) c.advance(1ms);
    ASSERT_TRUE(has_commit());
    EXPECT_EQ(c.node(third).open_now<player>("ada")->score.value(), 1);
}

TEST(a_lone_node, has_each_commit_in_its_space_after_a_power_cut) {
    cluster c(1, seed(6), make_lone);
    for (std::int64_t k = 1; k < 6; ++k) {
        add(c, 0, "main", 1);
        c.crash(0);
        c.restart(0);
        EXPECT_EQ(c.node(0).open_now<till>("a")->coins.value(), k);
    }
}

} // namespace
} // namespace held_commits
