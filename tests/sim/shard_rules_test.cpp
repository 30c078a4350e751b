// The rules by which a shard is founded, taken and dropped. Each test brings about an order in which one of them is
// needed. shard_model_test.cpp has the same rules as a model, and tests/mutants/shards.diff leaves them out.
#include "match_fixture.hpp"
#include "shard_fixture.hpp"
#include <boost/asio/co_spawn.hpp>
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/service/rules/places.hpp>
#include <dunlin/lib/shards/sharded_spaces.hpp>
#include <dunlin/net/explain.hpp>

namespace sharded_players {
namespace {

constexpr char const* the_shard = "players#0";

std::string host(std::size_t i) { return "n" + std::to_string(i); }
void save_late(std::size_t, dunlin::options& o) { o.save_delay(10s); }

/// One shard, in which the player "a" has 7 points.
struct one_shard : fleet {
    std::vector<std::size_t> ranked; // the nodes, in the order in which they are wanted

    one_shard(std::size_t nodes, std::uint64_t of_seed, std::uint32_t copies, adjuster const& adjust = {})
        : fleet(nodes, of_seed, shards(1, copies), [=](std::size_t i, dunlin::options& o) {
              o.join(i ? "n0:1" : "n1:1");
              if (adjust) adjust(i, o);
          }) {
        EXPECT_EQ(come_to_rest(), "");
        std::vector<dunlin::sharding::candidate> all;
        for (std::size_t i = 0; i < nodes; ++i) all.push_back({node(i).id(), {}});
        for (auto const& n : wanted_holders(all, the_shard, nodes))
            ranked.push_back(std::size_t(std::ranges::find(all, n, &dunlin::sharding::candidate::node) - all.begin()));
        points(ranked[0], "a", 7, copies);
    }

