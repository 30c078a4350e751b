// The gateway as its clients see it, over loopback.
#include "../lib/folder.hpp"
#include "fixture.hpp"
#include <dunlin/lib/call/change_token.hpp>
#include <dunlin/lib/gateway/target.hpp>
#include <dunlin/lib/space/space_body.hpp>
#include <future>

namespace {
using namespace gateway_test;

std::string const home = "/v1/main/page/home";
std::string add_visits(int n) { return R"({"op":"add","path":"/visits","value":)" + std::to_string(n) + "}"; }

TEST(gateway_server, an_object_is_read_changed_and_erased) {
    running g;
    EXPECT_EQ(g.get(home).json().at("title"), "Home");
    EXPECT_EQ(g.patch(home, add_visits(2)).json().at("visits"), 2);
    EXPECT_EQ(g.patch(home, "[" + add_visits(1) + "," + add_visits(1) + "]").json().at("visits"), 4);
    EXPECT_EQ(g.patch(home, add_visits(1), "Prefer: return=minimal\r\n").status(), 204);
    EXPECT_EQ(g.get(home).json().at("visits"), 5);
    EXPECT_EQ(g.ask("DELETE", home).status(), 204);
    EXPECT_EQ(g.get(home).status(), 404);
}

asio::awaitable<void> open_match(dunlin::node& n) {
    auto const match = n.space("match");
    dunlin::ref<page> p = co_await match.open<page>("home");
    p->title = "Match";
}
asio::awaitable<void> drop_match(dunlin::node& n) {
    auto const match = n.space("match");
    auto const how = dunlin::drop_options().copies_left(0);
    co_await match.drop(how);
}

TEST(gateway_server, a_space_is_served_only_while_it_is_open) {
    running g;
    std::string const in_match = "/v1/match/page/home";
    for (int round = 0; round < 2; ++round) {
        g.run(open_match(g.node()));
        EXPECT_EQ(g.patch(in_match, add_visits(2)).json().at("visits"), 2);
        g.run(drop_match(g.node()));
        EXPECT_EQ(g.get(in_match).status(), 404);
        EXPECT_EQ(g.patch(in_match, add_visits(1)).status(), 404);
    }
}

TEST(gateway_server, several_operations_are_made_together_or_not_at_all) {
    running g;
    auto half_wrong = g.patch(home, "[" + add_visits(1) + R"(,{"op":"add","path":"/nothing","value":1}])");
    EXPECT_EQ(half_wrong.status(), 400);
    EXPECT_TRUE(half_wrong.has("application/problem+json"));
    EXPECT_EQ(half_wrong.json().at("code"), "dunlin.crdt.bad_operation");
    EXPECT_EQ(g.get(home).json().at("visits"), 0);
}

TEST(gateway_server, a_key_may_contain_every_character) {
    running g;
    std::string const key = "a/b \"c\"\r\nSet-Cookie: x=1\xC3\xBC<script>?&";
    auto target = "/v1/main/page/" + dunlin::web::percent_encoded(key);
    EXPECT_EQ(g.get(target).status(), 404);
    EXPECT_FALSE(g.get(target).has("\r\nSet-Cookie"));
    EXPECT_EQ(g.patch(target, add_visits(1)).status(), 200);
    EXPECT_EQ(g.get(target).json().at("visits"), 1);
    auto keys = g.get("/v1/main/page").json().at("keys").as_array();
    EXPECT_NE(std::find(keys.begin(), keys.end(), boost::json::value(key)), keys.end());
}

TEST(gateway_server, keys_are_listed_in_pages) {
    running g;
    std::set<std::string> all{"home"}, found;
    for (int n = 0; n < 25; ++n) {
        auto key = "p" + std::to_string(n);
        g.patch("/v1/main/page/" + key, add_visits(1), "Prefer: return=minimal\r\n");
        all.insert(key);
    }
    int pages = 0;
    for (std::string next = "/v1/main/page?limit=10"; !next.empty(); ++pages) {
        auto page = g.get(next).json();
        for (auto& key : page.at("keys").as_array()) found.emplace(key.as_string());
        next = page.at("next").is_null() ? "" : std::string(page.at("next").as_string());
    }
    EXPECT_EQ(found, all);
    EXPECT_GE(pages, 3);
}

TEST(gateway_server, wrong_requests_get_their_status_and_advice) {
    running g;
    struct {
        std::string method, target;
        int status;
    } const wrong[] = {{"GET", "/", 404},
                       {"GET", "/v1/nowhere/page/home", 404},
                       {"GET", "/v1/main/nothing/home", 404},
                       {"GET", "/v1/main/page/home?wach", 400},
                       {"GET", "/v1/main/page/%FF", 400},
                       {"GET", "/v1/main/page/a/b", 404},
                       {"PUT", home, 405},
                       {"POST", "/v1/main/page", 405},
                       {"PATCH", home, 400},
                       {"PATCH", "/v1/main/dunlin.node/x", 403},
                       {"DELETE", "/v1/dunlin/dunlin.node/x", 403},
                       {"PATCH", home + "?copies=0", 400}};
    for (auto& [method, target, status] : wrong) {
        auto a = g.ask(method, target);
        EXPECT_EQ(a.status(), status) << method << " " << target << "\n" << a.text;
        EXPECT_FALSE(a.json().at("detail").as_string().empty());
    }
    EXPECT_TRUE(g.ask("PUT", home).has("\r\nAllow: "));
}

TEST(gateway_server, a_known_page_can_read_why_it_is_refused) {
    running g(dunlin::gateway_options().token("0123456789abcdef").origin("https://app.example.org"));
    auto a = g.get(home, "Origin: https://app.example.org\r\n");
    EXPECT_EQ(a.status(), 401);
    EXPECT_TRUE(a.has("\r\nAccess-Control-Allow-Origin: https://app.example.org\r\n")) << a.text;
}

TEST(gateway_server, without_a_token_nobody_is_served_through_a_proxy) {
    running g;
    for (char const* header : {"Via: 1.1 proxy\r\n", "Forwarded: for=192.0.2.1\r\n", "X-Forwarded-For: 192.0.2.1\r\n"})
        EXPECT_EQ(g.get(home, header).status(), 403) << header;
}

TEST(gateway_server, too_few_copies_are_reported_in_time) {
    running g;
    auto a = g.patch(home + "?copies=2&deadline=10", add_visits(1));
    EXPECT_EQ(a.status(), 504) << a.text;
    EXPECT_EQ(g.get(home).json().at("visits"), 1); // the change is kept
}

TEST(gateway_server, requests_in_one_packet_are_answered_in_order) {
    running g;
    client c(g.address());
    std::string const begin = " HTTP/1.1\r\nHost: localhost\r\n", body = add_visits(1);
    auto change = "PATCH " + home + begin + "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
    auto read = "GET " + home + begin + "\r\n";
    c.send(change + read + change + "HEAD " + home + begin + "\r\n" + read + "GET / HTTP/1.1\r\nHost: localhost\r\n" +
           "Connection: close\r\n\r\n");
    std::string visits;
    auto all = c.read();
    for (std::size_t at = 0; (at = all.find("\"visits\":", at)) != all.npos; ++at) visits += all[at + 9];
    EXPECT_EQ(visits, "1122");
    EXPECT_TRUE(all.find("404 Not Found") > all.rfind("\"visits\":"));
}

TEST(gateway_server, a_request_may_arrive_byte_by_byte_and_in_chunks) {
    running g;
    client c(g.address());
    auto body = add_visits(3);
    auto text = "PATCH " + home +
                " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n" +
                body.substr(0, 5) + "\r\n" + "22;x=y\r\n" + body.substr(5) + "\r\n0\r\n\r\n";
    ASSERT_EQ(body.size(), 5u + 0x22u);
    for (char one : text) c.send(std::string(1, one));
    EXPECT_TRUE(c.read().ends_with("\"visits\":3,\"coins\":0}\n"));
}

TEST(gateway_server, what_is_too_large_is_refused_before_it_is_sent) {
    running g(dunlin::gateway_options().body_max(1000));
    client c(g.address());
    c.send("PATCH " + home + " HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 1001\r\n\r\n");
    EXPECT_EQ(answer{c.read()}.status(), 413);
    client header(g.address());
    header.send("GET / HTTP/1.1\r\nX: " + std::string(20'000, 'x'));
    EXPECT_EQ(answer{header.read()}.status(), 431);
    client patient(g.address());
    auto body = add_visits(1);
    patient.send("PATCH " + home + " HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nConnection: close\r\n" +
                 "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n");
    EXPECT_EQ(patient.read("\r\n\r\n"), "HTTP/1.1 100 Continue\r\n\r\n");
    patient.send(body);
    EXPECT_EQ(answer{patient.read()}.status(), 200);
}

TEST(gateway_server, the_first_answer_is_given_again_for_the_same_key) {
    running g;
    std::string const key = "Idempotency-Key: 8a3f\r\n";
    auto first = g.patch(home, add_visits(1), key);
    EXPECT_EQ(first.json().at("visits"), 1);
    g.patch(home, add_visits(1));
    auto again = g.patch(home, add_visits(1), key);
    EXPECT_EQ(again.body(), first.body());
    EXPECT_EQ(again.status(), 200);
    EXPECT_EQ(g.get(home).json().at("visits"), 2);
    EXPECT_EQ(g.patch(home, add_visits(2), key).status(), 422);
    EXPECT_EQ(g.get(home).json().at("visits"), 2);
}

TEST(gateway_server, an_empty_idempotency_key_is_refused) {
    running g;
    EXPECT_EQ(g.patch(home, add_visits(1), "Idempotency-Key: \r\n").status(), 400);
    EXPECT_EQ(g.get(home).json().at("visits"), 0);
}

TEST(gateway_server, a_refusal_is_given_again_for_the_same_key) {
    running g;
    std::string const key = "Idempotency-Key: 8a3f\r\n", spend = R"({"op":"spend","path":"/coins","value":5})";
    EXPECT_EQ(g.patch(home, spend, key).status(), 409);
    EXPECT_EQ(g.patch(home, R"({"op":"deposit","path":"/coins","value":5})").status(), 200);
    EXPECT_EQ(g.patch(home, spend, key).status(), 409);
    EXPECT_EQ(g.patch(home, spend).status(), 200);
}

TEST(gateway_server, another_node_knows_the_first_answer_once_there_are_copies) {
    dunlin::test::temporary_folder folder;
    auto with_file = [&](char const* name) { return dunlin::options().listen("127.0.0.1:0").data(folder.file(name)); };
    running first(dunlin::gateway_options(), with_file("first.db"));
    running second(dunlin::gateway_options(), with_file("second.db").join(first.node().address()));
    std::string const key = "Idempotency-Key: 8a3f\r\n";
    auto once = first.patch(home + "?copies=2", add_visits(1), key);
    EXPECT_EQ(once.status(), 200) << once.text;
    EXPECT_EQ(second.patch(home + "?copies=2", add_visits(1), key).body(), once.body());
    EXPECT_EQ(second.get(home).json().at("visits"), 1);
}

TEST(gateway_server, a_spend_waits_for_its_rights_if_the_request_asks) {
    running first(dunlin::gateway_options(), dunlin::options().data(":memory:").listen("127.0.0.1:0"));
    running second(dunlin::gateway_options(),
                   dunlin::options().data(":memory:").listen("127.0.0.1:0").join(first.node().address()));
    auto const deposit = first.patch(home, R"({"op":"deposit","path":"/coins","value":100})");
    auto const token = deposit.text.substr(deposit.text.find("Dunlin-Token: ") + 14);
    auto const waiting = home + "?wait=rights&reach=" + token.substr(0, token.find('\r'));
    std::string const key = "Idempotency-Key: 8a3f\r\n", spend = R"({"op":"spend","path":"/coins","value":60})";
    auto const paid = second.patch(waiting, spend, key);
    EXPECT_EQ(paid.status(), 200) << paid.text;
    EXPECT_EQ(second.patch(waiting, spend, key).body(), paid.body());
    EXPECT_EQ(second.patch(waiting, spend).status(), 409) << "only 40 are left";
    EXPECT_EQ(second.get(home).json().at("coins"), 40);
    EXPECT_EQ(second.patch(home + "?wait=long", spend).status(), 400);
}

TEST(gateway_server, a_spend_whose_rights_are_away_says_that_its_deadline_has_passed) {
    dunlin::test::temporary_folder folder;
    auto with_file = [&](char const* name) { return dunlin::options().listen("127.0.0.1:0").data(folder.file(name)); };
    std::optional<running> first(std::in_place, dunlin::gateway_options(), with_file("first.db"));
    running second(dunlin::gateway_options(), with_file("second.db").join(first->node().address()));
    ASSERT_EQ(first->patch(home + "?copies=2", R"({"op":"deposit","path":"/coins","value":100})").status(), 200);
    first.reset();
    auto const late = second.patch(home + "?wait=rights&deadline=1", R"({"op":"spend","path":"/coins","value":60})");
    EXPECT_EQ(late.status(), 409);
    EXPECT_TRUE(late.has("did not arrive before the deadline")) << late.text;
    EXPECT_EQ(second.get(home).json().at("coins"), 100);
}

TEST(gateway_server, a_watch_sends_the_present_state_and_then_each_change) {
    running g;
    client c(g.address());
    c.send("GET " + home + "?watch HTTP/1.1\r\nHost: localhost\r\n\r\n");
    EXPECT_NE(c.read("\r\n\r\n").find("text/event-stream"), std::string::npos);
    EXPECT_NE(c.read("\n\n").find("\"visits\":0"), std::string::npos);
    g.patch(home, add_visits(1));
    EXPECT_NE(c.read("\n\n").find("\"visits\":1"), std::string::npos);
    g.ask("DELETE", home);
    EXPECT_EQ(c.read("\n\n"), "data: null\n\n");
}

TEST(gateway_server, a_watch_may_have_the_whole_url_as_target) {
    running g;
    client c(g.address());
    c.send("GET http://localhost" + home + "?watch HTTP/1.1\r\nHost: localhost\r\n\r\n");
    EXPECT_NE(c.read("\n\n").find("data: {\"title\":\"Home\""), std::string::npos);
}

TEST(gateway_server, a_watch_of_what_is_not_there_gets_a_problem) {
    running g;
    for (char const* target : {"/v1/main/nothing/home?watch", "/v1/main/nothing?watch"}) {
        // get() reads until the connection ends. It returns here, because the answer is an error and not an event
        // stream.
        auto a = g.get(target);
        EXPECT_EQ(a.status(), 404) << a.text;
        EXPECT_EQ(a.json().at("code"), "dunlin.node.unknown_type");
    }
}

TEST(gateway_server, the_watch_of_a_type_tells_which_object) {
    running g;
    client c(g.address());
    c.send("GET /v1/main/page?watch HTTP/1.1\r\nHost: localhost\r\n\r\n");
    c.read("\r\n\r\n");
    EXPECT_TRUE(c.read("\n\n").starts_with(R"(data: {"key":"home","value":{"title":"Home")"));
    g.patch("/v1/main/page/new", add_visits(1));
    EXPECT_TRUE(c.read("\n\n").starts_with(R"(data: {"key":"new","value":{)"));
}

/// Makes each change count as one that comes alone. Returns how many entries the node has made.
asio::awaitable<std::uint64_t> entries_made_alone(dunlin::node& node) {
    co_await asio::post(node.executor(), asio::use_awaitable); // the last turn ends first
    auto& context = node.space("main").body()->context();
    context.setup.thresholds.lone_requests = 0;
    co_return context.counts.made;
}

asio::awaitable<void> visit_home(dunlin::node& node) {
    dunlin::ref<page> const found = co_await node.open<page>("home");
    found->visits += 1;
}

TEST(gateway_server, a_change_that_comes_alone_has_its_token_and_leaves_later_turns_working) {
    running g;
    auto entries = g.run(entries_made_alone(g.node()));
    std::string const wrong = R"({"op":"add","path":"/nothing","value":1})";
    for (auto const& body : {add_visits(1), wrong, "[" + add_visits(1) + "," + wrong + "]",
                             "[" + add_visits(1) + "," + add_visits(1) + "]"}) {
        auto const a = g.patch(home + "?wait=no", body);
        bool const works = body.find(wrong) == std::string::npos;
        EXPECT_EQ(a.status(), works ? 200 : 400) << body;
        if (works) {
            auto const rest = a.text.substr(a.text.find("Dunlin-Token: ") + 14);
            auto const text = rest.substr(0, rest.find('\r'));
            auto const token = dunlin::change_token::read(text, "main");
            EXPECT_EQ(token ? token->number : 0, entries + 1) << body;
            EXPECT_EQ(g.get(home, "Dunlin-Token: " + text + "\r\n").body(), a.body());
        }
        g.run(visit_home(g.node()));
        entries += works ? 2 : 1;
        EXPECT_EQ(g.run(entries_made_alone(g.node())), entries) << body;
    }
    EXPECT_EQ(g.get(home).json().at("visits"), 7);
}

TEST(gateway_server, a_slow_client_gets_the_latest_state) {
    running g;
    client c(g.address());
    c.socket().set_option(tcp::socket::receive_buffer_size(4096));
    auto title = [](int n) {
        return R"({"op":"set","path":"/title","value":")" + std::to_string(n) + std::string(50'000, 'x') + "\"}";
    };
    g.patch(home, title(0), "Prefer: return=minimal\r\n");
    c.send("GET " + home + "?watch HTTP/1.1\r\nHost: localhost\r\n\r\n");
    constexpr int changes = 300; // 15 MB: more than the buffers of the system hold
    for (int n = 1; n <= changes; ++n) g.patch(home + "?wait=no", title(n), "Prefer: return=minimal\r\n");
    int events = 0;
    for (auto last = std::to_string(changes) + "x"; c.read("\n\n").find("\"title\":\"" + last) == std::string::npos;)
        ++events;
    EXPECT_LT(events, changes / 2);
}

TEST(gateway_server, too_many_requests_and_connections_are_refused) {
    running g(dunlin::gateway_options().requests_max(3).connections_max(2));
    client c(g.address());
    std::string const one = "HEAD /v1 HTTP/1.1\r\nHost: localhost\r\n\r\n";
    // The limit is 3 requests a second. The test assumes that all 40 requests are sent within two seconds.
    for (int n = 0; n < 40; ++n) c.send(one);
    std::string all;
    for (int n = 0; n < 40; ++n) all += c.read("\r\n\r\n");
    EXPECT_NE(all.find("429 Too Many Requests"), std::string::npos);
    EXPECT_NE(all.find("Retry-After: 1"), std::string::npos);
    client second(g.address());
    second.send(one);
    second.read("\r\n\r\n");
    client third(g.address());
    EXPECT_EQ(answer{third.read()}.status(), 503);
}

TEST(gateway_server, requests_are_counted_over_all_connections_of_an_address) {
    running g(dunlin::gateway_options().requests_max(1));
    int refused = 0;
    for (int n = 0; n < 50; ++n) refused += g.get("/v1").status() == 429;
    EXPECT_GT(refused, 0);
}

TEST(gateway_server, a_silent_client_is_dropped) {
    running g(dunlin::gateway_options().patience(std::chrono::seconds(0)));
    client c(g.address());
    c.send("GET /v1 HT");
    EXPECT_EQ(c.read(), "");
}

struct note {
    dunlin::latest<std::string> text;
};
DUNLIN_OBJECT(note, text)

TEST(gateway_server, a_type_is_known_once_it_is_declared) {
    running g;
    auto declare = [](dunlin::gateway const& web) -> asio::awaitable<void> {
        web.declare<note>();
        co_return;
    };
    std::string const first = "/v1/main/note/first", text = R"({"op":"set","path":"/text","value":"x"})";
    EXPECT_EQ(g.patch(first, text).status(), 404);
    g.run(declare(g.web()));
    EXPECT_EQ(g.patch(first, text).status(), 200);
}

TEST(gateway_server, the_program_adds_pages) {
    running g;
    auto add = [](dunlin::gateway const& web) -> asio::awaitable<void> {
        web.page("/hello", [](dunlin::gateway_page& p) { p.body = "hello\n"; });
        co_return;
    };
    g.run(add(g.web()));
    EXPECT_EQ(g.get("/hello").body(), "hello\n");
    EXPECT_EQ(g.ask("DELETE", "/hello").status(), 405);
}

TEST(gateway_server, a_server_of_the_user_passes_requests_on) {
    running g;
    dunlin::gateway::request q(boost::beast::http::verb::get, home, 11);
    q.set("Host", "localhost");
    auto ask = [&] { return g.run(g.web().handle(q, tcp::endpoint(asio::ip::address_v4::loopback(), 1))); };
    EXPECT_NE(ask().body().find("\"title\":\"Home\""), std::string::npos);
    q.set("Origin", "http://elsewhere.example");
    EXPECT_EQ(ask().result_int(), 403u);
}

TEST(gateway_server, a_server_of_the_user_passes_a_connection_on) {
    running g;
    dunlin::gateway::request q(boost::beast::http::verb::patch, home, 11);
    q.set("Host", "localhost");
    q.set("Connection", "close");
    std::string const title(100'000, 'x'); // larger than the gateway's initial buffer
    q.body() = R"({"op":"set","path":"/title","value":")" + title + "\"}";
    q.prepare_payload();
    std::promise<std::string> address;
    auto pass_on = [&]() -> asio::awaitable<void> {
        auto here = co_await asio::this_coro::executor;
        tcp::acceptor port(here, tcp::endpoint(asio::ip::address_v4::loopback(), 0));
        address.set_value("127.0.0.1:" + std::to_string(port.local_endpoint().port()));
        tcp::socket from = co_await port.async_accept(asio::use_awaitable);
        g.web().serve(std::move(from), q);
    };
    auto passed = std::async(std::launch::async, [&] { g.run(pass_on()); });
    client c(address.get_future().get());
    EXPECT_EQ(answer{c.read()}.json().at("title"), boost::json::value(title));
    passed.get();
}
} // namespace
