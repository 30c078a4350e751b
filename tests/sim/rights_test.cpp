// Bounded counters in a cluster. Whatever fails, the nodes never spend more than was deposited. A node that wants to
// spend gets the rights.
#include "rights_fixture.hpp"
#include <dunlin/lib/space/features/rights.hpp>

namespace rights_tests {

TEST(rights, come_to_who_spends) {
    cluster c(3, seed(401));
    deposit(c, 0, 1000);
    ASSERT_SETTLES(c);
    EXPECT_FALSE(try_spend(c, 1, 300)) << "nobody has given it any";
    EXPECT_EQ(spend(c, 1, 300), answer::spent);
    EXPECT_EQ(spend(c, 2, 600), answer::spent);
    ASSERT_SETTLES(c);
    for (std::size_t i : {0, 1, 2}) EXPECT_EQ(value(c, i), 100) << c.describe();
    EXPECT_EQ(spend(c, 0, 100), answer::spent) << "what was given away comes back";
    EXPECT_EQ(spend(c, 1, 1), answer::insufficient);
}

TEST(rights, of_a_miss_come_in_the_background) {
    cluster c(3, seed(402));
    deposit(c, 0, 1000);
    ASSERT_SETTLES(c);
    EXPECT_FALSE(try_spend(c, 1, 50));
    c.advance(2s);
    EXPECT_TRUE(try_spend(c, 1, 50));
}

TEST(rights, a_spend_tells_insufficient_from_cannot_tell_yet) {
    cluster c(3, seed(403));
    deposit(c, 0, 1000);
    ASSERT_SETTLES(c);
    EXPECT_EQ(spend(c, 1, 1001), answer::insufficient);
    c.partition({0}, {1, 2});
    EXPECT_EQ(spend(c, 1, 900, 3s), answer::timed_out);
    EXPECT_EQ(value(c, 1), 1000) << "nothing was spent";
    c.heal();
    EXPECT_EQ(spend(c, 1, 900, 60s), answer::spent);
    ASSERT_SETTLES(c);
    EXPECT_EQ(value(c, 2), 100);
}

TEST(rights, a_spend_that_is_given_up_spends_nothing_later) {
    cluster c(3, seed(404));
    deposit(c, 0, 1000);
    ASSERT_SETTLES(c);
    c.partition({0}, {1, 2});
    EXPECT_EQ(spend(c, 1, 900, 1s), answer::timed_out);
    c.heal();
    c.advance(60s);
    ASSERT_SETTLES(c);
    EXPECT_EQ(value(c, 1), 1000);
}

TEST(rights, the_next_run_inherits_all_but_the_pocket) {
    cluster c(3, seed(405));
    deposit(c, 0, 1000);
    c.advance(5s);
    auto pocket = available(c, 0);
    EXPECT_LE(pocket, 250) << "in quiet three quarters go back";
    EXPECT_GT(pocket, 0);
    c.crash(0);
    c.restart(0);
    EXPECT_EQ(available(c, 0), 0);
    EXPECT_EQ(spend(c, 0, 1000 - pocket), answer::spent);
    EXPECT_EQ(spend(c, 0, pocket, 5s), answer::timed_out) << "what may have been spent before nobody knows";
    EXPECT_EQ(value(c, 0), pocket);
    for (std::size_t i : {0, 1, 2})
        EXPECT_EQ(asked(c, i, [](auto& p) { return p.stranded(p->balance); }), pocket) << "and it is shown";
}

TEST(rights, an_orderly_stop_leaves_nothing_in_a_pocket) {
    cluster c(3, seed(406));
    deposit(c, 0, 1000);
    c.stop(0);
    c.restart(0);
    EXPECT_EQ(spend(c, 0, 1000), answer::spent);
}

// The gift empties its pocket, which must not make it ask for the same rights again.
TEST(rights, of_a_node_without_a_file_stay_with_its_heir) {
    for (std::uint64_t n = 0; n < 20; ++n) {
        cluster c(1, seed(4060 + n));
        deposit(c, 0, 1, "other");
        auto const guest = c.add([](std::size_t, dunlin::options& o) { o.data(":memory:").save_at_members(true); });
        c.restart(guest);
        c.advance(2s);
        dunlin::sim::faults slow; // a change of the heir must arrive while the node stops
        slow.delay_min = 30ms;
        c.wire().set_faults(slow);
        deposit(c, guest, 10);
        c.advance(n * 20ms);
        deposit(c, 0, 1);
        c.stop(guest);
        auto const has_wish = [](auto& p) {
            return std::ranges::any_of(p->balance.shares(), [](auto const& s) { return s.wanted > 0; });
        };
        EXPECT_FALSE(asked(c, 0, has_wish)) << n;
        EXPECT_EQ(spend(c, 0, 11), answer::spent) << n;
    }
}

TEST(rights, alone_on_one_file_come_back_after_a_restart) {
    cluster c(1, seed(407));
    deposit(c, 0, 1000);
    EXPECT_TRUE(try_spend(c, 0, 1));
    c.stop(0);
    c.restart(0);
    EXPECT_EQ(spend(c, 0, 999), answer::spent);
    EXPECT_EQ(spend(c, 0, 1), answer::insufficient);
}

TEST(rights, without_most_of_the_others_only_the_pocket_is_spent) {
    cluster c(5, seed(408));
    deposit(c, 0, 1000);
    c.advance(5s);
    ASSERT_SETTLES(c);
    c.partition({0, 1}, {2, 3, 4});
    auto pocket = available(c, 0);
    EXPECT_TRUE(try_spend(c, 0, pocket));
    EXPECT_EQ(spend(c, 0, 500, 5s), answer::timed_out);
    c.heal();
    EXPECT_EQ(spend(c, 0, 500, 60s), answer::spent);
}

// An old copy of the file still lists rights that have been spent since.
TEST(rights, an_old_copy_of_the_file_spends_nothing_twice) {
    cluster c(3, seed(409));
    deposit(c, 0, 1000);
    c.advance(5s);
    ASSERT_SETTLES(c);
    auto backup = c.disk(0).contents();
    EXPECT_EQ(spend(c, 0, 1000), answer::spent);
    ASSERT_SETTLES(c);
    c.kill(0);
    c.disk(0).load(backup);
    c.partition({0}, {1, 2});
    c.restart(0);
    EXPECT_EQ(value(c, 0), 1000) << "as far as it knows";
    EXPECT_NE(spend(c, 0, 500, 5s), answer::spent);
    c.heal();
    EXPECT_NE(spend(c, 0, 500, 20s), answer::spent);
    ASSERT_SETTLES(c);
    EXPECT_EQ(value(c, 0), 0);
}

TEST(rights, two_processes_from_one_copy_share_what_there_is) {
    cluster c(3, seed(410));
    deposit(c, 0, 1000);
    c.advance(5s);
    c.stop(0);
    auto copy = c.twin(0, c.disk(0).contents());
    c.restart(0);
    c.restart(copy, 10s);
    std::int64_t spent = 0;
    for (int k = 0; k < 30; ++k)
        for (auto i : {std::size_t(0), copy}) spent += spend(c, i, 50, 2s) == answer::spent ? 50 : 0;
    EXPECT_LE(spent, 1000);
    EXPECT_GE(spent, 500);
    c.kill(copy);
    ASSERT_SETTLES(c);
    EXPECT_EQ(value(c, 1), 1000 - spent);
}

// Two processes from one copy of a file try to spend at the same moment, linked to different members. Both move rights
// out of the same reserve. At most one of the two moves may count.
TEST(rights, of_two_processes_from_one_copy_one_moves_at_a_time) {
    for (auto s = seed(430), n = s + 12; s < n; ++s) {
        cluster c(5, s);
        deposit(c, 0, 1000);
        c.advance(5s);
        ASSERT_SETTLES(c);
        c.stop(0);
        auto copy = c.twin(0, c.disk(0).contents());
        c.restart(0);
        c.restart(copy, 10s);
        c.advance(std::chrono::seconds(s % 5));
        std::int64_t spent = 0;
        for (int k = 0; k < 10; ++k) {
            for (auto i : {std::size_t(0), copy})
                c.spawn(i, [&](dunlin::node& node) -> awaitable<void> {
                    auto how = co_await spending(node, 400, 1500ms, "p");
                    spent += how == answer::spent ? 400 : 0;
                });
            c.advance(std::chrono::milliseconds(100 + 37 * (s % 7)));
            ASSERT_LE(spent, 1000) << "seed " << s;
        }
        c.advance(3s);
        for (std::size_t i : {1, 2, 3, 4}) EXPECT_GE(value(c, i), 0) << "seed " << s;
    }
}

/// Three members that have been running for a while. Node 0 has 1,000 rights, most of them in its reserve.
struct three_members : cluster {
    explicit three_members(std::uint64_t s, adjuster const& adjust = {}) : cluster(3, s, adjust) {
        deposit(*this, 0, 1000);
        advance(5s);
    }
};

TEST(rights, with_one_of_three_down_the_others_use_their_reserves_and_give) {
    for (std::size_t spender : {0, 1}) {
        three_members c(seed(440));
        c.kill(2);
        c.advance(1min);
        EXPECT_EQ(spend(c, spender, 600, 2s), answer::spent);
        EXPECT_EQ(spend(c, 1 - spender, 400, 2s), answer::spent);
    }
}

TEST(rights, move_while_the_members_restart_one_after_the_other) {
    three_members c(seed(441));
    for (std::size_t down : {1, 2, 1, 2}) {
        c.stop(down);
        EXPECT_EQ(spend(c, 3 - down, 150, 2s), answer::spent) << "node " << down << " is down";
        c.restart(down);
        c.advance(2s);
    }
    EXPECT_EQ(spend(c, 2, 400), answer::spent);
}

TEST(rights, a_run_stays_confirmed_when_earlier_runs_are_closed) {
    cluster c(3, seed(442), {}, false);
    c.close_runs(1, 1min);
    for (std::size_t i = 0; i < 3; ++i) c.restart(i);
    deposit(c, 0, 1000);
    c.advance(2s);
    c.stop(0);
    c.restart(0);
    c.advance(10min);
    ASSERT_GT(c.node(0).space("main").body()->known().closed().closing(), 0U);
    c.kill(2);
    EXPECT_EQ(spend(c, 0, 1000, 2s), answer::spent);
}

TEST(rights, a_run_that_starts_while_a_member_is_down_needs_that_member) {
    three_members c(seed(443));
    c.kill(2);
    c.stop(0);
    c.restart(0);
    EXPECT_EQ(spend(c, 0, 1, 5s), answer::timed_out) << "its file may be old";
    c.restart(2);
    c.advance(20s);
    c.kill(1);
    EXPECT_EQ(spend(c, 0, 1000, 5s), answer::spent);
}

// Only node 1 has witnessed the spend. The restored node reaches the other members, also one that has joined since.
TEST(rights, that_half_have_witnessed_are_not_spent_again_after_a_restore) {
    for (bool has_new_member : {false, true}) {
        cluster c(4, seed(444), {}, false);
        for (std::size_t i = 0; i < 3; ++i) c.restart(i);
        deposit(c, 0, 1000);
        c.advance(5s);
        c.stop(0);
        auto backup = c.disk(0).contents();
        c.restart(0);
        c.advance(5s);
        c.kill(2);
        ASSERT_EQ(spend(c, 0, 1000, 2s), answer::spent);
        c.advance(1s);
        c.kill(0);
        c.kill(1);
        c.disk(0).load(backup);
        c.restart(2);
        c.restart(0);
        if (has_new_member) c.restart(3);
        c.advance(20s);
        EXPECT_EQ(spend(c, 0, 500, 20s), answer::timed_out) << has_new_member;
    }
}

TEST(rights, move_again_when_a_member_that_is_gone_was_replaced_and_removed) {
    cluster c(4, seed(445), {}, false);
    for (std::size_t i = 0; i < 3; ++i) c.restart(i);
    deposit(c, 0, 1000);
    c.advance(5s);
    auto const gone = c.node(2).id();
    c.kill(2);
    c.stop(0);
    c.restart(0);
    c.restart(3);
    c.advance(20s);
    c.run(0, [gone](dunlin::node& n) -> awaitable<void> { co_await n.remove(gone); });
    c.advance(20s);
    c.kill(3);
    EXPECT_EQ(spend(c, 0, 1000, 5s), answer::spent);
}

// The giver has a part in its pocket and a part in its reserve, so two gifts come, one right after the other.
TEST(rights, of_a_miss_come_within_a_few_round_trips) {
    for (auto s = seed(460), end = s + 8; s < end; ++s) {
        three_members c(s);
        EXPECT_FALSE(try_spend(c, 1, 500));
        c.advance(20ms);
        EXPECT_TRUE(try_spend(c, 1, 500)) << "seed " << s;
    }
}

TEST(rights, a_node_that_keeps_spending_is_seldom_refused) {
    for (auto pause : {10ms, 300ms, 2000ms}) {
        cluster c(3, seed(446));
        deposit(c, 0, 100);
        c.advance(5s);
        int refused = 0;
        for (int sold = 0; sold < 90; c.advance(pause)) {
            try_spend(c, 1, 1) ? ++sold : ++refused;
            ASSERT_LE(refused, 2) << sold << " are sold, one every " << pause.count() << " ms";
        }
    }
}

struct order {
    dunlin::counter items;
};
DUNLIN_OBJECT(order, items)

/// Spends `each` twice, and counts that in the order.
awaitable<answer> ordering(dunlin::node& node, std::int64_t each, nanoseconds deadline, int* attempts) {
    dunlin::ref<purse> p = co_await node.open<purse>("p");
    dunlin::ref<order> o = co_await node.open<order>("o");
    auto pay = [&] {
        ++*attempts;
        o->items += 1;
        return p->balance.try_spend(each) && p->balance.try_spend(each);
    };
    try {
        auto made = co_await node.spend(deadline, pay);
        EXPECT_TRUE(made);
        co_return answer::spent;
    } catch (boost::system::system_error const& e) {
        if (e.code() == dunlin::crdt_errc::too_few_rights) co_return answer::insufficient;
        if (e.code() != dunlin::node_errc::timed_out) throw;
        co_return answer::timed_out;
    }
}
answer place_order(cluster& c, std::size_t i, std::int64_t each, nanoseconds deadline = 5s) {
    int attempts = 0;
    return c.run(i, [&](dunlin::node& node) { return ordering(node, each, deadline, &attempts); });
}
std::int64_t ordered(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& node) -> awaitable<std::int64_t> {
        dunlin::ref<order> o = co_await node.open<order>("o");
        co_return o->items.value();
    });
}

