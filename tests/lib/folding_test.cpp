// A counter may merge the sums of runs only if they were closed before the latest closing.
#include <dunlin/lib/space/core/members/folding.hpp>
#include <gtest/gtest.h>

namespace folding_test {

dunlin::writer_id run_of_one_node(std::uint32_t run) {
    dunlin::writer_id w;
    w.node.fill(1);
    w.run = run;
    return w;
}

TEST(folding, names_a_run_one_closing_after_it_was_closed) {
    dunlin::writers table;
    dunlin::folding folds(table);
    dunlin::closed_runs closed;
    auto close = [&](std::uint32_t run) { closed.close({{run_of_one_node(run), 1}}, {}); };
    auto const second = table.intern(run_of_one_node(2));
    close(1);
    EXPECT_FALSE(folds.of(closed));
    close(2);
    ASSERT_TRUE(folds.of(closed));
    EXPECT_FALSE(folds.of(closed)->runs.has(second));
    // Run 1 is added to the table only now, as when an old object is loaded.
    auto const first = table.intern(run_of_one_node(1));
    EXPECT_TRUE(folds.of(closed)->runs.has(first));
    close(3);
    EXPECT_TRUE(folds.of(closed)->runs.has(second));
}

} // namespace folding_test
