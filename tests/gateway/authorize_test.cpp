// With authorize(), a user reaches only what the program allows, by any route.
#include "watcher.hpp"

namespace gateway_authorize {
using namespace gateway_test;

struct cart {
    dunlin::indexed<dunlin::counter> items;
    dunlin::text wish;
};
DUNLIN_OBJECT(cart, items, wish)
struct escrow {
    dunlin::latest<std::string> state;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(escrow, state, rule)
struct board {
    dunlin::list<dunlin::text> cards;
};
DUNLIN_OBJECT(board, cards)

constexpr char const* add = R"({"op":"add","path":"/items","value":1})";
constexpr char const* ada = "Cookie: user=ada\r\n";
constexpr char const* bob = "Cookie: user=bob\r\n";
using rule = std::function<bool(std::string const& user, dunlin::access const&)>;

dunlin::awaitable<bool> decide(rule const& allows, std::string user, dunlin::access a) { co_return allows(user, a); }

dunlin::awaitable<void> install(dunlin::gateway const& web, rule allows) {
    web.declare<cart, board, escrow>();
    web.order_by(&cart::items);
    web.authorize([allows](auto& q, dunlin::access a) { return decide(allows, q.cookie("user"), std::move(a)); });
    co_return;
}

/// It lets a client without a cookie list the type, because then both names are empty.
bool is_own(std::string const& user, dunlin::access const& a) { return a.type == "cart" && a.key == user; }

TEST(gateway_authorize, no_route_leads_to_the_cart_of_another_user) {
    running g;
    g.run(install(g.web(), is_own));
    std::string const hers = "/v1/main/cart/ada", key = "Idempotency-Key: 1\r\n";
    ASSERT_EQ(g.patch(hers, add, ada + key).status(), 200);
    for (auto const& target : {hers, hers + "?watch", hers + "?text=wish", hers + "?text=wish&since=&watch"})
        EXPECT_EQ(g.get(target, bob).status(), 403) << target;
    for (auto target : {"/v1", "/v1/main", "/v1/main/cart", "/v1/main/cart?watch", "/v1/main/cart?order=items",
                        "/v1/main/dunlin.reply", "/inspector/node"})
        EXPECT_EQ(g.get(target, bob).status(), 403) << target;
    EXPECT_EQ(g.patch(hers, add, bob + key).status(), 403) << "her kept reply";
    EXPECT_EQ(g.ask("DELETE", hers, "", bob).status(), 403);
    watcher w(g, {}, "user=bob");
    for (auto const& target : {hers, std::string("/v1/main/cart"), std::string("/inspector/main/cart/ada")}) {
        w.send(R"({"watch":")" + target + "\"}");
        EXPECT_EQ(boost::json::parse(w.read()).at("error").at("status"), 403) << target;
    }
    EXPECT_EQ(g.patch("/v1/main/cart/bob", add, bob + key).status(), 200) << "the same key is free for him";
    EXPECT_EQ(g.get(hers, ada).json().at("items"), 1);
}

TEST(gateway_authorize, a_repeat_shows_a_transactional_object_only_to_a_reader) {
    running g;
    g.run(install(g.web(), [](auto& user, dunlin::access const& a) { return user == "ada" || !a.operations.empty(); }));
    std::string const target = "/v1/main/escrow/a", key = "Idempotency-Key: 1\r\n";
    auto const set = [](std::string const& state) {
        return R"({"op":"set","path":"/state","value":")" + state + "\"}";
    };
    ASSERT_EQ(g.patch(target, set("new"), ada + std::string("If-None-Match: *\r\n")).status(), 200);
    ASSERT_EQ(g.patch(target, set("held"), ada + key).status(), 200);
    EXPECT_EQ(g.patch(target, set("held"), bob + key).status(), 204);
    ASSERT_EQ(g.patch(target, set("paid"), ada).status(), 200);
    EXPECT_EQ(g.patch(target, set("held"), ada + key + "Prefer: repeat=current\r\n").json().at("state"), "paid");
}

TEST(gateway_authorize, lists_and_watches_of_a_type_show_only_allowed_objects) {
    running g;
    g.run(install(g.web(), [](auto& user, auto& a) { return a.key.empty() || a.key == user; }));
    g.patch("/v1/main/cart/ada", add, std::string(ada) + "Idempotency-Key: 1\r\n");
    g.patch("/v1/main/cart/bob", add, bob);
    EXPECT_EQ(g.get("/v1/main/cart", bob).body(), "{\"keys\":[\"bob\"],\"next\":null}\n");
    EXPECT_EQ(g.get("/v1/main/dunlin.reply", bob).status(), 403);
    for (auto user : {"cy", "dan"})
        g.patch(std::string("/v1/main/cart/") + user, add, "Cookie: user=" + std::string(user) + "\r\n");
    for (std::string order : {"", "&descending"})
        EXPECT_EQ(g.get("/v1/main/cart?order=items&limit=1" + order, bob).body(),
                  "{\"rows\":[{\"key\":\"bob\",\"value\":1}],\"total\":1,\"next\":null}\n");
    watcher w(g, {}, "user=bob");
    w.send(R"({"watch":"/v1/main/cart?listed"})");
    auto next = [&] { return boost::json::parse(w.read()).at("state"); };
    EXPECT_EQ(next().at("key"), "bob");
    EXPECT_EQ(next().at("listed"), true);
    g.patch("/v1/main/cart/ada", add, ada);
    g.ask("DELETE", "/v1/main/cart/bob", "", bob);
    EXPECT_EQ(next(), (boost::json::value{{"key", "bob"}, {"value", nullptr}}));
}