TEST(spend_in_atomic, waits_for_the_rights_of_all_its_spends_and_makes_its_changes_once) {
    three_members c(seed(450));
    EXPECT_EQ(place_order(c, 1, 450), answer::spent);
    EXPECT_EQ(place_order(c, 2, 51), answer::insufficient);
    EXPECT_EQ(place_order(c, 2, 50), answer::spent);
    ASSERT_SETTLES(c);
    EXPECT_EQ(value(c, 0), 0);
    EXPECT_EQ(ordered(c, 0), 2);
}

// Each attempt ends at the first refusal, so the node learns only step by step how much it needs.
TEST(spend_in_atomic, fetches_the_rights_of_many_small_spends_without_pauses) {
    three_members c(seed(458));
    c.run(1, [](dunlin::node& node) -> awaitable<void> {
        dunlin::ref<purse> p = co_await node.open<purse>("p");
        auto pay = [&] {
            int paid = 0;
            while (paid < 50 && p->balance.try_spend(20)) ++paid;
            return paid == 50;
        };
        auto made = co_await node.spend(500ms, pay);
        EXPECT_TRUE(made);
    });
    EXPECT_EQ(value(c, 1), 0);
}

TEST(spend_in_atomic, changes_nothing_if_the_deadline_passes) {
    three_members c(seed(451));
    c.partition({1}, {0, 2});
    EXPECT_EQ(place_order(c, 1, 1, 0s), answer::timed_out);
    EXPECT_EQ(place_order(c, 1, 1, 2s), answer::timed_out);
    c.heal();
    ASSERT_SETTLES(c);
    EXPECT_EQ(value(c, 1), 1000);
    EXPECT_EQ(ordered(c, 1), 0);
}

