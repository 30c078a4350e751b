// The record of the runs that have written a file. Bytes that are not such a record must name no run.
#include <dunlin/lib/space/features/file_runs.hpp>
#include <gtest/gtest.h>
#include <random>

namespace file_runs_tests {

using dunlin::file_runs;

TEST(file_runs, keep_the_latest_runs_and_tell_runs_with_one_number_apart) {
    file_runs all;
    all.checked = 7;
    for (std::uint32_t run = 1; run <= file_runs::runs_max + 1; ++run) all.add({{}, run, ~run});
    auto again = file_runs::read(all.write());
    EXPECT_EQ(again.checked, 7u);
    EXPECT_FALSE(again.has({{}, 1, ~1u}));
    EXPECT_TRUE(again.has({{}, 2, ~2u}));
    EXPECT_FALSE(again.has({{}, 2, 0}));
}

TEST(file_runs, are_read_exactly_or_not_at_all) {
    file_runs all;
    for (std::uint32_t run : {5u, 1'800'000'000u}) all.add({{}, run, run});
    std::mt19937 random(1);
    for (int k = 0; k < 20'000; ++k) {
        auto bytes = all.write();
        bytes[random() % bytes.size()] = char(random());
        if (k % 2) bytes.resize(random() % (bytes.size() + 3));
        auto again = file_runs::read(bytes).write();
        ASSERT_TRUE(again == bytes || again == file_runs().write()) << k;
    }
}

} // namespace file_runs_tests
