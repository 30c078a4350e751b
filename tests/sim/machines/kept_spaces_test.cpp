// Named spaces keep their copies (docs/guides/spaces.md).
#include "platform.hpp"
#include <ctime>
#include <dunlin/lib/node/membership/space_keeper.hpp>
#include <random>

namespace machines {
namespace {

// Unlike matches::board, it has no bounded counter.
struct invoice {
    dunlin::counter total;
};
DUNLIN_OBJECT(invoice, total)

using matches::drop_options;

void bill(cluster& c, std::size_t i, std::string const& space, long amount, std::size_t copies = 1) {
    c.run(i, [&](dunlin::node& n) -> awaitable<void> {
        auto const s = n.space(space);
        auto const one = co_await s.open<invoice>("first");
        one->total += amount;
        auto const r = s.seal();
        co_await r.copies(copies);
    });
}
long billed(cluster& c, std::size_t i, std::string const& space) {
    return c.run(i, [&](dunlin::node& n) -> awaitable<long> {
        auto const s = n.space(space);
        auto const one = co_await s.open<invoice>("first");
        co_return one->total.value();
    });
}
void ask_for(cluster& c, std::size_t i, std::string const& space, std::uint32_t copies) {
    c.run(i, [&](dunlin::node& n) -> awaitable<void> {
        n.space(space, dunlin::space_options().copies(copies));
        co_return;
    });
}
error_code drop_all(cluster& c, std::size_t i, std::string const& space) {
    return matches::drop(c, i, space, drop_options().everywhere());
}
void leave_cluster(cluster& c, std::size_t i) {
    value_of(call<bool>(c, i, [](dunlin::node& n, auto done) { n.leave(20s, done); }));
    c.stop(i);
}

dunlin::space_directory& directory_at(cluster& c, std::size_t i) {
    return c.node(i).body()->members.links()->lines.directory();
}
/// The running nodes that have the data of the space. It opens nothing.
numbers holders_of(cluster& c, std::string const& space) {
    numbers all;
    for (std::size_t i = 0; i < c.size(); ++i)
        if (c.running(i) && c.node(i).body()->spaces.holds(space) &&
            directory_at(c, i).is_filled(c.node(i).id(), space))
            all.push_back(i);
    return all;
}
std::size_t copies_of(cluster& c, std::string const& space) { return holders_of(c, space).size(); }
std::size_t at_risk(cluster& c, std::size_t i) { return c.node(i).body()->keeper.spaces_at_risk(); }
std::string tenant(int k) { return "tenant " + std::to_string(k); }

struct tenants : cluster {
    tenants(std::size_t nodes, std::uint64_t of_seed, adjuster const& adjust = {}) : cluster(nodes, of_seed, adjust) {
        advance(3s);
    }
    /// Node 0 opens the space "t", and asks for the copies.
    numbers begin_with(std::uint32_t copies) {
        ask_for(*this, 0, "t", copies);
        bill(*this, 0, "t", 7, copies);
        advance(1s);
        return holders_of(*this, "t");
    }
};

// ---- the plan

struct plan {
    dunlin::keeping::members members;
    dunlin::keeping::space_facts space{.name = "t", .copies = 3};

