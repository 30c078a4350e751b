// When the rows of a new space are hidden, and how the next start finds out that they were.
#include <dunlin/lib/space/core/state/first_state.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct hidden_rows : testing::Test {
    writers table;
    std::uint32_t peer = table.intern({{2}, 1});
    first_state first;

    hidden_rows() { first.found(true, heads(table)); }
    version_vector up_to(std::uint64_t number) const {
        version_vector entries;
        entries.raise(peer, number);
        return entries;
    }
};

TEST_F(hidden_rows, are_recorded_before_the_first_of_them_is_written) {
    first.hide();
    EXPECT_TRUE(first.stored_reach(table).empty());
    EXPECT_FALSE(first.reaches(up_to(3)));
    first.reach(up_to(3));
    EXPECT_TRUE(first.reaches(up_to(3)));
    EXPECT_FALSE(first.reaches(up_to(4)));

    auto stored = first.stored_reach(table);
    heads read(table);
    decoder in(stored);
    ASSERT_TRUE(read.read_whole(in));
    first_state after_restart;
    after_restart.found(false, read);
    EXPECT_TRUE(after_restart.hides_rows());
    EXPECT_TRUE(after_restart.is_fresh());
}

TEST_F(hidden_rows, are_not_confused_with_an_unfinished_join) {
    heads of_state(table);
    // An unfinished join stores heads with hashes, like these. Only heads without hashes mean that rows are hidden.
    of_state.adopt(peer, {3, 1, {1}, {}});
    first.found(false, of_state);
    EXPECT_FALSE(first.hides_rows() || first.is_fresh());
}

TEST_F(hidden_rows, leave_a_fresh_space_only_if_they_are_deleted) {
    for (bool joined : {false, true}) {
        first.hide();
        first.reach(up_to(3));
        first.end(joined);
        EXPECT_EQ(first.is_fresh(), !joined);
        EXPECT_FALSE(first.hides_rows() || first.reaches(up_to(1)));
        EXPECT_TRUE(first.stored_reach(table).empty());
    }
}

} // namespace
} // namespace dunlin
