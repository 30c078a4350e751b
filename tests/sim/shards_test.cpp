// Sharded spaces: calls, placement and moves (docs/guides/sharding.md).
#include "menu.hpp"
#include "shard_fixture.hpp"
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <dunlin/lib/metrics.hpp>
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/shards/placement.hpp>

namespace sharded_players {
namespace {

struct wallet {
    dunlin::bounded_counter coins;
};
DUNLIN_OBJECT(wallet, coins)

void fill_players(fleet& c, int count, std::uint32_t copies = 1) {
    for (int k = 0; k < count; ++k) c.points(0, key_of(k), k + 1, copies);
}
void expect_players(fleet& c, std::size_t i, int count) {
    for (int k = 0; k < count; ++k) EXPECT_EQ(c.points(i, key_of(k)), k + 1) << k << " at node " << i;
}

TEST(shard_functions, return_when_their_changes_are_saved) {
    fleet c(2, seed(1), shards(2, 1));
    ASSERT_RESTS(c);
    auto const holder = c.find("a", true), caller = c.find("a", false);
    c.disk(holder).timing.sync = 300ms;
    EXPECT_EQ(c.points(caller, "a", 5), 5);
    c.crash(holder);
    c.disk(holder).timing.sync = 1ms;
    c.restart(holder);
    ASSERT_RESTS(c);
    EXPECT_EQ(c.points(caller, "a"), 5);
    c.disk(holder).hangs = true;
    EXPECT_EQ(c.points(caller, "a"), 5) << "a function that only reads needs no disk";
}

TEST(placement, keeps_a_key_in_its_shard_and_groups_keys_with_braces) {
    using dunlin::sharding::shard_of_key;
    // The first 8 bytes of BLAKE2b with that length, as Python's hashlib computes them.
    EXPECT_EQ(shard_of_key("alice", 4096), 2697u);
    EXPECT_EQ(shard_of_key("cart/{alice}/{bob}", 4096), shard_of_key("alice", 4096));
    EXPECT_NE(shard_of_key("{}a", 4096), shard_of_key("{}b", 4096));
}

TEST(placement, spreads_over_zones_and_moves_only_the_share_of_a_new_node) {
    std::vector<dunlin::sharding::candidate> all;
    for (std::uint8_t k = 0; k < 7; ++k) all.push_back({{k}, k < 4 ? "a" : k < 6 ? "b" : "c"});
    auto more = all;
    more.push_back({{7}, "a"});
    for (std::uint32_t shard = 0; shard < 200; ++shard) {
        auto const before = wanted_holders(all, std::to_string(shard), 3);
        std::set<std::string> zones;
        for (auto const& n : before) zones.insert(all.at(n[0]).zone);
        EXPECT_EQ(zones.size(), 3u);
        for (auto const& n : wanted_holders(more, std::to_string(shard), 3))
            EXPECT_TRUE(n[0] == 7 || std::ranges::count(before, n));
    }
}

TEST(sharded, runs_on_a_lone_node_with_or_without_a_file) {
    for (bool const has_file : {false, true}) {
        fleet c(1, seed(1), {},
                [=](std::size_t, dunlin::options& o) { o.listen("").data(has_file ? "node.db" : ":memory:"); });
        fill_players(c, 20, 0);
        if (has_file) c.stop(0), c.restart(0);
        expect_players(c, 0, 20);
        EXPECT_EQ(c.await(0, c.at.at(0).players.count<player>(boost::asio::use_awaitable)), 20u);
        EXPECT_EQ(c.await(0, c.at.at(0).players.open<player>("p4"))->score.value(), 5);
    }
}

TEST(sharded, works_in_a_cluster_without_files) {
    fleet c(4, seed(2), shards(8, 2), [](std::size_t, dunlin::options& o) { o.data(":memory:"); });
    ASSERT_RESTS(c);
    fill_players(c, 20, 0);
    c.advance(1s);
    c.stop(0);
    ASSERT_RESTS(c);
    expect_players(c, 3, 20);
}

TEST(sharded, refuses_another_number_of_shards) {
    fleet c(1, seed(3), shards(8, 1), make_lone);
    fill_players(c, 1);
    c.stop(0);
    c.terms.shards(9);
    c.restart(0);
    auto const [ec, text] = c.failure(0, c.at.at(0).add("p0", 0, 0));
    EXPECT_EQ(ec, node_errc::bad_option);
    EXPECT_SAYS(ec, "has 8 shards");
    EXPECT_THROW(c.node(0).sharded("other", shards(0, 1)), boost::system::system_error);
}

TEST(sharded, keeps_all_calls_on_the_node_while_there_are_no_more_nodes_than_copies) {
    fleet c(3, seed(4), shards(16, 3));
    ASSERT_RESTS(c);
    c.partition({1}, {0, 2});
    for (int k = 0; k < 30; ++k) EXPECT_EQ(c.points(1, key_of(k), 1), 1);
}

TEST(sharded, shows_its_shards_in_the_status_and_the_metrics) {
    fleet c(3, seed(5), shards(16, 2));
    ASSERT_RESTS(c);
    EXPECT_NE(
        dunlin::metrics_text(c.node(0).stats()).find(R"(dunlin_shards{sharded="players",state="too_few_copies"} 0)"),
        std::string::npos);
    auto const lost = c.held(2);
    c.crash(2);
    c.advance(3s);
    EXPECT_NE(c.node(0).status().find(R"("too_few_copies":)" + std::to_string(lost) + ","), std::string::npos);
}

TEST(sharded, is_purged_also_where_a_shard_was_before) {
    fleet c(3, seed(15), shards(4, 1));
    ASSERT_RESTS(c);
    c.points(0, "secret", 1, 1);
    c.at.at(c.find("secret", true)).players.drain();
    ASSERT_RESTS(c);
    auto const i = c.find("secret", true);
    auto found = c.await(i, c.at.at(i).players.open<player>("secret"));
    c.run(i, [&](dunlin::node&) -> awaitable<void> { co_return void((found.erase(), found = {})); });
    using sentences = std::vector<std::string>;
    EXPECT_EQ(value_of(call<sentences>(c, 0, [](dunlin::node& n, auto done) { n.purge(5min, done); })), sentences());
    for (std::size_t k = 0; k < c.size(); ++k)
        for (auto const& [name, bytes] : c.disk(k).contents().files) EXPECT_EQ(bytes.find("secret"), bytes.npos);
}

TEST(shard_calls, carry_errors_and_refuse_other_types) {
    fleet c(3, seed(6), shards(4, 1));
    ASSERT_RESTS(c);
    auto const i = c.find("a", false);
    auto const thrown = c.failure(i, c.at.at(i).act("a", "throw"));
    EXPECT_EQ(thrown.first, node_errc::call_failed);
    EXPECT_NE(thrown.second.find("the sensor is broken"), std::string::npos) << thrown.second;
    EXPECT_EQ(c.failure(i, c.at.at(i).act("a", "refuse")).first, node_errc::bad_name);
    EXPECT_EQ(c.failure(i, c.at.at(i).act("a", std::string(2 << 20, 'x'))).first, node_errc::bad_call);
    auto const holder = c.find("a", true);
    c.at.at(holder).players.function("new", add_points);
    auto const other =
        c.at.at(i).players.function("new", [&](dunlin::space const&, std::string const&, double) { return c.act({}); });
    EXPECT_EQ(c.failure(i, other("a", 1.5)).first, node_errc::bad_call);
    auto const unknown = c.failure(i, c.at.at(i).players.function("newer", add_points).within(1s)("a", 1, 0));
    EXPECT_EQ(unknown.first, node_errc::no_holder);
    EXPECT_NE(unknown.second.find("no function 'newer'"), std::string::npos) << unknown.second;
    EXPECT_EQ(c.failure(holder, c.at.at(holder).players.open<wallet>("a")).first, dunlin::crdt_errc::bad_struct);
}

TEST(shard_calls, are_cancelled_at_the_holder_by_the_deadline_and_by_the_caller) {
    fleet c(3, seed(7), shards(4, 1));
    ASSERT_RESTS(c);
    auto const i = c.find("a", false);
    EXPECT_EQ(c.failure(i, c.at.at(i).act.within(1s)("a", "sleep")).first, node_errc::unknown_outcome);
    boost::asio::cancellation_signal signal;
    bool has_failed = false;
    boost::asio::co_spawn(
        c.node(i).executor(), c.at.at(i).act("a", "sleep"),
        boost::asio::bind_cancellation_slot(signal.slot(), [&](std::exception_ptr const& e) { has_failed = bool(e); }));
    c.advance(1s);
    signal.emit(boost::asio::cancellation_type::terminal);
    c.advance(10s);
    EXPECT_TRUE(has_failed);
    EXPECT_EQ(c.begun, 2);
    EXPECT_EQ(c.ended, 0);
}

TEST(shard_calls, run_at_most_once_and_succeed_again_soon_after_a_holder_loses_power) {
    fleet c(4, seed(8), shards(4, 2));
    ASSERT_RESTS(c);
    auto const i = c.find("a", false);
    std::size_t first = 0;
    while (c.node(first).id() != c.at.at(i).players.holders("a").at(0)) ++first;
    error_code outcome;
    c.spawn(i, [&](dunlin::node&) -> awaitable<void> {
        try {
            co_await c.at.at(i).act("a", "sleep");
        } catch (boost::system::system_error const& e) { outcome = e.code(); }
    });
    c.advance(1s);
    c.crash(first);
    auto const lost = c.time().now();
    while (c.failure(i, c.at.at(i).add("a", 1, 1)).first) {}
    std::cout << "calls succeed again after " << (c.time().now() - lost) / 1ms << " ms\n";
    EXPECT_LE(c.time().now() - lost, 2100ms);
    c.advance(10s);
    EXPECT_EQ(outcome, node_errc::unknown_outcome);
    EXPECT_EQ(c.begun, 1);
}

TEST(shard_calls, are_refused_at_once_when_too_many_run) {
    fleet c(1, seed(9), shards(1, 1), make_lone);
    c.points(0, "a");
    for (int k = 0; k < 10'000; ++k) c.spawn(0, [&](dunlin::node&) { return c.at.at(0).act("a", "sleep"); });
    auto const asked = c.time().now();
    EXPECT_EQ(c.failure(0, c.at.at(0).act("a", "")).first, node_errc::shard_busy);
    EXPECT_LT(c.time().now() - asked, 10ms);
    c.advance(6s);
    EXPECT_EQ(c.ended, 10'000);
}

/// Two nodes with all of 64 shards. Node 0 writes to one shard after the other.
struct two_holders : fleet {
    int writes = 0;

    two_holders() : fleet(2, sharded_players::seed(1), shards(64, 2)) {
        EXPECT_EQ(come_to_rest(), "");
        for (int k = 0; k < 500; ++k) points(0, key_of(k), 1);
        advance(5s);
    }
    void write(int count, nanoseconds pause) {
        for (; count--; advance(pause)) points(0, key_of(writes++ % 500), 1);
    }
    /// How long node 1 waits for a write.
    nanoseconds delay() {
        auto const begun = time().now();
        auto const value = points(0, key_of(0), 1);
        while (points(1, key_of(0)) != value) advance(100us);
        return time().now() - begun;
    }
};

TEST(shard_pushes, of_a_busy_node_share_packets_and_wait_at_most_5_ms) {
    two_holders c;
    auto const idle = c.delay();
    c.write(200, 500us);
    auto const before = c.wire().carried_segments();
    c.write(1000, 500us);
    EXPECT_LT(c.wire().carried_segments() - before, 300u);
    EXPECT_LE(c.delay(), idle + 6ms);
}

TEST(shard_pushes, of_one_busy_shard_wait_no_longer) {
    two_holders c;
    for (std::int64_t k = 1; k <= 400; ++k) {
        c.points(0, "busy", 1);
        c.advance(1ms);
        EXPECT_GE(c.points(1, "busy"), k - 6) << "5 ms, and the network";
    }
}

TEST(shard_pushes, wait_longer_among_many_nodes_but_at_most_25_ms) {
    fleet c(12, seed(1), shards(32, 2));
    ASSERT_RESTS(c);
    auto const writer = c.find("a", true);
    std::size_t reader = 0;
    while (reader == writer || !c.holds(reader, "a")) ++reader;
    std::vector<std::string> own;
    for (int k = 0; own.size() < 200; ++k)
        if (c.holds(writer, key_of(k))) own.push_back(key_of(k));
    c.points(writer, "a", 1);
    for (auto const& key : own) c.points(writer, key, 1);
    c.advance(5s);
    for (auto const& key : own) c.points(writer, key, 1), c.advance(1ms);
    c.advance(22ms); // the next write begins a batch, and so waits longest
    auto const begun = c.time().now();
    auto const value = c.points(writer, "a", 1);
    while (c.points(reader, "a") != value) c.advance(100us);
    EXPECT_GT(c.time().now() - begun, 10ms);
    EXPECT_LE(c.time().now() - begun, 25ms);
}

TEST(shard_pushes, do_not_wait_if_the_program_waits_for_them) {
    two_holders c;
    c.write(200, 500us);
    for (int k = 0; k < 100; ++k) {
        auto const begun = c.time().now();
        c.points(0, key_of(k), 1, 2);
        EXPECT_LT(c.time().now() - begun, 50ms);
    }
}

TEST(shard_pushes, of_many_shards_are_confirmed_at_the_same_moments) {
    two_holders c;
    c.write(200, 10ms);
    c.advance(30ms);
    int moments = 0;
    for (int k = 0; k < 200; ++k) {
        auto const before = c.wire().carried_segments();
        c.advance(10ms);
        moments += c.wire().carried_segments() != before;
    }
    EXPECT_LT(moments, 20) << "there are 64 shards";
}

TEST(shard_pushes, are_confirmed_within_two_seconds_though_nobody_waits) {
    two_holders c;
    c.write(100, 1ms);
    c.advance(2200ms);
    auto const& shards = c.node(0).body()->spaces.all();
    for (std::uint32_t k = 0; k < 64; ++k) {
        auto& shard = *shards.at("players#" + std::to_string(k));
        auto const& own = shard.context().writer();
        auto const last = shard.known().of(own).number;
        EXPECT_EQ(shard.machine().copies(own, last), 1u) << "shard " << k;
    }
}

TEST(shard_moves, give_a_new_node_its_share_and_empty_a_drained_one_while_no_call_fails) {
    fleet c(3, seed(10), shards(32, 2));
    ASSERT_RESTS(c);
    fill_players(c, 100);
    std::int64_t calls = 0;
    c.spawn(0, [&](dunlin::node&) -> awaitable<void> {
        for (;; ++calls) {
            auto one = c.at.at(0).add("busy" + std::to_string(calls % 50), 1, 0);
            co_await std::move(one);
            co_await c.time().sleep(10ms);
        }
    });
    auto const fresh = c.grow();
    ASSERT_RESTS(c);
    EXPECT_GT(c.held(fresh), 8u);
    EXPECT_EQ(c.held(0) + c.held(1) + c.held(2) + c.held(3), 64u);
    for (std::size_t const i : {1, 2}) c.at.at(i).players.drain();
    ASSERT_RESTS(c);
    EXPECT_THROW(c.at.at(3).players.drain(), boost::system::system_error);
    c.stop(1);
    c.restart(1);
    ASSERT_RESTS(c);
    EXPECT_EQ(c.held(1) + c.held(2), 0u);
    expect_players(c, 1, 100);
    c.crash(0);
    std::int64_t sum = 0;
    for (int k = 0; k < 50; ++k) sum += c.points(3, "busy" + std::to_string(k));
    EXPECT_NEAR(double(sum), double(calls), 1);
}

TEST(shard_moves, wait_for_no_timer_and_leave_no_lag) {
    fleet c(3, seed(1), shards(64, 3));
    ASSERT_RESTS(c);
    for (int k = 0; k < 200; ++k) c.points(std::size_t(k % 3), key_of(k), 1);
    auto const begun = c.time().now();
    c.grow();
    ASSERT_RESTS(c);
    EXPECT_LE(c.time().now() - begun, 10s);
    c.advance(10s);
    for (std::size_t i = 0; i < c.size(); ++i)
        for (auto const& peer : c.node(i).stats().peers) EXPECT_EQ(peer.lag_changes, 0u) << "at node " << i;
}

TEST(shard_moves, restore_the_copies_of_a_member_that_is_removed_or_long_silent) {
    fleet c(5, seed(11), shards(16, 2));
    ASSERT_RESTS(c);
    fill_players(c, 50, 2);
    auto const id = dunlin::hex_of(c.node(4).id());
    c.stop(4);
    c.advance(5s);
    value_of(call<bool>(c, 0, [&](dunlin::node& n, auto done) { n.remove(id, done); }));
    ASSERT_RESTS(c);
    c.crash(3);
    c.advance(9min);
    EXPECT_NE(c.unrest(), "");
    ASSERT_RESTS(c);
    expect_players(c, 0, 50);
    c.restart(3);
    ASSERT_RESTS(c);
    EXPECT_GT(c.held(3), 0u);
}

TEST(shard_moves, never_show_an_empty_shard_while_its_holders_are_away) {
    fleet c(3, seed(12), shards(8, 1));
    ASSERT_RESTS(c);
    c.points(0, "a", 7, 1);
    auto const holder = c.find("a", true), other = c.find("a", false);
    c.crash(holder);
    c.advance(12min);
    EXPECT_EQ(c.failure(other, c.at.at(other).add("a", 0, 0)).first, node_errc::no_holder);
    EXPECT_EQ(c.failure(other, c.at.at(other).players.open<player>("a")).first, node_errc::no_holder);
    c.restart(holder);
    EXPECT_EQ(c.points(other, "a"), 7);
}

TEST(shard_moves, bring_a_shard_to_a_node_that_opens_an_object_until_the_ref_is_gone) {
    fleet c(3, seed(13), shards(16, 1).visits(1));
    ASSERT_RESTS(c);
    c.points(0, "a", 7, 1);
    auto const i = c.find("a", false), before = c.held(i);
    auto a = c.await(i, c.at.at(i).players.open<player>("a"));
    EXPECT_EQ(a->score.value(), 7);
    int k = 0;
    while (c.holds(i, key_of(k))) ++k;
    EXPECT_SAYS(c.failure(i, c.at.at(i).players.open<player>(key_of(k))).first, "too many shards");
    c.advance(25min);
    c.run(i, [&](dunlin::node&) -> awaitable<void> { co_return void((a->score += 1, a = {})); });
    c.advance(21min);
    EXPECT_EQ(c.held(i), before);
    EXPECT_EQ(c.points(i, "a"), 8);
}

TEST(shard_moves, keep_a_copy_whose_changes_the_others_lack) {
    fleet c(3, seed(14), shards(1, 2));
    ASSERT_RESTS(c);
    auto const leaver = c.find("a", true), heir = c.find("a", false);
    c.at.at(leaver).players.drain();
    ASSERT_TRUE(c.time().run_until([&] { return c.holds(heir, "a"); }, 1min));
    for (std::size_t const k : {1, 2})
        c.wire().clog("n" + std::to_string(leaver), "n" + std::to_string((leaver + k) % 3), 30s);
    EXPECT_EQ(c.points(leaver, "a", 5, 1), 5);
    c.advance(20s);
    EXPECT_EQ(c.held(leaver), 1u);
    ASSERT_RESTS(c);
    EXPECT_EQ(c.points(heir, "a"), 5);
}

/// Each addition that two disks have confirmed must count, and no addition may count twice.
class troubled_fleet {
    dunlin::sim::generator draw_;
    fleet c_;
    static constexpr int keys = 24;
    std::array<std::int64_t, keys> confirmed_{}, tried_{};
    std::map<std::size_t, dunlin::sim::image> old_files_;
    bool is_calm_ = false;

    awaitable<void> keep_adding(std::size_t i) {
        while (!is_calm_) {
            auto const k = draw_.below(keys);
            ++tried_.at(k);
            try {
                auto one = c_.at.at(i).add(key_of(int(k)), 1, 2);
                co_await std::move(one);
                ++confirmed_.at(k);
            } catch (boost::system::system_error const& e) {
                if (e.code() == node_errc::no_holder) --tried_.at(k);
            }
            co_await c_.time().sleep(std::chrono::milliseconds(draw_.below(400)));
        }
    }
    void start(std::size_t i) {
        if (!c_.running(i)) c_.restart(i);
        c_.spawn(i, [this, i](dunlin::node&) { return keep_adding(i); });
    }
    void recover() {
        c_.heal();
        for (std::size_t i = 0; i < c_.size(); ++i)
            if (!c_.running(i)) start(i);
    }
    void strike(std::size_t i) {
        switch (draw_.below(8)) {
        case 0:
            return c_.size() < 7 ? start(c_.grow()) : void();
        case 1:
        case 2:
            try {
                c_.at.at(i).players.drain(!c_.at.at(i).players.stats().is_draining);
            } catch (boost::system::system_error const& e) { EXPECT_EQ(e.code(), node_errc::last_copy); }
            return;
        case 3:
            return c_.partition({i}, {});
        case 4:
            return c_.crash(i);
        case 5:
            c_.stop(i);
            old_files_[i] = c_.disk(i).contents();
            return;
        case 6: // only one disk at a time may lose what it has confirmed
            recover();
            c_.advance(20s);
            c_.crash(i);
            if (old_files_.contains(i)) c_.disk(i).load(old_files_[i]);
            c_.advance(5s);
            recover();
            return c_.advance(20s);
        default:
            recover();
        }
    }

public:
    explicit troubled_fleet(std::uint64_t of_seed)
        : draw_(of_seed, "shards"),
          c_(
              4, of_seed, shards(6, 2 + std::uint32_t(of_seed % 2)),
              [](std::size_t i, dunlin::options& o) { o.join(i ? "n0:1" : "n1:1"); }, draw_thresholds(draw_)) {}

    void live() {
        for (std::size_t i = 0; i < c_.size(); ++i) start(i);
        for (int step = 0; step < 25; ++step) {
            c_.advance(std::chrono::milliseconds(draw_.below(draw_.happens(0.5) ? 400 : 4000)));
            if (auto const i = draw_.below(c_.size()); c_.running(i)) strike(i);
        }
        recover();
        c_.advance(5s); // with some seeds, no write could be confirmed before
        is_calm_ = true;
        for (std::size_t i = 0; i < c_.size(); ++i) c_.at.at(i).players.drain(false);
        c_.advance(15s);
        ASSERT_RESTS(c_);
        c_.advance(5s);
        for (std::size_t k = 0; k < keys; ++k) {
            auto const first = c_.points(0, key_of(int(k)));
            EXPECT_GE(first, confirmed_.at(k)) << "key " << k;
            EXPECT_LE(first, tried_.at(k)) << "key " << k;
            for (std::size_t i = 1; i < c_.size(); ++i)
                EXPECT_EQ(c_.points(i, key_of(int(k))), first) << "key " << k << " at " << i;
        }
        EXPECT_GT(std::ranges::max(confirmed_), 0);
    }
};

void live_through(std::uint64_t first, std::uint64_t seeds) {
    for (auto s = first; s < first + seeds; ++s) {
        SCOPED_TRACE("DUNLIN_SEED=" + std::to_string(s));
        troubled_fleet(s).live();
    }
}

TEST(shard_histories, lose_no_confirmed_write) { live_through(seed(1), 3); }
TEST(heavy_shard_histories, lose_no_confirmed_write) { live_through(seed(100), 60); }

void expect_costs(std::size_t nodes, double share_max) {
    fleet c(nodes, seed(1), {});
    ASSERT_EQ(c.come_to_rest(10min), "");
    constexpr int writes = 5000;
    for (int k = 0; k < writes; ++k) c.points(std::size_t(k) % nodes, key_of(k), 1);
    c.advance(1s);
    auto const before = c.wire().carried_bytes();
    int done = 0;
    for (int k = 0; k < writes; ++k) { // 100 a second for each node, because the idle traffic counts too
        auto const i = std::size_t(k) % nodes;
        boost::asio::co_spawn(c.node(i).executor(), c.at.at(i).add(key_of(k), 1, 0),
                              [&](std::exception_ptr const& e, auto) { done += !e; });
        c.advance(nanoseconds(10ms) / nodes);
    }
    c.advance(300ms);
    ASSERT_EQ(done, writes);
    auto const bytes = (c.wire().carried_bytes() - before) / writes;
    std::size_t most = 0;
    for (std::size_t i = 0; i < nodes; ++i) {
        std::size_t rows = 0;
        for (int k = 0; k < writes; ++k) rows += c.holds(i, key_of(k));
        most = std::max(most, rows);
    }
    std::cout << nodes << " nodes: the busiest has " << 100.0 * double(most) / writes << " %; " << bytes
              << " bytes for a write\n";
    EXPECT_LE(double(most) / writes, share_max);
    EXPECT_LE(bytes, 700u);
}

TEST(heavy_shard_scale, spreads_the_work_over_12_nodes) { expect_costs(12, 0.33); }
TEST(heavy_shard_scale, spreads_the_work_over_24_nodes) { expect_costs(24, 0.18); }
TEST(heavy_shard_scale, of_100_nodes_has_the_same_cost_for_a_write) { expect_costs(100, 0.08); }

/// All traffic of the cluster counts. Each object was written three times, and the new node needs only the last.
TEST(heavy_shard_scale, sends_a_new_node_little_more_than_its_share) {
    constexpr int objects = 4000;
    constexpr std::size_t note_bytes = 4000;
    fleet c(4, seed(2), shards(32, 3));
    ASSERT_RESTS(c);
    dunlin::sim::generator draw(2, "notes");
    for (int k = 0; k < 3 * objects; ++k) {
        std::string note(note_bytes, ' ');
        std::ranges::generate(note, [&] { return char(draw.below(256)); });
        c.put(0, key_of(k % objects), "hall", 0, note);
    }
    c.advance(5s);
    auto const before = c.wire().carried_bytes();
    auto const fresh = c.grow();
    ASSERT_RESTS(c);
    std::size_t share = 0;
    for (int k = 0; k < objects; ++k) share += c.holds(fresh, key_of(k)) ? note_bytes : 0;
    auto const ratio = double(c.wire().carried_bytes() - before) / double(share);
    std::cout << "a new node gets " << ratio << " times its share\n";
    EXPECT_LE(ratio, 1.2);
}

} // namespace
} // namespace sharded_players
