// Small parts of a space: the dependencies of its next entry, and functions that outlive their owner.
#include <dunlin/lib/call/while_alive.hpp>
#include <dunlin/lib/space/core/entries/new_dependencies.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

TEST(new_dependencies, are_taken_once_in_their_order) {
    new_dependencies all;
    for (auto slot : {7, 3, 7, 9}) all.add(std::uint32_t(slot));
    std::vector<std::uint32_t> taken;
    auto take = [&](std::size_t most) {
        all.take(most, [&](std::uint32_t slot) { taken.push_back(slot); });
        return std::exchange(taken, {});
    };
    EXPECT_EQ(take(2), (std::vector<std::uint32_t>{7, 3}));
    EXPECT_TRUE(all.contains(9) && !all.contains(7));
    all.add(7);
    all.remove_if([](std::uint32_t slot) { return slot == 9; });
    EXPECT_EQ(take(10), std::vector<std::uint32_t>{7});
    EXPECT_EQ(all.size(), 0);
}

TEST(while_alive, calls_nothing_that_is_gone) {
    auto owner = std::make_shared<int>(0);
    auto add = while_alive(std::weak_ptr(owner), [&n = *owner](int by) { n += by; });
    add(2);
    add(3);
    EXPECT_EQ(*owner, 5);
    owner.reset();
    add(1); // AddressSanitizer would report a use of the freed int
}

} // namespace
} // namespace dunlin
