// Injects faults at every co_await of the gateway. While the coroutine is suspended, the test stops or destroys the
// gateway, disconnects the clients, or makes the awaited operation fail. Afterwards nothing may hang or leak, and new
// clients must be served.
#include "places.hpp"
#include "scene.hpp"
#include <gtest/gtest.h>
#include <iostream>

using namespace gateway_points;
using dunlin::points::blow, dunlin::points::registry, dunlin::points::code_at, dunlin::points::instrumented;

namespace {
/// Each key is a file and a line, as in "lib/gateway/server.cpp:50". The value is the first setting that has it.
using lines = std::map<std::string, setting>;

/// Returns the source lines at which coroutines are suspended in runs without faults.
lines const& suspended() {
    static lines const all = [] {
        lines found;
        for (auto const first : {setting::plain, setting::authorizes, setting::sharded}) {
            registry::now().begin(0, blow::none);
            scene s(event::none, first);
            s.live();
            EXPECT_EQ(s.failure, "");
            for (auto& w : s.points.waits)
                if (w.suspended) found.emplace(w.where, first);
        }
        return found;
    }();
    return all;
}

/// The co_awaits that never suspend in this test, each with the reason. The key is the text of the source line,
/// because line numbers change too often.
std::map<std::string, std::string> const left_out{
    {"if (!has_room && acceptor_.is_open()) co_await pause();", "the system has room for more connections"},
    {"co_await asio::async_initiate<asio::use_awaitable_t<> const, void()>(", "the same, inside of pause()"},
    {"co_await from->read(c.a.body);", "the feed of a text reads without waiting"},
    {"co_await from->read(report);", "the feed of an object reads without waiting"},
    {"co_await require_change(*asks_, q_, true);", "no list element moves during an edit"},
    {"if (++hidden_ == hidden_least) secrets_ = co_await only_.secrets();", "too few objects are hidden"},
    {"if (found) json_ = co_await list_.json_of(std::move(*found));", "a watched order has no objects to read"},
    {"std::string const json = co_await list_.json_of(page, page.rows.size());", "the same"},
    {"co_await type_->begin_watch();", "it waits only for shards, where this test hides nothing"},
    {"co_await spare_work_.join(*limit, last_cancellations);", "there are never too many connections"},
};

/// Scenes with shards are slow, because their nodes have many timers.
void strike(event e, blow b, bool with_shards = false) {
    std::size_t struck = 0;
    for (auto& [line, first] : suspended()) {
        if ((first == setting::sharded) != with_shards) continue;
        auto& r = registry::now();
        r.begin(0, b);
        r.target_line = line;
        scene s(e, first);
        s.live();
        EXPECT_TRUE(r.struck) << line;
        EXPECT_EQ(s.failure, "") << line << ": " << code_at(line);
        ++struck;
    }
    std::cout << struck << " waits struck\n";
    EXPECT_GT(struck, 0u);
}
} // namespace

TEST(gateway_points, are_all_co_awaits_and_each_is_suspended) {
    for (auto& line : instrumented()) {
        auto code = code_at(line);
        EXPECT_NE(suspended().contains(line), left_out.contains(code)) << line << ": " << code;
    }
}
TEST(gateway_points, survive_that_the_gateway_is_stopped) { strike(event::stop, blow::stop); }
TEST(gateway_points, survive_that_the_gateway_is_destroyed) { strike(event::destroy, blow::destroy); }
TEST(gateway_points, survive_that_the_clients_leave) { strike(event::clients_leave, blow::kill); }
TEST(gateway_points, survive_an_operation_that_fails) { strike(event::fails, blow::fail); }
TEST(gateway_points, survive_an_operation_that_is_aborted) { strike(event::is_aborted, blow::abort); }
TEST(gateway_points, survive_that_memory_runs_out) { strike(event::no_memory, blow::memory); }

TEST(heavy_gateway_points, survive_all_that_in_a_sharded_space) {
    strike(event::stop, blow::stop, true);
    strike(event::destroy, blow::destroy, true);
    strike(event::clients_leave, blow::kill, true);
    strike(event::fails, blow::fail, true);
    strike(event::is_aborted, blow::abort, true);
    strike(event::no_memory, blow::memory, true);
}
