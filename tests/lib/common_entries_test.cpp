// Which entries release 0.2 may have taken as settled, according to the entries that the closings name.
#include <dunlin/lib/space/core/members/common_entries.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct closings_of_three_runs {
    writers table;
    writer_id early, late, own;
    closed_runs closed;
    closing_object said;
    common_entries common{table, closed, [this] { return &said; }};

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
        c.at = std::chrono::seconds(10 * c.closing);
        c.runs = runs;
        c.others = std::move(others);
        said.closings[std::to_string(c.closing)] = c.write();
        closed.close(std::move(runs), c.at);
    }
    /// The settled entries of `writers` that the entry `number` of `own` must have seen; empty if there are none.
    std::vector<std::uint64_t> settled_before(std::uint64_t number, std::vector<writer_id> writers = {}) {
        if (writers.empty()) writers = {early, late, own};
        for (auto& w : writers) table.intern(w);
        std::vector<std::uint64_t> all;
        if (auto settled = common.before(dot(table.find(own), number)))
            for (auto& w : writers) all.push_back((*settled)[table.find(w)]);
        return all;
    }
};
using numbers = std::vector<std::uint64_t>;

TEST(common_entries, are_settled_two_closings_later_for_entries_that_are_not_stable) {
    closings_of_three_runs c;
    c.close({}, {{c.early, 5}, {c.own, 10}});
    c.close({}, {{c.early, 6}, {c.late, 1}, {c.own, 20}});
    EXPECT_EQ(c.settled_before(100), numbers{});
    c.close({}, {{c.early, 6}, {c.late, 2}, {c.own, 30}});
    EXPECT_EQ(c.settled_before(21), (numbers{5, 0, 10}));
    EXPECT_EQ(c.settled_before(20), numbers{});
}

TEST(common_entries, are_all_of_a_run_that_was_closed_long_ago) {
    closings_of_three_runs c;
    c.close({{c.early, 6}}, {{c.late, 1}, {c.own, 10}});
    c.close({}, {{c.late, 2}, {c.own, 20}});
    c.close({}, {{c.late, 3}, {c.own, 30}});
    EXPECT_EQ(c.settled_before(100), (numbers{6, 1, 10}));
    c.close({}, {{c.late, 4}, {c.own, 40}});
    EXPECT_EQ(c.settled_before(100), (numbers{dot::number_max, 2, 20}));
}

TEST(common_entries, stay_as_they_are_when_closings_name_none) {
    closings_of_three_runs c;
    c.close({{c.early, 6}}, {{c.late, 1}, {c.own, 10}});
    auto after = c.late;
    after.run = 15; // it begins after the first closing
    c.close({{c.late, 9}, {after, 3}}, {});
    for (int times = 0; times < 5; ++times) {
        c.close({}, {});
        EXPECT_EQ(c.settled_before(100, {c.early, c.late, after, c.own}), (numbers{6, 1, 0, 10}));
    }
}

TEST(common_entries, are_none_if_no_closing_names_any) {
    closings_of_three_runs c;
    c.close({{c.early, 6}}, {});
    for (int times = 0; times < 5; ++times) c.close({}, {});
    EXPECT_EQ(c.settled_before(100), numbers{});
}

} // namespace
} // namespace dunlin
