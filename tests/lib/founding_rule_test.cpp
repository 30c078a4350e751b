// The founding rule, for all join lists and all partitions of a few empty nodes. Sets of nodes are bits.
#include <bit>
#include <dunlin/lib/node/membership/founding_rule.hpp>
#include <gtest/gtest.h>

namespace founding_model {
namespace {

using join_lists = std::vector<unsigned>;

dunlin::node_id id_of(std::size_t i) { return {std::uint8_t(i)}; }
bool has(unsigned nodes, std::size_t i) { return (nodes >> i & 1) != 0; }

/// The nodes that found a cluster, if only those of `side` reach each other.
unsigned founders_on(unsigned side, join_lists const& joins, dunlin::founding_facts facts) {
    for (std::size_t i = 0; i < joins.size(); ++i)
        for (std::size_t k = 0; k < joins.size(); ++k)
            if (has(side, i) && has(joins[i], k))
                facts.newcomers[id_of(i)][std::to_string(k)] = has(side, k) ? std::optional(id_of(k)) : std::nullopt;
    unsigned found = 0;
    for (std::size_t i = 0; i < joins.size(); ++i) {
        facts.self = id_of(i);
        if (has(side, i) && dunlin::judge_founding(facts).founds) found |= 1U << i;
    }
    return found;
}

unsigned named_from(std::size_t i, join_lists const& joins) {
    auto all = joins[i];
    for (std::size_t k = 0; k < joins.size() * joins.size(); ++k)
        if (has(all, k % joins.size())) all |= joins[k % joins.size()];
    return all;
}

TEST(founding_rule, founds_at_once_exactly_if_no_named_node_is_out_of_reach) {
    for (unsigned all = 0; all < 15 * 15 * 15; ++all) {
        join_lists const joins{1 + all % 15, 1 + all / 15 % 15, 1 + all / 225, 1};
        for (unsigned const side : {0b0001U, 0b0011U, 0b0111U, 0b1111U})
            ASSERT_EQ(has(founders_on(side, joins, {}), 0), (named_from(0, joins) & ~side) == 0) << all << " " << side;
    }
}

TEST(founding_rule, is_content_with_a_majority_only_of_the_founders) {
    for (unsigned named = 1; named < 32; ++named)
        for (unsigned side = 1; side < 32; ++side) {
            join_lists const joins(5, named);
            bool const is_most = 2 * std::popcount(named & side) > std::popcount(named);
            ASSERT_EQ(founders_on(side, joins, {.has_waited = true}), (named & ~side) == 0 ? side : 0);
            ASSERT_EQ(founders_on(side, joins, {.has_founders = true, .has_waited = true}), is_most ? side & named : 0);
        }
}

TEST(founding_rule, counts_the_workers_of_a_folder_as_one) {
    join_lists const joins(4, 0b1111);
    dunlin::founding_facts facts{.has_founders = true, .has_waited = true};
    EXPECT_NE(founders_on(0b0111, joins, facts), 0U);
    for (std::size_t i = 0; i < 3; ++i) facts.disks[id_of(i)] = "folder";
    EXPECT_EQ(founders_on(0b0111, joins, facts), 0U);
}

TEST(founding_rule, waits_for_a_host_name_that_leads_only_here) {
    EXPECT_EQ(founders_on(1, {1}, {.has_host_name = true}), 0U);
    EXPECT_EQ(founders_on(1, {1}, {.has_host_name = true, .has_waited = true}), 0U);
    EXPECT_EQ(founders_on(3, {3, 3}, {.has_host_name = true}), 3U);
}

} // namespace
} // namespace founding_model
