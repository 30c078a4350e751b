// Where the rows of a received state are, and what becomes of them if the transfer is given up.
#include "stored_lamps.hpp"

namespace dunlin {
namespace {

struct staged_rows : stored_lamps {
    std::vector<word::state_chunk> chunks; // of a state with the lamp "a": its heads, its objects, and its end

    staged_rows() {
        light(peer, "a");
        chunks = peer.chunks();
    }
    first_state& first() { return space.state().first; }
    bool is_receiving() { return !space->intake().is_idle(); }
    void take(word::state_chunk const& c) {
        space->intake().take(c.bytes);
        space.settle();
    }
};

TEST_F(staged_rows, lie_beside_those_of_the_space) {
    add_row("own");
    take(chunks[0]);
    take(chunks[1]);
    EXPECT_EQ(row_keys(staging()), keys{"a"});
    EXPECT_EQ(row_keys(), keys{"own"});
    real::space third({.node = 3});
    light(third, "b");
    chunks = third.chunks();
    take(chunks[0]); // the transfer begins again
    EXPECT_EQ(row_keys(staging()), keys{});
    take(chunks[1]);
    EXPECT_EQ(row_keys(staging()), keys{"b"});
    EXPECT_FALSE(first().hides_rows());
    space.restart();
    EXPECT_EQ(row_keys(staging()), keys{});
    EXPECT_EQ(row_keys(), keys{"own"});
}

TEST_F(staged_rows, are_hidden_in_a_space_without_rows_and_erased_if_the_state_is_given_up) {
    take(chunks[0]);
    EXPECT_TRUE(first().hides_rows());
    take(chunks[1]);
    EXPECT_EQ(row_keys(), keys{"a"});
    EXPECT_EQ(space.get<stored_lamp>("a").lit.value(), 0);
    space->intake().abandon();
    EXPECT_EQ(row_keys(), keys{});
    EXPECT_FALSE(first().hides_rows());
    EXPECT_TRUE(first().is_fresh());
}

TEST_F(staged_rows, that_are_hidden_are_erased_after_a_crash) {
    take(chunks[0]);
    take(chunks[1]);
    ASSERT_EQ(row_keys(), keys{"a"});
    space.restart();
    EXPECT_EQ(row_keys(), keys{}) << "the file says how far they reach";
    EXPECT_TRUE(first().is_fresh());
}

TEST_F(staged_rows, do_not_come_from_a_piece_that_is_malformed) {
    space.take_state({chunks[0]});
    ASSERT_TRUE(is_receiving());
    chunks[1].bytes.resize(1);
    space.give(chunks[1]);
    space.settle();
    EXPECT_FALSE(is_receiving());
}

TEST_F(staged_rows, that_cannot_be_written_end_the_transfer) {
    space.take_state({chunks[0]});
    space.hold_disk();
    space.give(chunks[1]);
    space.settle();
    ASSERT_TRUE(is_receiving());
    space.fail_file();
    EXPECT_FALSE(is_receiving());
}

// Otherwise the next transfer would ask for objects while the old rows are still being deleted.
TEST_F(staged_rows, of_a_transfer_that_was_given_up_are_not_reported) {
    add_row("own");
    space.take_state({chunks[0]});
    space.hold_disk();
    space.give(chunks[1]);
    space.settle(); // the row is queued now
    space.body->receive(space.peer, word::busy{});
    space.take_state({chunks[0]});
    space.world.release(space.host->storage);
    space.wait([&] { return !space.take_sent<word::state_pull>().empty(); });
    EXPECT_TRUE(lamp_rows(staging()).items.empty());
}

} // namespace
} // namespace dunlin
