// Removing members that never return: what the others can do without them, and what happens if one returns after all.
#include "cluster_fixture.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/json.hpp>
#include <dunlin/crdt/bounded_counter.hpp>
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/space/core/members/roster.hpp>
#include <dunlin/lib/space/listing.hpp>

namespace removal_tests {

using namespace clusters;
using boost::system::error_code;

struct till {
    dunlin::bounded_counter money;
};
DUNLIN_OBJECT_AS("removal.till", till, money)

void deposit(cluster& c, std::size_t i, std::int64_t n) {
    c.run(i, [n](dunlin::node& node) -> awaitable<void> {
        dunlin::ref<till> t = co_await node.open<till>("t");
        t->money.deposit(n);
        dunlin::receipt r = node.seal();
        co_await r.saved();
    });
}
/// Spends `n` at node i and returns the error code. If the balance is too low, the code is argument_out_of_domain.
error_code spend(cluster& c, std::size_t i, std::int64_t n, nanoseconds deadline = 10s) {
    return c.run(i, [n, deadline](dunlin::node& node) -> awaitable<error_code> {
        auto [failed, t] = co_await node.open<till>("t", boost::asio::as_tuple(boost::asio::deferred));
        if (failed) co_return failed;
        auto [ec, r] = co_await t.spend(t->money, n, deadline, boost::asio::as_tuple(boost::asio::deferred));
        if (ec == dunlin::crdt_errc::too_few_rights) ec = make_error_code(boost::system::errc::argument_out_of_domain);
        co_return ec;
    });
}
std::int64_t value(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& node) -> awaitable<std::int64_t> {
        dunlin::ref<till> t = co_await node.open<till>("t");
        co_return t->money.value();
    });
}
std::string id_of(cluster& c, std::size_t i) { return dunlin::to_hex(dunlin::view_of(c.node(i).id())); }

error_code remove(cluster& c, std::size_t by, std::string const& member) {
    return c.run(by, [member](dunlin::node& node) -> awaitable<error_code> {
        auto [ec] = co_await node.remove(member, boost::asio::as_tuple(boost::asio::deferred));
        co_return ec;
    });
}

bool has_alarm(cluster& c, std::size_t i, std::string const& part) {
    auto& all = c.alarms(i);
    return std::any_of(all.begin(), all.end(), [&](auto& a) { return a.find(part) != a.npos; });
}

/// Checks that node i has no removal in progress, so the rights of removed nodes can be spent again.
void expect_ended(cluster& c, std::size_t i) {
    EXPECT_NE(c.node(i).status().find("\"being_removed\":[]"), std::string::npos) << c.node(i).status();
}

// After its restart, the heir has no name for the closed run of node 2. Node 1 still reports that run.
TEST(removal, ends_although_only_a_peer_names_a_closed_run) {
    cluster c(3, seed(1), {}, false);
    c.close_runs(1, 1s);
    for (std::size_t i = 0; i < 3; ++i) c.restart(i);
    change(c, 1, "a", [](player& p) { p.score += 1; });
    ASSERT_SETTLES(c);
    change(c, 2, "a", [](player& p) { p.score += 1; });
    c.stop(2), c.restart(2);
    change(c, 2, "a", [](player& p) { p.score += 1; });
    c.advance(90s); // a node looks for ended runs once a minute
    ASSERT_EQ(c.node(0).space("main").body()->known().closed().closing(), 1u);
    auto id = id_of(c, 2);
    c.stop(2), c.stop(0), c.restart(0);
    c.advance(5s);
    ASSERT_EQ(remove(c, 0, id), error_code());
    c.advance(30s);
    expect_ended(c, 0);
}

