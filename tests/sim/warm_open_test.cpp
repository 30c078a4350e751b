// A coroutine goes on at once after open() of an object in memory, but starves nothing (docs/guides/objects.md). And
// open_many().
#include "cluster_fixture.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <dunlin/lib/dynamic.hpp>

namespace warm_opening {
namespace {

using namespace clusters;
using boost::system::error_code;
namespace asio = boost::asio;

std::vector<std::string> keys_up_to(int count) {
    std::vector<std::string> all;
    all.reserve(std::size_t(count));
    for (int k = 0; k < count; ++k) all.push_back("p" + std::to_string(k));
    return all;
}

/// Player k has the score k + 1.
void fill_players(cluster& c, int count) {
    c.run(0, [count](dunlin::node& n) -> awaitable<void> {
        long score = 0;
        for (auto const& key : keys_up_to(count)) {
            auto const p = co_await n.open<player>(key);
            p->score += ++score;
        }
    });
}

/// Whether `work` has let the executor run anything else.
template <class F> bool goes_through_executor(cluster& c, F work) {
    return c.run(0, [&](dunlin::node& n) -> awaitable<bool> {
        auto const has_run = std::make_shared<bool>(false);
        asio::post(n.executor(), [has_run] { *has_run = true; });
        co_await work(n);
        co_return *has_run;
    });
}

awaitable<void> open_in_all_ways(dunlin::node& n) {
    auto const usual = co_await n.open<player>("p0");
    auto const awaited = co_await n.open<player>("p1", asio::use_awaitable);
    auto const found = co_await n.get<player>("p2");
    auto const keys = keys_up_to(3);
    auto const all = co_await n.open_many<player>(keys);
    EXPECT_EQ(all, std::vector({usual, awaited, found}));
}

TEST(warm_open, does_not_go_through_the_executor_but_a_cold_one_does) {
    cluster c(1, seed(1));
    fill_players(c, 3);
    EXPECT_FALSE(goes_through_executor(c, open_in_all_ways));
    c.stop(0);
    c.restart(0);
    EXPECT_TRUE(goes_through_executor(c, open_in_all_ways));
    EXPECT_FALSE(goes_through_executor(c, open_in_all_ways));
}

TEST(warm_open, works_for_a_type_that_is_declared_at_run_time) {
    cluster c(1, seed(2));
    dunlin::dynamic_type const page("page", {{"visits", "counter"}});
    auto const visit = [&](dunlin::node& n) -> awaitable<void> {
        dunlin::dynamic_objects const objects(n.space("main"));
        auto const one = co_await objects.open(page, "p1");
        one["visits"].as<dunlin::counter>() += 1;
        auto const keys = keys_up_to(2);
        auto const all = co_await objects.open_many(page, keys);
        EXPECT_FALSE(all.at(0).exists());
        dunlin::encoder bytes;
        auto const kind = objects.local_many(page, keys).at(1).put_value_of(page.form().at("visits"), bytes);
        EXPECT_EQ(dunlin::dynamic_value(kind, bytes.take()), one["visits"].get());
        EXPECT_EQ(all.at(1)["visits"].get(), one["visits"].get());
    };
    goes_through_executor(c, visit);
    c.stop(0);
    c.restart(0);
    EXPECT_TRUE(goes_through_executor(c, visit));
    EXPECT_FALSE(goes_through_executor(c, visit));
}

TEST(warm_open, of_a_new_object_goes_on_at_once_unless_the_log_has_little_room) {
    for (bool const is_small : {false, true}) {
        cluster c(1, seed(2), [=](auto, dunlin::options& o) { o.log_budget(is_small ? 32 << 10 : 256 << 20); });
        fill_players(c, 1);
        c.advance(1s);
        auto const open_new = [](dunlin::node& n) -> awaitable<void> { co_await n.open<player>("new"); };
        EXPECT_EQ(goes_through_executor(c, open_new), is_small);
    }
}

TEST(warm_open, never_calls_a_callback_from_the_call_that_has_started_it) {
    cluster c(1, seed(3));
    fill_players(c, 3);
    int answers = 0;
    c.run(0, [&](dunlin::node& n) -> awaitable<void> {
        auto const answer = [&](error_code ec, dunlin::ref<player> const& p) { answers += !ec && p.exists(); };
        n.open<player>("p0", answer);
        n.open<player>("p0")(answer);
        asio::co_spawn(n.executor(), open_in_all_ways(n), [&](std::exception_ptr const& e) { answers += !e; });
        EXPECT_EQ(answers, 0);
        co_return;
    });
    c.advance(1ms);
    EXPECT_EQ(answers, 3);
}

TEST(warm_open, in_a_loop_lets_other_work_run_and_needs_no_stack) {
    cluster c(1, seed(4));
    fill_players(c, 1);
    auto const longest = c.run(0, [](dunlin::node& n) -> awaitable<int> {
        int most = 0;
        for (int round = 0; round < 1000; ++round) {
            bool has_run = false;
            asio::post(n.executor(), [&] { has_run = true; });
            int opens = 0;
            for (; !has_run && opens < 10'000; ++opens) co_await n.open<player>("p0");
            most = std::max(most, opens);
        }
        co_return most;
    });
    EXPECT_GT(longest, 100);
    EXPECT_LT(longest, 300);
}

TEST(warm_open, in_a_loop_lets_the_turn_end) {
    cluster c(1, seed(5));
    fill_players(c, 1);
    auto const entries = c.run(0, [](dunlin::node& n) -> awaitable<std::uint64_t> {
        auto const body = n.space("main").body();
        auto const before = body->known()[body->self()].number;
        for (int k = 0; k < 10'000; ++k) {
            auto const p = co_await n.open<player>("p0");
            p->score += 1;
        }
        co_return body->known()[body->self()].number - before;
    });
    EXPECT_GT(entries, 50U);
    EXPECT_LT(entries, 100U);
}

awaitable<void> add_a_hundred(dunlin::node& n) {
    auto const p = co_await n.open<player>("p0");
    p->score += 100;
}

awaitable<void> spawn_in_an_undone_atomic(dunlin::node& n) {
    auto const p = co_await n.open<player>("p0");
    n.atomic([&] {
        asio::co_spawn(n.executor(), add_a_hundred(n), [](std::exception_ptr const& e) { EXPECT_FALSE(e); });
        return false;
    });
    for (int k = 0; k < 20; ++k) co_await asio::post(n.executor(), asio::use_awaitable);
    EXPECT_EQ(p->score.value(), 100);
    co_await n.stop();
}

/// It needs an io_context, because the simulator never begins a coroutine inside of co_spawn().
TEST(warm_open, does_not_bring_another_coroutine_into_an_atomic) {
    asio::io_context io;
    dunlin::node n(io.get_executor(), dunlin::options().data(":memory:"));
    bool has_ended = false;
    asio::co_spawn(io, spawn_in_an_undone_atomic(n), [&](std::exception_ptr const& e) { has_ended = !e; });
    io.run();
    EXPECT_TRUE(has_ended);
}

awaitable<error_code> failure_of_open(dunlin::node& n, std::string key) {
    try {
        co_await n.open<player>(key);
    } catch (boost::system::system_error const& e) { co_return e.code(); }
    co_return error_code();
}

TEST(warm_open, refuses_what_any_open_refuses) {
    cluster c(1, seed(7), [](std::size_t, dunlin::options& o) { o.data(":memory:"); });
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        auto const kept = co_await n.open<player>("p0");
        auto const without_key = co_await failure_of_open(n, "");
        EXPECT_EQ(without_key, dunlin::node_errc::bad_name);
        co_await n.stop();
        auto const too_late = co_await failure_of_open(n, "p0");
        EXPECT_EQ(too_late, dunlin::node_errc::stopped);
    });
}

TEST(warm_open, waits_for_the_cluster) {
    cluster c(2, seed(8));
    ASSERT_SETTLES(c);
    c.stop(1);
    fill_players(c, 1);
    c.partition({0}, {1});
    c.restart(1);
    c.run(1, [](dunlin::node& n) { return n.open<player>("p0", 0s, boost::asio::use_awaitable); });
    long seen = -1;
    c.spawn(1, [&](dunlin::node& n) -> awaitable<void> {
        auto const p = co_await n.open<player>("p0", 1min);
        seen = p->score.value();
    });
    c.advance(100ms);
    EXPECT_EQ(seen, -1);
    c.heal();
    c.advance(30s);
    EXPECT_EQ(seen, 1);
}

std::vector<long> scores_of(cluster& c, std::vector<std::string> const& keys) {
    return c.run(0, [&](dunlin::node& n) -> awaitable<std::vector<long>> {
        auto const all = co_await n.open_many<player>(keys);
        std::vector<long> scores;
        scores.reserve(all.size());
        for (auto const& p : all) scores.push_back(p->score.value());
        co_return scores;
    });
}

TEST(open_many, gives_warm_cold_missing_and_repeated_objects_in_order_with_any_thresholds) {
    for (std::size_t const limit : {1U, 2U, 3U, 256U}) {
        cluster c(1, seed(9));
        fill_players(c, 6);
        c.stop(0);
        dunlin::thresholds small;
        small.opened_together = limit;
        small.slice_calls = limit - 1;
        c.set_thresholds(small);
        c.restart(0);
        EXPECT_EQ(score(c, 0, "p1"), 2);
        EXPECT_EQ(scores_of(c, {"p1", "p5", "nobody", "p1", "p5", "p0", "p3"}),
                  std::vector<long>({2, 6, 0, 2, 6, 1, 4}));
        EXPECT_TRUE(scores_of(c, {}).empty());
    }
}

TEST(open_many, asks_for_all_cold_objects_before_it_has_the_first) {
    cluster c(1, seed(10));
    fill_players(c, 20);
    c.stop(0);
    c.restart(0);
    auto const loads = c.run(0, [](dunlin::node& n) -> awaitable<std::size_t> {
        auto const ended = [](std::exception_ptr const& e, auto const&) { EXPECT_FALSE(e); };
        asio::co_spawn(n.executor(), n.open_many<player>(keys_up_to(20)), ended);
        auto const body = n.space("main").body();
        for (int k = 0; k < 10 && !body->objects().cache().loads(); ++k)
            co_await asio::post(n.executor(), asio::use_awaitable);
        co_return body->objects().cache().loads();
    });
    EXPECT_EQ(loads, 20U);
    c.advance(1s);
}

TEST(open_many, fails_as_a_whole_and_keeps_no_object) {
    cluster c(1, seed(11));
    fill_players(c, 3);
    c.stop(0);
    c.restart(0);
    EXPECT_THROW(scores_of(c, {"p0", "", "p2"}), boost::system::system_error);
    c.advance(1ms);
    EXPECT_FALSE(c.node(0).space("main").body()->objects().cache().has_refs());
}

TEST(open_many, stops_at_the_limit_of_the_memory) {
    cluster c(1, seed(12), [](std::size_t, dunlin::options& o) { o.memory(100'000); });
    fill_players(c, 2000);
    c.advance(5s);
    try {
        scores_of(c, keys_up_to(2000));
        ADD_FAILURE() << "all objects are in memory";
    } catch (boost::system::system_error const& e) { EXPECT_EQ(e.code(), dunlin::node_errc::memory_full); }
    EXPECT_EQ(score(c, 0, "p1999"), 2000);
}

} // namespace
} // namespace warm_opening