TEST(spend_in_atomic, does_not_repeat_a_function_that_refuses_for_its_own_reasons) {
    three_members c(seed(452));
    EXPECT_FALSE(try_spend(c, 1, 5)) << "an earlier refusal does not count";
    int calls = 0;
    c.run(1, [&](dunlin::node& node) -> awaitable<void> {
        auto refuse = [&] { return ++calls == 0; };
        auto made = co_await node.spend(5s, refuse);
        EXPECT_FALSE(made);
    });
    EXPECT_EQ(calls, 1);
}

TEST(spend_in_atomic, many_callers_sell_exactly_the_stock_with_few_attempts) {
    three_members c(seed(453));
    std::map<answer, int> answers;
    int attempts = 0;
    for (std::size_t k = 0; k < 900; ++k)
        c.spawn(k % 3, [&](dunlin::node& node) -> awaitable<void> {
            auto how = co_await ordering(node, 1, 30s, &attempts);
            ++answers[how];
        });
    c.advance(10s);
    EXPECT_EQ(answers, (std::map<answer, int>{{answer::spent, 500}, {answer::insufficient, 400}}));
    EXPECT_LE(attempts, 2 * 900 + 90);
}

TEST(spend_in_atomic, ends_when_the_node_stops) {
    three_members c(seed(454));
    c.partition({1}, {0, 2});
    boost::system::error_code ended;
    int attempts = 0;
    c.spawn(1, [&](dunlin::node& node) -> awaitable<void> {
        try {
            co_await ordering(node, 1, 1h, &attempts);
        } catch (boost::system::system_error const& e) { ended = e.code(); }
    });
    c.advance(1s);
    c.run(1, [](dunlin::node& node) -> awaitable<void> { co_await node.stop(); });
    EXPECT_EQ(ended, dunlin::node_errc::stopped);
}

