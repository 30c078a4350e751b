// Tests when a peer's answer proves that its writer has seen all entries that this node had at the start of the poll.
#include <dunlin/net/gossip/progress_poll.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct polled_peer : testing::Test {
    writer_id me{{1}, 1}, earlier{{2}, 1}, peer{{2}, 2};
    writers table;
    heads known{table};
    version_vector saved;
    progress_poll poll{known, saved};

    polled_peer() {
        poll.own(me);
        poll.peer_up(7, peer.node);
        for (auto& w : {me, earlier, peer}) apply(w, 3);
        poll.begin();
    }
    void apply(writer_id const& w, std::uint64_t number) { known.adopt(table.intern(w), {number, 0, {}, {}}); }
    void answer(std::uint64_t of_mine, std::uint64_t own, std::uint64_t closing = 0) {
        poll.receive(7, {false, peer, own, closing, {{me, of_mine}, {earlier, 3}, {peer, 3}}});
    }
    bool counts(writer_id const& w) const { return poll.informed().has(table.find(w)); }
};

TEST_F(polled_peer, counts_when_it_has_what_we_had_at_the_beginning) {
    apply(me, 9);
    answer(2, 3);
    answer(3, 3, 1);
    EXPECT_EQ(poll.missing(), std::vector<peer_number>{7});
    answer(3, 3);
    EXPECT_TRUE(counts(peer) && counts(me));
    EXPECT_FALSE(counts(earlier)) << "its last entry may still be on its way";
    poll.begin();
    EXPECT_FALSE(counts(peer));
}

TEST_F(polled_peer, counts_only_when_we_have_what_it_wrote_before) {
    answer(3, 4);
    EXPECT_FALSE(counts(peer));
    answer(3, 5);
    apply(peer, 4);
    EXPECT_TRUE(counts(peer));
}

TEST_F(polled_peer, is_told_only_what_survives_a_crash) {
    saved.raise(table.find(me), 2);
    EXPECT_EQ(poll.own_progress(false), (word::progress{false, me, 3, 0, {{me, 2}}}));
}

} // namespace
} // namespace dunlin
