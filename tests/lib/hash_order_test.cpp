// The objects of a type in the order of their hashes, compared with a std::multimap.
#include "../heap_bytes.hpp"
#include "plain_host.hpp"
#include <dunlin/crdt/counter.hpp>
#include <dunlin/crdt/object.hpp>
#include <dunlin/lib/space/core/object/hash_order.hpp>
#include <dunlin/lib/store/store_rows.hpp>
#include <gtest/gtest.h>

namespace hash_order_test {
using dunlin::hash_order;
using dunlin::object;

struct tally {
    dunlin::counter n;
};
DUNLIN_OBJECT_AS("hash_order.tally", tally, n)

class objects_by_hash : public testing::Test {
    dunlin::plain_host host_;
    dunlin::object_type type_;
    std::uint64_t draws_ = 0;

protected:
    using objects = std::vector<object*>;
    hash_order order;
    std::multimap<std::uint64_t, std::shared_ptr<object>> model;

    void SetUp() override { type_.ops = &dunlin::struct_of<tally>(); }
    /// A number below `n`. The numbers look random, but are the same in each run.
    std::uint64_t draw(std::uint64_t n) { return dunlin::object_hash("draw", std::to_string(++draws_)) % n; }
    void insert(std::uint64_t hash) {
        auto at = model.emplace(hash, std::shared_ptr<object>(object::make(host_, type_, "a", hash), object::destroy));
        order.insert(*at->second);
    }
    /// Erases the first object whose hash is at least `hash`, if there is one.
    void erase(std::uint64_t hash) {
        auto at = model.lower_bound(hash);
        if (at == model.end()) return;
        order.erase(*at->second);
        model.erase(at);
    }
    void expect_page_after(std::int64_t after, std::size_t limit) {
        objects found, expected;
        order.each_after(after, [&](object& o) {
            found.push_back(&o);
            return found.size() < limit;
        });
        auto at = after < 0 ? model.begin() : model.upper_bound(std::uint64_t(after));
        for (; at != model.end() && expected.size() < limit; ++at) expected.push_back(at->second.get());
        ASSERT_EQ(found, expected) << "after " << after;
    }
    void expect_all() {
        objects expected;
        for (auto const& [hash, o] : model) expected.push_back(o.get());
        ASSERT_EQ(order.all(), expected);
        expect_page_after(-1, model.size() + 1);
    }
};

TEST_F(objects_by_hash, stay_sorted_while_they_grow_and_shrink) {
    // With few different hashes, many objects have the same one.
    for (std::uint64_t hashes : {std::uint64_t(3), std::uint64_t(500), dunlin::hash_max})
        for (std::uint64_t inserts_of_ten : {8U, 5U, 1U}) {
            for (int step = 0; step < 3000 && !HasFailure(); ++step) {
                draw(10) < inserts_of_ten ? insert(draw(hashes)) : erase(draw(hashes));
                expect_page_after(std::int64_t(draw(hashes)), 5);
            }
            expect_all();
        }
}

TEST_F(objects_by_hash, may_have_the_least_and_the_greatest_hash) {
    expect_all();
    insert(dunlin::hash_max);
    insert(0);
    expect_all();
    expect_page_after(-2, 2);
    for (auto after : {std::uint64_t(0), dunlin::hash_max - 1, dunlin::hash_max})
        expect_page_after(std::int64_t(after), 2);
}

TEST_F(objects_by_hash, take_blocks_in_proportion_to_their_number) {
    constexpr std::size_t many = 100 * hash_order::block_max;
    for (std::size_t k = 0; k < many; ++k) insert(draw(dunlin::hash_max));
    EXPECT_GT(order.blocks(), 100U);
    EXPECT_LE(order.blocks(), 200U);
    while (model.size() > many / 20) erase(std::next(model.begin(), std::ptrdiff_t(draw(model.size())))->first);
    EXPECT_LE(order.blocks(), 30U);
    while (!model.empty()) erase(0);
    EXPECT_EQ(order.blocks(), 1U);
}

// A merge must not allocate, so each block needs its full room from the start.
TEST_F(objects_by_hash, fill_a_new_block_without_allocating) {
    constexpr std::uint64_t half = hash_order::block_max / 2;
    for (std::uint64_t hash = 1; hash < 3 * half; ++hash) insert(hash);
    order.clear();
    auto const first_of_split = model.find(half);
    for (auto at = first_of_split; at != model.end(); ++at) order.insert(*at->second);
    ASSERT_EQ(order.blocks(), 2U);

    auto const before = heap_bytes();
    for (auto at = model.begin(); at != first_of_split; ++at) order.insert(*at->second);
    EXPECT_LE(heap_bytes(), before);
    expect_all();
}

} // namespace hash_order_test