TEST(rights, an_object_whose_rights_are_elsewhere_is_not_erased) {
    cluster c(2, seed(411));
    deposit(c, 0, 10);
    ASSERT_SETTLES(c);
    auto erase = [&](std::size_t i) {
        return c.run(i, [](dunlin::node& node) -> awaitable<boost::system::error_code> {
            dunlin::ref<purse> p = co_await node.open<purse>("p");
            p->owner = "ada";
            try {
                p.erase();
            } catch (boost::system::system_error const& e) { co_return e.code(); }
            co_return boost::system::error_code();
        });
    };
    EXPECT_EQ(erase(1), make_error_code(dunlin::node_errc::rights_elsewhere));
    EXPECT_EQ(value(c, 1), 10);
    EXPECT_EQ(spend(c, 1, 10), answer::spent);
    EXPECT_EQ(erase(1), boost::system::error_code());
    ASSERT_SETTLES(c);
    for (std::size_t i : {0, 1}) EXPECT_FALSE(asked(c, i, [](auto& p) { return p.exists(); }));
}

// A node that has rights receives a request for them even if the object is not in its memory.
TEST(rights, are_given_by_who_has_the_object_on_disk_only) {
    cluster c(3, seed(412));
    deposit(c, 0, 1000);
    c.stop(0);
    c.restart(0);
    ASSERT_SETTLES(c);
    EXPECT_EQ(spend(c, 1, 400, 20s), answer::spent);
}

