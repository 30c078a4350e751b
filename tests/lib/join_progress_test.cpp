// How the file of a space records the progress of joining a received state with its rows.
#include <dunlin/lib/space/core/state/join_progress.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

using stage = join_progress::stage;

struct joined_rows : testing::Test {
    writers table;
    heads known{table};
    join_progress join;

    joined_rows() { known.adopt(table.intern({{1}, 7}), {5, 1, {}, {}}); }
    std::string stored(bool ends = false, bytes_view hidden = {}) const {
        encoder out;
        join.write(out, ends, hidden);
        return out.take();
    }
    std::uint64_t reached() const {
        heads all(const_cast<writers&>(table));
        return join.read_heads(all) ? all.of({{1}, 7}).number : 0;
    }
};

TEST_F(joined_rows, nothing_is_written_while_they_fit) {
    EXPECT_EQ(stored(), "");
    join.read("", 10);
    EXPECT_TRUE(join.is(stage::fitting));
    EXPECT_EQ(join.last_joined_row(), 0);
}

TEST_F(joined_rows, a_begun_join_goes_on_after_a_start) {
    join.begin(known);
    join_progress again;
    again.read(stored(), 10);
    EXPECT_TRUE(again.is_under_way());
    EXPECT_FALSE(again.rows_mislead() || again.replaces_rows());
    std::swap(join, again);
    EXPECT_EQ(reached(), 5);
}

TEST_F(joined_rows, mislead_when_the_state_is_lost) {
    join.begin(known);
    join.lose();
    EXPECT_TRUE(join.is(stage::ahead) && join.rows_mislead());
    join.begin(known);
    EXPECT_TRUE(join.is(stage::joining)) << "the next state is joined with them";
    join.end();
    EXPECT_TRUE(join.is(stage::fitting));
}

TEST_F(joined_rows, are_replaced_if_they_have_lost_entries) {
    join.rows_lost(known);
    EXPECT_TRUE(join.rows_mislead() && join.replaces_rows());
    EXPECT_EQ(reached(), 5);
    join.begin(known);
    EXPECT_TRUE(join.is(stage::replacing));
    EXPECT_FALSE(join.rows_mislead());
    join.lose();
    EXPECT_TRUE(join.is(stage::behind));
}

TEST_F(joined_rows, are_replaced_if_they_lose_entries_during_a_join) {
    join.begin(known);
    join.rows_lost(heads(table));
    EXPECT_TRUE(join.is(stage::replacing));
    EXPECT_EQ(reached(), 5) << "the heads of the state are greater";
}

TEST_F(joined_rows, are_not_replayed_up_to_the_row_at_which_the_join_ended) {
    auto said = stored(true);
    EXPECT_EQ(join_progress::last_joined_row(said, 42), 42) << "the row before this write";
    join.read(said, 42);
    EXPECT_EQ(join.last_joined_row(), 42);
    EXPECT_EQ(join_progress::last_joined_row(stored(), 99), 42);
}

TEST_F(joined_rows, hidden_ones_are_ahead) {
    encoder reach;
    known.write(reach);
    join_progress found;
    found.read(stored(false, reach.view()), 1);
    EXPECT_TRUE(found.is(stage::ahead));
}

} // namespace
} // namespace dunlin
