// When a peer gets the state of a space in place of its log.
#include <dunlin/lib/space/core/state/state_size.hpp>
#include <gtest/gtest.h>

namespace state_size_test {
using namespace std::chrono_literals;

TEST(state_size, is_estimated_from_the_first_objects) {
    dunlin::load_of_a_peer const first{100, 80'000}, log{10'000, 8'000'000};
    dunlin::state_size size;
    size.measure(first, dunlin::hash_max / 10, false, 0s);
    EXPECT_TRUE(size.is_much_less_than(log)) << "the state is a tenth of the log";
    size.measure(first, dunlin::hash_max / 50, false, 0s);
    EXPECT_FALSE(size.is_much_less_than(log)) << "half of it";
    size.measure(first, dunlin::hash_max / 50, true, 0s);
    EXPECT_TRUE(size.is_much_less_than(log)) << "these were all objects";
}

TEST(state_size, never_replaces_a_short_log) {
    dunlin::state_size size;
    size.measure({1, 10}, 0, true, 0s);
    EXPECT_FALSE(size.is_much_less_than({1000, 100'000}));
}

TEST(state_size, must_be_measured_again_after_a_while) {
    dunlin::state_size size;
    EXPECT_FALSE(size.is_known(0s));
    size.measure({1, 10}, 0, true, 5s);
    EXPECT_TRUE(size.is_known(5s));
    EXPECT_FALSE(size.is_known(60s));
}

} // namespace state_size_test
