// Many watches on one WebSocket.
#include "watcher.hpp"

namespace {
using namespace gateway_test;

std::string const home_target = "/v1/main/page/home", other = "/v1/main/page/other",
                  visit = R"({"op":"add","path":"/visits","value":1})";

TEST(gateway_websocket, it_carries_many_watches) {
    running g;
    watcher w(g);
    w.send(R"({"watch":")" + home_target + "\"}");
    EXPECT_TRUE(w.read().starts_with(R"({"watch":")" + home_target + R"(","state":{"title":"Home")"));
    w.send(R"({"watch":")" + other + "\"}");
    EXPECT_EQ(w.read(), R"({"watch":")" + other + R"(","state":null})");
    g.patch(other, visit);
    EXPECT_TRUE(w.read().starts_with(R"({"watch":")" + other + R"(","state":{)"));
    g.patch(home_target, visit);
    EXPECT_NE(w.read().find("\"visits\":1"), std::string::npos);
    w.send(R"({"unwatch":")" + home_target + "\"}");
    // An unwatch gets no answer. So the test sends a bad watch: its error proves that the unwatch was read too.
    w.send(R"({"watch":"/v1/main/nothing/x"})");
    auto wrong = w.read();
    EXPECT_NE(wrong.find("\"error\":{"), std::string::npos) << wrong;
    g.patch(home_target, visit);
    g.patch(other, visit);
    EXPECT_NE(w.read().find(other), std::string::npos);
}

TEST(gateway_websocket, what_is_no_watch_gets_a_problem) {
    running g;
    watcher w(g);
    for (char const* text : {"", "{}", "[1]", "{\"watch\":1}", "not json", "{\"watch\":\"/v1\"}"}) {
        w.send(text);
        auto problem = boost::json::parse(w.read());
        EXPECT_FALSE(problem.at("error").at("detail").as_string().empty()) << text;
    }
}

TEST(gateway_websocket, the_request_may_have_a_large_header) {
    running g;
    watcher w(g, {}, "a=" + std::string(12'000, 'x')); // browsers send the cookies of all servers on localhost
    w.send(R"({"watch":")" + other + "\"}");
    EXPECT_EQ(w.read(), R"({"watch":")" + other + R"(","state":null})");
}

TEST(gateway_websocket, other_protocols_are_not_switched_to) {
    running g;
    auto a = g.get("/v1", "Upgrade: h2c\r\nHTTP2-Settings: AAMAAABkAAQCAAAAAAIAAAAA\r\n"); // like curl --http2
    EXPECT_EQ(a.status(), 200) << a.text;
    EXPECT_TRUE(a.has("{\"spaces\":[")) << a.text;
}

TEST(gateway_websocket, a_page_from_elsewhere_cannot_open_it) {
    running g;
    EXPECT_NO_THROW(watcher(g, "http://localhost"));
    EXPECT_THROW(watcher(g, "http://evil.example"), boost::system::system_error);
}
} // namespace
