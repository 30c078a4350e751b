// Which entries every node has, according to the entries that the last closings name. The result lags by one closing,
// because a node may run from a copy of a file that has missed the latest closing.
#include <dunlin/lib/members/common_entries.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct closings_of_three_runs {
    writers table;
    writer_id early, late, own;
    closed_runs closed;
    closing_object said;
    common_entries common{table};

    closings_of_three_runs() {
        early.node[0] = late.node[0] = 1;
        own.node[0] = 2;
        early.run = own.run = 1;
        late.run = 2;
        for (auto& w : {early, late, own}) table.intern(w);
    }
    /// Closes `runs`. `others` has the last entry of each other writer that the caller of the closing had.
    void close(id_vector runs, id_vector others) {
        closing_call c;
        c.closing = closed.closing() + 1;
        c.runs = runs;
        c.others = std::move(others);
        said.closings[std::to_string(c.closing)] = c.write();
        closed.close(std::move(runs), std::chrono::milliseconds(c.closing));
        common.look(closed, said);
    }
    std::vector<std::uint64_t> numbers(version_vector const& v) {
        std::vector<std::uint64_t> all;
        for (auto& w : {early, late, own}) all.push_back(v[table.find(w)]);
        return all;
    }
};
using numbers = std::vector<std::uint64_t>;

TEST(common_entries, are_stable_one_closing_later_and_settled_two_later) {
    closings_of_three_runs c;
    c.close({}, {{c.early, 5}, {c.own, 10}});
    EXPECT_EQ(c.numbers(c.common.stable()), (numbers{0, 0, 0}));
    c.close({}, {{c.early, 6}, {c.late, 1}, {c.own, 20}});
    EXPECT_EQ(c.numbers(c.common.stable()), (numbers{5, 0, 10}));
    EXPECT_EQ(c.numbers(c.common.settled()), (numbers{0, 0, 0}));
    c.close({}, {{c.early, 6}, {c.late, 2}, {c.own, 30}});
    EXPECT_EQ(c.numbers(c.common.stable()), (numbers{6, 1, 20}));
    EXPECT_EQ(c.numbers(c.common.settled()), (numbers{5, 0, 10}));
}

TEST(common_entries, are_all_of_a_run_that_was_closed_long_ago) {
    closings_of_three_runs c;
    auto const all = dot::number_max;
    c.close({{c.early, 6}}, {{c.late, 1}, {c.own, 10}});
    c.close({}, {{c.late, 2}, {c.own, 20}});
    EXPECT_EQ(c.numbers(c.common.stable()), (numbers{6, 1, 10}));
    EXPECT_EQ(c.numbers(c.common.settled()), (numbers{0, 0, 0}));
    c.close({}, {{c.late, 3}, {c.own, 30}});
    EXPECT_EQ(c.numbers(c.common.stable()), (numbers{all, 2, 20}));
    EXPECT_EQ(c.numbers(c.common.settled()), (numbers{6, 1, 10}));
}

TEST(common_entries, are_none_if_a_node_without_a_file_was_away) {
    closings_of_three_runs c;
    c.close({{c.early, 6}}, {});
    c.close({}, {{c.late, 2}, {c.own, 20}});
    EXPECT_EQ(c.numbers(c.common.stable()), (numbers{0, 0, 0}));
}

} // namespace
} // namespace dunlin