TEST(removal, lets_who_is_left_spend_all) {
    cluster c(5, seed(900));
    std::vector<std::string> ids;
    for (std::size_t i = 0; i < 5; ++i) ids.push_back(id_of(c, i)), deposit(c, i, 100);
    c.advance(10s);
    ASSERT_SETTLES(c);
    for (std::size_t i : {2, 3, 4}) c.crash(i);
    c.advance(2min); // until the links to the crashed nodes time out
    auto failed = spend(c, 0, 90, 5s);
    EXPECT_EQ(failed, make_error_code(dunlin::node_errc::timed_out));
    EXPECT_EQ(failed.message().find("will still be saved"), std::string::npos) << failed.message();
    EXPECT_NE(failed.message().find("nothing was spent"), std::string::npos) << failed.message();
    for (std::size_t i : {2, 3, 4}) EXPECT_EQ(remove(c, 0, ids[i]), error_code());
    c.advance(5s);
    EXPECT_EQ(spend(c, 1, 500, 20s), error_code()) << c.node(0).status();
    ASSERT_SETTLES(c);
    EXPECT_EQ(value(c, 0), 0);
}

// Of a removed node, only the record of its removal may stay. Otherwise the data of a cluster whose pods are replaced
// all day would grow for ever.
TEST(removal, leaves_only_the_record_of_a_node) {
    cluster c(3, seed(914));
    c.advance(5s);
    auto gone = id_of(c, 2);
    c.crash(2);
    c.advance(2min);
    EXPECT_EQ(remove(c, 0, gone), error_code());
    c.advance(5s);
    std::string of_the_node;
    auto& space = *c.node(1).body()->spaces.at("dunlin");
    for (auto& [name, type] : space.types().registry)
        if (name != "dunlin.removed")
            dunlin::list_keys(space, *type, -1, 1000, [&](auto, auto page) {
                if (std::ranges::count(page.first, gone)) of_the_node += name + " ";
            });
    c.advance(1s);
    EXPECT_EQ(of_the_node, "");
}

TEST(removal, names_what_is_wrong_with_a_member) {
    cluster c(3, seed(901));
    ASSERT_SETTLES(c);
    c.advance(2s);
    auto text = [&](std::string const& member) {
        auto ec = remove(c, 0, member);
        EXPECT_EQ(ec, make_error_code(dunlin::node_errc::bad_member));
        return ec.message();
    };
    auto expect = [&](std::string const& member, std::string const& part) {
        auto said = text(member);
        EXPECT_NE(said.find("'" + member + "'"), said.npos) << said;
        EXPECT_NE(said.find(part), said.npos) << said;
    };
    auto away = id_of(c, 2);
    expect("xyz", "not known");
    expect("", "not known");
    expect(std::string(40, 'a'), "not known");
    expect(id_of(c, 0), "is the node that was asked");
    expect(id_of(c, 1).substr(0, 12), "connected right now");
    c.crash(2);
    c.advance(2min);
    EXPECT_EQ(remove(c, 0, away.substr(0, 8)), error_code());
    expect(away, "was removed before");
}

// No node counts what a node spends after its removal, because others may have spent the same rights by then.
TEST(removal, takes_nothing_that_a_removed_node_does_later) {
    cluster c(5, seed(902));
    deposit(c, 4, 1000);
    c.advance(5s);
    ASSERT_SETTLES(c);
    auto away = id_of(c, 4);
    c.partition({0, 1, 2, 3}, {4});
    c.advance(2min); // until the links of node 4 time out
    EXPECT_EQ(remove(c, 0, away), error_code());
    c.advance(5s);
    EXPECT_EQ(spend(c, 1, 1000, 20s), error_code()) << "its pocket and its reserve";
    EXPECT_EQ(spend(c, 4, 200, 1s), error_code()) << "it cannot know";
    c.heal();
    c.advance(60s);
    EXPECT_EQ(spend(c, 4, 1, 1s), make_error_code(dunlin::node_errc::removed));
    EXPECT_TRUE(has_alarm(c, 4, "dunlin.node.removed"));
    for (std::size_t i : {0, 1, 2, 3}) EXPECT_EQ(value(c, i), 0);
    expect_ended(c, 2);
}

