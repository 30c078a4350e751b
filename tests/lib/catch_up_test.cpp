// A peer that lacks entries gets a part of the log, the advice to fetch the state, or pieces of the state.
#include "stored_lamps.hpp"

namespace dunlin {
namespace {

struct late_peer : stored_lamps {
    std::uint64_t tickets = 0;

    /// The log is never cut here, so a peer is told to take the state only if that is less.
    late_peer() : stored_lamps([](space_setup& s) { s.thresholds.log_bytes_least = 64 << 20; }) {}
    /// Makes `count` entries of about this size, which all change one lamp.
    void make_entries(int count, std::size_t bytes) {
        for (int n = 0; n < count; ++n) label(space, "a", std::to_string(n) + std::string(bytes, 'x'));
        space.settle();
    }
    /// Pulls as a peer that has `have` entries. Returns the range, or nothing if the peer is told to take the state.
    std::optional<word::range> pull(std::uint64_t have) {
        id_vector vector;
        if (have) vector.push_back({space.writer, have});
        space.receive(word::pull{++tickets, vector, 50'000});
        space.settle();
        auto ranges = space.take_sent<word::range>();
        EXPECT_EQ(ranges.size() + space.take_sent<word::behind>().size(), 1u);
        return ranges.empty() ? std::optional<word::range>() : ranges[0];
    }
    /// Returns nothing if the space cannot go on with the transfer.
    std::optional<word::state_chunk> chunk_after(word::state_chunk const& before) {
        space.receive(word::state_pull{before.token, before.next});
        space.settle();
        auto chunks = space.take_sent<word::state_chunk>();
        EXPECT_EQ(chunks.size() + space.take_sent<word::busy>().size(), 1u);
        return chunks.empty() ? std::optional<word::state_chunk>() : chunks[0];
    }
    void let_rows_mislead() { space.state().progress.rows_lost(space->known()); }
};

TEST_F(late_peer, gets_the_entries_that_it_lacks) {
    make_entries(10, 100);
    space.hold_disk(); // so little is not worth a look at the state
    auto range = pull(space.number_of(space.writer) - 3);
    ASSERT_TRUE(range);
    ASSERT_EQ(range->list.size(), 1u);
    EXPECT_EQ(range->list[0].last(), space.number_of(space.writer));
    EXPECT_EQ(range->list[0].count, 3u);
    EXPECT_FALSE(range->more);
}

TEST_F(late_peer, is_told_if_the_state_is_much_less_than_the_log) {
    make_entries(300, 10'000);
    EXPECT_FALSE(pull(0));
    auto end = pull(250);
    ASSERT_TRUE(end) << "it lacks only the end of the log";
    EXPECT_TRUE(end->more);
}

TEST_F(late_peer, is_not_told_so_if_the_state_is_large_or_cannot_be_read) {
    make_entries(300, 10'000);
    let_rows_mislead();
    EXPECT_TRUE(pull(0));
    space.state().progress.end();
    cold().set_unknown({&lamps(), "b"}, {});
    EXPECT_TRUE(pull(0));
    cold().set_known({&lamps(), "b"});
    label(space, "a", std::string(1'000'000, 'x'));
    space.settle();
    EXPECT_TRUE(pull(0));
}

TEST_F(late_peer, gets_the_state_piece_by_piece) {
    label(space, "a", "the state of a");
    space.settle();
    auto first = chunk_after({}).value();
    EXPECT_NE(first.token, 0u);
    EXPECT_FALSE(first.last);
    auto second = chunk_after(first).value();
    EXPECT_NE(second.bytes.find("the state of a"), std::string::npos);
    EXPECT_TRUE(chunk_after(second).value().last);
    EXPECT_FALSE(chunk_after(second)) << "the transfer has ended";
}

TEST_F(late_peer, cannot_go_on_with_a_state_while_its_rows_are_changing) {
    auto first = chunk_after({}).value();
    let_rows_mislead();
    EXPECT_FALSE(chunk_after(first));
}

} // namespace
} // namespace dunlin