    explicit plan(std::size_t count) {
        for (std::size_t i = 0; i < count; ++i) members[id(i)].disk = host(i);
    }
    static dunlin::node_id id(std::size_t i) {
        dunlin::node_id n;
        EXPECT_TRUE(dunlin::read_hex(std::string(2 * sizeof n, char('0' + i)), n));
        return n;
    }
    void keep_at(numbers const& some) {
        for (auto const i : some) space.holders[id(i)] = {.is_filled = true, .is_kept = true};
    }
    numbers chosen() const {
        numbers all;
        for (auto const& n : choose_holders(members, space)) all.push_back(std::size_t(dunlin::hex_of(n)[0] - '0'));
        return all;
    }
    numbers surplus() const {
        numbers all;
        for (std::size_t i = 0; i < members.size(); ++i)
            if (space.holders.contains(id(i)) && is_surplus(members, space, choose_holders(members, space), id(i)))
                all.push_back(i);
        return all;
    }
};

TEST(kept_plan, spreads_missing_copies_evenly_and_moves_no_others) {
    plan p(9);
    p.keep_at({0, 1});
    std::map<std::size_t, int> taken;
    for (int k = 0; k < 700; ++k) {
        p.space.name = tenant(k);
        for (auto const i : p.chosen()) ++taken[i];
    }
    for (std::size_t i = 0; i < 9; ++i) EXPECT_NEAR(taken[i], i < 2 ? 700 : 100, i < 2 ? 0 : 35) << i;
}

TEST(kept_plan, counts_disks_and_spreads_over_zones) {
    plan p(5);
    p.keep_at({0, 1, 2});
    for (std::size_t const i : {1, 2}) p.members[plan::id(i)].disk = host(0);
    EXPECT_EQ(running_copies(p.members, p.space), 1U);
    EXPECT_EQ(p.chosen().at(1), 3U);
    for (std::size_t i = 0; i < 5; ++i) p.members[plan::id(i)] = {.disk = host(i), .zone = i < 4 ? "a" : "b"};
    EXPECT_EQ(p.chosen().back(), 4U);
    EXPECT_EQ(p.surplus(), numbers());
    p.keep_at({4});
    EXPECT_EQ(p.surplus().size(), 1U);
}

TEST(kept_plan, relies_on_no_member_that_is_on_probation_or_away) {
    plan p(2);
    p.space.copies = 1;
    p.keep_at({0, 1});
    p.space.holders[plan::id(1)].is_kept = false;
    EXPECT_EQ(p.surplus(), numbers{0});
    p.members[plan::id(1)].is_on_probation = true;
    EXPECT_EQ(p.surplus(), numbers());
    p.members[plan::id(0)].is_on_probation = true;
    EXPECT_EQ(p.surplus(), numbers()) << "the chosen one may fail alone";
    p.members[plan::id(0)].is_on_probation = false;
    p.members[plan::id(1)] = {.is = dunlin::keeping::presence::away, .disk = host(1)};
    EXPECT_EQ(p.surplus(), numbers());
}

TEST(kept_plan, gives_the_new_machines_of_a_rollout_one_extra_copy) {
    plan p(9);
    p.keep_at({0, 1, 2});
    for (std::size_t const i : {7, 8}) p.members[plan::id(i)].is_on_probation = true;
    EXPECT_EQ(p.chosen(), (numbers{0, 1, 2})) << "each would get more than its share";
    p.members[plan::id(6)].is_on_probation = true;
    ASSERT_EQ(p.chosen().size(), 4U);
    EXPECT_GE(p.chosen().back(), 6U);
    p.keep_at({p.chosen().back()});
    EXPECT_EQ(p.surplus(), numbers());
    for (auto& one : p.members) one.second.is_on_probation = false;
    EXPECT_EQ(p.surplus().size(), 1U);
}

TEST(kept_plan, gives_a_young_space_a_member_that_is_past_probation) {
    plan p(5);
    p.keep_at({0, 1, 2});
    for (std::size_t i = 0; i < 4; ++i) p.members[plan::id(i)].is_on_probation = true;
    EXPECT_EQ(p.chosen().back(), 4U);
    p.space.declined = {plan::id(4)};
    EXPECT_EQ(p.chosen(), (numbers{0, 1, 2}));
    p.space.is_young = true;
    EXPECT_EQ(p.chosen().back(), 4U);
    p.space.copies = 1;
    EXPECT_EQ(p.chosen(), numbers{4});
}

TEST(kept_plan, chooses_a_running_member_while_the_last_holder_stops) {
    plan p(3);
    p.space.copies = 1;
    p.keep_at({0});
    p.members[plan::id(0)].is = dunlin::keeping::presence::away;
    p.space.declined = {plan::id(1)};
    EXPECT_EQ(p.chosen(), numbers{0});
    p.members[plan::id(0)].hands_over = true;
    EXPECT_EQ(p.chosen(), (numbers{0, 2}));
    p.members.erase(plan::id(2));
    EXPECT_EQ(p.chosen(), (numbers{0, 1}));
}

// ---- keeping

TEST(kept_spaces, are_three_by_default_or_one_on_each_machine) {
    for (std::size_t const machines : {1, 2, 3, 5}) {
        tenants c(2 * machines, seed(1), [](std::size_t i, dunlin::options& o) { o.disk(host(i / 2)); });
        bill(c, 0, "t", 7);
        c.advance(1s);
        EXPECT_EQ(copies_of(c, "t"), std::min<std::size_t>(machines, 3));
        EXPECT_EQ(matches::status(c, 0).at("detects_failures"), machines > 1);
    }
}

TEST(kept_spaces, leave_no_work_when_the_last_one_is_gone) {
    tenants c(3, seed(1));
    bill(c, 0, "t", 7);
    c.advance(1min);
    EXPECT_FALSE(drop_all(c, 0, "t"));
    c.advance(10s);
    EXPECT_FALSE(directory_at(c, 0).has_terms());
    EXPECT_EQ(matches::status(c, 0).at("detects_failures"), false);
}

TEST(kept_spaces, refuse_a_wrong_number) {
    tenants c(1, seed(2));
    for (auto const& [space, copies, text] : {std::tuple("t", 0U, "not 0"), {"t", 10U, "not 10"}, {"main", 3U, "main"}})
        try {
            ask_for(c, 0, space, copies);
            ADD_FAILURE() << text;
        } catch (boost::system::system_error const& e) {
            EXPECT_NE(std::string(e.what()).find(text), std::string::npos);
        }
    EXPECT_EQ(copies_of(c, "t"), 0U);
}

TEST(kept_spaces, are_restored_after_each_loss_without_the_node_that_asked) {
    tenants c(5, seed(3));
    ASSERT_EQ(c.begin_with(2).size(), 2U);
    for (int k = 0; k < 3; ++k) {
        c.crash(holders_of(c, "t").front());
        c.advance(15s);
        EXPECT_EQ(at_risk(c, holders_of(c, "t").at(0)), 1U);
        c.advance(30s);
        ASSERT_EQ(copies_of(c, "t"), 2U);
        EXPECT_EQ(at_risk(c, holders_of(c, "t").at(0)), 0U);
    }
    EXPECT_EQ(billed(c, holders_of(c, "t").back(), "t"), 7);
}

TEST(kept_spaces, stay_where_they_are_at_a_restart_and_for_a_new_member) {
    tenants c(5, seed(4));
    auto const before = c.begin_with(3);
    for (auto const i : before) {
        c.stop(i);
        c.advance(20s);
        EXPECT_EQ(copies_of(c, "t"), 2U);
        c.restart(i);
        c.advance(3s);
    }
    c.restart(c.add());
    c.advance(1min);
    EXPECT_EQ(holders_of(c, "t"), before);
}

TEST(kept_spaces, go_when_they_are_surplus) {
    tenants c(4, seed(5));
    auto const first = c.begin_with(2);
    c.stop(first[1]);
    c.advance(1min);
    c.restart(first[1]);
    c.advance(20s);
    EXPECT_EQ(copies_of(c, "t"), 2U);
    ask_for(c, 0, "t", 1);
    c.advance(20s);
    EXPECT_EQ(holders_of(c, "t"), numbers{0});
    c.node(0).body()->keeper.keep_commits("t");
    c.advance(2s);
    EXPECT_EQ(copies_of(c, "t"), 3U);
}

TEST(kept_spaces, stay_if_the_program_has_opened_them_or_they_may_have_rights) {
    tenants c(3, seed(6));
    c.begin_with(3);
    ask_for(c, 0, "coins", 3);
    matches::add_points(c, 0, "coins", 1);
    EXPECT_EQ(billed(c, 1, "t"), 7);
    c.advance(2s);
    c.stop(1);
    c.restart(1);
    for (auto const* const space : {"t", "coins"}) ask_for(c, 0, space, 1);
    c.advance(20s);
    EXPECT_EQ(holders_of(c, "t"), (numbers{0, 1}));
    EXPECT_EQ(copies_of(c, "coins"), 3U);
}

bool is_letting_go(cluster& c, std::size_t i) {
    auto const& open = c.node(i).body()->spaces.all();
    return open.contains("t") && open.at("t")->context().state.is(dunlin::run_stage::leaving);
}

TEST(kept_spaces, go_only_when_the_others_confirm_and_serve_a_program_that_opens_them_meanwhile) {
    tenants c(2, seed(7));
    c.begin_with(2);
    ask_for(c, 0, "t", 1);
    ASSERT_TRUE(c.time().run_until([&] { return is_letting_go(c, 1); }, 20s));
    c.hold(0);
    c.advance(1s);
    bill(c, 1, "t", 1);
    c.release(0);
    c.advance(20s);
    EXPECT_EQ(copies_of(c, "t"), 2U);
    EXPECT_EQ(billed(c, 0, "t"), 8);
}

// The stop and the question of the kept copy cross on the link.
TEST(kept_spaces, do_not_rely_on_a_member_that_stops) {
    for (std::uint64_t k = 0; k < 4; ++k) {
        tenants c(2, seed(30 + k));
        c.begin_with(2);
        ask_for(c, 0, "t", 1);
        ASSERT_TRUE(c.time().run_until([&] { return is_letting_go(c, 1); }, 20s));
        c.node(0).stop([](error_code) {});
        c.advance(20s);
        EXPECT_TRUE(c.node(1).body()->spaces.holds("t"));
        EXPECT_FALSE(matches::has_alarm(c, 0, "Keep"));
    }
}

TEST(kept_spaces, stay_if_a_witness_asks_them_to_confirm) {
    tenants c(2, seed(21));
    c.begin_with(2);
    ask_for(c, 0, "t", 1);
    ASSERT_TRUE(c.time().run_until([&] { return is_letting_go(c, 1); }, 20s));
    auto const going = c.node(1).body()->spaces.at("t");
    going->receive(going->gossip().contact().peers().at(0), dunlin::word::keep{1, 0, {}});
    c.advance(2s);
    EXPECT_EQ(copies_of(c, "t"), 2U);
}

TEST(kept_spaces, are_filled_from_a_space_that_was_closed_at_once) {
    tenants c(3, seed(8));
    bill(c, 0, "t", 7);
    ask_for(c, 0, "t", 3);
    ASSERT_FALSE(matches::close(c, 0, "t"));
    c.advance(15s);
    EXPECT_EQ(copies_of(c, "t"), 3U);
}

// ---- leaves and rollouts

TEST(kept_spaces, keep_their_number_in_a_leave) {
    tenants c(5, seed(9));
    for (int k = 0; k < 3; ++k) ask_for(c, 0, tenant(k), std::uint32_t(k + 1));
    for (std::size_t i = 0; i < 3; ++i)
        for (int k = int(i); k < 3; ++k) bill(c, i, tenant(k), 1);
    c.advance(2s);
    ASSERT_FALSE(matches::close(c, 1, tenant(2)));
    leave_cluster(c, 0);
    for (int k = 0; k < 3; ++k) EXPECT_GE(copies_of(c, tenant(k)), std::size_t(k + 1)) << k;
    c.advance(20s); // the heir has taken all of them, to look for rights
    for (int k = 0; k < 3; ++k) EXPECT_EQ(copies_of(c, tenant(k)), std::size_t(k + 1)) << k;
    c.node(1).leave(20s, [](error_code) {});
    leave_cluster(c, 2);
    c.advance(5s);
    c.stop(1);
    EXPECT_GE(copies_of(c, tenant(0)), 1U);
    for (int k = 1; k < 3; ++k) EXPECT_EQ(holders_of(c, tenant(k)), (numbers{3, 4})) << k;
    EXPECT_EQ(billed(c, 4, tenant(2)), 3);
}

TEST(kept_spaces, leave_the_rights_of_a_leaving_member_with_a_holder) {
    tenants c(6, seed(10));
    for (int k = 0; k < 6; ++k) {
        ask_for(c, 0, tenant(k), 1);
        matches::edit(c, 0, tenant(k), [](matches::board& b) { b.coins.deposit(5); });
    }
    leave_cluster(c, 0);
    c.advance(20s);
    auto const has_all = [&](std::size_t i) {
        for (int k = 0; k < 6; ++k)
            if (!c.node(i).body()->spaces.holds(tenant(k))) return false;
        return true;
    };
    EXPECT_TRUE(std::ranges::any_of(numbers{1, 2, 3, 4, 5}, has_all));
}

TEST(kept_spaces, bring_the_rights_of_a_removed_member_to_a_holder) {
    tenants c(6, seed(10));
    for (int k = 0; k < 12; ++k) {
        ask_for(c, 0, tenant(k), 2);
        matches::edit(c, 0, tenant(k), [](matches::board& b) { b.coins.deposit(5); });
    }
    c.advance(20s);
    auto const lost = dunlin::hex_of(c.node(0).id());
    c.kill(0);
    c.advance(10s);
    value_of(call<bool>(c, 5, [&](dunlin::node& n, auto done) { n.remove(lost, done); }));
    c.advance(20s);
    for (int k = 0; k < 12; ++k) EXPECT_TRUE(c.node(5).body()->spaces.holds(tenant(k))) << k;
}

TEST(kept_spaces, come_to_an_heir_that_is_killed_at_any_moment) {
    for (int k = 0; k < 8; ++k) {
        int const spaces = k == 1 ? 520 : 1; // more than it takes in one step
        tenants c(3, seed(50 + std::uint64_t(k)));
        for (int s = 0; s < spaces; ++s)
            for (std::size_t const i : {0, 1}) {
                open_single_copy(c, i, tenant(s));
                if (i == 0) matches::edit(c, i, tenant(s), [](matches::board& b) { b.coins.deposit(5); });
            }
        c.advance(2s);
        auto const lost = c.node(0).id();
        c.kill(0);
        c.advance(10s);
        c.node(2).remove(dunlin::hex_of(lost), [](error_code) {});
        auto const has_ended = [&] { return c.node(2).body()->members.links()->departures.estate().has_value(); };
        ASSERT_TRUE(c.time().run_until(has_ended, 20s));
        auto* const roster = c.node(2).body()->spaces.at("dunlin").get();
        auto const is_saved = [&, ending = roster->last_own_entry()] { return roster->log().is_saved(ending); };
        ASSERT_TRUE(k % 2 == 0 || c.time().run_until(is_saved, 20s));
        c.advance(((1 << (k / 2 * 4)) - 1) * 5us);
        c.kill(2);
        c.restart(2);
        c.advance(20s);
        for (int s = 0; s < spaces; ++s) ASSERT_TRUE(c.node(2).body()->spaces.holds(tenant(s))) << k << " " << s;
        c.stop(2);
        c.restart(2);
        c.advance(1s);
        EXPECT_FALSE(has_ended()) << k;
    }
}

TEST(kept_spaces, survive_a_crash_after_each_step_of_a_rollout) {
    for (std::size_t const size : {3, 5}) {
        platform c(seed(11), disposable, shards(2, 3));
        c.install(size);
        for (int k = 0; k < 12; ++k) bill(c, 0, tenant(k), k, 3);
        for (std::size_t step = 0; step < size; ++step) {
            c.replace_oldest();
            for (int k = 0; k < 12; ++k) ASSERT_GE(copies_of(c, tenant(k)), 3U) << step << " " << k;
        }
        c.lose(c.live.back());
        for (int k = 0; k < 12; ++k) EXPECT_EQ(billed(c, c.live.front(), tenant(k)), k);
    }
}

TEST(kept_spaces, begin_to_move_when_a_disposable_member_announces_its_stop) {
    platform c(seed(12), disposable, shards(2, 3));
    c.install(4);
    bill(c, 0, "t", 7, 3);
    c.node(0).prepare_stop();
    c.advance(2s);
    EXPECT_EQ(copies_of(c, "t"), 4U);
}

TEST(kept_spaces, stay_while_a_worker_of_a_disposable_machine_restarts) {
    tenants c(4, seed(13), [](std::size_t i, dunlin::options& o) { o.disposable(true).disk(host(i < 2 ? 0 : i)); });
    auto const before = c.begin_with(2);
    ASSERT_EQ(before.size(), 2U);
    c.stop(0);
    c.advance(10s);
    EXPECT_EQ(holders_of(c, "t"), numbers{before.at(1)});
}

TEST(kept_spaces, of_a_newcomer_get_a_copy_on_an_old_machine) {
    platform c(seed(14), disposable, shards(2, 3));
    c.install(3);
    c.advance(10min);
    auto const fresh = c.start(3);
    for (int k = 0; k < 8; ++k) {
        ask_for(c, fresh[0], tenant(k), 1);
        bill(c, fresh[0], tenant(k), k);
    }
    c.advance(20s);
    for (auto const i : fresh) c.lose(i);
    for (int k = 0; k < 8; ++k) EXPECT_EQ(copies_of(c, tenant(k)), 1U) << k;
}

// ---- drops

TEST(kept_spaces, do_not_return_to_a_node_that_has_dropped_them) {
    tenants c(4, seed(15));
    c.begin_with(3);
    ASSERT_FALSE(matches::drop(c, 0, "t"));
    c.advance(5s);
    EXPECT_EQ(holders_of(c, "t"), (numbers{1, 2, 3}));
    c.stop(0);
    c.restart(0);
    c.crash(1);
    c.advance(2min);
    EXPECT_EQ(holders_of(c, "t"), (numbers{2, 3}));
    EXPECT_EQ(billed(c, 0, "t"), 7);
}

void expect_no_trace(cluster& c) {
    c.advance(20s);
    for (std::size_t i = 0; i < c.size(); ++i) {
        EXPECT_FALSE(c.node(i).body()->spaces.holds("t")) << i;
        EXPECT_FALSE(directory_at(c, i).spaces().contains("t")) << i;
    }
}

TEST(kept_spaces, go_with_the_last_node_that_has_opened_them) {
    tenants c(4, seed(16));
    auto const second = c.begin_with(3).back();
    EXPECT_EQ(billed(c, second, "t"), 7);
    auto const refusal = matches::drop(c, 0, "t", drop_options().copies_left(0));
    EXPECT_EQ(refusal, dunlin::node_errc::bad_call);
    EXPECT_NE(refusal.message().find("everywhere"), std::string::npos);
    EXPECT_EQ(billed(c, 0, "t"), 7);
    ASSERT_FALSE(matches::drop(c, 0, "t"));
    ASSERT_FALSE(matches::drop(c, second, "t", drop_options().copies_left(0)));
    EXPECT_EQ(holders_of(c, "t"), numbers());
    EXPECT_EQ(billed(c, 0, "t"), 0);
    c.advance(10s);
    EXPECT_EQ(directory_at(c, 0).terms_of("t").copies, 0U) << "the number has ended with the space";
    ASSERT_FALSE(drop_all(c, 0, "t"));
    expect_no_trace(c);
}

TEST(kept_spaces, go_if_two_nodes_drop_at_once_or_the_copies_are_on_their_way) {
    for (std::uint64_t k = 0; k < 8; ++k) {
        tenants c(4, seed(40 + k));
        ask_for(c, 0, "t", 4);
        ask_for(c, 1, "t", 4);
        c.advance(k * k * 4ms);
        matches::begin_drop(c, 0, "t", drop_options().everywhere());
        matches::begin_drop(c, 1, "t", drop_options().everywhere());
        expect_no_trace(c);
    }
}

TEST(kept_spaces, go_at_members_that_were_away_and_spare_a_later_space) {
    for (bool const is_cut_off : {false, true}) {
        tenants c(4, seed(17));
        c.begin_with(4);
        for (std::size_t const i : {1, 2}) bill(c, i, "t", 1);
        ASSERT_FALSE(matches::close(c, 2, "t"));
        is_cut_off ? c.partition({0, 1}, {2, 3}) : (c.crash(2), c.stop(3));
        ASSERT_FALSE(drop_all(c, 0, "t"));
        ask_for(c, 0, "t", 4);
        bill(c, 0, "t", 100, 2);
        c.advance(3min);
        is_cut_off ? c.heal() : (c.restart(2), c.restart(3));
        if (!is_cut_off) ask_for(c, 3, "t", 4); // before the node has heard of the drop
        c.advance(2min);
        EXPECT_EQ(copies_of(c, "t"), 4U);
        for (std::size_t i = 0; i < 4; ++i) EXPECT_EQ(billed(c, i, "t"), 100) << i;
    }
}

TEST(kept_spaces, go_at_a_member_that_has_opened_them_while_it_was_cut_off) {
    tenants c(3, seed(22));
    c.begin_with(1);
    c.partition({0, 1}, {2});
    c.node(2).space("t");
    ASSERT_FALSE(drop_all(c, 1, "t")) << "this node has had no copy";
    c.advance(3min);
    c.heal();
    c.advance(1min);
    expect_no_trace(c);
}

TEST(kept_spaces, get_the_number_that_is_asked_for_right_after_a_deletion) {
    tenants c(3, seed(25));
    c.begin_with(3);
    matches::begin_drop(c, 0, "t", drop_options().everywhere());
    ASSERT_TRUE(c.time().run_until([&] { return !c.node(1).body()->spaces.holds("t"); }, 5s));
    ask_for(c, 1, "t", 3);
    c.advance(10s);
    EXPECT_EQ(copies_of(c, "t"), 3U);
}

TEST(kept_spaces, go_if_a_file_of_the_last_release_says_so) {
    tenants c(2, seed(23));
    c.begin_with(2);
    auto& directory = directory_at(c, 0);
    auto const stay = directory.copies("t").at(c.node(1).id()).kept_for;
    directory.change_terms("t", [stay](dunlin::holder_entry& e) { e.dropped.insert(stay), e.copies = 0; });
    c.advance(10s);
    EXPECT_FALSE(directory.copies("t").contains(c.node(1).id()) &&
                 directory.copies("t").at(c.node(1).id()).kept_for == stay);
}

TEST(kept_spaces, that_were_dropped_hold_up_no_removal) {
    platform c(seed(18), disposable, shards(2, 3));
    c.install(3);
    bill(c, 0, "t", 7, 3);
    c.advance(1s);
    c.lose(2);
    ASSERT_FALSE(drop_all(c, 0, "t"));
    c.advance(8min);
    EXPECT_EQ(roster_size(c, 0), 2U);
    EXPECT_FALSE(directory_at(c, 0).spaces().contains("t"));
}

/// The node must hold the space already, or it would get a copy only because of this test.
void expect_to_spend(cluster& c, std::size_t i, std::string const& space, std::int64_t coins) {
    auto const outcome = c.run(i, [&](dunlin::node& n) -> awaitable<std::string> {
        auto const s = n.space(space);
        auto const b = co_await s.open<matches::board>("b");
        auto [failed, change] = co_await b.spend(b->coins, coins, 2min, matches::no_throw);
        if (failed) co_return failed.message();
        co_return "";
    });
    EXPECT_EQ(outcome, "") << coins << " coins of " << space << " at node " << i;
}

TEST(kept_spaces, get_the_rights_of_a_node_that_drops_its_copy) {
    for (bool const is_restarted : {false, true}) { // then the counters are only in the file
        tenants c(3, seed(26));
        for (auto const* const key : {"a", "b"})
            matches::edit(
                c, 0, "t", [](matches::board& b) { b.coins.deposit(5); }, key);
        c.advance(2s);
        if (is_restarted) c.stop(0), c.restart(0), c.advance(5s);
        ASSERT_FALSE(matches::drop(c, 0, "t"));
        expect_to_spend(c, 1, "t", 5);
    }
}

TEST(kept_spaces, get_the_rights_of_nodes_that_drop_at_about_the_same_time) {
    for (std::uint64_t k = 0; k < 12; ++k) {
        tenants c(3, seed(60 + k));
        for (std::size_t const i : {0, 1}) matches::edit(c, i, "t", [](matches::board& b) { b.coins.deposit(5); });
        c.advance(2s);
        auto const first = matches::begin_drop(c, 0, "t");
        c.advance(k * k * 100us);
        ASSERT_FALSE(matches::drop(c, 1, "t"));
        c.advance(5s);
        ASSERT_EQ(*first, error_code());
        expect_to_spend(c, 2, "t", 10);
    }
}

TEST(kept_spaces, pass_rights_on_between_nodes_without_files) {
    tenants c(2, seed(29), [](std::size_t, dunlin::options& o) { o.data(":memory:"); });
    matches::edit(c, 0, "t", [](matches::board& b) { b.coins.deposit(5); });
    billed(c, 1, "t");
    ASSERT_FALSE(matches::drop(c, 0, "t"));
    expect_to_spend(c, 1, "t", 5);
}

// ---- losses

error_code opening(cluster& c, std::size_t i) {
    try {
        billed(c, i, "t");
    } catch (boost::system::system_error const& e) { return e.code(); }
    return {};
}

void force_out(cluster& c, std::size_t by, std::string const& lost) {
    value_of(call<bool>(c, by, [&](dunlin::node& n, auto done) { n.force_remove(lost, done); }));
}

TEST(a_lost_space, cannot_be_opened_until_an_operator_has_decided) {
    for (std::string const decision : {"restored", "drop"}) {
        tenants c(4, seed(27));
        c.begin_with(1);
        auto const lost = dunlin::hex_of(c.node(0).id());
        c.kill(0);
        c.advance(10s);
        auto const early = c.node(1).space("t"); // a request has come while the holder was away
        c.stop(3);
        force_out(c, 2, lost);
        c.advance(2s);
        c.restart(3);
        EXPECT_TRUE(opening(c, 3)) << "it has not heard of the loss yet";
        c.advance(1min);
        for (std::size_t const i : {1, 2, 3}) EXPECT_EQ(opening(c, i), dunlin::node_errc::no_holder) << i;
        EXPECT_TRUE(early.body()->stopped());
        EXPECT_TRUE(health_says(c, 2, "the space 't' is lost"));
        for (auto const& step : {std::string("begin"), decision})
            EXPECT_EQ(answer_to(c, 2, {"spaces", "t", step}), "{}");
        c.advance(2s);
        bill(c, 1, "t", 1, 3);
        EXPECT_EQ(billed(c, 3, "t"), 1);
        EXPECT_FALSE(health_says(c, 2, "is lost"));
    }
}

TEST(a_lost_space, is_refused_to_a_program_that_has_just_started) {
    tenants c(2, seed(30), [](std::size_t i, dunlin::options& o) { o.join(i ? "n0:1" : ""); });
    ask_for(c, 1, "t", 1);
    bill(c, 1, "t", 7);
    c.advance(1s);
    auto const lost = dunlin::hex_of(c.node(1).id());
    c.kill(1);
    c.advance(10s);
    force_out(c, 0, lost);
    for (int k = 0; k < 2; ++k) {
        c.stop(0);
        c.restart(0);
        EXPECT_TRUE(opening(c, 0)) << "the only member";
    }
    auto const fresh = c.add([](std::size_t, dunlin::options& o) { o.join("n0:1"); });
    c.restart(fresh);
    EXPECT_TRUE(opening(c, fresh));
}

// ---- histories

/// Members leave, or lose their disks, and any node may be killed meanwhile. Whoever opens the space gets all that was
/// confirmed, or a refusal if all copies are gone.
void random_moves(std::uint64_t of_seed) {
    SCOPED_TRACE("seed " + std::to_string(of_seed));
    std::mt19937_64 dice(of_seed);
    platform c(of_seed, without_options, shards(2, 3));
    c.start(4);
    auto const any = [&] { return c.live.at(dice() % c.live.size()); };
    std::uint32_t copies = 0;
    long total = 0;
    for (int round = 0; round < 5 && !testing::Test::HasFailure(); ++round) {
        SCOPED_TRACE("round " + std::to_string(round));
        auto const writer = any();
        ask_for(c, writer, "t", copies = std::uint32_t(1 + dice() % 3));
        bill(c, writer, "t", 1, copies);
        ++total;
        c.advance(15s);
        auto const holders = holders_of(c, "t");
        auto const goes = holders.at(dice() % holders.size());
        auto const id = dunlin::hex_of(c.node(goes).id());
        if (dice() % 3) {
            c.node(goes).leave(1min, [](error_code) {});
            c.advance(dice() % 2 ? dice() % 100'000 * 1us : dice() % 2000 * 1ms);
            auto const killed = dice() % 2 ? goes : any();
            bool const has_left = c.node(killed).readiness() == readiness::left;
            c.kill(killed);
            c.advance(dice() % 40 * 1s);
            if (!has_left) c.restart(killed);
            c.advance(1min);
            auto const is_member = [&] { return c.node(goes).body()->members.is_member(c.node(goes).id()); };
            if (c.running(goes) && c.node(goes).readiness() == readiness::ready && is_member()) leave_cluster(c, goes);
            if (c.running(goes)) c.stop(goes);
            std::erase(c.live, goes);
            c.publish(c.live);
        } else {
            c.lose(goes);
            c.advance(2min);
            force_out(c, any(), id);
            c.advance(2s);
            if (holders.size() == 1) {
                EXPECT_EQ(opening(c, any()), dunlin::node_errc::no_holder);
                EXPECT_EQ(answer_to(c, any(), {"spaces", "t", "drop"}), "{}");
                total = 0;
            }
        }
        c.start(1);
        c.advance(1min);
        if (total) { EXPECT_GE(copies_of(c, "t"), copies); }
        EXPECT_EQ(billed(c, any(), "t"), total);
        for (auto const i : c.live)
            if (copies_of(c, "t") > 1 && c.node(i).body()->spaces.is_of_program("t")) matches::drop(c, i, "t");
        for (auto const i : c.live) directory_at(c, i).change_terms("t", [](auto& e) { e.declined.clear(); });
    }
}

TEST(kept_spaces, survive_a_random_history_of_moves) { random_moves(seed(28)); }

TEST(heavy_kept_spaces, survive_random_histories_of_moves) {
    for (std::uint64_t k = 0; k < 40 && !HasFailure(); ++k) random_moves(seed(300 + k));
}

/// The member that holds the fewest spaces removes the lost one.
void remove_lost(platform& c, std::string const& lost, int spaces) {
    auto const held = [&](std::size_t i) {
        int count = 0;
        for (int k = 0; k < spaces; ++k) count += c.node(i).body()->spaces.holds(tenant(k));
        return count;
    };
    // It may have been the only holder of a space that is still empty.
    value_of(call<bool>(c, std::ranges::min(c.live, {}, held),
                        [&](dunlin::node& n, auto done) { n.force_remove(lost, done); }));
}

void random_history(std::uint64_t of_seed) {
    constexpr int spaces = 6;
    platform c(of_seed, disposable, shards(2, 3));
    c.install(4);
    std::mt19937_64 dice(of_seed);
    auto const any = [&] { return c.live.at(dice() % c.live.size()); };
    std::map<std::string, long> totals;
    std::map<std::size_t, std::map<std::string, std::int64_t>> deposits; // by node, since its last kill
    for (int step = 0; step < 24; ++step) {
        auto const k = int(dice() % spaces);
        auto const space = tenant(k);
        bool const has_coins = k % 2; // surplus copies go only in the other spaces
        auto const i = any();
        switch (dice() % 8) {
        case 0: // a machine is replaced
            c.start(1);
            c.retire({i});
            break;
        case 1: { // or lost, and removed by an operator or after five minutes
            auto const lost = dunlin::hex_of(c.node(i).id());
            c.lose(i);
            c.start(1);
            c.advance(1min);
            if (dice() % 2) remove_lost(c, lost, spaces);
            break;
        }
        case 2:
            c.kill(i);
            deposits.erase(i); // they may be stranded in its pocket
            c.advance(dice() % 60 * 1s);
            c.restart(i);
            c.await_ready({i});
            break;
        case 3:
            ask_for(c, i, space, std::uint32_t(2 + dice() % 3));
            break;
        case 4:
            c.advance(dice() % 8 * 1min);
            break;
        default:
            if (has_coins) {
                matches::edit(c, i, space, [](matches::board& b) { b.coins.deposit(5); });
                deposits[i][space] += 5;
            }
            bill(c, i, space, 1, 2); // its two copies also have the deposit
            ++totals[space];
        }
        c.advance(dice() % 2000 * 1ms);
    }
    c.advance(1min);
    for (auto const& [space, total] : totals) {
        auto const asked = directory_at(c, any()).terms_of(space).copies;
        ASSERT_GE(copies_of(c, space), asked ? asked : 3) << space;
    }
    EXPECT_EQ(at_risk(c, any()), 0U);

    for (int k = 0; k < 10 && roster_size(c, c.live.front()) > c.live.size(); ++k) c.advance(1min);
    ASSERT_EQ(roster_size(c, c.live.front()), c.live.size()) << "nobody can spend the rights of a lost member";
    std::map<std::string, std::int64_t> spendable;
    for (auto const& [i, of_node] : deposits)
        for (auto const& [space, coins] : of_node) spendable[space] += coins;
    for (auto const& [space, coins] : spendable) expect_to_spend(c, holders_of(c, space).at(0), space, coins);
    for (auto const& [space, total] : totals) EXPECT_EQ(billed(c, any(), space), total) << space;
}

/// A tenant is deleted again and again, while members are away or are killed. Each incarnation gets points only after
/// all have heard of it, and its first point right after the drop.
void random_drops(std::uint64_t of_seed) {
    constexpr std::size_t nodes = 4;
    tenants c(nodes, of_seed);
    std::mt19937_64 dice(of_seed);
    long total = 0;
    for (int round = 0; round < 6 && !testing::Test::HasFailure(); ++round) {
        SCOPED_TRACE("round " + std::to_string(round));
        if (dice() % 2) ask_for(c, dice() % nodes, "t", std::uint32_t(1 + dice() % nodes));
        for (auto k = 1 + dice() % 3; k; --k, ++total) bill(c, dice() % nodes, "t", 1);
        c.advance(dice() % 3000 * 1ms);
        auto const by = dice() % nodes, other = (by + 1 + dice() % (nodes - 1)) % nodes;
        switch (dice() % 5) {
        case 0:
            c.partition({other}, {});
            break;
        case 1:
            c.crash(other);
            break;
        case 2:
            c.node(other).space("t");
            break;
        default:
            break;
        }
        auto const result = matches::begin_drop(c, by, "t", drop_options().everywhere());
        bool const is_killed = dice() % 3 == 0;
        if (is_killed) {
            c.advance(dice() % 30'000 * 1us);
            c.crash(by);
        } else {
            ASSERT_TRUE(c.time().run_until([&] { return result->has_value(); }, 5s));
            ASSERT_FALSE(**result);
            bill(c, by, "t", total = 1000);
        }
        c.advance(dice() % 40 * 1s);
        c.heal();
        for (std::size_t i = 0; i < nodes; ++i)
            if (!c.running(i)) c.restart(i);
        c.advance(1min);
        for (std::size_t i = 0; i < nodes; ++i) billed(c, i, "t");
        c.advance(5s);
        if (is_killed && (result->has_value() || billed(c, by, "t") == 0)) total = 0;
        for (std::size_t i = 0; i < nodes; ++i) EXPECT_EQ(billed(c, i, "t"), total) << i;
        for (std::size_t i = 1; i < nodes; ++i)
            if (dice() % 2) { EXPECT_FALSE(matches::drop(c, i, "t")); }
    }
}

TEST(kept_spaces, go_for_good_in_a_random_history) { random_drops(seed(24)); }

TEST(heavy_kept_spaces, go_for_good_in_random_histories) {
    for (std::uint64_t k = 0; k < 60 && !HasFailure(); ++k) random_drops(seed(200 + k));
}

TEST(kept_spaces, lose_nothing_in_a_random_history) { random_history(seed(19)); }

TEST(heavy_kept_spaces, lose_nothing_in_random_histories) {
    for (std::uint64_t k = 0; k < 12 && !HasFailure(); ++k) random_history(seed(100 + k));
}

/// Returns the CPU time of all nodes, in seconds, for the 15 seconds after the stop has begun. A short stop leaves some
/// of its work to the others.
double hand_over_many(int count) {
    platform c(seed(20), disposable, shards(2, 3));
    c.install(3);
    auto const cpu = [] { return double(std::clock()) / CLOCKS_PER_SEC; };
    c.run(0, [&](dunlin::node& n) -> awaitable<void> {
        for (int k = 0; k < count; ++k) {
            auto const s = n.space(tenant(k));
            auto const one = co_await s.open<invoice>("first");
            one->total += k;
        }
    });
    for (auto const until = c.time().now() + 2min; c.time().now() < until && (c.advance(2s), at_risk(c, 0));) {}
    c.advance(10s);
    c.start(1);
    auto const writer = c.node(0).body()->spaces.at(tenant(0))->context().writer();
    auto const began = c.time().now();
    auto const cpu_before = cpu();
    c.stop(0);
    std::chrono::duration<double> const time = c.time().now() - began;
    EXPECT_LT(time, 12s);
    auto& taken = c.node(3).body()->spaces;
    for (int k = 1; k < count && !testing::Test::HasFailure(); ++k)
        EXPECT_TRUE(taken.holds(tenant(k)) && taken.at(tenant(k))->known().of(writer).number) << k;
    c.advance(2s); // the directory counts a copy a moment after it is saved
    for (int k = 0; k < count && !testing::Test::HasFailure(); ++k) EXPECT_EQ(copies_of(c, tenant(k)), 3U) << k;
    c.advance(began + 15s - c.time().now());
    auto const cpu_time = cpu() - cpu_before;
    std::cout << count << " spaces: " << time.count() << " s, and " << cpu_time << " s of CPU time\n";
    c.advance(20s);
    EXPECT_EQ(roster_size(c, 3), 3U);
    EXPECT_TRUE(matches::status(c, 3).at("being_removed").as_array().empty());
    EXPECT_EQ(billed(c, 3, tenant(count - 1)), count - 1);
    return cpu_time;
}

TEST(heavy_kept_spaces, of_ten_thousand_tenants_are_handed_over_in_time) {
    auto const few = hand_over_many(1000);
    EXPECT_LT(hand_over_many(10'000), 25 * few);
}

} // namespace
} // namespace machines
