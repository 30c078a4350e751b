// The log in the file: how its rows are numbered, up to where they may be cut, and how many are kept.
#include "store_folder.hpp"

namespace dunlin {
namespace {

TEST(store_log_size, stays_small_if_each_row_fills_half_a_page) {
    opened o;
    for (std::uint64_t n = 0; n < 4000;) {
        std::vector<store_write> rows;
        for (int k = 0; k < 50; ++k) {
            rows.push_back(logged(++n, std::string(2100, 'e')));
            rows.emplace_back(checkpoint_write{checkpoint_write::all_queued});
        }
        o.write(rows);
    }
    EXPECT_LE(o.file.log_bytes(), 2u << 20);
}

TEST(store_file, never_begins_log_ids_again_after_a_full_cut) {
    opened o([](store_options& with) { with.log_budget_bytes = 0; });
    for (std::uint64_t n = 1; n <= 5; ++n) o.write({logged(n, "x")});
    o.write({checkpoint_write{5}});
    EXPECT_EQ(o.file.first_row(), 6u);
    EXPECT_TRUE(o.file.read_rows(1, 1 << 20).empty());
    o.reopen();
    EXPECT_EQ(o.summary.checkpoint_row, 5u);
    EXPECT_EQ(o.write({logged(6, "x")})[0].row, 6u);
}

TEST(store_file, never_cuts_above_the_checkpoint_row) {
    opened o([](store_options& with) { with.log_budget_bytes = 0; });
    for (std::uint64_t n = 1; n <= 10; ++n) o.write({logged(n, "x")});
    EXPECT_EQ(o.file.read_rows(1, 1 << 20).size(), 10u);
    o.write({checkpoint_write{4}});
    o.write({logged(11, "x")});
    auto rows = o.file.read_rows(1, 1 << 20);
    ASSERT_EQ(rows.size(), 7u);
    EXPECT_EQ(rows[0].row, 5u);
    EXPECT_EQ(o.file.cut_to_checkpoint(1000).outcome, commit_outcome::ok);
    EXPECT_EQ(o.file.read_rows(1, 1 << 20).size(), 7u);
}

TEST(store_file, raises_the_checkpoint_row_as_far_as_every_space_allows) {
    opened o;
    o.write({logged(1, "a", 1, 1)});
    o.write({logged(1, "b", 1, 2)});
    o.write({logged(2, "c", 1, 1)});
    o.write({checkpoint_write{3, 1}});
    EXPECT_EQ(o.file.checkpoint_row(), 0u) << "row 2 is of a space that has not said anything";
    o.reopen();
    o.write({checkpoint_write{3, 1}});
    EXPECT_EQ(o.file.checkpoint_row(), 0u) << "nor after a start";
    o.write({logged(2, "d", 1, 2)});
    o.write({checkpoint_write{2, 2}});
    EXPECT_EQ(o.file.checkpoint_row(), 2u) << "row 4 is of that space";
    o.write({checkpoint_write{4, 2}});
    EXPECT_EQ(o.file.checkpoint_row(), 4u) << "nothing above row 3 is of the other";
    o.write({logged(3, "e", 1, 1), checkpoint_write{5, 2}});
    EXPECT_EQ(o.file.checkpoint_row(), 4u);
}

// checkpoint_write{0} changes nothing, and is answered after all earlier writes. A node uses it to wait for room in the
// queue, or for its last save.
TEST(store_file, raises_no_checkpoint_row_by_a_write_that_says_nothing) {
    opened o;
    o.write({logged(1, "a", 1, 1), checkpoint_write{1, 1}});
    o.write({logged(1, "b", 1, 2)});
    o.write({checkpoint_write{0}});
    EXPECT_EQ(o.file.checkpoint_row(), 1u) << "row 2 is of a space that has saved no state";
}

// The store ignores a checkpoint_write from a space that has not yet seen that one of its writes was refused. Otherwise
// the checkpoint row would claim that the refused state is in the file.
TEST(store_file, raises_no_checkpoint_row_before_its_space_has_heard_of_a_refused_write) {
    opened o;
    o.write({logged(1, "a", 1, 1)});
    auto results = o.write({state_write{named(std::string(key_bytes_max + 1, 'k')), "s"}, checkpoint_write{1, 1, 0}});
    EXPECT_EQ(results[0].error, make_error_code(store_errc::too_large));
    EXPECT_EQ(results[1].row, 0u);
    EXPECT_EQ(o.file.checkpoint_row(), 0u);
    o.write({checkpoint_write{1, 1, 1}});
    EXPECT_EQ(o.file.checkpoint_row(), 1u) << "it has, and wrote it again";
}

TEST(store_file, cuts_by_budget_and_by_age_in_steps) {
    opened o([](store_options& with) {
        with.log_budget_bytes = 10'000;
        with.log_budget_age_ms = 1000;
    });
    std::string bytes(100, 'x');
    for (std::uint64_t n = 1; n <= 400; ++n) o.write({logged(n, bytes)});
    o.write({checkpoint_write{400}});
    EXPECT_EQ(o.file.first_row(), 101u) << "a hundred rows a commit";
    for (int n = 0; n < 10; ++n) o.write({meta_write{16, "x"}});
    EXPECT_LE(o.file.log_bytes(), 10'000u);
    EXPECT_GT(o.file.log_bytes(), 9'000u);
    o.now_ms += 5000;
    o.write({logged(401, bytes)});
    EXPECT_EQ(o.file.first_row(), 401u) << "the old ones are gone, the new one stays";
}

// The store cuts a log that is much larger than the objects. A longer log would be useless: a peer that lacks more
// bytes of the log than the objects have is sent the objects instead.
TEST(store_file, keeps_a_log_in_proportion_to_its_objects) {
    opened o;
    std::string row(100'000, 'x');
    auto write_log = [&](std::uint64_t from, std::uint64_t rows) {
        for (auto n = from; n < from + rows; ++n) o.write({logged(n, row), checkpoint_write{o.file.last_row()}});
        return o.file.log_bytes();
    };
    auto few = write_log(1, 100);
    EXPECT_LE(few, usual_thresholds.log_bytes_least) << "of 10 MB, beside no object at all";
    EXPECT_GT(few, usual_thresholds.log_bytes_least - 2 * row.size());
    o.write({state_write{named("large"), std::string(3'000'000, 's')}});
    auto more = write_log(101, 100);
    EXPECT_GT(more, 5'000'000u);
    EXPECT_LT(more, 7'000'000u);
    o.write({erase_write{named("large")}});
    EXPECT_LE(write_log(201, 3), usual_thresholds.log_bytes_least);
}

} // namespace
} // namespace dunlin
