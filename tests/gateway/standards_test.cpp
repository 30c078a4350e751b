// What RFC 9110, 7240, 6455 and the Fetch standard ask of the gateway.
#include "watcher.hpp"

namespace gateway_standards {
using namespace gateway_test;

struct entrant {
    dunlin::indexed<dunlin::counter> score;
};
DUNLIN_OBJECT(entrant, score)

constexpr char const* home = "/v1/main/page/home";
constexpr char const* visit = R"({"op":"add","path":"/visits","value":1})";

std::string field(answer const& a, std::string const& name) {
    auto at = a.text.find("\r\n" + name + ": ");
    if (at == a.text.npos) return "";
    at += name.size() + 4;
    return a.text.substr(at, a.text.find('\r', at) - at);
}

dunlin::awaitable<void> send_parts(dunlin::gateway_request const& q, dunlin::gateway_page& a) {
    a.body = "one";
    co_await a.flush();
    if (q.query.contains("fails")) throw std::runtime_error("no luck");
    a.body = "two";
}
dunlin::awaitable<void> cached(dunlin::gateway_request const& q, dunlin::gateway_page& a) {
    a.headers = {{"Cache-Control", "max-age=60"}, {"ETag", "\"1\""}};
    a.body = q.path + " " + std::to_string(q.parameters.size());
    co_return;
}
dunlin::awaitable<void> add_pages(dunlin::gateway const& web) {
    web.page("/parts", send_parts);
    web.page("/files/", cached);
    web.declare<entrant>();
    web.order_by(&entrant::score);
    co_return;
}

TEST(gateway_standards, conditions_are_honoured) {
    running g;
    auto const old = field(g.get(home), "ETag");
    EXPECT_EQ(g.get(home, "If-None-Match: \"x\", W/" + old + "\r\n").status(), 304);
    auto const now = field(g.patch(home, visit, "If-Match: " + old + "\r\n"), "ETag");
    EXPECT_EQ(field(g.get(home), "ETag"), now);
    for (auto const& condition : {"If-Match: " + old, "If-Match: W/" + now, std::string("If-None-Match: *")})
        EXPECT_EQ(g.ask("DELETE", home, "", condition + "\r\n").status(), 412) << condition;
    EXPECT_EQ(g.ask("DELETE", home, "", "If-Match: 17\r\n").status(), 400);
    EXPECT_EQ(g.ask("DELETE", home, "", "If-Match: \"x\"\r\nIf-Match: " + now + "\r\n").status(), 204);
    EXPECT_EQ(g.patch(home, visit, "If-Match: *\r\n").status(), 412);
}

TEST(gateway_standards, nothing_is_ignored_or_half_read) {
    running g;
    g.run(add_pages(g.web()));
    for (std::string more : {"Content-Encoding: gzip", "Content-Type: application/merge-patch+json", "Expect: 200-ok",
                             "If-Unmodified-Since: Sat, 29 Oct 1994 19:43:31 GMT", "X-HTTP-Method-Override: DELETE"})
        EXPECT_GE(g.patch(home, visit, more + "\r\n").status(), 400) << more;
    for (auto target :
         {"/v1?x", "/v1/main?x", "/v1/main/page/home?watch=x", "/v1/main/entrant?order=score&descending=x"})
        EXPECT_EQ(g.get(target).status(), 400) << target;
    EXPECT_EQ(g.ask("DELETE", home, visit).status(), 400);
    EXPECT_EQ(g.patch(std::string(home) + "?wait=no&copies=2", visit).status(), 400);
    EXPECT_EQ(g.get(std::string(home) + "?watch=false").json().at("visits"), 0);
    auto minimal = g.patch(home, visit, "Prefer: respond-async, Return=\"minimal\"; x=1\r\nPrefer: return=other\r\n");
    EXPECT_EQ(field(minimal, "Preference-Applied"), "return=minimal");
}

TEST(gateway_standards, a_repeated_request_may_wait_in_another_way) {
    running g;
    std::string const key = "Idempotency-Key: 1\r\nPrefer: repeat=current\r\n", target = home;
    EXPECT_EQ(g.patch(target + "?copies=2&deadline=1", visit, key).status(), 504);
    EXPECT_EQ(g.patch(target + "?copies=2&deadline=2", visit, key).status(), 504);
    g.patch(home, visit);
    EXPECT_EQ(g.patch(home, visit, key).json().at("visits"), 2);
}

TEST(gateway_standards, a_request_waits_for_the_changes_of_its_tokens) {
    running g, other;
    auto const own = field(g.patch(home, visit), "Dunlin-Token"), target = std::string(home) + "?deadline=1";
    EXPECT_EQ(g.get(target, "Dunlin-Token: " + own + "\r\n").status(), 200);
    EXPECT_EQ(other.patch(target + "&reach=" + own, visit).status(), 504);
    EXPECT_EQ(other.get(target + "&watch&reach=" + own).status(), 504);
    EXPECT_EQ(other.get(target + "&reach=x" + own).status(), 400);
    EXPECT_EQ(other.get(home).json().at("visits"), 0);
}

TEST(gateway_standards, pages_of_a_ranking_miss_no_row_while_earlier_ones_are_erased) {
    running g;
    g.run(add_pages(g.web()));
    for (std::string order : {"", "&descending"}) {
        for (int n = 0; n < 30; ++n)
            g.patch("/v1/main/entrant/" + std::to_string(n),
                    R"({"op":"add","path":"/score","value":)" + std::to_string(1 + n / 4) + "}");
        int seen = 0;
        for (boost::json::value next("/v1/main/entrant?order=score&limit=10" + order); next.is_string();) {
            auto rows = g.get(std::string(next.get_string())).json();
            for (auto& row : rows.at("rows").as_array())
                seen += g.ask("DELETE", "/v1/main/entrant/" + std::string(row.at("key").as_string())).status() == 204;
            next = rows.at("next");
        }
        EXPECT_EQ(seen, 30) << order;
    }
}

TEST(gateway_standards, an_allowed_origin_may_send_anything_and_read_every_error) {
    running g(dunlin::gateway_options().origin("https://app.example").body_max(100));
    std::string const from = "Origin: https://app.example\r\n";
    auto asked = g.ask("OPTIONS", home, "",
                       from + "Access-Control-Request-Method: PUT\r\nAccess-Control-Request-Headers: x-mine\r\n");
    EXPECT_TRUE(field(asked, "Access-Control-Allow-Methods").ends_with("PUT"));
    EXPECT_TRUE(field(asked, "Access-Control-Allow-Headers").ends_with("x-mine"));
    auto large = g.patch(home, std::string(200, ' '), from);
    EXPECT_EQ(large.status(), 413);
    EXPECT_EQ(field(large, "Access-Control-Allow-Credentials"), "true");
}

TEST(gateway_standards, own_pages_can_be_deep_cached_and_sent_in_parts) {
    running g;
    g.run(add_pages(g.web()));
    std::string target = "/files/1/2/3/4/5/6/7?";
    for (int n = 0; n < 50; ++n) target += "&x=1";
    auto whole = g.get(target), same = g.get(target, "If-None-Match: \"1\"\r\n");
    EXPECT_EQ(whole.body(), "/files/1/2/3/4/5/6/7 50");
    EXPECT_FALSE(whole.has("no-store"));
    EXPECT_EQ(same.status(), 304);
    EXPECT_EQ(same.body() + field(same, "Content-Length"), "");
    EXPECT_EQ(g.get("/parts").body(), "3\r\none\r\n3\r\ntwo\r\n0\r\n\r\n");
    EXPECT_TRUE(g.ask("HEAD", "/parts").text.ends_with("GMT\r\n\r\n"));
    EXPECT_FALSE(g.get("/parts?fails").has("\r\n0\r\n\r\n")) << "the answer must not look complete";
}

TEST(gateway_standards, probes_get_through_when_all_connections_are_taken) {
    running g(dunlin::gateway_options().connections_max(1));
    watcher const w(g);
    std::deque<client> silent;
    for (int n = 0; n < 50; ++n) silent.emplace_back(g.address());
    EXPECT_EQ(g.get("/livez").status(), 200);
    EXPECT_EQ(g.get(home).status(), 503);
}

dunlin::awaitable<void> begin_to_stop(dunlin::gateway const& web) {
    web.stop([](boost::system::error_code) {});
    co_return;
}

TEST(gateway_standards, stop_sends_a_close_frame) {
    running g;
    client c(g.address());
    c.send("GET /v1 HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
           "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n");
    ASSERT_EQ(answer{c.read("\r\n\r\n")}.status(), 101);
    g.run(begin_to_stop(g.web()));
    EXPECT_EQ(c.read("\xE9"), "\x88\x02\x03\xE9");
}
} // namespace gateway_standards
