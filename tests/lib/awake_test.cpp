// How long a process was suspended between two checks, according to its steady clock or its wall clock.
#include <dunlin/lib/space/peers/awake.hpp>
#include <gtest/gtest.h>

namespace awake_test {
using namespace std::chrono_literals;

TEST(awake, notices_a_pause_of_the_process_and_the_sleep_of_the_machine) {
    dunlin::awake looks;
    EXPECT_EQ(looks.missed(5s, 1000s), 0s) << "the first look";
    EXPECT_EQ(looks.missed(65s, 1060s), 60s) << "paused";
    EXPECT_EQ(looks.missed(66s, 4660s), 3600s) << "asleep: the steady clock stood still";
    EXPECT_EQ(looks.missed(67s, 100s), 1s) << "the wall clock was set back";
}

TEST(awake, misses_nothing_while_nobody_looks) {
    dunlin::awake looks;
    looks.missed(5s, 1000s);
    looks.forget();
    EXPECT_EQ(looks.missed(65s, 1060s), 0s);
}

} // namespace awake_test
