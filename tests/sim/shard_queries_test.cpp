// Listings, queries and watches that cover all shards (docs/guides/sharding.md).
// An ordinary space gives the right answers.
#include "shard_fixture.hpp"

namespace sharded_players {
namespace {

using boost::asio::use_awaitable;

/// Many keys are in one shard, so that one answer of that shard is not enough for a page.
struct twins : fleet {
    explicit twins(std::uint64_t of_seed) : fleet(4, of_seed, shards(16, 2)) {
        EXPECT_EQ(come_to_rest(), "");
        dunlin::sim::generator draw(of_seed, "sensors");
        for (int k = 0; k < 200; ++k) {
            auto const key = k % 2 ? "{hot}/" + std::to_string(k) : key_of(k);
            auto const celsius = double(draw.below(20)) + (k % 2 ? 15 : -5);
            std::string const room = k % 3 ? "hall" : "cellar", note(k % 50 == 1 ? 100'000 : 1, 'n');
            put(std::size_t(k % 4), key, room, celsius, note);
            await(3, put_sensor(node(3).space("main"), key, room, celsius, note));
        }
        advance(2s);
    }
    /// `make` gets the objects of the sharded space, or those of the ordinary one.
    template <class Make> auto read_both(Make make) {
        return std::pair(await(3, make(at.at(3).players.all<sensor>()).read(use_awaitable)),
                         await(3, make(node(3).all<sensor>()).read(use_awaitable)));
    }
    template <class Make> void expect_same_rows(Make make) {
        auto const [found, right] = read_both(make);
        EXPECT_TRUE(found == right);
        EXPECT_EQ(std::pair(found.first(), found.total()), std::pair(right.first(), right.total()));
    }
};

TEST(shard_queries, list_and_count_keys_as_in_one_space) {
    twins c(seed(1));
    for (std::string const prefix : {"", "{hot}", "p1", "none"})
        for (std::size_t const limit : {1, 60, 100, 1000}) {
            auto const [found, right] = c.read_both(
                [&](auto all) { return all.keys().prefix(prefix).after("p10").limit(limit).with_objects(); });
            EXPECT_EQ(found.keys, right.keys);
            EXPECT_TRUE(found.objects == right.objects);
            EXPECT_EQ(found.has_more, right.has_more) << prefix << limit;
        }
    EXPECT_EQ(c.await(3, c.at.at(3).players.count<sensor>(use_awaitable)), 200u);
    EXPECT_EQ(c.await(3, c.at.at(3).players.all<sensor>().keys().prefix("{").count(use_awaitable)), 100u);
    auto const unknown = dunlin::key_query(c.at.at(3).players.scope(), "nothing");
    EXPECT_EQ(c.failure(3, unknown.read(use_awaitable)).first, node_errc::unknown_type);
}

TEST(shard_queries, order_and_select_as_in_one_space_also_while_a_holder_fails) {
    twins c(seed(2));
    c.crash(0);
    for (auto const by : {dunlin::ascending, dunlin::descending}) {
        auto const ordered = [by](auto all) { return all.order_by(&sensor::celsius, by); };
        c.expect_same_rows([&](auto all) { return ordered(all).limit(70); });
        c.expect_same_rows([&](auto all) { return ordered(all).skip(150).limit(70); });
        c.expect_same_rows([&](auto all) { return ordered(all).at_least(0).at_most(20).after({"p50", 10}).skip(3); });
        c.expect_same_rows([&](auto all) { return ordered(all.where(&sensor::room, "cellar")).limit(5); });
    }
    c.expect_same_rows([&](auto all) { return all.where(&sensor::room, "none").limit(5); });
    auto const far = c.at.at(3).players.all<sensor>().order_by(&sensor::celsius).skip(100'001);
    EXPECT_SAYS(c.failure(3, far.read(use_awaitable)).first, "after()");
}

struct undeclared {
    dunlin::indexed<dunlin::counter> n;
};
DUNLIN_OBJECT(undeclared, n)

TEST(shard_queries, fail_if_a_holder_lacks_the_type_or_a_shard_has_no_holder) {
    fleet c(3, seed(3), shards(8, 1));
    ASSERT_RESTS(c);
    auto const& players = c.at.at(0).players;
    EXPECT_SAYS(c.failure(0, players.all<undeclared>().order_by(&undeclared::n).read(use_awaitable)).first,
                "declare()");
    c.crash(c.held(1) ? 1 : 2);
    EXPECT_EQ(c.failure(0, players.count<sensor>(use_awaitable)).first, node_errc::no_holder);
}

TEST(shard_watches, of_a_query_follow_the_rows_through_moves_and_failures) {
    fleet c(4, seed(4), shards(8, 2));
    ASSERT_RESTS(c);
    auto warmest = c.at.at(0).players.all<sensor>().order_by(&sensor::celsius, dunlin::descending).limit(2).watch();
    EXPECT_TRUE(c.await(0, warmest.next(use_awaitable))->empty());
    for (int k = 0; k < 12; ++k) {
        if (k == 3) c.grow();
        if (k == 6) c.at.at(1).players.drain();
        if (k == 9) c.crash(2);
        c.advance(3s);
        c.put(3, key_of(k), "cellar", -1 - k); // only the first of these is ever among the rows
        c.put(3, "s" + std::to_string(k), "hall", k);
        c.advance(1s);
        auto rows = c.await(0, warmest.next(use_awaitable));
        while (rows->empty() || (*rows)[0].value != k) rows = c.await(0, warmest.next(use_awaitable));
        EXPECT_EQ((*rows)[0].key, "s" + std::to_string(k));
        EXPECT_EQ(rows->size(), 2u);
    }
}

/// Collects what a watch reports.
struct listener {
    dunlin::shard_watch watch;
    std::vector<std::string> heard;
    bool has_ended = false;

    awaitable<void> listen() {
        for (;;) {
            auto change = co_await watch.next();
            has_ended = !change;
            if (has_ended) co_return;
            heard.push_back((change->erased ? "-" : "") + change->key);
        }
    }
};

TEST(shard_watches, of_a_type_report_each_change_and_say_when_some_may_be_missing) {
    fleet c(4, seed(5), shards(8, 2));
    ASSERT_RESTS(c);
    auto const i = c.find("a", false);
    listener l{c.await(i, c.at.at(i).players.watch<sensor>()), {}};
    c.spawn(i, [&](dunlin::node&) { return l.listen(); });
    for (std::string const room : {"hall", ""}) c.put(i, "a", room), c.advance(20min);
    EXPECT_EQ(std::exchange(l.heard, {}), (std::vector<std::string>{"a", "-a"}));
    std::size_t first = 0;
    while (c.node(first).id() != c.at.at(i).players.holders("a").at(0)) ++first;
    c.crash(first);
    c.advance(3s);
    c.put(i, "a", "hall");
    c.advance(1s);
    ASSERT_GE(l.heard.size(), 2u);
    EXPECT_EQ(l.heard.front() + l.heard.back(), "-a");
    EXPECT_EQ(c.failure(i, l.watch.next(use_awaitable)).first, node_errc::bad_call);
    c.run(i, [&](dunlin::node& n) -> awaitable<void> { co_await n.stop(); });
    c.advance(1s);
    EXPECT_TRUE(l.has_ended);
}

TEST(shard_watches, do_not_count_as_running_calls_and_send_nothing_when_they_are_gone) {
    fleet c(2, seed(6), shards(256, 1));
    ASSERT_RESTS(c);
    auto const i = c.find("a", false);
    std::vector<dunlin::shard_watch> watches(100);
    for (auto& one : watches) one = c.await(i, c.at.at(i).players.watch<sensor>());
    EXPECT_EQ(c.points(i, "a", 1), 1);
    for (auto& one : watches) one.next([](auto, auto const&) {});
    c.advance(1s);
    watches.clear();
    c.advance(1s);
    auto const before = c.wire().carried_bytes();
    c.put(i, "a", "hall");
    c.advance(10ms);
    EXPECT_LT(c.wire().carried_bytes() - before, 1500u);
}

} // namespace
} // namespace sharded_players
