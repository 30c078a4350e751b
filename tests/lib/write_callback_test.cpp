// A callback of any size is called, moves with its owner, and is destroyed once.
#include <array>
#include <dunlin/lib/store/write_callback.hpp>
#include <gtest/gtest.h>

namespace write_callback_test {
using namespace dunlin;

template <std::size_t size> void check_callback_with() {
    auto const row = std::make_shared<std::uint64_t>(0);
    write_callback first = [row, more = std::array<char, size>{1}](write_result const& r) {
        *row = r.row + std::uint64_t(more[0]);
    };
    write_callback second = [row](write_result const&) { *row = 1; };
    second = std::move(first);
    EXPECT_EQ(row.use_count(), 2);
    second.call({.error = {}, .row = 6});
    EXPECT_EQ(*row, 7U);
    second = {};
    EXPECT_FALSE(second);
    EXPECT_EQ(row.use_count(), 1);
}

TEST(write_callback, keeps_a_small_or_a_large_function) {
    check_callback_with<8>();
    check_callback_with<1000>();
}

TEST(write_callback, is_empty_if_its_function_is) {
    EXPECT_FALSE(write_callback(std::function<void(write_result const&)>()));
}
} // namespace write_callback_test
