// The order in which changed objects are written to their rows.
#include "plain_host.hpp"
#include <dunlin/crdt/counter.hpp>
#include <dunlin/crdt/object.hpp>
#include <dunlin/lib/space/objects/unsaved_objects.hpp>
#include <gtest/gtest.h>

namespace unsaved_objects_test {

struct tally {
    dunlin::counter n;
};
DUNLIN_OBJECT_AS("unsaved_objects.tally", tally, n)

/// A thousand objects of 10 bytes, changed at the log positions 1000, 999, ... 1.
class unsaved_thousand : public testing::Test {
    dunlin::plain_host host_;
    dunlin::object_type type_;

protected:
    dunlin::unsaved_objects unsaved;
    std::vector<dunlin::object*> all;

    void SetUp() override {
        type_.name = "unsaved_objects.tally";
        type_.ops = &dunlin::struct_of<tally>();
        for (std::uint64_t position = 1000; position; --position) {
            auto& o = *all.emplace_back(dunlin::object::make(host_, type_, std::to_string(position)));
            o.hash = dunlin::object_hash(type_.name, o.key) & dunlin::hash_max;
            o.extras().saving.change(position);
            o.counted_bytes = 10;
            unsaved.add(o);
        }
    }
    void TearDown() override {
        for (auto o : all) dunlin::object::destroy(o);
    }
};

TEST_F(unsaved_thousand, come_roughly_in_the_order_of_their_rows_but_only_those_before_a_position) {
    std::vector<std::uint64_t> ranges;
    while (auto o = unsaved.next(501)) {
        EXPECT_LE(o->saving().since(), 500u);
        ranges.push_back(o->hash / (dunlin::hash_max / 64 + 1));
        o->extras().unsaved.unlink();
    }
    EXPECT_EQ(ranges.size(), 500u);
    EXPECT_TRUE(std::is_sorted(ranges.begin(), ranges.end()));
    EXPECT_EQ(unsaved.oldest()->saving().since(), 501u);
}

TEST_F(unsaved_thousand, are_counted_by_number_and_by_bytes) {
    EXPECT_TRUE(unsaved.are_at_most(1000, 10'000));
    EXPECT_FALSE(unsaved.are_at_most(999, 10'000));
    EXPECT_FALSE(unsaved.are_at_most(1000, 9'999));
}

} // namespace unsaved_objects_test
