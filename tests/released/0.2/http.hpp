// Part of service.cpp: the options of the gateway, and its routes as a client sees them. Never edited: see README.md.
#pragma once
#include "checks.hpp"
#include <dunlin/lib/gateway/gateway.hpp>

inline std::string const writer_token = "0123456789abcdef-write", reader_token = "0123456789abcdef-read";

inline void gateway_settings() {
    dunlin::gateway_options o;
    CHECK(o.listen().ends_with(":8080") && o.body_max() == 1u << 20 && o.connections_max() == 4096);
    CHECK(o.requests_max() == 100'000 && o.unsent_max() == 256u << 20 && o.kept_max() == 1u << 30);
    CHECK(o.patience() == 30s && !o.has_tls() && !o.is_behind_tls_proxy() && o.tokens().empty());
    o.listen("127.0.0.1:0").token("a").read_token("b").tls("chain.pem", "key.pem").behind_tls_proxy().host("h");
    o.origin("o").body_max(1).connections_max(2).requests_max(3).unsent_max(4).kept_max(5).patience(6s);
    CHECK(o.tokens()[0] == "a" && o.read_tokens()[0] == "b" && o.hosts()[0] == "h" && o.origins()[0] == "o");
    CHECK(o.has_tls() && o.tls_certificate() == "chain.pem" && o.tls_key() == "key.pem" && o.is_behind_tls_proxy());
    CHECK(o.body_max() == 1 && o.connections_max() == 2 && o.requests_max() == 3 && o.unsent_max() == 4);
    CHECK(o.kept_max() == 5 && o.patience() == 6s);
}

/// A client with one connection at a time. It writes HTTP by hand, because Beast's parser takes long to compile.
class client {
    boost::asio::ip::tcp::socket socket_;
    boost::asio::ip::tcp::endpoint gateway_;
    std::string unread_;

public:
    std::string host = "127.0.0.1", token = writer_token;
    int status = 0;
    std::string head, body; // of the last answer; the head is in lower case

    client(dunlin::node& node, std::string const& address)
        : socket_(node.executor()), gateway_(boost::asio::ip::address_v4::loopback(),
                                             std::uint16_t(std::stoi(address.substr(address.rfind(':') + 1)))) {}

    /// Reads up to the next `end`, and returns what came before it.
    awaitable<std::string> until(std::string end) {
        auto buffer = boost::asio::dynamic_buffer(unread_);
        auto size = co_await boost::asio::async_read_until(socket_, buffer, end, boost::asio::use_awaitable);
        auto text = unread_.substr(0, size - end.size());
        unread_.erase(0, size);
        co_return text;
    }
    awaitable<void> send(std::string bytes) {
        auto buffer = boost::asio::buffer(bytes);
        co_await boost::asio::async_write(socket_, buffer, boost::asio::use_awaitable);
    }
    /// `line` is the method and the target. Each of the header fields in `more` ends with \r\n.
    awaitable<void> ask(std::string line, std::string content = "", std::string more = "") {
        socket_.close(), unread_.clear();
        co_await socket_.async_connect(gateway_, boost::asio::use_awaitable);
        if (!token.empty()) more += "Authorization: Bearer " + token + "\r\n";
        if (!content.empty()) more += "Content-Length: " + std::to_string(content.size()) + "\r\n";
        co_await send(line + " HTTP/1.1\r\nHost: " + host + "\r\n" + more + "\r\n" + content);
        head = co_await until("\r\n\r\n");
        for (char& c : head) c = char(std::tolower(c));
        status = std::stoi(head.substr(9));
        auto length = head.find("content-length:");
        auto size = length == head.npos || line.starts_with("HEAD") ? 0 : std::stoul(head.substr(length + 15));
        while (unread_.size() < size) {
            char piece[4096];
            auto buffer = boost::asio::buffer(piece);
            auto count = co_await socket_.async_read_some(buffer, boost::asio::use_awaitable);
            unread_.append(piece, count);
        }
        body = unread_.substr(0, size);
        unread_.erase(0, size);
    }
    awaitable<std::string> event() {
        co_await until("data: ");
        co_return co_await until("\n");
    }
    bool got(std::string const& json) const { return shows(body, json) && status == 200; }
    std::string member(char const* name) const { return std::string(boost::json::parse(body).at(name).as_string()); }
};

inline std::string const add_one = R"({"op":"add","path":"/score","value":1})";

inline awaitable<void> reads_and_changes(client& c) {
    co_await c.ask("PATCH /v1/main/player/a%2Fb", add_one);
    CHECK(c.got(R"({"name":null,"score":1,"coins":0,"tags":[],"bag":{}})"));
    co_await c.ask("PATCH /v1/main/player/a%2Fb?wait=no", "[" + add_one + "]", "Prefer: return=minimal\r\n");
    CHECK(c.status == 204);
    for (int repeat = 0; repeat < 2; ++repeat) {
        co_await c.ask("PATCH /v1/main/player/a%2Fb", add_one, "Idempotency-Key: 5f0c9a\r\n");
        CHECK(c.got(R"({"score":3})"));
    }
    co_await c.ask("PATCH /v1/main/player/bob", add_one, "Idempotency-Key: 5f0c9a\r\n");
    CHECK(c.status == 422);
    co_await c.ask("PATCH /v1/main/player/a%2Fb?copies=2&deadline=1", add_one);
    CHECK(c.status == 504);
    co_await c.ask("GET /v1/main/player/a%2Fb");
    CHECK(c.got(R"({"score":4})"));
    std::size_t keys = 0;
    for (boost::json::value next = "/v1/main/player?limit=1"; !next.is_null();) {
        co_await c.ask("GET " + std::string(next.as_string()));
        auto const page = boost::json::parse(c.body);
        CHECK(c.status == 200 && page.at("keys").as_array().size() <= 1);
        keys += page.at("keys").as_array().size(), next = page.at("next");
    }
    CHECK(keys == 2);
    co_await c.ask("GET /v1/main/player?order=score&descending&limit=10");
    CHECK(c.got(R"({"rows":[{"key":"bob","value":6},{"key":"a/b","value":4}],"total":2,"next":null})"));
    co_await c.ask("GET /v1/main/player?order=score&from=5&to=20");
    CHECK(c.got(R"({"rows":[{"key":"bob"}]})"));
    co_await c.ask("DELETE /v1/main/player/a%2Fb");
    CHECK(c.status == 204);
    co_await c.ask("GET /v1/main/player/a%2Fb");
    CHECK(c.status == 404 && has(c.head, "application/problem+json") && shows(c.body, R"({"status":404})"));
    co_await c.ask("PATCH /v1/main/player/bob", R"({"op":"add","path":"/nothing","value":1})");
    CHECK(c.status == 400 && c.member("code") == "dunlin.crdt.bad_operation" && !c.member("detail").empty());
    co_await c.ask("PATCH /v1/main/player/bob", R"({"op":"spend","path":"/coins","value":99})");
    CHECK(c.status == 409);
}

inline awaitable<void> watches_and_edits(client& c, client& watcher) {
    co_await watcher.ask("GET /v1/main/player/bob?watch");
    std::string event = co_await watcher.event();
    CHECK(has(watcher.head, "text/event-stream") && shows(event, R"({"score":6})"));
    co_await c.ask("PATCH /v1/main/player/bob", add_one);
    event = co_await watcher.event();
    CHECK(shows(event, R"({"score":7})"));
    co_await watcher.ask("GET /v1/main/player?watch");
    event = co_await watcher.event();
    CHECK(shows(event, R"({"key":"bob","value":{"score":7}})"));

    co_await c.ask("GET /v1/main/paper/p?text=body");
    CHECK(c.got(R"({"text":">1 two"})"));
    std::string const version = c.member("version");
    co_await c.ask("PATCH /v1/main/paper/p", R"({"op":"insert","path":"/body","value":{"at":0,"text":">>"}})");
    std::string const edit = R"({"version":")" + version + R"(","at":3,"erase":3,"insert":"2"})";
    co_await c.ask("PATCH /v1/main/paper/p?text=body", edit);
    CHECK(c.status == 200);
    co_await c.ask("GET /v1/main/paper/p?text=body&since=" + c.member("version"));
    CHECK(c.got(R"({"edits":[{"at":0,"erase":0,"insert":">>"}]})"));
    co_await watcher.ask("GET /v1/main/paper/p?text=body&since=&watch");
    event = co_await watcher.event();
    CHECK(shows(event, R"({"since":"","edits":[{"at":0,"erase":0,"insert":">>>1 2"}]})"));

    co_await watcher.ask("GET /v1", "",
                         "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                         "Sec-WebSocket-Key: AAECAwQFBgcICQoLDA0ODw==\r\n");
    CHECK(watcher.status == 101);
    std::string const wish = R"({"watch":"/v1/main/player/bob"})";
    std::string const frame = std::string{'\x81', char(0x80 | wish.size()), 0, 0, 0, 0} + wish; // masked with zeros
    co_await watcher.send(frame);
    std::string const message = co_await watcher.until(R"("score":7)");
    CHECK(has(message, R"("state":{)"));
}

inline awaitable<void> pages(client& c) {
    std::vector<std::pair<std::string, std::string>> const all{{"GET /v1", R"("main")"},
                                                               {"GET /v1/main", R"("player")"},
                                                               {"GET /openapi.json", "openapi"},
                                                               {"GET /metrics", "\ndunlin_ready 1\n"},
                                                               {"GET /livez", ""},
                                                               {"GET /readyz", ""},
                                                               {"GET /inspector", ""},
                                                               {"GET /dunlin.js", "Gateway"},
                                                               {"HEAD /v1/main/player/bob", ""},
                                                               {"GET /hello", "Hello"}};
    for (auto& one : all) {
        co_await c.ask(one.first);
        CHECK(c.status == 200 && has(c.body, one.second));
    }
    co_await c.ask("GET /metrics");
    for (std::string name :
         {"node_info", "synced", "operations_total", "save_duration_seconds_count", "memory_bytes", "memory_objects",
          "memory_limit_bytes", "file_bytes", "log_bytes", "log_budget_bytes", "save_queue_bytes"})
        CHECK(has(c.body, "\ndunlin_" + name));
    c.token = "";
    co_await c.ask("POST /users/ada?q=a%20b", "text", "Cookie: x=1; id=7\r\nX-Own: yes\r\n");
    CHECK(c.status == 201 && c.body == "POST /users/ada a b 7 yes text" && has(c.head, "set-cookie: id="));
}

inline awaitable<void> access(client& c) {
    c.token = "";
    co_await c.ask("GET /v1");
    CHECK(c.status == 401);
    c.token = reader_token;
    co_await c.ask("PATCH /v1/main/player/bob", add_one);
    CHECK(c.status == 403);
    co_await c.ask("GET /v1", "", "Origin: https://elsewhere.example\r\n");
    CHECK(c.status == 403);
    c.host = "api.example.org";
    co_await c.ask("GET /v1", "", "Origin: https://app.example.org\r\n");
    CHECK(c.status == 200);
    c.host = "elsewhere.example";
    co_await c.ask("GET /v1");
    CHECK(c.status == 421);
    c.host = "127.0.0.1", c.token = writer_token;
    co_await c.ask("PATCH /v1/main/player/bob", "", "Content-Length: 5000\r\n");
    CHECK(c.status == 413);
}

inline awaitable<void> own_page(dunlin::gateway_request const& q, dunlin::gateway_page& a) {
    a.status = 201, a.type = "text/plain";
    a.body = q.method + " " + q.path + " " + q.query_value("q") + " " + q.cookie("id") + " " + q.header("x-own") + " " +
             q.body;
    a.headers.emplace_back("Set-Cookie", "id=" + dunlin::random_id());
    co_return;
}

inline awaitable<void> over_http(dunlin::node& node) {
    auto settings = dunlin::gateway_options().listen("127.0.0.1:0").token(writer_token).read_token(reader_token);
    dunlin::gateway web{node, settings.host("api.example.org").origin("https://app.example.org").body_max(4096)};
    web.declare<player, paper>();
    web.order_by(&player::score);
    web.page("/hello", [](dunlin::gateway_page& a) { a.body = "Hello\n"; });
    web.page("/users/", own_page, true);
    web.start();
    {
        client c(node, web.address()), watcher(node, web.address());
        co_await reads_and_changes(c);
        co_await watches_and_edits(c, watcher);
        co_await pages(c);
        co_await access(c);
    }

    // A server of the user's own passes a request on.
    dunlin::gateway::request request(boost::beast::http::verb::get, "/v1/main/player/bob", 11);
    request.set("Host", "localhost"), request.set("Authorization", "Bearer " + reader_token);
    boost::asio::ip::tcp::endpoint const from(boost::asio::ip::address_v4::loopback(), 0);
    dunlin::gateway::response answer = co_await web.handle(request, from);
    CHECK(answer.result_int() == 200 && shows(answer.body(), R"({"score":7})"));
    static_assert(requires(boost::asio::ip::tcp::socket s) { web.serve(std::move(s), request); });
    co_await web.stop();
}
