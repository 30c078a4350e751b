// The failure detector, and presence that ends sooner with it.
#include "match_fixture.hpp"

namespace matches {
namespace {

struct hall {
    dunlin::presence<std::int64_t> who;
};
DUNLIN_OBJECT(hall, who)

void always_detect(std::size_t, dunlin::options& o) { o.detect_failures(true); }
void short_presence(std::size_t, dunlin::options& o) { o.presence_timeout(5s); }

std::size_t suspects(cluster& c, std::size_t i) {
    return std::size_t(std::ranges::count_if(c.node(i).stats().peers, &dunlin::peer_stats::suspected));
}
void enter(cluster& c, std::size_t i) {
    c.run(i, [i](dunlin::node& n) -> awaitable<void> {
        auto h = co_await n.open<hall>("h");
        h->who.announce("guest " + std::to_string(i), 1);
    });
    c.advance(1s);
}
std::size_t present(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<std::size_t> {
        auto h = co_await n.open<hall>("h");
        co_return h->who.size();
    });
}

TEST(suspicion, begins_within_two_seconds_and_ends_with_an_answer) {
    cluster c(3, seed(1), always_detect);
    for (int k = 0; k < 100; ++k, c.advance(100ms)) ASSERT_EQ(suspects(c, 0), 0U);
    c.hold(2);
    c.advance(2s);
    EXPECT_EQ(suspects(c, 0), 1U);
    EXPECT_EQ(links(c, 0), 2U);
    EXPECT_NE(c.node(0).status().find("\"suspected\":true"), std::string::npos);
    c.release(2);
    c.advance(10ms);
    EXPECT_EQ(suspects(c, 0), 0U);
}

TEST(suspicion, is_not_raised_by_a_node_that_is_slow_itself) {
    cluster c(3, seed(2), always_detect);
    c.advance(3s);
    for (int k = 0; k < 20; ++k) {
        c.hold(0);
        c.advance(3s);
        c.release(0);
        for (int n = 0; n < 5; ++n, c.advance(10us)) ASSERT_EQ(suspects(c, 0), 0U);
    }
}

TEST(suspicion, costs_nothing_until_a_feature_needs_it) {
    cluster c(3, seed(3), short_presence);
    c.advance(5s);
    EXPECT_FALSE(c.node(0).stats().detects_failures);
    enter(c, 2);
    EXPECT_TRUE(c.node(0).stats().detects_failures);
    c.stop(2);
    c.advance(1s);
    EXPECT_FALSE(c.node(0).stats().detects_failures);
}

TEST(presence_timeout, hides_a_paused_node_until_it_answers_again) {
    cluster c(3, seed(4), short_presence);
    for (std::size_t const i : {1, 2}) enter(c, i);
    int changes = 0;
    c.spawn(0, [&](dunlin::node& n) -> awaitable<void> {
        for (auto watch = n.watch<hall>();; ++changes) co_await watch.next();
    });
    for (int k = 0; k < 60; ++k, c.advance(1s)) ASSERT_EQ(present(c, 0), 2U);
    c.hold(2);
    c.advance(4s);
    EXPECT_EQ(present(c, 0), 2U);
    c.advance(1300ms);
    EXPECT_EQ(present(c, 0), 1U);
    EXPECT_GT(changes, 0);
    c.advance(75s);
    auto const before = changes;
    c.release(2);
    c.advance(2s);
    EXPECT_EQ(present(c, 0), 2U) << "nothing was erased meanwhile";
    EXPECT_GT(changes, before);
}

TEST(presence_timeout, ends_the_presence_of_a_killed_run_although_its_node_is_back) {
    cluster c(3, seed(5), short_presence);
    for (std::size_t const i : {1, 2}) enter(c, i);
    c.kill(2);
    c.advance(1s);
    c.restart(2);
    c.advance(1s);
    EXPECT_EQ(present(c, 2), 1U) << "it knows that its earlier run has ended";
    c.advance(3300ms);
    EXPECT_EQ(present(c, 0), 1U);
    c.advance(1s);
    EXPECT_EQ(present(c, 2), 1U);
}

TEST(presence_timeout, outlasts_a_short_partition) {
    cluster c(2, seed(6), short_presence);
    enter(c, 1);
    c.partition({0}, {1});
    for (int k = 0; k < 100; ++k, c.advance(100ms)) {
        if (k == 20) c.heal();
        ASSERT_EQ(present(c, 0), 1U) << k;
    }
}

TEST(presence_timeout, erases_nothing_of_a_guest_that_others_hear) {
    cluster c(3, seed(8), [](std::size_t i, dunlin::options& o) {
        if (i == 1) o.presence_timeout(5s).listen({});
        if (i == 2) o.data({}).listen({});
    });
    enter(c, 2);
    c.advance(20min);
    EXPECT_EQ(present(c, 1), 0U);
    EXPECT_EQ(present(c, 0), 1U);
}

TEST(presence_timeout, has_limits) {
    cluster c(
        1, seed(7), [](std::size_t, dunlin::options& o) { o.presence_timeout(4s); }, false);
    EXPECT_THROW(c.restart(0), boost::system::system_error);
}

} // namespace
} // namespace matches
