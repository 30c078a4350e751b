// Tests of durable_copies. The tests of witnesses are in witness_test.cpp.
#include <dunlin/net/gossip/durable_copies.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct durable_copies_of_three_nodes : testing::Test {
    writer_id const own{{1}, 1, 1}, second{{2}, 1, 1}, third{{3}, 1, 1};
    writers table;
    heads known{table};
    durable_copies copies{known, own, 3};

    void SetUp() override {
        for (auto& w : {own, second, third}) {
            table.intern(w);
            EXPECT_TRUE(copies.count(w.node, true));
        }
    }
};

TEST_F(durable_copies_of_three_nodes, are_on_other_nodes_that_count) {
    EXPECT_TRUE(copies.raise(second.node, {{own, 5}}, false));
    EXPECT_FALSE(copies.raise(second.node, {{own, 4}}, false)) << "it had more before";
    copies.raise(third.node, {{own, 6}}, false);
    copies.raise(own.node, {{own, 9}}, false);
    EXPECT_EQ(copies.copies(own, 5), 2u);
    EXPECT_EQ(copies.copies(own, 6), 1u);
    EXPECT_EQ(copies.copies(own, 7), 0u);
    EXPECT_TRUE(copies.count(third.node, false));
    EXPECT_FALSE(copies.is_counted(third.node));
    EXPECT_EQ(copies.copies(own, 6), 0u);
}

TEST_F(durable_copies_of_three_nodes, are_gone_when_a_node_has_lost_its_file) {
    copies.raise(second.node, {{own, 5}, {third, 2}}, true);
    copies.raise(second.node, {{third, 1}}, true);
    EXPECT_EQ(copies.copies(own, 1), 0u);
    EXPECT_EQ(copies.copies(third, 1), 1u);
}

TEST_F(durable_copies_of_three_nodes, have_the_digest_of_what_the_node_has_on_disk) {
    version_vector same;
    same.raise(table.find(own), 5);
    same.raise(table.find(third), 2);
    EXPECT_NE(copies.digest(second.node), copies.digest(same));
    copies.raise(second.node, {{own, 5}, {third, 2}}, true);
    EXPECT_EQ(copies.digest(second.node), copies.digest(same));
    EXPECT_EQ(copies.digest(third.node), 0u);
}

TEST_F(durable_copies_of_three_nodes, are_kept_for_a_bounded_number_of_nodes) {
    node_id const fourth{4};
    EXPECT_FALSE(copies.count(fourth, true));
    EXPECT_FALSE(copies.raise(fourth, {{own, 5}}, true));
    EXPECT_EQ(copies.copies(own, 1), 0u);
}

} // namespace
} // namespace dunlin
