// Pending deltas: found by their object, by their age, and in the order of listings.
#include <dunlin/lib/space/core/object/pending_deltas.hpp>
#include <dunlin/lib/store/store_rows.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct deltas_that_wait : testing::Test {
    pending_deltas all{[](std::uint32_t number) { return "type " + std::to_string(number); }};

    /// Returns the key of the object that has waited longest, and the log position of its first delta, as in "a 4".
    std::string oldest() const {
        pending_deltas::place where;
        std::uint64_t since = 0;
        return all.oldest(where, since) ? where.key + " " + std::to_string(since) : "none";
    }
};

TEST_F(deltas_that_wait, stay_in_their_order_for_each_object) {
    all.add(1, "a", "first ", 4);
    all.add(2, "a", "of another type", 5);
    all.add(1, "a", "second", 6);
    EXPECT_EQ(all.size(), 2u);
    EXPECT_EQ(all.look(1, "a"), "first second");
    auto taken = all.take(1, "a");
    EXPECT_EQ(taken.records, "first second");
    EXPECT_EQ(taken.since, 4u);
    EXPECT_FALSE(all.contains(1, "a"));
    EXPECT_TRUE(all.take(1, "a").records.empty());
    EXPECT_GT(all.bytes(), 0u);
    all.take(2, "a");
    EXPECT_EQ(all.bytes(), 0u);
}

TEST_F(deltas_that_wait, know_which_object_has_waited_longest) {
    all.add(1, "a", "x", 4);
    all.add(1, "b", "x", 5);
    EXPECT_EQ(oldest(), "a 4");
    all.take(1, "a");
    all.add(1, "a", "x", 6);
    EXPECT_EQ(oldest(), "b 5");
    all.clear();
    EXPECT_EQ(oldest(), "none");
}

TEST_F(deltas_that_wait, are_visited_in_the_order_of_listings) {
    std::vector<std::uint64_t> hashes, visited;
    for (std::uint64_t n = 1; n <= 1000; ++n) {
        all.add(1, std::to_string(n), "x", n);
        hashes.push_back(object_hash("type 1", std::to_string(n)));
    }
    std::sort(hashes.begin(), hashes.end());
    all.each_after(std::int64_t(hashes[99]), [&](std::uint64_t hash, auto const&) {
        visited.push_back(hash);
        return visited.size() < 800;
    });
    EXPECT_EQ(visited, std::vector(hashes.begin() + 100, hashes.begin() + 900));
}

} // namespace
} // namespace dunlin