TEST(removal, of_who_returns_makes_it_a_new_node) {
    cluster c(3, seed(903));
    deposit(c, 2, 100);
    c.advance(5s);
    ASSERT_SETTLES(c);
    auto old = c.node(2).id();
    c.crash(2);
    c.advance(2min);
    ASSERT_EQ(remove(c, 1, dunlin::to_hex(dunlin::view_of(old))), error_code());
    c.restart(2);
    c.advance(40s);
    EXPECT_TRUE(has_alarm(c, 2, "dunlin.node.removed"));
    EXPECT_THROW(deposit(c, 2, 1), boost::system::system_error) << "nothing is changed that nobody would hear of";
    c.stop(2);
    c.restart(2);
    EXPECT_TRUE(has_alarm(c, 2, "node.db.removed-1"));
    EXPECT_NE(c.node(2).id(), old);
    c.advance(40s);
    ASSERT_SETTLES(c);
    EXPECT_EQ(value(c, 2), 100);
    EXPECT_EQ(spend(c, 2, 100, 20s), error_code()) << c.node(0).status();
    expect_ended(c, 0);
}

// One member is still linked to the removed node and receives its spends. These spends count. No rights are released
// before that member has answered.
TEST(removal, counts_what_a_member_had_heard) {
    cluster c(5, seed(904));
    deposit(c, 4, 1000);
    c.advance(5s);
    ASSERT_SETTLES(c);
    auto away = id_of(c, 4);
    c.partition({0, 1, 2}, {3, 4});
    c.advance(2min);
    EXPECT_EQ(remove(c, 0, away), error_code());
    c.advance(5s);
    EXPECT_EQ(spend(c, 4, 100, 1s), error_code());
    EXPECT_EQ(spend(c, 1, 1000, 5s), make_error_code(dunlin::node_errc::timed_out)) << "member 3 has not been asked";
    c.advance(1s);
    c.crash(4);
    c.heal();
    c.advance(40s);
    ASSERT_SETTLES(c);
    for (std::size_t i : {0, 1, 2, 3}) EXPECT_EQ(value(c, i), 900);
    EXPECT_EQ(spend(c, 1, 900, 20s), error_code());
}

// The heir crashes and is removed itself before it has completed the first removal.
TEST(removal, of_an_heir_passes_all_on) {
    cluster c(5, seed(905));
    for (std::size_t i = 0; i < 5; ++i) deposit(c, i, 100);
    c.advance(5s);
    ASSERT_SETTLES(c);
    std::vector<std::string> ids;
    for (std::size_t i = 0; i < 5; ++i) ids.push_back(id_of(c, i));
    c.crash(4);
    c.hold(3); // node 3 does not answer
    c.advance(2min);
    EXPECT_EQ(remove(c, 0, ids[4]), error_code());
    c.advance(2s);
    c.crash(0);
    c.release(3);
    c.advance(40s);
    EXPECT_EQ(remove(c, 1, ids[0]), error_code());
    c.advance(20s);
    ASSERT_SETTLES(c);
    EXPECT_EQ(spend(c, 2, 500, 30s), error_code()) << c.node(1).status();
    expect_ended(c, 2);
}

// A node that has not heard of a removal adds the removed node to the roster again. The test does the same at
// node 1. The node must stay removed.
TEST(removal, wins_over_who_adds_the_node_again) {
    cluster c(3, seed(906));
    deposit(c, 0, 100);
    ASSERT_SETTLES(c);
    auto away = id_of(c, 2);
    c.crash(2);
    c.advance(2min);
    ASSERT_EQ(remove(c, 0, away), error_code());
    auto space = c.node(1).body()->spaces.at("dunlin");
    space->open(space->type_of(dunlin::struct_of<dunlin::roster_entry>(), true), away, [&](auto, dunlin::object* o) {
        auto& e = *static_cast<dunlin::roster_entry*>(o->value());
        e.name = "n2", e.member = true;
        space->unpin(*o);
    });
    c.advance(5s);
    for (std::size_t i : {0, 1}) EXPECT_EQ(c.node(i).status().find(away), std::string::npos) << c.node(i).status();
    c.crash(1);
    EXPECT_EQ(spend(c, 0, 1, 1s), error_code());
}

