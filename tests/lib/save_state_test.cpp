// What the row of an object lacks after changes and writes, and what the next write may append.
#include <dunlin/lib/space/core/object/save_state.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct state_of_a_row : testing::Test {
    using stage = save_state::stage;
    save_state saving;
};

TEST_F(state_of_a_row, lacks_the_deltas_since_the_last_write) {
    EXPECT_TRUE(saving.is(stage::clean));
    saving.add_delta(5, "ab", 4);
    saving.add_delta(7, "cd", 4);
    EXPECT_EQ(saving.since(), 5u);
    ASSERT_TRUE(saving.is(stage::lacks_deltas));
    EXPECT_EQ(*saving.queue(), "abcd");
    EXPECT_FALSE(saving.is_dirty());
    saving.add_delta(9, "ef", 4);
    EXPECT_EQ(saving.since(), 9u);
    ASSERT_TRUE(saving.is(stage::lacks_deltas));
    EXPECT_EQ(*saving.queue(), "ef");
}

TEST_F(state_of_a_row, is_replaced_if_the_deltas_are_too_large) {
    saving.add_delta(5, "ab", 4);
    saving.add_delta(7, "cde", 4);
    saving.add_delta(8, "f", 4);
    EXPECT_EQ(saving.since(), 5u);
    EXPECT_FALSE(saving.queue());
}

TEST_F(state_of_a_row, is_replaced_if_one_change_has_no_delta) {
    saving.add_delta(5, "a", 100);
    saving.change(7);
    saving.add_delta(8, "b", 100);
    EXPECT_EQ(saving.since(), 5u);
    saving.change(0);
    EXPECT_EQ(saving.since(), 0u);
    EXPECT_FALSE(saving.queue());
}

TEST_F(state_of_a_row, is_clean_only_after_the_last_answer) {
    for (std::uint64_t position : {1u, 2u}) {
        saving.change(position);
        saving.queue();
    }
    saving.answered();
    EXPECT_TRUE(saving.is(stage::queued));
    save_state successor;
    successor.take_over(saving.queued_writes());
    EXPECT_TRUE(successor.is(stage::queued));
    successor.answered();
    EXPECT_TRUE(successor.is(stage::clean));
    saving.change(3);
    saving.answered();
    EXPECT_TRUE(saving.is_dirty()) << "the write lacks the later change";
}

TEST_F(state_of_a_row, ends_the_program_after_a_step_out_of_order) {
    EXPECT_DEATH(saving.queue(), "without changes");
    EXPECT_DEATH(saving.answered(), "not queued");
    saving.add_delta(5, "a", 100);
    EXPECT_DEATH(saving.add_delta(4, "b", 100), "out of order");
    EXPECT_DEATH(saving.take_over(1), "has replaced");
}

} // namespace
} // namespace dunlin
