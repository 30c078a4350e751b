// Which rows of the log may be missing when a file is open again after an error.
#include <dunlin/lib/space/log/log_rereader.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct reread_log : testing::Test {
    static constexpr std::uint32_t ours = 4, others = 5;
    std::vector<log_row> rows;
    std::size_t at_once = 2;    // the most rows that one read returns
    std::function<void()> late; // with `is_late`, the test calls this to answer the last read
    bool is_late = false;
    log_rereader reader{{.read = [this](auto from, auto handler) { read(from, handler); },
                         .replay = [this](auto row, auto& s) { replay(row, s); },
                         .done = [this](bool is_whole) { ++(is_whole ? ends : losses); }}};
    std::vector<std::uint64_t> replayed; // row numbers
    int ends = 0, losses = 0;

    reread_log() { reader.set_space(ours); }
    void read(std::uint64_t from, log_rereader::rows_handler const& handler) {
        std::vector<log_row> found;
        for (auto& r : rows)
            if (r.row >= from && found.size() < at_once) found.push_back(r);
        if (!is_late) return handler(found);
        late = [=] { handler(found); };
    }
    void replay(std::uint64_t row, series const& s) {
        EXPECT_EQ(s.first, row) << "the entry that save() has put there";
        replayed.push_back(row);
    }

    /// Adds a log row with one entry, whose number is the number of the row.
    log_row& save(std::uint64_t row, std::uint32_t space = ours) {
        entry_builder nothing;
        nothing.begin(0);
        encoder body, bytes;
        nothing.finish(1, body);
        series one;
        one.writer = {{1}, 1};
        one.first = row;
        one.first_stamp = 1;
        one.add(body.view());
        one.write(bytes);
        return rows.emplace_back(log_row{row, 0, false, {{space, 1, row, row}}, bytes.take()});
    }
};

TEST_F(reread_log, gives_the_entries_of_the_space) {
    for (std::uint64_t row : {5, 6, 7, 8, 9}) save(row, row == 7 ? others : ours);
    reader.begin(6, 9, 0);
    EXPECT_EQ(replayed, (std::vector<std::uint64_t>{6, 8, 9}));
    EXPECT_EQ(ends, 1);
    EXPECT_EQ(losses, 0);
}

TEST_F(reread_log, has_lost_entries_if_a_row_is_missing) {
    save(6);
    save(8);
    reader.begin(6, 8, 0);
    EXPECT_EQ(losses, 1);
    EXPECT_EQ(ends, 0);
}

TEST_F(reread_log, may_lack_what_a_joined_state_has) {
    save(8);
    reader.begin(6, 8, 7);
    EXPECT_EQ(losses, 0);
    EXPECT_EQ(replayed, std::vector<std::uint64_t>{8});
    reader.begin(6, 8, 6);
    EXPECT_EQ(losses, 1) << "row 7 was saved after the join";
}

TEST_F(reread_log, has_lost_entries_if_a_row_of_the_space_is_damaged) {
    save(6, others).damaged = true;
    reader.begin(6, 6, 0);
    EXPECT_EQ(losses, 0) << "it had nothing of this space";
    save(7).damaged = true;
    reader.begin(6, 7, 0);
    EXPECT_EQ(losses, 1);
    reader.begin(6, 7, 7);
    EXPECT_EQ(losses, 1) << "a joined state has it";
    rows[1].spans.clear(); // now it is unknown which space's entries the row had
    reader.begin(6, 7, 0);
    EXPECT_EQ(losses, 2);
}

TEST_F(reread_log, is_read_from_the_beginning_if_the_file_fails_again) {
    save(6);
    is_late = true;
    reader.begin(6, 6, 0);
    auto answer = late;
    reader.begin(6, 6, 0);
    answer();
    EXPECT_EQ(replayed.size(), 0u) << "the answer came from the earlier file";
    EXPECT_EQ(ends + losses, 0);
    late();
    EXPECT_EQ(replayed, std::vector<std::uint64_t>{6});
    EXPECT_EQ(ends, 1);
}

} // namespace
} // namespace dunlin
