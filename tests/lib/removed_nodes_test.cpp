// Which entries of a removed node a space still takes, and when its heir may spend its rights.
#include <dunlin/lib/space/core/members/removed_nodes.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct entries_of_the_removed : testing::Test {
    writer_id const ann{{1}, 1}, ann_again{{1}, 2}, bob{{2}, 1}, cyd{{3}, 1};
    writers table;
    heads here{table};
    removed_nodes removed;

    void receive(writer_id const& w, std::uint64_t number) { here.adopt(table.intern(w), {number, 1, {1}, {}}); }
};

TEST_F(entries_of_the_removed, are_taken_as_far_as_some_member_has_reported_them) {
    EXPECT_EQ(removed.most_of(ann), dot::number_max);
    removed.limit(ann.node, {{ann, 5}});
    removed.limit(ann.node, {{ann, 3}});
    EXPECT_EQ(removed.most_of(ann), 5u);
    EXPECT_EQ(removed.most_of(ann_again), 0u) << "nobody has reported this run";
    EXPECT_EQ(removed.most_of(bob), dot::number_max);
    EXPECT_FALSE(removed.is_closed(ann.node));
}

TEST_F(entries_of_the_removed, are_final_when_all_members_have_reported) {
    removed.limit(ann.node, {{ann, 9}});
    removed.close(ann.node, {{ann, 5}}, bob.node);
    removed.limit(ann.node, {{ann, 7}});
    EXPECT_TRUE(removed.is_closed(ann.node));
    EXPECT_EQ(removed.most_of(ann), 5u);
    receive(ann, 5);
    EXPECT_FALSE(removed.has_surplus(ann.node, here));
    receive(ann_again, 1);
    EXPECT_TRUE(removed.has_surplus(ann.node, here));
}

TEST_F(entries_of_the_removed, must_all_be_here_before_the_heir_spends) {
    EXPECT_FALSE(removed.inherits(ann.node, ann.node, here)) << "it was not removed";
    removed.close(ann.node, {{ann, 5}}, bob.node);
    receive(ann, 4);
    EXPECT_FALSE(removed.inherits(bob.node, ann.node, here));
    receive(ann, 5);
    EXPECT_TRUE(removed.inherits(bob.node, ann.node, here));
    EXPECT_FALSE(removed.inherits(cyd.node, ann.node, here));
}

TEST_F(entries_of_the_removed, include_those_of_an_heir_that_was_removed_too) {
    receive(ann, 5);
    removed.close(ann.node, {{ann, 5}}, bob.node);
    removed.close(bob.node, {{bob, 2}}, cyd.node);
    EXPECT_FALSE(removed.inherits(cyd.node, ann.node, here)) << "bob may have spent some of it";
    receive(bob, 2);
    EXPECT_TRUE(removed.inherits(cyd.node, ann.node, here));
    EXPECT_FALSE(removed.inherits(bob.node, ann.node, here));
}

} // namespace
} // namespace dunlin
