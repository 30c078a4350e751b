// `dunlin repair` replaces the state of a node with that of the source, and loses no confirmed change.
#include "closing_fixture.hpp"
#include "rights_fixture.hpp"
#include <dunlin/net/mesh/tool.hpp>

namespace repairs {
namespace {

using namespace early_closings;
using dunlin::readiness;

awaitable<dunlin::tool_reply> ask_itself(dunlin::node& n, std::vector<std::string> words) {
    auto& body = *n.body();
    auto tool = dunlin::identity::make(body.context.seams.chance);
    auto address = n.address();
    auto reply = co_await dunlin::ask_node(body.context.seams, address, tool, body.members.keys().all().front(), words);
    co_return reply;
}

/// Three nodes with equal version vectors. Node 0 has alice and bob. The files of the other two have lost alice.
struct differing : closing_cluster {
    explicit differing(std::uint64_t s, adjuster const& adjust = {}, bool closes = false, std::size_t good = 0)
        : closing_cluster(3, s, adjust, closes ? std::chrono::milliseconds(20s) : 24h) {
        change(*this, 0, "bob", fill_player, true);
        change(*this, 0, "alice", fill_player, true);
        for (int k = 0; closes && k < 2; ++k) EXPECT_TRUE(close_by(2));
        EXPECT_SETTLES(*this);
        alice = score(*this, 0, "alice");
        for (std::size_t i = 0; i < 3; ++i) {
            if (i == good) continue;
            renew(i); // the start writes the rows
            advance(3s);
            stop(i);
            EXPECT_EQ(change_file(*this, i, "DELETE FROM object WHERE key = CAST('alice' AS BLOB)"), 1);
            restart(i);
        }
        advance(5s);
        for (std::size_t i = 0; i < 3; ++i) {
            EXPECT_EQ(vector(i), vector(0));
            EXPECT_EQ(exists(*this, i, "alice"), i == good);
        }
    }
    long alice = 0; // her score

