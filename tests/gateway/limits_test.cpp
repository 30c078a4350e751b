// Tests the gateway's limits on requests over WebSockets, on memory for slow readers, and on the answers that it keeps
// for idempotency keys.
#include "fixture.hpp"
#include "watcher.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <dunlin/lib/space/context/daily_total.hpp>

namespace gateway_limits {
using namespace gateway_test;

std::string const home = "/v1/main/page/home", other = "/v1/main/page/other",
                  visit = R"({"op":"add","path":"/visits","value":1})";

std::string title(std::size_t size) {
    return R"({"op":"set","path":"/title","value":")" + std::string(size, 'x') + "\"}";
}

TEST(gateway_limits, messages_of_a_websocket_count_as_requests) {
    running g(dunlin::gateway_options().requests_max(3));
    watcher w(g);
    // The limit is 3 requests a second. The bounds below assume that all 40 messages are sent within two seconds.
    for (int n = 0; n < 40; ++n) w.send(R"({"watch":"/v1/main/page/)" + std::to_string(n) + "\"}");
    int refused = 0;
    for (int n = 0; n < 40; ++n) refused += w.read().find("\"status\":429") != std::string::npos;
    EXPECT_GE(refused, 30);
    EXPECT_LT(refused, 40);
}

/// Repeats the request until the answer has this status, at most 1,000 times. Returns the last answer.
answer ask_until(int status, running& g, std::string const& method, std::string const& body = {}) {
    answer last;
    for (int n = 0; n < 1000 && last.status() != status; ++n) last = g.ask(method, home, body);
    return last;
}

TEST(gateway_limits, slow_readers_leave_no_room_for_large_answers) {
    constexpr std::size_t large = 300'000;
    running g(dunlin::gateway_options().unsent_max(large + 1000));
    EXPECT_EQ(g.patch(home, title(large)).status(), 200);
    {
        client slow[3] = {client(g.address()), client(g.address()), client(g.address())};
        for (auto& one : slow) {
            one.socket().set_option(tcp::socket::receive_buffer_size(4096));
            // The answers have 18 MB in total, and the client reads none of them.
            for (int n = 0; n < 60; ++n) one.send("GET " + home + " HTTP/1.1\r\nHost: localhost\r\n\r\n");
        }
        auto refused = ask_until(503, g, "GET");
        EXPECT_EQ(refused.status(), 503);
        EXPECT_TRUE(refused.has("Retry-After: 1")) << refused.text;
        EXPECT_EQ(g.patch(home, visit).status(), 204) << "the change is made, but its answer has no body";
        EXPECT_EQ(g.get(other).status(), 404) << "a small answer always has room";
        watcher w(g);
        w.send(R"({"watch":")" + home + "\"}");
        EXPECT_NE(w.read().find("\"status\":503"), std::string::npos);
    }
    auto after = ask_until(200, g, "GET");
    EXPECT_EQ(after.json().at("visits"), 1);
}

TEST(gateway_limits, kept_answers_are_limited) {
    running g(dunlin::gateway_options().kept_max(100));
    EXPECT_EQ(g.patch(home, visit, "Idempotency-Key: first\r\n").status(), 200);
    EXPECT_EQ(g.patch(home, visit, "Idempotency-Key: second\r\n").status(), 503);
    EXPECT_EQ(g.patch(home, visit, "Idempotency-Key: first\r\n").json().at("visits"), 1);
    EXPECT_EQ(g.patch(home, visit).json().at("visits"), 2);
}

TEST(gateway_limits, a_total_forgets_what_is_older_than_a_day) {
    using namespace std::chrono_literals;
    dunlin::daily_total total;
    auto const begin = 500'000h; // since 1970
    total.add(5, begin);
    total.add(7, begin + 10h);
    EXPECT_EQ(total.sum(begin + 24h), 12u);
    EXPECT_EQ(total.sum(begin + 25h), 7u);
    EXPECT_EQ(total.sum(begin + 20h), 7u) << "a clock that is set back";
    EXPECT_EQ(total.sum(begin + 1000h), 0u);
}

TEST(heavy_gateway_limits, stop_ends_although_a_request_ignores_its_cancellation) {
    running g;
    std::promise<asio::any_completion_handler<void()>> waits;
    auto const hang = [&](auto&, dunlin::access) -> dunlin::awaitable<bool> {
        auto const keep = [&](auto handler) { waits.set_value(std::move(handler)); };
        co_await asio::async_initiate<asio::use_awaitable_t<> const, void()>(keep, asio::use_awaitable);
        co_return true;
    };
    auto const authorize = [&]() -> dunlin::awaitable<void> { co_return g.web().authorize(hang); };
    auto const stop = [&]() -> dunlin::awaitable<void> { co_await g.web().stop(); };
    g.run(authorize());
    client c(g.address());
    c.send("GET " + home + " HTTP/1.1\r\nHost: localhost\r\n\r\n");
    auto resume = waits.get_future().get();
    g.run(stop());
    EXPECT_EQ(c.read(), "");
    auto const go_on = [&]() -> dunlin::awaitable<void> {
        auto const executor = co_await asio::this_coro::executor;
        asio::post(executor, [h = std::move(resume)]() mutable { std::move(h)(); });
    };
    g.run(go_on());
}
} // namespace gateway_limits
