// Claims, sequences and stock, and the voters that decide them (docs/guides/decisions.md).
#include "decision_fixture.hpp"
#include <dunlin/lib/node/node_body.hpp>

namespace decided {
namespace {

std::optional<std::string> holder(cluster& c, std::size_t i, std::string const& name) {
    return value_of(call<std::optional<std::string>>(
        c, i, [&](dunlin::node& n, auto done) { n.holder_of("email", name, 10s, done); }));
}
void release(cluster& c, std::size_t i, std::string const& name, std::string const& from) {
    value_of(call<bool>(c, i, [&](dunlin::node& n, auto done) { n.release_claim("email", name, from, 10s, done); }));
}
std::uint64_t next_number(cluster& c, std::size_t i) {
    return value_of(
        call<std::uint64_t>(c, i, [](dunlin::node& n, auto done) { n.sequence("orders").next(10s, done); }));
}
error_code deliver(cluster& c, std::size_t i, std::int64_t amount, std::string const& id) {
    return call<bool>(c, i, [&](dunlin::node& n, auto done) { n.stock("tea").add(amount, id, 10s, done); }).first;
}
std::pair<error_code, bool> take(cluster& c, std::size_t i, std::int64_t amount, std::string const& id) {
    return call<bool>(c, i, [&](dunlin::node& n, auto done) { n.stock("tea").take(amount, id, 10s, done); });
}
void give_back(cluster& c, std::size_t i, std::string const& id) {
    value_of(call<bool>(c, i, [&](dunlin::node& n, auto done) { n.stock("tea").give_back(id, 10s, done); }));
}
std::int64_t left(cluster& c, std::size_t i) {
    return value_of(call<std::int64_t>(c, i, [](dunlin::node& n, auto done) { n.stock("tea").left(10s, done); }));
}
error_code force(cluster& c, std::size_t i) {
    return call<bool>(c, i, [](dunlin::node& n, auto done) { n.force_decisions(done); }).first;
}
void join_all(std::size_t, dunlin::options& o) { o.join("n0:1 n1:1 n2:1"); }

TEST(claims, have_one_winner_among_concurrent_callers) {
    cluster c(3, seed(1));
    c.advance(2s);
    std::map<int, int> winners;
    int answers = 0;
    for (int k = 0; k < 600; ++k)
        c.node(std::size_t(k % 3))
            .claim("email", std::to_string(k / 3), std::to_string(k), 10s, [&, k](error_code ec, bool won) {
                EXPECT_FALSE(ec) << ec.message();
                ++answers;
                winners[k / 3] += won ? 1 : 0;
            });
    c.advance(10s);
    EXPECT_EQ(answers, 600);
    for (auto const& [name, count] : winners) EXPECT_EQ(count, 1) << name;
}

TEST(claims, can_be_repeated_read_and_released) {
    voting_cluster c(3, seed(2));
    EXPECT_EQ(holder(c, 2, "ada"), std::nullopt);
    EXPECT_TRUE(claim(c, 0, "ada", "1"));
    EXPECT_TRUE(claim(c, 1, "ada", "1"));
    EXPECT_FALSE(claim(c, 1, "ada", "2"));
    release(c, 2, "ada", "2");
    EXPECT_EQ(holder(c, 2, "ada"), "1");
    release(c, 2, "ada", "1");
    EXPECT_EQ(holder(c, 0, "ada"), std::nullopt);
    EXPECT_TRUE(claim(c, 1, "ada", "2"));
    EXPECT_TRUE(value_of(call<bool>(c, 0, [](dunlin::node& n, auto done) { n.claim("nick", "ada", "3", 10s, done); })));
}

TEST(claims, wait_until_a_majority_has_them_on_disk) {
    voting_cluster c(3, seed(31));
    auto const first = decider(c);
    for (std::size_t const k : {1, 2}) c.disk((first + k) % 3).timing.sync = 1s;
    auto const begun = c.time().now();
    EXPECT_TRUE(claim(c, first, "ada", "1"));
    EXPECT_GE(c.time().now() - begun, 1s);
}

TEST(claims, leave_no_name_in_any_file) {
    voting_cluster c(3, seed(3));
    EXPECT_TRUE(claim(c, 1, "ada@example.org", "user 4711"));
    c.advance(1s);
    for (std::size_t i = 0; i < 3; ++i) {
        std::string all;
        auto const disk = c.disk(i).contents();
        for (auto const& [name, bytes] : disk.files) all += bytes;
        EXPECT_NE(all.find("user 4711"), std::string::npos);
        EXPECT_EQ(all.find("ada@"), std::string::npos);
    }
}

TEST(claims, leave_no_object_when_they_are_released) {
    voting_cluster c(3, seed(4));
    auto const objects = [&] {
        c.advance(1s);
        auto const& space = c.node(1).body()->spaces.at("dunlin.decisions");
        std::ptrdiff_t count = -1;
        space->lister().list(nullptr, -1, 1000, [&](auto, auto const& page, auto, auto) {
            count = std::ranges::count_if(page, [](auto const& o) { return o->live(); });
        });
        c.advance(1s);
        return count;
    };
    auto const before = objects();
    for (int k = 0; k < 20; ++k) EXPECT_TRUE(claim(c, 0, std::to_string(k), "x"));
    EXPECT_EQ(objects(), before + 20);
    for (int k = 0; k < 20; ++k) release(c, 0, std::to_string(k), "x");
    EXPECT_EQ(objects(), before);
}

TEST(claims, stay_released_when_a_late_write_of_the_old_decider_arrives) {
    voting_cluster c(3, seed(30));
    auto const old = decider(c), other = (old + 1) % 3;
    // The answers of the voters reach the decider, but its next entry reaches nobody.
    bool has_won = false;
    c.node(old).claim("email", "ada", "1", 10s, [&](error_code, bool won) { has_won = won; });
    auto const syncs = c.disk(other).counts.syncs;
    ASSERT_TRUE(c.time().run_until([&] { return c.disk(other).counts.syncs > syncs; }, 1s));
    for (std::size_t const k : {1, 2}) c.wire().clog(c.name(old), c.name((old + k) % 3), 10s);
    c.advance(1s);
    ASSERT_TRUE(has_won);
    release(c, other, "ada", "1");
    c.advance(1min);
    EXPECT_EQ(holder(c, other, "ada"), std::nullopt);
}

TEST(claims, are_not_read_from_a_decider_that_was_replaced) {
    voting_cluster c(3, seed(31));
    auto const old = decider(c);
    c.sleep(old);
    c.cut_off(old);
    EXPECT_TRUE(claim(c, (old + 1) % 3, "ada", "1"));
    c.wake(old);
    auto const read = [](dunlin::node& n, auto done) { n.holder_of("email", "ada", 5s, done); };
    EXPECT_EQ(call<std::optional<std::string>>(c, old, read).first, node_errc::no_majority);
}

TEST(claims, survive_a_power_cut_of_all_nodes) {
    voting_cluster c(3, seed(5));
    for (std::size_t i = 0; i < 3; ++i) c.disk(i).timing.sync = 100ms;
    change(c, 0, "p", [](player& p) { p.score += 1; });
    EXPECT_TRUE(claim(c, 1, "ada", "1"));
    for (std::size_t i = 0; i < 3; ++i) c.crash(i);
    for (std::size_t i = 0; i < 3; ++i) c.restart(i);
    EXPECT_FALSE(claim(c, 2, "ada", "2"));
}

TEST(claims, that_reach_the_decider_after_their_deadline_have_no_effect_also_over_a_new_link) {
    voting_cluster c(3, seed(1));
    auto const leader = decider(c), caller = (leader + 1) % 3;
    for (auto age = 100ms; age < 1s; age += 130ms) {
        auto const name = std::to_string(age.count());
        c.stop(caller);
        c.restart(caller);
        c.advance(age);
        c.wire().clog(voting_cluster::name(caller), voting_cluster::name(leader), 500ms);
        EXPECT_TRUE(try_claim(c, caller, name, "late", 50ms).first);
        c.advance(2s);
        EXPECT_TRUE(claim(c, leader, name, "next")) << name;
    }
}

TEST(claims, refuse_bad_input) {
    cluster c(1, seed(6), make_lone);
    EXPECT_EQ(try_claim(c, 0, "", "1").first, node_errc::bad_call);
    EXPECT_EQ(try_claim(c, 0, "ada", "").first, node_errc::bad_call);
    EXPECT_EQ(try_claim(c, 0, "ada", std::string(2000, 'x')).first, node_errc::bad_call);
    auto const ec = call<bool>(c, 0, [](dunlin::node& n, auto done) { n.claim("\xff", "ada", "1", 1s, done); }).first;
    EXPECT_EQ(ec, node_errc::bad_name);
    EXPECT_TRUE(claim(c, 0, std::string(100'000, '\xff'), "1"));
}

TEST(sequences, give_no_number_twice_and_seldom_ask) {
    voting_cluster c(3, seed(7));
    std::set<std::uint64_t> numbers;
    for (std::size_t k = 0; k < 3000; ++k) numbers.insert(next_number(c, k % 3));
    EXPECT_LT(figures(c, 1).answered, 12U);
    c.crash(1);
    c.restart(1);
    for (std::size_t k = 0; k < 300; ++k) numbers.insert(next_number(c, k % 3));
    EXPECT_EQ(numbers.size(), 3300U);
    EXPECT_EQ(*numbers.begin(), 1U);
}

TEST(sequences, keep_the_deadline_of_each_caller) {
    voting_cluster c(3, seed(8));
    c.cut_off(1);
    std::vector<int> failed_after;
    auto const began = c.time().now();
    for (int const seconds : {5, 1, 9})
        c.node(1).sequence("orders").next(seconds * 1s, [&](error_code ec, std::uint64_t) {
            if (ec) failed_after.push_back(int((c.time().now() - began) / 1s));
        });
    c.advance(10s);
    EXPECT_EQ(failed_after, (std::vector<int>{1, 5, 9}));
}

TEST(sequences, serve_a_steady_stream_again_after_an_outage) {
    voting_cluster c(3, seed(32));
    int served = 0;
    auto const call_for = [&](nanoseconds time) {
        for (auto k = time / 200us; k > 0; --k, c.advance(200us))
            c.node(1).sequence("orders").next(200ms, [&](error_code ec, std::uint64_t) { served += ec ? 0 : 1; });
    };
    for (std::size_t const i : {0, 2}) c.hold(i);
    call_for(500ms);
    for (std::size_t const i : {0, 2}) c.release(i);
    call_for(500ms);
    EXPECT_GT(served, 2000);
}

TEST(stock, sells_all_while_any_one_node_is_down) {
    for (std::size_t down = 0; down < 3; ++down) {
        voting_cluster c(3, seed(9));
        EXPECT_FALSE(deliver(c, down, 100, "first"));
        c.kill(down);
        int sold = 0;
        for (std::size_t k = 0; k < 110; ++k)
            sold += value_of(take(c, (down + 1 + k % 2) % 3, 1, std::to_string(k))) ? 1 : 0;
        EXPECT_EQ(sold, 100);
    }
}

TEST(stock, counts_each_order_and_delivery_once) {
    voting_cluster c(3, seed(10));
    EXPECT_FALSE(deliver(c, 0, 10, "a"));
    EXPECT_FALSE(deliver(c, 1, 10, "a"));
    EXPECT_TRUE(value_of(take(c, 1, 7, "a")));
    EXPECT_TRUE(value_of(take(c, 2, 7, "a")));
    EXPECT_FALSE(value_of(take(c, 2, 7, "b")));
    EXPECT_EQ(left(c, 0), 3);
    give_back(c, 0, "a");
    give_back(c, 1, "a");
    EXPECT_EQ(left(c, 2), 10);
    EXPECT_FALSE(value_of(take(c, 2, 7, "a"))) << "it was given back";
    EXPECT_TRUE(value_of(take(c, 2, 7, "b"))) << "a refused order may try again";
    give_back(c, 0, "late");
    EXPECT_FALSE(value_of(take(c, 2, 1, "late")));
    EXPECT_EQ(left(c, 1), 3);
}

TEST(stock, refuses_bad_amounts) {
    cluster c(1, seed(11), make_lone);
    EXPECT_FALSE(deliver(c, 0, 10, "a"));
    EXPECT_EQ(take(c, 0, -1, "x").first, dunlin::crdt_errc::bad_amount);
    EXPECT_EQ(deliver(c, 0, 0, "b"), dunlin::crdt_errc::bad_amount);
    EXPECT_EQ(deliver(c, 0, std::int64_t(1) << 62, "b"), dunlin::crdt_errc::out_of_bound);
    EXPECT_EQ(deliver(c, 0, 11, "a"), node_errc::bad_call);
    EXPECT_TRUE(value_of(take(c, 0, 2, "x")));
    EXPECT_SAYS(take(c, 0, 3, "x").first, "with the amount 2");
    EXPECT_EQ(left(c, 0), 8);
}

TEST(voters, are_not_chosen_for_a_program_that_needs_none) {
    cluster c(3, seed(12));
    change(c, 0, "p", [](player& p) { p.score += 1; });
    c.advance(1min);
    for (std::size_t i = 0; i < 3; ++i) {
        EXPECT_FALSE(c.node(i).stats().decisions);
        EXPECT_EQ(c.node(i).stats().spaces.size(), 1U);
    }
}

TEST(voters, are_chosen_at_the_start_if_the_option_is_set) {
    cluster c(7, seed(13), [](std::size_t, dunlin::options& o) { o.voters(5); });
    c.advance(5s);
    EXPECT_EQ(figures(c, 6).voters.size(), 5U);
}

TEST(voters, are_only_the_node_if_it_is_alone) {
    for (auto const* file : {"node.db", ":memory:"}) {
        cluster c(1, seed(14), [&](std::size_t, dunlin::options& o) { o.listen("").data(file); });
        EXPECT_TRUE(value_of(try_claim(c, 0, "ada", "1", 50ms)));
        c.crash(0);
        c.restart(0);
        EXPECT_EQ(value_of(try_claim(c, 0, "ada", "2", 50ms)), file[0] == ':');
    }
}

TEST(voters, never_include_an_old_file_that_is_opened_alone) {
    voting_cluster c(2, seed(15));
    c.stop(0);
    cluster alone(1, seed(15), make_lone, false);
    alone.disk(0).load(c.disk(0).contents());
    int runs = 0;
    alone.before_start([&](std::size_t, dunlin::node& n) {
        n.every("tick", 1s, [&]() -> awaitable<void> {
            ++runs;
            co_return;
        });
    });
    alone.restart(0);
    auto const ec = try_claim(alone, 0, "ada", "1").first;
    EXPECT_EQ(ec, node_errc::no_majority);
    EXPECT_SAYS(ec, "belongs to a cluster");
    alone.advance(1min);
    EXPECT_EQ(runs, 0);
    EXPECT_TRUE(has_alarm(alone, 0, "no job runs"));
}

TEST(voters, grow_from_one_to_three) {
    voting_cluster c(1, seed(16));
    EXPECT_TRUE(claim(c, 0, "ada", "1"));
    for (std::size_t const count : {2, 3, 4}) {
        c.restart(c.add());
        c.advance(5s);
        EXPECT_EQ(figures(c, count - 1).voters.size(), std::min<std::size_t>(count, 3));
    }
    c.kill(0);
    EXPECT_FALSE(claim(c, 3, "ada", "2"));
}

TEST(voters, wait_for_pods_that_start_one_after_the_other) {
    cluster c(3, seed(17), join_all, false);
    c.restart(0);
    auto const ec = try_claim(c, 0, "ada", "1").first;
    EXPECT_EQ(ec, node_errc::no_majority);
    EXPECT_SAYS(ec, "have not answered: n1:1, n2:1");
    EXPECT_EQ(c.node(0).readiness(), dunlin::readiness::ready);
    c.restart(1);
    c.advance(3s);
    EXPECT_EQ(c.node(1).readiness(), dunlin::readiness::ready);
    c.restart(2);
    EXPECT_TRUE(claim(c, 1, "ada", "2"));
    c.advance(5s);
    c.stop(0);
    EXPECT_FALSE(claim(c, 2, "ada", "3"));
}

TEST(voters, are_first_chosen_by_all_members) {
    cluster c(3, seed(18));
    c.advance(2s);
    c.kill(2);
    auto const ec = try_claim(c, 0, "ada", "1").first;
    EXPECT_SAYS(ec, "all members must agree");
    EXPECT_SAYS(ec, "'n2' at n2:1");
    c.restart(2);
    EXPECT_TRUE(claim(c, 0, "ada", "1"));
}

TEST(voters, serve_nodes_without_a_file) {
    voting_cluster c(4, seed(19), [](std::size_t i, dunlin::options& o) { o.data(i == 3 ? ":memory:" : "node.db"); });
    EXPECT_FALSE(claim(c, 3, "first", "guest"));
    EXPECT_TRUE(own(c, 3, "match").valid());
    EXPECT_EQ(std::ranges::count(figures(c, 3).voters, c.node(3).id()), 0);
}

TEST(voters, serve_members_that_do_not_listen) {
    voting_cluster c(3, seed(33), [](std::size_t i, dunlin::options& o) {
        if (i > 0) o.listen("").join("n0:1");
    });
    EXPECT_FALSE(claim(c, 2, "first", "other"));
    EXPECT_EQ(figures(c, 1).voters, std::vector{c.node(0).id()});
}

TEST(voters, count_a_node_whose_clock_has_gone_back_with_its_file) {
    voting_cluster c(3, seed(34));
    c.stop(1);
    auto const old = c.disk(1).contents();
    c.clock(1).jump(50s);
    c.restart(1);
    c.advance(5s);
    c.kill(1);
    c.clock(1).jump(-50s);
    c.disk(1).load(old);
    c.restart(1);
    c.advance(5s);
    c.kill(2);
    EXPECT_TRUE(claim(c, 0, "ada", "1"));
}

TEST(voters, need_a_file) {
    cluster c(2, seed(20), [](std::size_t, dunlin::options& o) { o.data(":memory:"); });
    EXPECT_SAYS(try_claim(c, 0, "ada", "1").first, "no node has a data file");
}

TEST(voters, are_named_when_they_are_missing_and_other_objects_keep_working) {
    voting_cluster c(3, seed(21));
    c.kill(1);
    c.hold(2);
    auto const ec = try_claim(c, 0, "ada", "1").first;
    EXPECT_EQ(ec, node_errc::no_majority);
    EXPECT_SAYS(ec, "'n1'");
    EXPECT_SAYS(ec, "'n2'");
    change(
        c, 0, "p", [](player& p) { p.score += 1; }, true);
    EXPECT_EQ(c.node(0).readiness(), dunlin::readiness::ready);
    c.release(2);
    EXPECT_TRUE(claim(c, 0, "ada", "1"));
}

TEST(voters, elect_another_decider_within_seconds) {
    using fault = void (*)(voting_cluster&, std::size_t);
    std::pair<fault, nanoseconds> const cases[] = {{[](voting_cluster& c, std::size_t i) { c.kill(i); }, 400ms},
                                                   {[](voting_cluster& c, std::size_t i) { c.stop(i); }, 400ms},
                                                   {[](voting_cluster& c, std::size_t i) { c.hold(i); }, 2s},
                                                   {[](voting_cluster& c, std::size_t i) { c.cut_off(i); }, 2s}};
    for (auto const& [strike, most] : cases) {
        voting_cluster c(3, seed(22));
        auto const old = decider(c);
        strike(c, old);
        EXPECT_TRUE(value_of(try_claim(c, (old + 1) % 3, "ada", "1", most)));
    }
}

TEST(voters, keep_their_decider_when_a_node_returns) {
    voting_cluster c(3, seed(23));
    auto const term = figures(c, 0).term;
    auto const other = (decider(c) + 1) % 3;
    c.cut_off(other);
    c.advance(20s);
    c.heal();
    c.advance(35s);
    c.kill(other);
    c.restart(other);
    EXPECT_TRUE(claim(c, other, "ada", "1"));
    EXPECT_EQ(figures(c, other).term, term);
}

TEST(voters, replace_one_that_is_silent_for_a_minute) {
    voting_cluster c(4, seed(24));
    auto const is_voter = [&](std::size_t i) { return std::ranges::count(figures(c, i).voters, c.node(i).id()) == 1; };
    std::vector<std::size_t> voters;
    for (std::size_t i = 0; i < 4; ++i)
        if (is_voter(i)) voters.push_back(i);
    ASSERT_EQ(voters.size(), 3U);
    c.kill(voters[0]);
    c.advance(65s);
    c.kill(voters[1]);
    EXPECT_FALSE(claim(c, voters[2], "first", "other"));
}

TEST(voters, that_distrust_their_files_wait_when_one_is_dead_and_another_has_restarted) {
    voting_cluster c(3, seed(25));
    distrust_files(c);
    c.kill(2);
    c.kill(1);
    c.restart(1);
    auto const ec = try_claim(c, 0, "ada", "1").first;
    EXPECT_SAYS(ec, "do not answer");
    EXPECT_SAYS(ec, "have restarted");
    c.restart(2);
    EXPECT_TRUE(claim(c, 0, "ada", "1"));
}

TEST(voters, do_not_believe_an_old_file) {
    voting_cluster c(3, seed(26));
    c.stop(1);
    auto const old = c.disk(1).contents();
    c.restart(1);
    c.advance(5s);
    c.cut_off(2);
    EXPECT_TRUE(claim(c, 1, "ada", "1"));
    c.kill(1);
    c.disk(1).load(old);
    c.heal();
    c.cut_off(0);
    c.restart(1);
    EXPECT_EQ(try_claim(c, 2, "ada", "2").first, node_errc::no_majority);
    c.heal();
    EXPECT_FALSE(value_of(try_claim(c, 2, "ada", "2", 1min)));
}

TEST(force, makes_the_last_node_the_voter_and_lets_numbers_jump) {
    voting_cluster c(3, seed(27));
    auto const token = own(c, 0, "match").token();
    EXPECT_EQ(next_number(c, 1), 1U);
    EXPECT_EQ(force(c, 0), node_errc::bad_call) << "nothing is wrong";
    c.kill(1);
    c.kill(2);
    EXPECT_FALSE(force(c, 0));
    EXPECT_FALSE(claim(c, 0, "first", "other"));
    EXPECT_GT(own(c, 0, "match").token(), token + (std::uint64_t(1) << 32));
    EXPECT_GT(next_number(c, 0), std::uint64_t(1) << 32);
    c.restart(1);
    c.advance(10s);
    EXPECT_EQ(figures(c, 1).voters.size(), 2U);
}

/// Nodes 1 and 2 are lost, and the operator does what the manual says. Then node 0 restarts.
void leave_one_member(cluster& c) {
    std::vector const lost{c.node(1).id(), c.node(2).id()};
    c.kill(1);
    EXPECT_EQ(figures(c, 0).trouble.find("force"), std::string::npos) << "two of three are enough";
    c.kill(2);
    EXPECT_SAYS(try_claim(c, 0, "ada", "1").first, "dunlin decisions force");
    EXPECT_FALSE(force(c, 0));
    for (auto const& id : lost) value_of(call<bool>(c, 0, [&](dunlin::node& n, auto done) { n.remove(id, done); }));
    c.advance(1s);
    EXPECT_EQ(figures(c, 0).trouble, "");
    c.stop(0);
    c.restart(0);
}

TEST(force, lets_the_last_member_decide_after_a_restart) {
    voting_cluster c(3, seed(35));
    leave_one_member(c);
    EXPECT_TRUE(claim(c, 0, "ada", "1"));
}

TEST(force, is_the_advice_if_a_needed_voter_was_removed) {
    voting_cluster c(3, seed(36));
    distrust_files(c);
    auto const lost = c.node(2).id();
    c.kill(2);
    c.kill(1);
    c.restart(1);
    c.advance(3s);
    value_of(call<bool>(c, 0, [&](dunlin::node& n, auto done) { n.remove(lost, done); }));
    auto const ec = try_claim(c, 0, "ada", "1").first;
    EXPECT_SAYS(ec, "were removed");
    EXPECT_EQ(ec.message().find("Start them"), std::string::npos) << ec.message();
    EXPECT_FALSE(force(c, 0));
    EXPECT_TRUE(claim(c, 0, "ada", "1"));
}

TEST(force, tells_a_last_member_with_join_addresses_why_it_waits) {
    voting_cluster c(3, seed(35), join_all);
    distrust_files(c);
    leave_one_member(c);
    EXPECT_SAYS(try_claim(c, 0, "ada", "1").first, "start it without them");
}

TEST(force, tells_a_restarted_survivor_with_join_addresses_what_to_do) {
    voting_cluster c(3, seed(36), join_all);
    for (std::size_t i = 0; i < 3; ++i) c.kill(i);
    c.restart(0);
    EXPECT_SAYS(force(c, 0), "start it without them");
}

TEST(stock, errors_name_the_range_of_amounts) {
    voting_cluster c(1, seed(37));
    auto const taken =
        call<bool>(c, 0, [](dunlin::node& n, auto done) { n.stock("tea").take(0, "order 1", 1s, done); });
    EXPECT_EQ(taken.first, dunlin::crdt_errc::bad_amount);
    EXPECT_SAYS(taken.first, "between 1 and 2^62");
}

TEST(decisions, fail_when_the_node_has_stopped) {
    voting_cluster c(3, seed(29));
    c.cut_off(0);
    std::optional<error_code> waiting;
    c.node(0).claim("email", "ada", "1", 1h, [&](error_code ec, bool) { waiting = ec; });
    EXPECT_FALSE(call<bool>(c, 0, [](dunlin::node& n, auto done) { n.stop(done); }).first);
    c.advance(1ms);
    EXPECT_EQ(waiting, error_code(node_errc::stopped));
    EXPECT_EQ(try_claim(c, 0, "ada", "1").first, node_errc::stopped);
    EXPECT_EQ(try_own(c, 0, "match", 1s).first, node_errc::stopped);
}

} // namespace
} // namespace decided