    void renew(std::size_t i) {
        stop(i);
        restart(i);
    }
    dunlin::tool_reply ask(std::size_t i, std::vector<std::string> words) {
        return run(i, [&](dunlin::node& n) { return ask_itself(n, words); });
    }
    std::string status(std::size_t i, char const* field) {
        return std::string(boost::json::parse(ask(i, {"repair"}).text).at(field).as_string());
    }
    /// Does what the command does. Returns the reason for a refusal, or "ordered".
    std::string repair(std::size_t i, std::string const& source) {
        if (auto begun = ask(i, {"repair", source}); begun.failed) return begun.text;
        auto works = [&](std::string const& stage) { return stage == "checking" || stage == "handing_over"; };
        until([&] { return !works(status(i, "stage")); });
        auto problem = status(i, "problem");
        return problem.empty() ? status(i, "stage") : problem;
    }
    bool is_refilled(std::size_t i) {
        return until([&] { return node(i).readiness() == readiness::ready; }, 2min);
    }
    bool has_file(std::size_t i, std::string const& name) { return disk(i).contents().files.contains(name); }
    void expect_refusal(std::string const& source, std::string const& why) {
        auto answer = repair(1, source);
        EXPECT_NE(answer.find(why), answer.npos) << answer;
        EXPECT_EQ(probes(1), healthy);
        EXPECT_FALSE(has_file(1, "node.db.repair"));
        change(
            *this, 1, "bob", [](player& p) { p.score += 1; }, true);
    }
};

void add_one(player& p) { p.score += 1; }

TEST(repair, gives_a_node_the_state_of_the_source_and_keeps_its_old_file) {
    for (bool closes : {false, true}) {
        differing c(seed(3310), {}, closes);
        auto id = c.id(1);
        ASSERT_EQ(c.repair(1, c.id(0)), "ordered");
        EXPECT_EQ(c.probes(1), "");
        EXPECT_EQ(opening(c, 1, "bob"), dunlin::node_errc::stopped);
        c.stop(1);
        auto old = c.disk(1).contents().files.at("node.db");
        c.restart(1);
        EXPECT_EQ(c.probes(1), "live");
        ASSERT_TRUE(c.is_refilled(1)) << c.describe();
        EXPECT_EQ(c.id(1), id);
        EXPECT_EQ(score(c, 0, "alice"), c.alice) << "the loss has not spread";
        EXPECT_EQ(c.digest(1), c.digest(0));
        EXPECT_TRUE(c.disk(1).contents().files.at("node.db.before-repair-1") == old);
        EXPECT_FALSE(c.has_file(1, "node.db.repair"));

        ASSERT_EQ(c.repair(2, c.id(1)), "ordered") << "a repaired node can be a source";
        c.kill(2);
        c.restart(2);
        ASSERT_TRUE(c.is_refilled(2)) << c.describe();
        c.renew(1);
        change(c, 1, "alice", add_one);
        ASSERT_SETTLES(c);
        EXPECT_EQ(score(c, 2, "alice"), c.alice + 1);
        EXPECT_FALSE(c.has_file(1, "node.db.before-repair-2"));
        EXPECT_TRUE(!closes || c.close_by(2)) << c.describe();
    }
}

// Node 0 has no `join` addresses, and node 1 is as wrong as node 0.
TEST(repair, takes_nothing_from_other_peers_while_the_source_is_away) {
    differing c(seed(3311), {}, false, 2);
    ASSERT_EQ(c.repair(0, c.id(2)), "ordered");
    c.stop(2);
    for (int k = 0; k < 2; ++k) {
        c.renew(0);
        c.advance(1min);
        EXPECT_EQ(c.node(0).readiness(), readiness::repairing);
        EXPECT_TRUE(c.vector(0).empty() && c.vector(0, "dunlin").empty()) << c.describe();
        EXPECT_FALSE(c.main(0).synced());
    }
    change(c, 0, "bob", add_one, true);
    c.restart(2);
    ASSERT_TRUE(c.is_refilled(0)) << c.describe();
    c.advance(5s);
    EXPECT_EQ(c.digest(0), c.digest(2));
    EXPECT_EQ(score(c, 0, "alice"), c.alice);
    EXPECT_EQ(score(c, 2, "bob"), 8);
}

TEST(repair, takes_other_spaces_only_from_the_source_too) {
    differing c(seed(3312));
    ASSERT_EQ(c.repair(1, c.id(0)), "ordered");
    c.renew(1);
    // The link to the source ends when the roster has arrived. From then on, node 2 offers `main`.
    ASSERT_TRUE(c.time().run_until([&] { return !c.vector(1, "dunlin").empty(); }, 1min));
    c.partition({0}, {1, 2});
    change(c, 2, "bob", add_one);
    c.advance(1min);
    EXPECT_TRUE(c.main(1).machine().is_linked(c.node(2).id()));
    EXPECT_TRUE(c.vector(1).empty()) << c.describe();
    c.heal();
    ASSERT_TRUE(c.is_refilled(1)) << c.describe();
    EXPECT_EQ(score(c, 1, "alice"), c.alice);
}

TEST(repair, keeps_changes_and_rights_in_all_spaces) {
    differing c(seed(3313));
    auto in_side = [&](std::size_t i, int more) {
        return c.run(i, [more](dunlin::node& n) -> awaitable<long> {
            dunlin::ref<player> p = co_await n.space("side").open<player>("carol");
            if (more) p->score += more;
            co_return p->score.value();
        });
    };
    in_side(0, 0);
    c.partition({1}, {0, 2});
    c.advance(1min);
    in_side(1, 5);
    rights_tests::deposit(c, 1, 100);
    c.heal();
    ASSERT_TRUE(c.time().run_until([&] { return c.main(1).machine().is_linked(c.node(0).id()); }, 2min));
    long confirmed = 0;
    c.spawn(1, [&](dunlin::node& n) -> awaitable<void> {
        for (dunlin::ref<player> p = co_await n.open<player>("busy");; ++confirmed) {
            p->score += 1;
            co_await n.seal().saved();
        }
    });
    c.disk(1).timing.sync = 5ms;
    ASSERT_EQ(c.repair(1, c.id(0)), "ordered");
    c.crash(1);
    c.crash(0);
    c.restart(0);
    c.restart(1);
    ASSERT_TRUE(c.is_refilled(1)) << c.describe();
    EXPECT_FALSE(c.vector(1, "side").empty()) << "it is refilled before the program opens it";
    EXPECT_EQ(in_side(1, 0), 5);
    EXPECT_GT(confirmed, 10);
    EXPECT_GE(score(c, 1, "busy"), confirmed);
    EXPECT_EQ(rights_tests::spend(c, 1, 100, 1min), rights_tests::answer::spent);
}

TEST(repair, is_refused_if_the_source_cannot_serve) {
    differing c(seed(3314));
    c.expect_refusal(c.id(1), "this node itself");
    c.expect_refusal("n0\n", "'n0\\n' is not the id");
    c.expect_refusal(std::string(32, 'a'), "not linked");
    ASSERT_TRUE(c.until([&] { return c.vector(0) == c.vector(1); }));
    c.advance(5s);
    c.hold(0); // it has confirmed everything, and its link is still there
    c.expect_refusal(c.id(0), "the source ");
    c.release(0);
    c.advance(1min);
    c.disk(0).add(dunlin::sim::disk_fault(dunlin::sim::on_write, 1).for_good().no_room());
    change(c, 1, "bob", add_one);
    c.expect_refusal(c.id(0), "does not save");
    open_single_copy(c, 1, "side");
    c.run(1, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<player> p = co_await n.space("side").open<player>("carol");
        p->score += 1;
    });
    c.expect_refusal(c.id(2), "is not linked in space 'side'");
    c.renew(1);
    EXPECT_FALSE(c.has_file(1, "node.db.before-repair-1"));
}

TEST(repair, is_refused_if_the_source_waits_for_a_refill) {
    differing c(seed(3315));
    ASSERT_EQ(c.repair(2, c.id(0)), "ordered");
    c.renew(2);
    ASSERT_TRUE(c.time().run_until([&] { return !c.vector(2, "dunlin").empty(); }, 1min));
    c.partition({0}, {1, 2});
    c.advance(5s);
    c.expect_refusal(c.id(2), "not synced");
}

TEST(repair, of_two_nodes_from_each_other_leaves_one_with_its_state) {
    differing c(seed(3316));
    EXPECT_FALSE(c.ask(0, {"repair", c.id(1)}).failed);
    c.ask(1, {"repair", c.id(0)});
    c.advance(1min);
    EXPECT_FALSE(c.has_file(0, "node.db.repair") && c.has_file(1, "node.db.repair"));
}

// Only a state could bring the source what it lacks, and that state would erase alice there.
TEST(repair, is_refused_if_the_log_has_dropped_what_the_source_lacks) {
    differing c(seed(3317), [](std::size_t, dunlin::options& o) { o.log_budget(32 << 10); });
    c.stop(2);
    c.stop(0);
    fill_log(c, 1, 100);
    c.advance(5s);
    ASSERT_GT(cut_entries(c, 1), 10u);
    c.restart(0);
    ASSERT_TRUE(c.time().run_until([&] { return c.main(1).machine().is_linked(c.node(0).id()); }, 2min));
    c.hold(0);
    ASSERT_FALSE(c.ask(1, {"repair", c.id(0)}).failed);
    c.release(0);
    c.advance(10s);
    EXPECT_EQ(c.status(1, "stage"), "checking");
    EXPECT_EQ(score(c, 0, "alice"), c.alice);
    c.until([&] { return c.status(1, "stage") == "none"; });
    EXPECT_NE(c.status(1, "problem").find("the source"), std::string::npos);
    EXPECT_FALSE(c.has_file(1, "node.db.repair"));
}

TEST(repair, that_loses_its_source_at_the_end_leaves_the_old_file_in_use) {
    differing c(seed(3318));
    ASSERT_FALSE(c.ask(1, {"repair", c.id(0)}).failed);
    ASSERT_TRUE(c.time().run_until([&] { return c.node(1).readiness() == readiness::repairing; }, 1min));
    c.partition({0}, {1, 2});
    c.advance(1min);
    EXPECT_EQ(c.status(1, "stage"), "failed");
    EXPECT_EQ(c.probes(1), "");
    c.renew(1);
    EXPECT_TRUE(c.is_refilled(1));
    EXPECT_EQ(score(c, 1, "bob"), 7);
}

/// Adds 1 to the score of bob, and to `confirmed` if that was saved.
awaitable<void> add_to_bob(dunlin::node& n, long& confirmed) {
    try {
        dunlin::ref<player> p = co_await n.open<player>("bob");
        p->score += 1;
        auto r = n.seal();
        co_await r.saved();
        ++confirmed;
    } catch (boost::system::system_error const&) {} // the caller checks that the disk is dead
}

/// Cuts the power of node 1 at each `step`-th change of its disk, from the command to the end of the refill.
void cut_power_in_repairs(std::uint64_t s, std::uint64_t step) {
    std::set<std::string> outcomes;
    for (std::uint64_t after = 1; !testing::Test::HasFailure(); after += step) {
        SCOPED_TRACE("after " + std::to_string(after));
        differing c(s);
        auto runs_until = [&](auto is) { c.until([&] { return c.disk(1).dead() || is(); }, 1min); };
        rights_tests::deposit(c, 1, 10);
        change(c, 1, "bob", add_one, true);
        c.disk(1).cut_power_after(after);
        c.ask(1, {"repair", c.id(0)});
        runs_until([&] { return c.node(1).readiness() == readiness::needs_restart; });
        bool is_ordered = !c.disk(1).dead();
        long bob = 8;
        try {
            if (is_ordered) {
                c.renew(1);
                // If the disk dies in the midst of the refill, `open` waits for it.
                c.spawn(1, [&bob](dunlin::node& n) { return add_to_bob(n, bob); });
                runs_until([&] { return bob == 9; });
                EXPECT_TRUE(bob == 9 || c.disk(1).dead());
                runs_until([&] { return c.node(1).readiness() == readiness::ready; });
            }
        } catch (boost::system::system_error const&) { EXPECT_TRUE(c.disk(1).dead()); }
        if (!c.disk(1).dead()) break;
        if (c.running(1))
            c.crash(1);
        else
            c.disk(1).lose_power({});
        c.restart(1);
        ASSERT_TRUE(c.is_refilled(1)) << c.describe();
        c.advance(5s);
        bool is_repaired = c.has_file(1, "node.db.before-repair-1");
        outcomes.insert(is_repaired ? "repaired" : "as before");
        EXPECT_TRUE(is_repaired || !is_ordered);
        EXPECT_EQ(score(c, 0, "alice"), c.alice);
        EXPECT_GE(score(c, 1, "bob"), bob);
        EXPECT_EQ(c.vector(1), c.vector(0));
        EXPECT_EQ(c.digest(1) == c.digest(0), is_repaired);
        EXPECT_EQ(rights_tests::value(c, 1), 10);
    }
    EXPECT_EQ(outcomes.size(), 2u);
}

TEST(repair, survives_a_power_cut) { cut_power_in_repairs(seed(3319), 11); }
TEST(heavy_repair, survives_a_power_cut_at_every_change_of_the_disk) { cut_power_in_repairs(seed(3320), 1); }

} // namespace
} // namespace repairs