    bool serves(std::size_t i) { return holds(i, "a"); }
    template <class F> bool reaches(F state) { return time().run_until(state, 1min); }
    std::uint64_t entries_at(std::size_t i) {
        std::uint64_t sum = 0;
        if (held(i))
            for (auto const& [writer, n] : vector(i, the_shard)) sum += n;
        return sum;
    }
    /// The ids of the nodes whose marks the copy has.
    std::set<std::string> marked(std::size_t i) {
        using dunlin::sharding::whole_copies;
        std::set<std::string> all;
        auto const shard = node(i).body()->spaces.at(the_shard);
        run(i, [&](dunlin::node&) -> awaitable<void> {
            auto& type = shard->type_of(dunlin::struct_of<whole_copies>(), true);
            shard->open(type, "copies", [&](error_code, dunlin::object* o) {
                dunlin::ref<whole_copies> const copies(shard, o);
                for (auto const& [id, stay] : copies->stays) all.emplace(id);
            });
            co_return;
        });
        advance(1s);
        return all;
    }
    void begin_visit(std::size_t i) {
        auto const ended = [](std::exception_ptr const&, dunlin::space const&) {}; // the tests look at the shard
        boost::asio::co_spawn(node(i).executor(), at.at(i).players.shard_of("a"), ended);
    }
    /// Adds 1 MB in few entries. So a new holder gets the log in its order, and not the state.
    void fill(std::size_t i) {
        for (int turn = 0; turn < 40; ++turn)
            run(i, [&](dunlin::node&) -> awaitable<void> {
                auto const here = co_await at.at(i).players.shard_of("a");
                std::vector<dunlin::ref<player>> all;
                for (int k = 0; k < 50; ++k) all.push_back(co_await here.open<player>(key_of(50 * turn + k)));
                for (auto const& p : all) p->name = std::string(500, 'x');
                co_await here.seal().saved();
            });
    }
    void throttle(std::size_t from, std::size_t to) {
        dunlin::sim::faults slow;
        slow.bandwidth_bytes_per_s = 200'000;
        wire().set_faults(host(from), host(to), slow);
    }
};

// ---- founding

TEST(shard_founding, waits_for_the_roster) {
    one_shard c(2, seed(1), 1);
    auto const fresh = c.add();
    c.partition({fresh}, {});
    c.restart(fresh, 1min);
    c.advance(5s);
    EXPECT_EQ(c.held(fresh), 0u);
    c.heal();
    ASSERT_RESTS(c);
    EXPECT_EQ(c.points(fresh, "a"), 7);
}

TEST(shard_founding, is_repeated_only_by_the_operator_when_all_holders_were_removed) {
    one_shard c(3, seed(2), 1);
    auto const holder = c.ranked[0], heir = c.ranked[1];
    auto const refound = [&] { return c.node(heir).body()->sharded_spaces().keepers().at("players")->refound(); };
    auto const id = dunlin::hex_of(c.node(holder).id());
    c.kill(holder);
    c.advance(5s);
    EXPECT_EQ(refound(), 0u);
    value_of(call<bool>(c, heir, [&](dunlin::node& n, auto done) { n.force_remove(id, done); }));
    EXPECT_EQ(c.failure(heir, c.at.at(heir).add("a", 0, 0)).first, node_errc::no_holder);
    EXPECT_EQ(refound(), 1u);
    ASSERT_RESTS(c);
    EXPECT_EQ(c.points(heir, "a"), 0);
}

TEST(shard_founding, is_not_needed_by_a_holder_that_starts_while_all_others_are_away) {
    one_shard c(3, seed(2), 2);
    auto const holder = c.ranked[0], other = c.ranked[2];
    for (std::size_t i = 0; i < c.size(); ++i) c.crash(i);
    c.restart(other);
    EXPECT_EQ(c.failure(other, c.at.at(other).add("a", 0, 0)).first, node_errc::no_holder);
    EXPECT_EQ(c.node(other).body()->sharded_spaces().keepers().at("players")->refound(), 0u);
    c.crash(other);
    c.restart(holder);
    EXPECT_EQ(c.points(holder, "a", 1, 1), 8);
    for (auto const i : {c.ranked[1], other}) c.restart(i);
    ASSERT_RESTS(c);
    c.advance(2s);
    EXPECT_EQ(c.points(c.ranked[1], "a"), 8);
}

// ---- taking

TEST(shard_taking, does_not_end_with_a_part_that_has_the_mark_of_a_former_stay) {
    // The holder must be the founder, because another holder may lack the beginning of the log.
    std::optional<one_shard> made;
    for (auto s = seed(3); !made || made->vector(made->ranked[0], the_shard).size() > 1; ++s) made.emplace(3, s, 1);
    auto& c = *made;
    auto const holder = c.ranked[0], former = c.ranked[1], other = c.ranked[2];
    c.begin_visit(former);
    ASSERT_TRUE(c.reaches([&] { return c.serves(former); }));
    c.at.at(former).players.drain();
    ASSERT_RESTS(c);
    c.at.at(former).players.drain(false);
    c.advance(1s);
    auto const marked = c.entries_at(holder);
    c.fill(holder);
    auto const all = c.entries_at(holder);

    for (auto const i : {former, other}) c.throttle(holder, i), c.begin_visit(i);
    ASSERT_TRUE(c.reaches([&] { return c.entries_at(former) >= marked || c.entries_at(other) >= marked; }));
    c.crash(holder);
    c.advance(50s); // the two become level with each other
    for (auto const i : {former, other}) {
        EXPECT_LT(c.entries_at(i), all);
        EXPECT_FALSE(c.serves(i));
    }
}

/// The node takes calls, and loses power in the same moment. It must take calls again without the other holder.
void expect_whole_on_disk(one_shard& c, std::size_t taker, std::size_t holder) {
    ASSERT_TRUE(c.reaches([&] { return c.serves(taker); }));
    auto& shard = *c.node(taker).body()->spaces.at(the_shard);
    for (std::uint32_t s = 0; s < shard.known().size(); ++s) EXPECT_EQ(shard.durable()[s], shard.known()[s].number);
    c.crash(holder);
    c.crash(taker);
    c.restart(taker);
    EXPECT_TRUE(c.reaches([&] { return c.serves(taker); })) << c.describe_shard(0);
}

TEST(shard_taking, ends_only_when_the_mark_is_on_disk) {
    one_shard c(3, seed(4), 1, save_late);
    c.disk(c.ranked[1]).timing.sync = 300ms;
    c.at.at(c.ranked[0]).players.drain();
    expect_whole_on_disk(c, c.ranked[1], c.ranked[0]);
}

TEST(shard_taking, waits_for_the_disk_also_if_the_mark_comes_back_from_a_peer) {
    one_shard c(3, seed(5), 1, save_late);
    auto const holder = c.ranked[0], heir = c.ranked[1];
    auto const unmarked = c.entries_at(holder);
    c.disk(heir).timing.sync = 300ms;
    c.at.at(holder).players.drain();
    ASSERT_TRUE(c.reaches([&] { return c.entries_at(heir) > 0; }));
    auto const without_mark = c.disk(heir).contents();
    ASSERT_TRUE(c.reaches([&] { return c.entries_at(holder) > unmarked; }));
    c.crash(heir);
    c.disk(heir).load(without_mark);
    c.restart(heir);
    expect_whole_on_disk(c, heir, holder);
}

/// A node that has dropped the shard looks like a new holder of which the taker has not heard.
TEST(shard_taking, erases_only_the_marks_of_removed_nodes) {
    one_shard c(4, seed(6), 1);
    auto const first = c.ranked[0], second = c.ranked[1], third = c.ranked[2];
    auto const id = dunlin::hex_of(c.node(first).id());
    c.at.at(first).players.drain();
    ASSERT_RESTS(c);
    c.at.at(second).players.drain();
    ASSERT_RESTS(c);
    EXPECT_TRUE(c.marked(third).contains(id));
    c.stop(first);
    c.advance(5s);
    value_of(call<bool>(c, third, [&](dunlin::node& n, auto done) { n.remove(id, done); }));
    c.advance(1s);
    c.at.at(third).players.drain();
    ASSERT_RESTS(c);
    EXPECT_FALSE(c.marked(c.ranked[3]).contains(id));
    EXPECT_EQ(c.marked(c.ranked[3]).size(), 3u);
}

TEST(shard_taking, is_not_repeated_when_the_only_holder_has_got_a_new_stay) {
    one_shard c(2, seed(6), 1);
    auto const holder = c.ranked[0];
    c.run(holder, [](dunlin::node& n) -> awaitable<void> {
        n.body()->members.links()->lines.directory().hold(the_shard, true);
        co_return;
    });
    c.advance(3s);
    c.crash(holder);
    c.restart(holder);
    ASSERT_RESTS(c);
    EXPECT_EQ(c.points(holder, "a"), 7);
}

TEST(shard_taking, begins_a_new_stay_if_an_old_file_has_a_shard_that_was_dropped) {
    one_shard c(2, seed(7), 1);
    auto const first = c.ranked[0];
    c.stop(first);
    auto const old_file = c.disk(first).contents();
    c.restart(first);
    c.advance(2s);
    c.at.at(first).players.drain();
    ASSERT_RESTS(c);
    c.crash(first);
    c.disk(first).load(old_file);
    c.partition({first}, {}); // so it reads its old directory first
    c.restart(first);
    c.advance(5s);
    c.heal();
    ASSERT_RESTS(c);
    EXPECT_EQ(c.held(first), 0u);
}

// ---- leaving

TEST(shard_leaving, begins_only_when_the_heir_is_whole) {
    one_shard c(2, seed(8), 1);
    auto const holder = c.ranked[0], heir = c.ranked[1];
    c.fill(holder);
    c.throttle(holder, heir);
    c.at.at(holder).players.drain();
    ASSERT_TRUE(c.reaches([&] { return !c.serves(holder); }));
    EXPECT_TRUE(c.serves(heir));
}

TEST(shard_leaving, waits_for_each_disk_and_passes_calls_on_meanwhile) {
    one_shard c(3, seed(9), 2);
    auto const leaver = c.ranked[0], heir = c.ranked[2];
    c.at.at(leaver).players.drain();
    ASSERT_TRUE(c.reaches([&] { return c.serves(heir); }));
    c.disk(heir).timing.sync = 3s;
    c.points(leaver, "a", 1);
    c.advance(2s);
    EXPECT_FALSE(c.serves(leaver));
    EXPECT_EQ(c.held(leaver), 1u);
    EXPECT_EQ(c.failure(leaver, c.at.at(leaver).add("a", 1, 0)).second, "");
    ASSERT_RESTS(c);
    EXPECT_EQ(c.points(heir, "a"), 9);
}

TEST(shard_leaving, ends_although_the_heir_writes_faster_than_it_answers) {
    one_shard c(2, seed(10), 1);
    auto const holder = c.ranked[0], heir = c.ranked[1];
    dunlin::sim::faults far;
    far.delay_min = 50ms;
    c.wire().set_faults(far);
    c.at.at(holder).players.drain();
    ASSERT_TRUE(c.reaches([&] { return c.serves(heir); }));
    for (int k = 0; k < 300; ++k) c.points(heir, "a", 1), c.advance(10ms);
    EXPECT_EQ(c.held(holder), 0u);
}

TEST(shard_leaving, lets_an_open_wait_until_the_shard_is_back) {
    one_shard c(2, seed(13), 1);
    auto const visitor = c.ranked[1];
    c.begin_visit(visitor);
    ASSERT_TRUE(c.reaches([&] { return c.serves(visitor); }));
    c.advance(9min + 30s);
    ASSERT_TRUE(c.reaches([&] { return !c.serves(visitor); }));
    c.run(visitor, [&](dunlin::node&) -> awaitable<void> {
        auto const a = co_await c.at.at(visitor).players.open<player>("a");
        a->score += 1;
    });
    c.advance(1s);
    EXPECT_EQ(c.points(c.ranked[0], "a"), 8);
}

TEST(shard_leaving, is_not_confirmed_by_a_node_that_is_still_taking) {
    one_shard c(2, seed(11), 1);
    auto const holder = c.ranked[0], taker = c.ranked[1];
    c.begin_visit(taker);
    ASSERT_TRUE(c.reaches([&] { return c.held(taker) == 1; }));
    c.node(taker).body()->sharded_spaces().keepers().at("players")->stop(); // so it gets all entries, but no mark
    ASSERT_TRUE(c.reaches([&] { return c.entries_at(taker) == c.entries_at(holder); }));
    // The keeper would begin this drop if it had an old record of the taker.
    auto const shard = c.node(holder).body()->spaces.at(the_shard);
    c.node(holder).body()->spaces.end(shard, dunlin::drop_options(), [](error_code) {});
    c.advance(3s);
    EXPECT_FALSE(shard->stopped());
}

/// Otherwise it would confirm a drop, as any other space does, before the keeper has looked at it.
TEST(shard_leaving, a_copy_is_a_shard_from_the_moment_of_its_opening) {
    one_shard c(2, seed(1), 2);
    c.crash(0);
    c.restart(0);
    auto const& spaces = c.node(0).body()->spaces.all();
    ASSERT_TRUE(c.reaches([&] { return spaces.contains(the_shard); }));
    EXPECT_TRUE(spaces.at(the_shard)->context().setup.is_shard);
}

TEST(shard_leaving, leaves_no_lag_behind) {
    one_shard c(2, seed(1), 1);
    auto const heir = c.ranked[1];
    c.at.at(c.ranked[0]).players.drain();
    ASSERT_RESTS(c);
    c.points(heir, "a", 1);
    c.advance(5s);
    EXPECT_EQ(c.node(heir).stats().peers.at(0).lag_changes, 0u);
}

TEST(shard_leaving, forgets_the_answer_of_a_node_to_which_it_has_given_way) {
    using namespace matches;
    cluster c(4, seed(12));
    for (std::size_t i = 0; i < c.size(); ++i) // with a bounded counter, they would drop one after the other
        c.run(i, [](dunlin::node& n) { return sharded_players::add_points(n.space("match"), "ada", 1, 1); });
    c.advance(1s);
    std::size_t const greater = c.node(0).id() < c.node(1).id(), smaller = 1 - greater, late = 2, silent = 3;
    auto const terms = drop_options().copies_left(2).deadline(3s);
    c.hold(silent);
    c.wire().clog(host(late), host(greater), 1s);
    auto const result = begin_drop(c, greater, "match", terms);
    c.advance(100ms);
    begin_drop(c, smaller, "match", terms);
    c.advance(100ms);
    c.partition({smaller}, {});
    c.advance(4s);
    EXPECT_FALSE(is_open(c, smaller, "match"));
    EXPECT_EQ(*result, make_error_code(node_errc::last_copy));
}

TEST(a_wait_for_all_holders, ends_when_a_new_holder_has_the_data) {
    one_shard c(2, seed(30), 1);
    auto const holder = c.ranked[0], taker = c.ranked[1];
    c.fill(holder);
    c.throttle(holder, taker);
    c.begin_visit(taker);
    ASSERT_TRUE(c.reaches([&] { return c.entries_at(taker) > 5; }));
    ASSERT_FALSE(c.serves(taker));
    auto const shard = c.await(holder, c.at.at(holder).players.shard_of("a"));
    EXPECT_TRUE(c.await(holder, dunlin::rules::level_with_all(shard, 30s)));
}

awaitable<void> fail_in_other_words(dunlin::space, std::string key) {
    throw boost::system::system_error(dunlin::reworded(node_errc::timed_out, "nothing was done to " + key));
    co_return;
}

TEST(an_error_of_a_holder, does_not_get_back_the_text_that_it_has_replaced) {
    one_shard c(2, seed(31), 1);
    for (auto const i : c.ranked) {
        auto const [code, text] = c.failure(i, c.at.at(i).players.function("fail", fail_in_other_words)("a"));
        EXPECT_EQ(code, node_errc::timed_out);
        EXPECT_EQ(text.substr(0, text.find(" [")), "dunlin.node.timed_out: nothing was done to a");
    }
}

} // namespace
} // namespace sharded_players
