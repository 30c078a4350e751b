// The entries that peers have confirmed. The version vector kept for a peer only grows, unless the peer says exactly
// what it has. The number of peers is limited.
#include <dunlin/net/gossip/confirmed.hpp>
#include <gtest/gtest.h>

using namespace dunlin;

namespace {
node_id node_of(std::uint8_t n) {
    node_id id{};
    id.fill(n);
    return id;
}
version_vector numbers(std::initializer_list<std::uint64_t> all) {
    version_vector v;
    std::uint32_t slot = 0;
    for (auto n : all) v.raise(slot++, n);
    return v;
}
} // namespace

TEST(confirmed, grows_unless_the_peer_has_said_exactly_what_it_has) {
    confirmed c(4);
    c.hear(node_of(1), numbers({5, 0}));
    c.hear(node_of(1), numbers({3, 7}));
    EXPECT_EQ(c.peers().at(node_of(1)).has, numbers({5, 7}));
    c.hear(node_of(1), numbers({2, 0}), true); // `true`: the vector is exact; the peer has lost its file
    EXPECT_EQ(c.peers().at(node_of(1)).has, numbers({2, 0}));
}

TEST(confirmed, looks_up_the_oldest_missing_entry_again_after_each_message) {
    confirmed c(4);
    c.hear(node_of(1), numbers({1}));
    c.peers().at(node_of(1)).oldest_missing = 77;
    c.hear(node_of(2), numbers({2}));
    EXPECT_EQ(c.peers().at(node_of(1)).oldest_missing, 77u);
    c.hear(node_of(1), numbers({2}));
    EXPECT_EQ(c.peers().at(node_of(1)).oldest_missing, 0u);
}

TEST(confirmed, forgets_the_peer_that_was_silent_longest_when_there_are_too_many) {
    confirmed c(3);
    for (int n : {1, 2, 3, 1, 4}) c.hear(node_of(std::uint8_t(n)), numbers({1}));
    EXPECT_EQ(c.peers().size(), 3u);
    EXPECT_FALSE(c.peers().contains(node_of(2)));
}