TEST(gateway_authorize, hidden_changes_cause_no_event_in_a_stream_or_a_websocket) {
    auto const events = [](std::string const& target, bool with_hidden) {
        running g;
        g.run(install(g.web(), [](auto& user, auto& a) { return a.key.empty() || a.key == user; }));
        g.patch("/v1/main/cart/bob", add, bob);
        client stream(g.address());
        stream.send("GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" + bob + "\r\n");
        watcher socket(g, {}, "user=bob");
        socket.send(R"({"watch":")" + target + "\"}");
        std::string all;
        for (int k = 0; k < 4; ++k) {
            stream.read("data: ");
            all += stream.read("\n\n") + socket.read();
            if (with_hidden) g.ask(k % 2 ? "DELETE" : "PATCH", "/v1/main/cart/ada", k % 2 ? "" : add, ada);
            g.patch("/v1/main/cart/bob", add, bob);
        }
        return all;
    };
    for (std::string const rest : {"/bob?watch", "?watch", "?watch&order=items&limit=1"})
        EXPECT_EQ(events("/v1/main/cart" + rest, true), events("/v1/main/cart" + rest, false));
}

TEST(gateway_authorize, sees_the_operations_and_refuses_by_throwing) {
    running g;
    g.run(install(g.web(), [](auto&, dunlin::access const& a) { return a.operations.at(0).argument == 1; }));
    for (int n = 0; n < 2; ++n)
        EXPECT_EQ(g.patch("/v1/main/cart/a", add, "Idempotency-Key: 1\r\n").status(), 204) << "reading is refused";
    EXPECT_EQ(g.patch("/v1/main/cart/a", R"({"op":"add","path":"/items","value":2})").status(), 403);
    EXPECT_EQ(g.get("/v1/main/cart/a").status(), 403);
}

TEST(gateway_authorize, is_asked_for_the_place_to_which_an_edited_element_has_moved) {
    running g;
    auto second_is_locked = [](auto&, dunlin::access const& a) {
        return a.operations.empty() || a.operations[0].path.back() != "1";
    };
    g.run(install(g.web(), second_is_locked));
    std::string const target = "/v1/main/board/b";
    g.patch(target, R"([{"op":"push_back","path":"/cards"},{"op":"push_back","path":"/cards"}])");
    auto const version = std::string(g.get(target + "?text=cards/0").json().at("version").as_string());
    auto const edit = R"({"at":0,"erase":0,"insert":"x","version":")" + version + "\"}";
    EXPECT_EQ(g.patch(target + "?text=cards/0", edit).status(), 200);
    g.patch(target, R"({"op":"move","path":"/cards","value":{"from":0,"to":1}})");
    EXPECT_EQ(g.patch(target + "?text=cards/0", edit).status(), 403);
}

TEST(gateway_authorize, replaces_the_token_only_if_the_options_say_so) {
    running g(dunlin::gateway_options().token("0123456789abcdef"));
    g.run(install(g.web(), is_own));
    EXPECT_EQ(g.patch("/v1/main/cart/ada", add, ada).status(), 401);
    EXPECT_EQ(g.patch("/v1/main/cart/ada", add, "Authorization: Bearer 0123456789abcdef\r\n").status(), 403);
    asio::io_context io;
    dunlin::node node(io.get_executor(), dunlin::options().data(":memory:"));
    dunlin::gateway open(node, dunlin::gateway_options().listen("127.0.0.1:0").behind_tls_proxy().anonymous());
    EXPECT_THROW(open.start(), boost::system::system_error);
}

TEST(gateway_authorize, or_a_token_or_anonymous_is_needed_for_a_start) {
    using dunlin::gateway_options;
    auto const refusal = [](gateway_options o, bool authorizes = false) -> std::string {
        asio::io_context io;
        dunlin::node node(io.get_executor(), dunlin::options().data(":memory:"));
        dunlin::gateway const web(node, o.listen("127.0.0.1:0"));
        if (authorizes) web.authorize([](auto&, dunlin::access) -> dunlin::awaitable<bool> { co_return false; });
        try {
            web.start();
            return "";
        } catch (boost::system::system_error const& e) { return e.what(); }
    };
    EXPECT_NE(refusal(gateway_options()).find("anonymous()"), std::string::npos);
    EXPECT_EQ(refusal(gateway_options(), true), "");
    EXPECT_EQ(refusal(gateway_options().anonymous()), "");
    EXPECT_EQ(refusal(gateway_options().read_token("0123456789abcdef")), "");
    EXPECT_NE(refusal(gateway_options().token("0123456789abcdef").anonymous()), "");
}
} // namespace gateway_authorize
