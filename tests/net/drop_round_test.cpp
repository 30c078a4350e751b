// The round before a drop: which answers count, and who may give one.
#include <dunlin/net/gossip/drop_round.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct holder_of_a_space {
    writers table;
    heads known{table};
    version_vector on_disk;

    void apply(std::uint8_t node, std::uint64_t number) {
        head h;
        h.number = number;
        h.hash[0] = std::uint8_t(number);
        known.adopt(table.intern({node_id{node}, 1, 1}), h);
    }
};

TEST(drop_round, counts_each_node_once_and_no_answer_to_an_earlier_round) {
    holder_of_a_space here;
    drop_round round(here.known, 7);
    round.receive(node_id{1}, {6});
    EXPECT_TRUE(round.keepers().empty());
    round.receive(node_id{1}, {7});
    round.receive(node_id{1}, {7});
    EXPECT_EQ(round.keepers().size(), 1U);
}

TEST(drop_round, is_not_about_entries_that_came_later) {
    holder_of_a_space here;
    here.apply(1, 5);
    drop_round const round(here.known, 7);
    EXPECT_TRUE(round.is_about(here.known));
    here.apply(2, 1);
    EXPECT_FALSE(round.is_about(here.known));
}

TEST(drop_round, is_answered_only_with_all_entries_and_closings_on_disk) {
    holder_of_a_space here, there;
    here.apply(1, 5);
    auto question = drop_round(here.known, 7).question();
    EXPECT_FALSE(drop_round::has_all(question, there.known, there.on_disk));
    there.apply(1, 5);
    EXPECT_FALSE(drop_round::has_all(question, there.known, there.on_disk));
    there.on_disk = there.known.applied();
    EXPECT_TRUE(drop_round::has_all(question, there.known, there.on_disk));
    ++question.closing;
    EXPECT_FALSE(drop_round::has_all(question, there.known, there.on_disk));
}

} // namespace
} // namespace dunlin