TEST(removal, comes_by_itself_after_a_long_silence) {
    auto silent = [](std::size_t, dunlin::options& o) { o.remove_after(1h); };
    cluster c(5, seed(907), silent);
    for (std::size_t i = 0; i < 5; ++i) deposit(c, i, 100);
    c.advance(5s);
    ASSERT_SETTLES(c);
    auto away = id_of(c, 4);
    c.crash(4);
    for (int k = 0; k < 5; ++k) { // the other nodes restart several times within the hour
        c.advance(10min);
        c.stop(std::size_t(k) % 4);
        c.restart(std::size_t(k) % 4);
    }
    EXPECT_NE(c.node(1).status().find(away), std::string::npos);
    c.advance(25min);
    EXPECT_EQ(c.node(0).status().find(away), std::string::npos) << c.node(0).status();
    c.advance(30s);
    EXPECT_EQ(spend(c, 1, 500, 20s), error_code()) << c.node(0).status();
}

TEST(removal, by_silence_does_not_come_of_a_clock_that_is_set) {
    cluster c(3, seed(911), [](std::size_t, dunlin::options& o) { o.remove_after(24h); });
    deposit(c, 0, 100);
    ASSERT_SETTLES(c);
    auto away = id_of(c, 2);
    c.crash(2);
    c.advance(5min);
    for (std::size_t i = 0; i < 2; ++i) c.clock(i).skew(72h);
    c.advance(20min);
    EXPECT_NE(c.node(0).status().find(away), std::string::npos) << c.node(0).status();
    c.restart(2);
    ASSERT_SETTLES(c);
}

// A node is paused for longer than remove_after. It heard nothing from its peer only because of its own pause, so it
// must not remove the peer.
TEST(removal, by_silence_does_not_come_of_a_pause) {
    for (bool sleeps : {true, false})
        for (std::size_t paused : {0, 1}) {
            cluster c(2, seed(912 + sleeps), [](std::size_t, dunlin::options& o) { o.remove_after(1h); });
            deposit(c, 0, 100);
            ASSERT_SETTLES(c);
            c.advance(5s);
            auto other = id_of(c, 1 - paused);
            sleeps ? c.sleep(paused) : c.hold(paused);
            c.advance(2min);
            c.partition({0}, {1});
            c.advance(2h);
            sleeps ? c.wake(paused) : c.release(paused);
            c.advance(10min);
            EXPECT_NE(c.node(paused).status().find(other), std::string::npos) << c.node(paused).status();
        }
}

TEST(removal, by_silence_is_left_to_the_larger_side_of_a_cut) {
    auto silent = [](std::size_t, dunlin::options& o) { o.remove_after(1h); };
    cluster c(5, seed(908), silent);
    deposit(c, 0, 100);
    ASSERT_SETTLES(c);
    c.partition({0, 1}, {2, 3, 4});
    c.advance(2h);
    auto roster = [&](std::size_t i) { return serialize(boost::json::parse(c.node(i).status()).at("roster")); };
    auto larger = roster(2), smaller = roster(0);
    EXPECT_EQ(larger.find(id_of(c, 0)), std::string::npos) << larger;
    EXPECT_NE(smaller.find(id_of(c, 2)), std::string::npos) << smaller;
}

// If every node is configured to join others, no node starts as the first member of the roster. All three must still
// become members, which copies(3) shows.
TEST(removal, is_possible_where_every_node_joins_others) {
    cluster c(3, seed(909), [](std::size_t i, dunlin::options& o) {
        for (std::size_t k = 0; k < 3; ++k)
            if (k != i) o.join("n" + std::to_string(k) + ":1");
    });
    c.advance(5s);
    change(c, 0, "ada", [](player& p) { p.score += 1; });
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<player> p = co_await n.open<player>("ada");
        p->score += 1;
        dunlin::receipt r = n.seal();
        co_await r.copies(3, 5s);
    });
}

} // namespace removal_tests
