// The web service on three nodes, linked and cut off: who is signed in, and how many requests pass.
#include "web_service.hpp"
#include <dunlin/lib/sim/cluster.hpp>
#include <gtest/gtest.h>

namespace {

using namespace std::chrono_literals;
using dunlin::sim::cluster;

struct client {
    cluster& nodes;
    std::string cookie = {};

    using handler = dunlin::awaitable<void> (*)(dunlin::node&, dunlin::gateway_request const&, dunlin::gateway_page&);
    dunlin::gateway_page send(std::size_t i, handler to, std::string method, std::string body = {}) {
        dunlin::gateway_request q{std::move(method), "/", std::move(body)};
        q.headers["cookie"] = "theme=dark; " + cookie;
        dunlin::gateway_page a;
        nodes.run(i, [&](dunlin::node& n) { return to(n, q, a); });
        return a;
    }
    dunlin::gateway_page greet(std::size_t i) { return send(i, web_service::greet, "GET"); }
    void sign_in(std::size_t i, std::string name) {
        auto a = send(i, web_service::sign_in, "POST", std::move(name));
        ASSERT_EQ(a.status, 204u);
        ASSERT_EQ(a.headers.at(0).first, "Set-Cookie");
        cookie = a.headers[0].second.substr(0, a.headers[0].second.find(';'));
    }
    int allowed(std::size_t i, int requests) {
        int n = 0;
        for (int k = 0; k < requests; ++k) n += greet(i).status == 200;
        return n;
    }
};

} // namespace

TEST(web_service, a_session_of_one_node_is_known_at_the_others) {
    cluster c(3, dunlin::sim::world::seed_from_env(1));
    client ada{c};
    EXPECT_EQ(ada.greet(0).status, 401u);
    ada.sign_in(0, "ada");
    ASSERT_TRUE(c.settle(1min)) << c.describe();
    auto a = ada.greet(2);
    EXPECT_EQ(a.status, 200u);
    EXPECT_EQ(a.body, "Hello ada\n");
    ada.cookie = "session=00000000000000000000000000000000";
    EXPECT_EQ(ada.greet(2).status, 401u);
}

TEST(web_service, the_next_request_finds_the_session_at_any_node) {
    cluster c(3, dunlin::sim::world::seed_from_env(1));
    ASSERT_TRUE(c.settle(1min)) << c.describe();
    for (std::size_t i = 0; i < c.size(); ++i) {
        client ada{c};
        ada.sign_in(i, "ada");
        EXPECT_EQ(ada.greet((i + 1) % c.size()).body, "Hello ada\n");
    }
}

TEST(web_service, all_nodes_answer_while_they_are_cut_off_and_each_allows_the_limit) {
    cluster c(3, dunlin::sim::world::seed_from_env(1));
    client ada{c};
    ada.sign_in(0, "ada");
    ASSERT_TRUE(c.settle(1min)) << c.describe();
    c.partition({0}, {1}, {2});
    for (std::size_t i = 0; i < c.size(); ++i) EXPECT_EQ(ada.allowed(i, 150), 100) << "node " << i;
    client bob{c};
    bob.sign_in(1, "bob");
    EXPECT_EQ(bob.allowed(1, 1), 1) << "a new session, at a node that reaches no other";
    c.heal();
    ASSERT_TRUE(c.settle(30s)) << c.describe();
    for (std::size_t i = 0; i < c.size(); ++i) EXPECT_EQ(ada.allowed(i, 10), 0) << "node " << i;
    EXPECT_EQ(bob.allowed(2, 1), 1);
}