TEST(rights, say_nothing_when_nothing_is_asked) {
    cluster c(3, seed(413));
    deposit(c, 0, 1000);
    EXPECT_EQ(spend(c, 1, 10), answer::spent);
    c.advance(30s);
    ASSERT_SETTLES(c);
    auto before = c.vector(0);
    c.advance(10min);
    EXPECT_EQ(c.vector(0), before);
    for (std::size_t i : {0, 1, 2}) EXPECT_EQ(c.node(i).space("main").body()->features().rights.accounts(), 0u);
}

// Five nodes are stopped and started one after the other while a sixth is down: nine spends of ten succeed.
TEST(rights, a_rolling_restart_with_one_member_down_lets_nine_of_ten_spend) {
    cluster c(6, seed(414));
    deposit(c, 0, 1'000'000);
    ASSERT_SETTLES(c);
    for (std::size_t i : {1, 2, 3, 4}) EXPECT_EQ(spend(c, i, 1, 20s), answer::spent);
    c.crash(5);
    int tried = 0, good = 0;
    for (std::size_t down = 0; down < 5; ++down)
        for (bool hard : {false, true}) {
            hard ? c.crash(down) : c.stop(down);
            for (int k = 0; k < 10; ++k) {
                for (std::size_t i = 0; i < 5; ++i) {
                    if (i == down && k < 3) continue;
                    ++tried;
                    good += spend(c, i, 7, 2s) == answer::spent;
                }
                if (k == 2) c.restart(down);
                c.advance(200ms);
            }
        }
    EXPECT_GE(good * 10, tried * 9) << good << " of " << tried;
    std::cout << "[   SPENDS ] " << good << " of " << tried << '\n';
}

