// Tests pages that the user's program adds to the gateway, and whose handlers receive the request.
#include "fixture.hpp"
#include <dunlin/net/explain.hpp>

namespace gateway_own_page {
using namespace gateway_test;

/// Echoes parts of the request in the body of the answer.
dunlin::awaitable<void> repeat(dunlin::gateway_request const& q, dunlin::gateway_page& a) {
    a.status = 201;
    a.body = q.method + " " + q.path + " " + q.query_value("name") + " " + q.header("x-color") + " " +
             q.cookie("session") + " " + q.body;
    a.headers.emplace_back("X-Answer", "one\r\nSet-Cookie: two");
    co_return;
}
dunlin::awaitable<void> fail(dunlin::gateway_request const&, dunlin::gateway_page&) {
    throw std::runtime_error("no luck");
    co_return;
}

dunlin::awaitable<void> add_pages(dunlin::gateway const& web) {
    web.page("/below/", repeat);
    web.page("/fails", fail);
    web.page("/for-all", repeat, true);
    co_return;
}

TEST(gateway_own_page, sees_the_whole_request) {
    running g;
    g.run(add_pages(g.web()));
    auto a = g.ask("POST", "/below/a%20b?name=J%C3%B6rg&x", "text",
                   "X-Color: red \r\nCookie: a=1; session=5f; sessions=2\r\n");
    EXPECT_EQ(a.status(), 201);
    EXPECT_EQ(a.body(), "POST /below/a b J\xC3\xB6rg red 5f text");
    EXPECT_TRUE(a.has("\r\nX-Answer: oneSet-Cookie: two\r\n")) << a.text;
    EXPECT_EQ(g.get("/below").status(), 404);
    EXPECT_EQ(g.get("/fails").status(), 500);
    EXPECT_EQ(g.get("/for-all", "Origin: http://elsewhere.example\r\n").status(), 403);
}

dunlin::awaitable<void> lack_majority(dunlin::gateway_request const&, dunlin::gateway_page&) {
    throw boost::system::system_error(
        dunlin::reworded(dunlin::node_errc::no_majority, "these voters do not answer: 3f09c2aa at 10.0.0.7:7700"));
    co_return;
}
dunlin::awaitable<void> add_page_without_majority(dunlin::gateway const& web) {
    web.page("/goods", lack_majority);
    co_return;
}

TEST(gateway_own_page, does_not_show_the_addresses_of_missing_voters) {
    running g;
    g.run(add_page_without_majority(g.web()));
    auto const a = g.get("/goods");
    EXPECT_EQ(a.json().at("code"), "dunlin.node.no_majority");
    EXPECT_FALSE(a.has("10.0.0.7")) << a.text;
}

TEST(gateway_own_page, needs_a_token_unless_it_is_for_all) {
    running g(dunlin::gateway_options().token("0123456789abcdef"));
    g.run(add_pages(g.web()));
    EXPECT_EQ(g.get("/below/x").status(), 401);
    EXPECT_EQ(g.get("/for-all").status(), 201);
}

TEST(gateway_own_page, answers_also_through_a_server_of_the_user) {
    running g;
    g.run(add_pages(g.web()));
    dunlin::gateway::request q(boost::beast::http::verb::get, "/below/x", 11);
    q.set("Host", "localhost");
    q.set("X-Color", "red");
    auto a = g.run(g.web().handle(q, tcp::endpoint(asio::ip::address_v4::loopback(), 1)));
    EXPECT_EQ(a.body(), "GET /below/x  red  ");
}
} // namespace gateway_own_page
