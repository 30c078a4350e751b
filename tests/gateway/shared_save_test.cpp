// Which changes share an entry, and which are answered at once. The node runs in the simulator, which sets the time
// between two requests.
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/router.hpp>
#include <dunlin/lib/sim/cluster.hpp>
#include <dunlin/lib/space/space_body.hpp>
#include <gtest/gtest.h>

namespace gateway_shared_save {
using namespace std::chrono_literals;
using dunlin::awaitable;
namespace web = dunlin::web;

struct tally {
    dunlin::counter n;
};
DUNLIN_OBJECT(tally, n)

struct served_tally {
    dunlin::gateway_options const options = dunlin::gateway_options().anonymous();
    dunlin::sim::cluster nodes{1, 1};
    std::shared_ptr<web::router> router;
    dunlin::ref<tally> object;

    explicit served_tally(std::size_t lone_requests) {
        nodes.run(0, [&](auto& n) { return set_up(n, lone_requests); });
        nodes.advance(1s);
    }
    awaitable<void> set_up(dunlin::node& n, std::size_t lone_requests) {
        object = co_await n.open<tally>("a");
        n.space("main").body()->context().setup.thresholds.lone_requests = lone_requests;
        router = std::make_shared<web::router>(n.body(), options);
    }
    std::uint64_t entries() { return nodes.node(0).space("main").body()->context().counts.made; }

    awaitable<std::size_t> answer(web::request const& q, std::size_t times) const {
        std::vector<web::response> waiting;
        for (std::size_t i = 0; i < times; ++i) {
            web::response a;
            if (router->begin(q, true, a) == web::outcome::waits) waiting.push_back(a);
            EXPECT_EQ(a.status, 200U) << a.body;
        }
        for (auto& a : waiting) co_await router->finish(q, a);
        co_return times - waiting.size();
    }
    /// After a pause, sends an addition several times in one moment. Returns how many were answered at once.
    std::size_t add(std::string const& query, std::size_t times = 1) {
        std::string const target = "/v1/main/tally/a" + query, body = R"({"op":"add","path":"/n","value":1})";
        web::request q;
        q.method = web::verb::patch;
        q.target = target;
        q.body = body;
        nodes.advance(10ms);
        return nodes.run(0, [&](auto&) { return answer(q, times); });
    }
};

TEST(gateway_shared_save, changes_that_come_one_by_one_are_answered_at_once_and_a_burst_still_shares_an_entry) {
    for (std::size_t const lone_requests : {1U, 2U, 4U, 9U}) {
        SCOPED_TRACE(lone_requests);
        served_tally t(lone_requests);
        for (std::size_t i = 1; i < lone_requests; ++i) EXPECT_EQ(t.add("?wait=no"), 0U);
        EXPECT_EQ(t.add("?wait=no"), 1U);
        auto const before = t.entries();
        EXPECT_EQ(t.add("?wait=no", 100), 1U) << "the first cannot know that others follow";
        EXPECT_EQ(t.entries(), before + 2);
        EXPECT_EQ(t.add("?wait=no"), lone_requests == 1 ? 1U : 0U) << "the burst has ended the row";
        EXPECT_EQ(t.object->n.value(), std::int64_t(lone_requests) + 101);
    }
}

TEST(gateway_shared_save, a_change_that_comes_alone_still_waits_for_the_disk) {
    served_tally t(1);
    EXPECT_EQ(t.add("?wait=no"), 1U);
    EXPECT_EQ(t.add(""), 0U);
    EXPECT_EQ(t.add("?wait=no"), 1U);
}

} // namespace gateway_shared_save