// Only node 0 has a disk, and the disk fails. After a restart, the node gets its unsaved spends back from its peers. So
// it must not spend rights before their move from the reserve into its pocket is on disk.
TEST(rights, are_on_disk_before_they_are_spent) {
    cluster c(3, seed(450), [](std::size_t i, dunlin::options& o) {
        if (i) o.data(":memory:");
    });
    deposit(c, 0, 1000);
    c.advance(5s);
    ASSERT_SETTLES(c);
    auto pocket = available(c, 0);
    c.disk(0).add(dunlin::sim::disk_fault(dunlin::sim::on_write, 1).for_good());
    EXPECT_EQ(spend(c, 0, 700, 3s), answer::timed_out);
    EXPECT_TRUE(try_spend(c, 0, pocket)) << "the pocket was moved before";
    c.advance(1s);
    c.crash(0);
    c.disk(0).clear_faults();
    c.restart(0);
    EXPECT_EQ(spend(c, 0, 700, 3s), answer::spent);
    c.advance(10s);
    for (std::size_t i : {1, 2}) EXPECT_EQ(value(c, i), 1000 - 700 - pocket);
}

TEST(rights, move_again_after_all_nodes_were_stopped_at_once) {
    cluster c(3, seed(451));
    deposit(c, 1, 1000);
    c.advance(5s);
    ASSERT_SETTLES(c);
    for (std::size_t i : {0, 1, 2}) c.kill(i);
    for (std::size_t i : {0, 1, 2}) c.restart(i, 1ms);
    c.advance(20s);
    EXPECT_EQ(spend(c, 1, 100), answer::spent) << c.describe();
    EXPECT_EQ(spend(c, 2, 100), answer::spent) << c.describe();
}

