// A request that is retried at another node counts once (docs/reference/gateway.md). The nodes run in the simulator.
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/router.hpp>
#include <dunlin/lib/sim/cluster.hpp>
#include <gtest/gtest.h>

namespace gateway_retry {
using namespace std::chrono_literals;
using dunlin::awaitable;
namespace web = dunlin::web;

struct photo {
    dunlin::counter likes;
};
DUNLIN_OBJECT(photo, likes)

enum class attempt { first, retry };

struct two_holders {
    std::string const space;
    dunlin::gateway_options const options = dunlin::gateway_options().anonymous();
    dunlin::sim::cluster nodes{2, 1};
    std::vector<std::shared_ptr<web::router>> routers;
    unsigned last_status = 0; // of the requests that send() has begun

    explicit two_holders(std::string name) : space(std::move(name)) {
        for (std::size_t i = 0; i < nodes.size(); ++i) nodes.run(i, [&](auto& n) { return set_up(n); });
        nodes.advance(60s);
    }
    awaitable<void> set_up(dunlin::node& n) {
        routers.push_back(std::make_shared<web::router>(n.body(), options));
        routers.back()->declare(dunlin::struct_of<photo>());
        if (space != "main") n.sharded(space, dunlin::shard_options().shards(1).copies(2)).declare<photo>();
        co_return;
    }

    awaitable<web::response> answer(std::size_t at, web::request q, std::string query) {
        std::string const target = "/v1/" + space + "/photo/a" + query;
        q.target = target;
        web::response a;
        if (routers[at]->begin(q, true, a) == web::outcome::waits) co_await routers[at]->finish(q, a);
        co_return a;
    }
    awaitable<void> like(std::size_t at, attempt is, std::string query) {
        web::request q;
        q.method = web::verb::patch;
        q.body = R"({"op":"add","path":"/likes","value":1})";
        q.idempotency_key = "1";
        q.is_retry = is == attempt::retry;
        auto const a = co_await answer(at, q, query);
        last_status = a.status;
    }
    void send(std::size_t at, attempt is, std::string const& query = {}) {
        nodes.spawn(at, [=, this](auto&) { return like(at, is, query); });
    }
    void expect_one_like() {
        nodes.advance(60s);
        web::request q;
        q.method = web::verb::get;
        for (std::size_t at = 0; at < nodes.size(); ++at)
            EXPECT_EQ(nodes.run(at, [&](auto&) { return answer(at, q, {}); }).body, "{\"likes\":1}\n") << space;
    }
};

constexpr char const* spaces[] = {"main", "sharded"};

TEST(gateway_retry, makes_the_change_if_the_first_request_was_lost) {
    for (auto const* const space : spaces) {
        two_holders c(space);
        c.send(1, attempt::retry);
        c.expect_one_like();
        EXPECT_EQ(c.last_status, 200U) << space;
    }
}

TEST(gateway_retry, fails_while_another_node_may_have_the_change) {
    for (auto const* const space : spaces) {
        two_holders c(space);
        c.nodes.partition({0}, {1});
        c.send(0, attempt::first);
        c.nodes.advance(60s);
        c.send(1, attempt::retry);
        c.nodes.advance(60s);
        EXPECT_EQ(c.last_status, 504U) << space;
        c.nodes.heal();
        c.nodes.advance(60s);
        c.send(1, attempt::retry);
        c.expect_one_like();
        EXPECT_EQ(c.last_status, 200U) << space;
    }
}

TEST(gateway_retry, counts_once_if_it_waits_at_two_nodes) {
    for (auto const* const space : spaces) {
        two_holders c(space);
        c.nodes.partition({0}, {1});
        for (std::size_t at = 0; at < c.nodes.size(); ++at) c.send(at, attempt::retry, "?deadline=50000");
        c.nodes.advance(1s);
        c.nodes.heal();
        c.expect_one_like();
    }
}
} // namespace gateway_retry
