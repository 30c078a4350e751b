// A sharded cluster under the hands of an operator (docs/operating/shards.md).
#include "damage.hpp"
#include "shard_fixture.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/json.hpp>
#include <dunlin/lib/metrics.hpp>
#include <dunlin/lib/shards/result_queue.hpp>
#include <dunlin/lib/shards/sharded_spaces.hpp>
#include <dunlin/net/mesh/tool.hpp>

namespace shard_operations {
namespace {

using namespace sharded_players;
using boost::asio::use_awaitable;
using dunlin::readiness;

awaitable<dunlin::tool_reply> ask_own_node(dunlin::node& n, std::vector<std::string> words) {
    auto& body = *n.body();
    auto const tool = dunlin::identity::make(body.context.seams.chance);
    auto const address = n.address();
    co_return co_await dunlin::ask_node(body.context.seams, address, tool, body.members.keys().all().front(), words);
}

void without_file(std::size_t, dunlin::options& o) { o.data(":memory:").join("n0:1 n1:1 n2:1"); }

/// Each of its players has `score` points.
struct operated : fleet {
    static constexpr int players = 40;
    std::int64_t score = 0;

    template <class... A> explicit operated(A&&... arguments) : fleet(std::forward<A>(arguments)...) {
        EXPECT_EQ(come_to_rest(), "");
    }
    void add_to_all(std::size_t i, std::uint32_t copies = 2) {
        ++score;
        for (int k = 0; k < players; ++k) points(i, key_of(k), 1, copies);
        advance(200ms);
    }
    int wrong_at(std::size_t i) {
        int wrong = 0;
        for (int k = 0; k < players; ++k) wrong += points(i, key_of(k)) != score;
        return wrong;
    }
    dunlin::tool_reply ask(std::size_t i, std::vector<std::string> const& words) {
        return run(i, [&](dunlin::node& n) { return ask_own_node(n, words); });
    }
    bool tells(std::size_t i, std::vector<std::string> const& words, std::string const& part) {
        return ask(i, words).text.find(part) != std::string::npos;
    }
    bool becomes(std::size_t i, readiness wanted) {
        return time().run_until([&] { return node(i).readiness() == wanted; }, 2min);
    }
    void wipe(std::size_t i) {
        disk(i).load({});
        skip_runs(i);
    }
    void cut_off(std::size_t i) { partition({i}, {}); }
    /// Makes catching up take seconds.
    void slow_down(std::size_t to) {
        dunlin::sim::faults slow;
        slow.bandwidth_bytes_per_s = 200'000;
        for (std::size_t i = 0; i < size(); ++i)
            if (i != to) wire().set_faults("n" + std::to_string(i), "n" + std::to_string(to), slow);
    }
    void add_ballast(std::size_t i) {
        dunlin::sim::generator draw(seed(), "ballast");
        for (int k = 0; k < 60; ++k) {
            std::string note(20'000, ' ');
            std::ranges::generate(note, [&] { return char('a' + draw.below(26)); });
            put(i, key_of(k), "hall", 0, note);
        }
    }
    std::size_t spaces_named(std::size_t i, std::string const& prefix) {
        return std::size_t(std::ranges::count_if(node(i).body()->spaces.all(),
                                                 [&](auto const& one) { return one.first.starts_with(prefix); }));
    }
};

void first_has_no_join(std::size_t i, dunlin::options& o) { o.join(i ? "n0:1 n1:1" : ""); }

// ---- the definition

TEST(shard_definition, is_that_with_data_then_the_earlier_and_for_older_releases_that_of_more_nodes) {
    using dunlin::sharding::shard_record;
    auto const count_of = [](std::vector<shard_record> const& all) {
        dunlin::sharding::shard_records records{{.count = 256}, {}}; // the latest write
        for (std::uint8_t k = 0; auto const& r : all) records.of_nodes[dunlin::node_id{++k}] = r;
        return records.definition().count;
    };
    auto const record = [](std::uint32_t count, std::int64_t since, bool is_written) {
        return shard_record{.count = count, .copies = 3, .since_ms = since, .is_written = is_written};
    };
    EXPECT_EQ(count_of({record(256, 1, false), record(256, 1, false), record(16, 2, true)}), 16U);
    EXPECT_EQ(count_of({record(256, 2, true), record(256, 2, true), record(16, 1, true)}), 16U);
    EXPECT_EQ(count_of({{.count = 256}, {.count = 16}, {.count = 16}}), 16U);
    EXPECT_EQ(count_of({{.count = 256}, record(16, 1, true), record(16, 1, true)}), 16U);
    EXPECT_EQ(count_of({{.count = 16}, record(256, 9, false)}), 16U);
    EXPECT_EQ(count_of({}), 256U);
}

TEST(shard_definition, stays_when_the_first_node_returns_empty_with_another_count) {
    operated c(4U, seed(1), shards(8, 3), first_has_no_join);
    c.add_to_all(1);
    c.stop(0);
    c.wipe(0);
    c.cut_off(0);
    c.terms.shards(20);
    c.restart(0);
    EXPECT_EQ(c.points(0, "nobody"), 0);
    c.heal();
    ASSERT_TRUE(c.becomes(0, readiness::wrong_shards));
    EXPECT_SAYS(c.failure(0, c.at.at(0).add("p0", 0, 0)).first, "has 8 shards, and this program declares it with 20");
    c.advance(5s);
    for (std::size_t i = 1; i < 4; ++i) {
        EXPECT_EQ(c.node(i).readiness(), readiness::ready);
        EXPECT_EQ(c.wrong_at(i), 0);
    }
    EXPECT_EQ(c.spaces_named(0, "players#"), 8U); // the others were empty
    c.stop(0);
    c.terms.shards(8);
    c.restart(0);
    EXPECT_TRUE(c.becomes(0, readiness::ready));
    EXPECT_EQ(c.wrong_at(0), 0);
}

/// The records are as release 0.3 leaves them when a node with another count has come and gone.
TEST(shard_definition, that_an_older_release_has_spoilt_recovers) {
    operated c(3U, seed(19), shards(8, 2));
    c.add_to_all(0);
    for (std::size_t i = 0; i < c.size(); ++i) c.node(i).body()->sharded_spaces().keepers().at("players")->stop();
    auto const as_before = [](dunlin::sharding::shards_entry& e) {
        e.copies = 0;
        e.since_ms = 0;
        e.written = false;
    };
    auto& catalog = c.node(0).body()->members.catalog();
    for (std::size_t i = 0; i < c.size(); ++i) catalog.change("players", c.node(i).id(), as_before);
    catalog.change("players", {}, as_before);
    catalog.change("players", {}, [](auto& e) { e.count = 256; });
    c.advance(2s);
    for (std::size_t i = 0; i < c.size(); ++i) {
        c.stop(i);
        c.restart(i);
    }
    ASSERT_RESTS(c);
    EXPECT_EQ(c.wrong_at(2), 0);
    EXPECT_EQ(c.node(1).body()->members.catalog().of("players").common.count, 8U);
    EXPECT_TRUE(c.tells(0, {"sharded", "players", "drop"}, "--force"));
}

TEST(shard_definition, refuses_an_ordinary_space_of_that_name_before_any_peer_takes_it) {
    operated c(3U, seed(2), shards(4, 2),
               [](std::size_t i, dunlin::options& o) { o.all_spaces(true).join(i ? "n0:1" : "n1:1"); });
    c.add_to_all(0);
    EXPECT_THROW(c.node(0).space("players"), boost::system::system_error);
    c.before_start([](std::size_t, dunlin::node& n) { n.space("players"); });
    auto const script = c.add();
    for (int run = 0; run < 2; ++run) { // the second finds it in its file
        c.restart(script);
        EXPECT_SAYS(c.failure(script, c.node(script).space("players").open<player>("p0", use_awaitable)).first,
                    "sharded space with 4 shards");
        c.advance(5s);
        c.stop(script);
    }
    EXPECT_FALSE(c.node(0).body()->spaces.holds("players"));
    EXPECT_EQ(c.wrong_at(0), 0);
}

TEST(shard_definition, refuses_a_sharded_space_with_the_name_of_an_ordinary_one) {
    operated c(3U, seed(3), shards(4, 2));
    c.await(0, add_points(c.node(0).space("old"), "ada", 5, 1));
    c.advance(1s);
    auto const wrong = c.node(1).sharded("old");
    EXPECT_SAYS(c.failure(1, wrong.open<player>("ada")).first, "is an ordinary space");
    EXPECT_EQ(c.node(1).readiness(), readiness::wrong_shards);
    EXPECT_EQ(c.await(2, add_points(c.node(2).space("old"), "ada", 0, 0)), 5);
    EXPECT_FALSE(c.tells(0, {"sharded"}, R"("old")"));
}

TEST(shard_definition, of_a_space_without_data_ends_with_its_last_node) {
    operated c(3U, seed(31), shards(4, 2));
    auto const script = c.add([](std::size_t, dunlin::options& o) { o.data(":memory:"); });
    c.restart(script);
    c.await(script, c.node(script).sharded("later", shards(5, 1)).shard_of("a"));
    c.stop(script);
    c.advance(3s);
    EXPECT_EQ(c.node(0).stats().peers.size(), 2U); // although it has run only for milliseconds
    auto const later = c.node(0).sharded("later", shards(7, 1));
    for (int k = 0; k < 20; ++k) EXPECT_EQ(c.failure(0, later.shard_of(key_of(k))).second, "");
}

TEST(shard_copies, follow_the_operator_and_bound_the_waits) {
    operated c(4U, seed(5), shards(8, 2));
    c.add_to_all(0);
    auto const before = c.time().now();
    EXPECT_NE(c.failure(0, c.at.at(0).add("other", 1, 3)).second.find("keeps 2 copies"), std::string::npos);
    EXPECT_LT(c.time().now() - before, 1s);
    for (std::uint32_t const copies : {3, 1, 0}) {
        EXPECT_FALSE(c.ask(1, {"copies", "players", std::to_string(copies)}).failed);
        c.terms.copies(copies ? copies : 2); // for come_to_rest()
        ASSERT_RESTS(c);
        c.add_to_all(2, c.terms.copies());
        EXPECT_EQ(c.wrong_at(3), 0);
    }
}

TEST(shard_drop, needs_a_confirmation_and_frees_the_name_only_when_no_old_shard_can_return) {
    operated c(3U, seed(6), shards(8, 2));
    c.add_to_all(0);
    EXPECT_TRUE(c.tells(0, {"sharded", "players", "drop"}, "--force"));
    c.stop(2);
    EXPECT_FALSE(c.ask(0, {"sharded", "players", "drop-data"}).failed);
    c.advance(5s);
    EXPECT_EQ(c.spaces_named(0, "players") + c.spaces_named(1, "players"), 0U);
    EXPECT_EQ(c.node(1).readiness(), readiness::ready);
    c.stop(0);
    c.restart(0);
    EXPECT_SAYS(c.failure(0, c.at.at(0).add("p0", 0, 0)).first, "was dropped");
    c.restart(2);
    c.advance(10s);
    for (std::size_t i = 1; i < 3; ++i) {
        c.stop(i);
        c.restart(i);
    }
    ASSERT_RESTS(c);
    c.score = 0;
    EXPECT_EQ(c.wrong_at(2), 0);
}

// ---- fitness

enum class absence : std::uint8_t { restart, pause, partition, empty_disk, full_disk };

void expect_current_answers(absence how, std::size_t nodes, std::uint32_t copies, std::uint64_t of_seed) {
    SCOPED_TRACE(testing::Message() << "absence " << int(how) << ", nodes " << nodes << ", DUNLIN_SEED=" << of_seed);
    operated c(nodes, of_seed, shards(8, copies), first_has_no_join);
    c.add_to_all(1);
    if (how == absence::restart || how == absence::empty_disk) c.stop(0);
    if (how == absence::pause) c.hold(0);
    if (how == absence::partition) c.cut_off(0);
    if (how == absence::full_disk) c.disk(0).hangs = true;
    c.advance(5s);
    c.add_ballast(1);
    c.add_to_all(1, 1);
    c.slow_down(0);
    if (how == absence::empty_disk) c.wipe(0);
    if (how == absence::pause) c.release(0);
    if (!c.running(0)) c.restart(0);
    c.disk(0).hangs = false;
    c.heal();
    // A node that cannot know of the others yet may answer its own clients.
    auto const hears_all = [&] {
        return c.node(0).body()->sharded_spaces().calls().reports_about("players").size() == nodes - 1;
    };
    if (how == absence::partition || how == absence::empty_disk) c.time().run_until(hears_all, 1min);
    if (how == absence::empty_disk)
        c.time().run_until([&] { return c.at.at(0).players.holders("p0").size() > 1; }, 1min);
    for (int round = 0; round < 6; ++round) {
        EXPECT_EQ(c.wrong_at(0), 0);
        EXPECT_EQ(c.wrong_at(nodes - 1), 0);
        EXPECT_EQ(c.await(nodes - 1, c.at.at(nodes - 1).players.count<sensor>(use_awaitable)), 60U);
        c.advance(300ms);
    }
}

TEST(shard_fitness, keeps_calls_from_a_holder_that_has_been_away) {
    for (auto const how :
         {absence::restart, absence::pause, absence::partition, absence::empty_disk, absence::full_disk})
        expect_current_answers(how, 5, 3, seed(7));
}

TEST(shard_fitness, prefers_the_only_holder_that_has_stayed) {
    for (auto const how : {absence::restart, absence::pause, absence::empty_disk})
        expect_current_answers(how, 2, 2, seed(8));
    expect_current_answers(absence::partition, 3, 2, seed(8));
}

TEST(heavy_shard_fitness, keeps_calls_from_a_holder_that_has_been_away) {
    for (auto s = seed(100), end = s + 40; s < end; ++s)
        expect_current_answers(absence(s % 5), 3 + s % 3, 2 + s % 2, s);
}

TEST(shard_fitness, prefers_a_holder_in_the_majority_to_two_that_have_only_had_each_other) {
    operated c(5U, seed(9), shards(16, 3));
    c.add_to_all(4);
    c.partition({0, 1}, {2, 3, 4});
    c.advance(5s);
    c.add_ballast(4);
    for (std::size_t const i : {0, 1}) c.slow_down(i);
    c.heal();
    int shared = 0; // how often node 0 was seen to serve a shard of node 4
    for (int round = 0; round < 2000; ++round, c.advance(10ms))
        for (std::size_t k = 0; auto const& s : c.at.at(4).players.stats().shards) {
            auto const space = "players#" + std::to_string(k++);
            if (!std::ranges::count(s.serving, c.node(0).id()) || !s.is_here) continue;
            ASSERT_EQ(c.vector(0, space), c.vector(4, space)) << space;
            ++shared;
        }
    EXPECT_GT(shared, 0);
    EXPECT_EQ(c.wrong_at(0), 0);
}

// ---- restarts and placement

TEST(shard_restarts, that_follow_the_probe_lose_nothing_without_files) {
    for (auto const& [copies, is_killed] : {std::pair(1U, false), std::pair(2U, true), std::pair(3U, false)}) {
        operated c(4U, seed(10), shards(32, copies), without_file);
        c.add_to_all(0, 0);
        for (std::size_t i = 0; i < c.size(); ++i) {
            is_killed ? c.kill(i) : c.stop(i);
            c.restart(i);
            ASSERT_TRUE(c.becomes(i, readiness::ready));
        }
        EXPECT_EQ(c.wrong_at(1), 0) << copies << " copies";
    }
}

/// The slow network keeps the links of a node up for a while after it has erased itself.
TEST(shard_restarts, leave_no_node_without_a_file_in_the_roster) {
    operated c(4U, seed(22), shards(16, 2), without_file);
    c.add_to_all(0, 0);
    dunlin::sim::faults slow;
    slow.delay_min = 40ms;
    c.wire().set_faults(slow);
    for (std::size_t k = 0; k < 8; ++k) {
        c.stop(k % 4);
        c.advance(1s);
        EXPECT_EQ(c.node((k + 1) % 4).stats().peers.size(), 2U) << k;
        c.restart(k % 4);
        ASSERT_TRUE(c.becomes(k % 4, readiness::ready));
    }
    EXPECT_EQ(c.wrong_at(1), 0);
}

TEST(shard_restarts, with_empty_disks_at_the_same_addresses_lose_nothing) {
    operated c(3U, seed(23), shards(16, 2));
    c.add_to_all(0);
    for (std::size_t i = 0; i < 3; ++i) {
        auto const address = c.node(i).address(), host = "n" + std::to_string(i);
        c.kill(i);
        auto const fresh = c.add([&](std::size_t, dunlin::options& o) { o.announce(address); });
        c.wire().set_name(host, {"n" + std::to_string(fresh)});
        c.restart(fresh);
        ASSERT_TRUE(c.becomes(fresh, readiness::ready));
    }
    EXPECT_EQ(c.wrong_at(5), 0);
}

// Some shards of the lost disk now belong to old members, which otherwise wait ten minutes for it.
TEST(shard_restarts, with_an_empty_disk_at_the_same_address_leave_no_shard_waiting_for_the_old_one) {
    operated c(4U, seed(24), shards(16, 2));
    c.add_to_all(0);
    auto const address = c.node(3).address();
    c.kill(3);
    auto const fresh = c.add([&](std::size_t, dunlin::options& o) { o.announce(address); });
    c.wire().set_name("n3", {"n" + std::to_string(fresh)});
    c.restart(fresh);
    EXPECT_EQ(c.come_to_rest(1min), "");
    EXPECT_EQ(c.wrong_at(fresh), 0);
}

TEST(shard_restarts, of_all_nodes_without_files_at_once_wait_for_nobody) {
    operated c(3U, seed(11), shards(16, 1), without_file);
    int stopped = 0;
    for (std::size_t i = 0; i < c.size(); ++i) c.node(i).stop([&](error_code) { ++stopped; });
    EXPECT_TRUE(c.time().run_until([&] { return stopped == 3; }, 8s));
}

TEST(shard_restarts, of_a_visitor_wait_for_no_member) {
    operated c(3U, seed(20), shards(1, 3));
    auto const script = c.add(without_file);
    c.restart(script);
    c.await(script, c.at.at(script).players.shard_of("a"));
    c.crash(2);
    c.advance(3s);
    auto const before = c.time().now();
    c.stop(script);
    EXPECT_LT(c.time().now() - before, 6s);
}

TEST(shard_restarts, can_be_cut_short_while_shards_move_and_queries_run) {
    for (int steps = 1; steps < 3000; steps += steps / 2 + 1) {
        operated c(3U, seed(21), shards(8, 1), without_file);
        int answers = 0;
        auto const count = [&](auto&&...) { ++answers; };
        for (std::size_t i = 0; i < 2; ++i) c.at.at(i).players.all<sensor>().order_by(&sensor::celsius).read(count);
        c.node(0).stop(count);
        for (int k = 0; k < steps; ++k) c.time().step();
        { dunlin::node const gone(std::move(c.node(0))); }
        c.advance(15s);
        EXPECT_EQ(answers, 3) << steps;
        c.kill(0);
    }
}

TEST(shard_placement, puts_the_copies_on_different_disks) {
    operated c(6U, seed(12), shards(32, 3), [](std::size_t i, dunlin::options& o) {
        o.join(i ? "n0:1" : "n1:1").disk("disk" + std::to_string(i / 2)).zone(i < 2 ? "east" : "west");
    });
    for (auto const& s : c.at.at(0).players.stats().shards)
        EXPECT_EQ(c.node(0).body()->members.view().disks_of(s.holders), 3U);
    EXPECT_FALSE(c.tells(0, {"health"}, "zone"));
    c.grow();
    ASSERT_RESTS(c);
    EXPECT_TRUE(c.tells(0, {"health"}, "has no zone"));
}

// ---- the status

/// The truth: the running nodes that take a call for the shard now.
std::set<dunlin::node_id> really_serving(operated& c, std::uint32_t shard) {
    std::set<dunlin::node_id> all;
    for (std::size_t i = 0; i < c.size(); ++i) {
        if (!c.running(i) || c.held(i) == 0 || c.cluster::held(i)) continue;
        auto& keeper = *c.node(i).body()->sharded_spaces().keepers().at("players");
        if (!keeper.begin_call(shard)) continue;
        keeper.end_call(shard);
        all.insert(c.node(i).id());
    }
    return all;
}

TEST(shard_status, counts_the_copies_that_serve_after_each_fault) {
    operated c(5U, seed(13), shards(16, 3));
    c.add_to_all(4);
    auto const expect_truth = [&](char const* fault, bool lacks_copies) {
        c.advance(6s);
        std::size_t scarce = 0;
        for (std::uint32_t k = 0; auto const& s : c.at.at(4).players.stats().shards) {
            auto const truth = really_serving(c, k++);
            EXPECT_EQ(std::set(s.serving.begin(), s.serving.end()), truth) << fault;
            EXPECT_EQ(s.answering, truth.size()) << fault;
            scarce += truth.size() < 3;
        }
        EXPECT_EQ(scarce > 0, lacks_copies) << fault;
        auto const metric = R"(state="too_few_copies"} )" + std::to_string(scarce) + "\n";
        EXPECT_NE(dunlin::metrics_text(c.node(4).stats()).find(metric), std::string::npos) << fault;
        EXPECT_EQ(c.tells(4, {"health"}, "too few copies"), lacks_copies) << fault;
    };
    c.crash(0);
    expect_truth("crash", true);
    c.restart(0);
    expect_truth("restart", false);
    c.hold(1);
    expect_truth("pause", true);
    c.release(1);
    expect_truth("release", false);
    c.disk(2).hangs = true;
    change(c, 2, "a write that hangs", [](player& p) { p.score += 1; });
    c.advance(4s); // until the node has noticed that, the calls that it takes wait for its disk
    c.add_to_all(4, 0);
    expect_truth("hanging disk", true);
    c.stop(3);
    EXPECT_THROW(c.at.at(4).players.drain(), boost::system::system_error);
    c.disk(2).hangs = false;
    c.terms.shards(17);
    c.restart(3);
    expect_truth("wrong count", true);
}

// ---- repair

TEST(shard_repair, refills_each_shard_from_one_of_its_holders) {
    operated c(5U, seed(14), shards(16, 2));
    c.add_to_all(0);
    for (int run = 0; run < 2; ++run) { // the start writes the rows
        c.stop(0);
        if (run) { EXPECT_GT(change_file(c, 0, "DELETE FROM object WHERE CAST(key AS TEXT) GLOB 'p[0-9]*'"), 0); }
        c.restart(0);
        ASSERT_RESTS(c);
        c.advance(3s);
    }
    ASSERT_GT(c.wrong_at(0), 0);
    c.points(0, "last", 3);
    EXPECT_FALSE(c.ask(0, {"repair", dunlin::hex_of(c.node(1).id())}).failed);
    ASSERT_TRUE(c.becomes(0, readiness::needs_restart));
    c.advance(2s);
    EXPECT_EQ(c.wrong_at(2), 0);
    c.stop(0);
    c.restart(0);
    ASSERT_TRUE(c.becomes(0, readiness::ready));
    EXPECT_GT(c.held(0), 0U);
    EXPECT_EQ(c.wrong_at(0), 0);
    EXPECT_EQ(c.points(0, "last"), 3);
}

TEST(shard_repair, is_refused_for_the_only_holder) {
    operated c(3U, seed(15), shards(16, 1));
    c.add_to_all(0, 1);
    c.ask(0, {"repair", dunlin::hex_of(c.node(1).id())});
    c.advance(20s);
    EXPECT_TRUE(c.tells(0, {"repair"}, "no other member serves the shard"));
    EXPECT_EQ(c.wrong_at(0), 0);
}

// ---- load

TEST(shard_results, never_have_more_than_a_window_on_their_way) {
    using dunlin::sharding::call_message;
    dunlin::sharding::result_queue queue;
    for (std::uint64_t id = 1; id <= 2000; ++id)
        ASSERT_TRUE(queue.add({call_message::done, id, std::string(id % 100 ? 30'000 : 900'000, 'x')}));
    std::map<std::uint64_t, std::size_t> arrived;
    std::size_t ended = 0;
    while (!queue.empty()) {
        std::size_t bytes = 0, pieces = 0;
        while (auto const m = queue.next()) {
            bytes += m->payload.size();
            arrived[m->id] += m->payload.size();
            ++(m->kind == call_message::piece ? pieces : ended);
        }
        ASSERT_LT(bytes, 2'500'000U);
        for (; pieces; --pieces) queue.piece_was_taken();
    }
    EXPECT_EQ(ended, 2000U);
    for (std::uint64_t id = 1; id <= 2000; ++id) EXPECT_EQ(arrived[id], id % 100 ? 30'000U : 900'000U);
}

TEST(shard_load, of_many_small_answers_keeps_the_link) {
    operated c(2U, seed(16), shards(1, 1));
    auto const large = [](dunlin::space, std::string) -> awaitable<std::string> { co_return std::string(30'000, 'x'); };
    auto const caller = c.find("a", false);
    c.at.at(1 - caller).players.function("large", large);
    auto const read = c.at.at(caller).players.function("large", large).within(1min);
    int done = 0, failed = 0;
    for (int k = 0; k < 2000; ++k)
        boost::asio::co_spawn(c.node(caller).executor(), read("a"),
                              [&](std::exception_ptr const& e, auto const&) { ++(e ? failed : done); });
    c.time().run_until([&] { return done + failed == 2000; }, 2min);
    EXPECT_EQ(done, 2000);
}

TEST(shard_load, of_a_query_is_one_request_for_each_node) {
    operated c(4U, seed(17), shards(128, 2));
    for (int k = 0; k < 200; ++k) c.put(0, key_of(k), "hall", k);
    c.advance(30s);
    auto const top = c.at.at(1).players.all<sensor>().order_by(&sensor::celsius, dunlin::descending).limit(10);
    EXPECT_EQ(c.await(1, top.read(use_awaitable))[0].value, 199);
    auto const before = c.wire().carried_segments();
    for (int k = 0; k < 10; ++k) EXPECT_EQ(c.await(1, top.read(use_awaitable)).total(), 200U);
    EXPECT_LE(c.wire().carried_segments() - before, 10U * 3 * 4);
}

TEST(shard_load, of_a_ranking_is_shared_by_its_watches_and_each_sees_all_changes) {
    operated c(3U, seed(18), shards(32, 1));
    auto const top = c.at.at(0).players.all<sensor>().order_by(&sensor::celsius, dunlin::descending).limit(3);
    std::vector<dunlin::query_watch<double>> watches;
    for (int k = 1; k <= 20; ++k) {
        c.put(0, key_of(k), "hall", k);
        watches.push_back(top.watch());
        for (auto& one : watches) EXPECT_EQ(c.await(0, one.next(use_awaitable)).value()[0].value, k);
    }
    auto const before = c.wire().carried_bytes();
    c.put(0, key_of(7), "hall", 100);
    for (auto& one : watches) EXPECT_EQ(c.await(0, one.next(use_awaitable)).value()[0].key, key_of(7));
    EXPECT_LT(c.wire().carried_bytes() - before, 600U);
    auto second = top.skip(1).watch();
    EXPECT_EQ(c.await(0, second.next(use_awaitable)).value()[0].value, 20);
}

} // namespace
} // namespace shard_operations
