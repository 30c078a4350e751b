// Rounds: when a node answers, and which answers count.
#include <dunlin/net/gossip/rounds.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct node_in_rounds {
    writers table;
    heads known{table};
    version_vector on_disk;
    writer_id const own{node_id{9}, 1, 1};
    rounds exchange{known, on_disk, own};

    void apply(std::uint8_t node, std::uint64_t number) {
        head h;
        h.number = number;
        h.hash[0] = std::uint8_t(number);
        known.adopt(table.intern({node_id{node}, 1, 1}), h);
    }
    void save() { on_disk = known.applied(); }
};

TEST(rounds, are_answered_only_from_the_disk) {
    node_in_rounds here, there;
    here.apply(1, 5);
    here.exchange.begin(7);
    there.apply(1, 5);
    there.exchange.receive(1, here.exchange.question());
    EXPECT_TRUE(there.exchange.take_due(0).empty());
    EXPECT_FALSE(here.exchange.take_own_answer());
    there.save();
    here.save();
    EXPECT_EQ(there.exchange.take_due(0).size(), 1U);
    EXPECT_TRUE(here.exchange.take_own_answer());
    EXPECT_FALSE(here.exchange.has_questions() || there.exchange.has_questions());
}

TEST(rounds, count_an_answer_only_when_all_that_it_names_has_arrived) {
    node_in_rounds here, there;
    there.apply(2, 3);
    there.save();
    here.exchange.begin(7);
    there.exchange.receive(1, here.exchange.question());
    here.exchange.receive(1, there.exchange.take_due(0).at(0).second);
    EXPECT_TRUE(here.exchange.take_answers().empty());
    here.apply(2, 3);
    EXPECT_EQ(here.exchange.take_answers().size(), 1U);
}

TEST(rounds, count_no_answer_to_an_earlier_round) {
    node_in_rounds here, there;
    here.exchange.begin(7);
    there.exchange.receive(1, here.exchange.question());
    here.exchange.begin(8);
    here.exchange.receive(1, there.exchange.take_due(0).at(0).second);
    EXPECT_TRUE(here.exchange.take_answers().empty());
}

TEST(rounds, are_answered_by_a_node_whose_disk_is_always_behind) {
    node_in_rounds here, there;
    for (std::uint64_t ticket = 1; ticket < 100; ++ticket) {
        here.apply(1, ticket);
        here.exchange.begin(ticket);
        there.exchange.receive(1, here.exchange.question());
    }
    there.apply(1, 50);
    there.save();
    EXPECT_EQ(there.exchange.take_due(0).size(), 1U);
}

} // namespace
} // namespace dunlin
