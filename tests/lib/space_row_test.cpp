// The row that describes a space as a whole, and how it is written while answers of the store are pending.
#include "open_store.hpp"
#include <dunlin/lib/space/space_row.hpp>

namespace dunlin {
namespace {

/// Records the row of one space when the file is opened.
struct space_in_file final : store_sink {
    std::string joined, heads;
    std::uint64_t as_of = 0;
    void on_space(std::uint32_t, std::uint64_t at, bytes_view vector, bytes_view all) override {
        joined = vector;
        heads = all;
        as_of = at;
    }
};

struct row_of_a_space : testing::Test, answer_host, space_row_host {
    open_store disk;
    std::shared_ptr<int> alive = std::make_shared<int>();
    answers answer{*this, {}};
    writers table;
    heads known{table};
    std::uint32_t slot = table.intern({{1}, 1});
    join_progress join;
    std::vector<std::uint64_t> saved; // for each answer of the store, the number of entries that it reports as on disk
    space_row row{*this, &disk.file, answer, known, join};

    row_of_a_space() { row.set_space(disk.file.intern(name_kind::space, "main")); }
    bool stopped() const override { return false; }
    std::weak_ptr<void const> life() const override { return alive; }
    bool has_lost_file() const override { return false; }
    std::string reach_of_hidden_rows() override { return {}; }
    void entries_are_saved(version_vector const& entries) override { saved.push_back(entries[slot]); }
    void heads_are_too_large() override { ADD_FAILURE(); }

    void apply(std::uint64_t entries) { known.adopt(slot, {entries, 1, {1}, {}}); }
    void wait(std::size_t answers) {
        disk.wait([&] { return saved.size() >= answers; });
    }
    std::shared_ptr<space_in_file> read_file() {
        auto found = std::make_shared<space_in_file>();
        bool stopped = false, opened = false;
        disk.close();
        store again(disk.io.get_executor(), disk.time);
        again.open(disk.options(), found, [&](auto ec, store_summary) { opened = !ec; });
        disk.wait([&] { return opened; });
        again.stop([&] { stopped = true; });
        disk.wait([&] { return stopped; });
        return found;
    }
};

TEST_F(row_of_a_space, has_the_heads_as_of_the_call) {
    apply(3);
    EXPECT_TRUE(row.save());
    apply(4);
    wait(1);
    EXPECT_EQ(saved, std::vector<std::uint64_t>{3});
    auto found = read_file();
    heads read(table);
    decoder in(found->heads);
    ASSERT_TRUE(read.read_whole(in));
    EXPECT_EQ(read[slot].number, 3u);
    EXPECT_TRUE(found->joined.empty()) << "no state was joined";
}

TEST_F(row_of_a_space, is_not_overwritten_before_the_end_of_a_join_is_on_disk) {
    apply(3);
    EXPECT_TRUE(row.save(true));
    apply(4);
    EXPECT_FALSE(row.save());
    EXPECT_FALSE(row.save());
    wait(2);
    EXPECT_EQ(saved, (std::vector<std::uint64_t>{3, 4})) << "once, and with the newest heads";
    apply(5);
    EXPECT_TRUE(row.save());
    wait(3);
}

TEST_F(row_of_a_space, says_after_which_row_of_the_log_a_join_has_ended) {
    apply(1);
    for (std::uint64_t n = 1; n <= 3; ++n) disk.file.write(logged(n, "entry"));
    row.save(true);
    wait(1);
    auto last = join.last_joined_row();
    EXPECT_GT(last, 0u);
    auto found = read_file();
    EXPECT_EQ(join_progress::last_joined_row(found->joined, found->as_of), last);
}

TEST_F(row_of_a_space, says_if_the_end_of_a_join_was_not_answered_before_the_file_failed) {
    EXPECT_FALSE(row.reopened(7));
    EXPECT_EQ(row.checkpoint_row(), 7u);
    EXPECT_TRUE(row.save(true));
    EXPECT_TRUE(row.reopened(5));
    EXPECT_EQ(row.checkpoint_row(), 5u) << "the file may have less than was written";
    EXPECT_TRUE(row.save());
    wait(2);
}

TEST_F(row_of_a_space, counts_the_writes_that_were_refused) {
    write_result r;
    EXPECT_FALSE(row.is_refused(r));
    r.error = store_errc::too_large;
    EXPECT_TRUE(row.is_refused(r));
    r.error = store_errc::unknown_outcome;
    EXPECT_FALSE(row.is_refused(r)) << "the whole file has failed";
}

} // namespace
} // namespace dunlin