// Node 1 asks for rights and is then killed. Its request must end too, so that node 0 keeps its later deposits.
TEST(rights, of_a_wish_that_nobody_waits_for_stay_where_they_are) {
    cluster c(3, seed(452));
    deposit(c, 0, 100);
    ASSERT_SETTLES(c);
    EXPECT_FALSE(try_spend(c, 1, 1'000'000'000));
    c.advance(30s);
    c.kill(1);
    deposit(c, 0, 5000);
    c.advance(30s);
    EXPECT_EQ(spend(c, 0, 4900), answer::spent) << "later deposits are not given to who is gone";
}

// A node does not ask back for the rights that it gave away, so rights do not move back and forth.
TEST(rights, come_to_rest_after_all_of_them_were_asked_for) {
    cluster c(3, seed(453));
    deposit(c, 0, 1000);
    ASSERT_SETTLES(c);
    EXPECT_FALSE(try_spend(c, 1, 1000));
    c.advance(60s);
    auto before = c.vector(0);
    c.advance(5min);
    EXPECT_EQ(c.vector(0), before);
    EXPECT_EQ(spend(c, 1, 1000), answer::spent);
}

TEST(rights, of_two_who_wait_for_what_the_other_has_come_to_one) {
    cluster c(3, seed(454));
    deposit(c, 0, 400);
    deposit(c, 1, 400);
    deposit(c, 2, 200);
    ASSERT_SETTLES(c);
    int good = 0;
    for (std::size_t i : {0, 1})
        c.spawn(i, [&](dunlin::node& node) -> awaitable<void> {
            good += co_await spending(node, 700, 20s, "p") == answer::spent;
        });
    c.advance(25s);
    EXPECT_EQ(good, 1);
    ASSERT_SETTLES(c);
    EXPECT_EQ(value(c, 2), 300);
}

TEST(rights, move_again_at_an_old_copy_that_has_heard_what_it_did_not_know) {
    cluster c(3, seed(455));
    deposit(c, 0, 1000);
    c.advance(5s);
    ASSERT_SETTLES(c);
    auto backup = c.disk(0).contents();
    EXPECT_EQ(spend(c, 0, 300), answer::spent);
    c.advance(5s);
    ASSERT_SETTLES(c);
    auto pocket = available(c, 0);
    c.kill(0);
    c.disk(0).load(backup);
    c.restart(0);
    c.advance(10s);
    ASSERT_SETTLES(c);
    EXPECT_EQ(spend(c, 0, 700 - pocket - 250), answer::spent) << "but for the pockets of two runs that are gone";
}

TEST(rights, of_a_move_that_was_not_confirmed_are_there_after_a_stop) {
    cluster c(3, seed(456));
    deposit(c, 0, 1000);
    c.advance(5s);
    ASSERT_SETTLES(c);
    c.partition({0}, {1, 2});
    EXPECT_EQ(spend(c, 0, 900, 2s), answer::timed_out);
    c.stop(0);
    c.heal();
    c.restart(0);
    c.advance(5s);
    EXPECT_EQ(spend(c, 0, 1000), answer::spent);
}

// Found by seed 34 of the histories: two nodes had each failed to spend more than was available. They then gave the
// remaining rights to each other without end.
TEST(rights, that_two_have_missed_come_to_rest) {
    cluster c(3, seed(457));
    deposit(c, 0, 20);
    c.advance(5s);
    c.crash(0); // nobody can spend the quarter of the rights that was in the pocket of this run
    c.restart(0);
    ASSERT_SETTLES(c);
    for (std::int64_t n : {16, 1000})
        for (std::size_t i : {1, 2}) EXPECT_FALSE(try_spend(c, i, n));
    c.advance(10s);
    auto before = c.vector(0);
    c.advance(60s);
    EXPECT_EQ(c.vector(0), before);
}

} // namespace rights_tests
