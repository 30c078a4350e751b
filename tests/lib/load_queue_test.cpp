// The order and the number of the loads that indexes ask for.
#include <dunlin/lib/space/core/index/load_queue.hpp>
#include <gtest/gtest.h>

TEST(load_queue, starts_the_oldest_loads_up_to_its_limit) {
    dunlin::load_queue q(2);
    for (auto key : {"c", "b", "a"}) q.add(key);
    auto c = q.start().value(), b = q.start().value();
    EXPECT_EQ(c.key + b.key, "cb");
    EXPECT_FALSE(q.start());
    q.finish(b);
    EXPECT_FALSE(q.contains("b"));
    EXPECT_TRUE(q.contains("c"));
    EXPECT_FALSE(q.is_done_through(b.number));
    q.finish(c);
    EXPECT_TRUE(q.is_done_through(b.number));
    EXPECT_FALSE(q.is_done_through(q.last_number()));
    q.finish(q.start().value());
    EXPECT_TRUE(q.empty());
}

TEST(load_queue, a_failed_load_stalls_the_queue_and_keeps_its_place) {
    dunlin::load_queue q(2);
    q.add("a");
    q.add("b");
    q.fail(q.start().value());
    EXPECT_FALSE(q.start());
    q.resume();
    q.fail(q.start().value());
    q.add("c");
    EXPECT_EQ(q.start().value().key, "a");
    EXPECT_EQ(q.size(), 3u);
}

TEST(load_queue, a_load_from_before_a_clear_is_not_taken_for_a_new_one) {
    dunlin::load_queue q(1);
    q.add("a");
    auto old = q.start().value();
    q.clear();
    EXPECT_TRUE(q.empty());
    q.add("a");
    EXPECT_TRUE(q.is_under_way(q.start().value()));
    EXPECT_FALSE(q.is_under_way(old));
}
