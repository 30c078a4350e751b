// What a peer gets from the log: the entries that it lacks, from rows of the file and from memory.
#include <dunlin/lib/space/core/entries/log_reader.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct read_log : testing::Test {
    static constexpr std::uint32_t our_space = 4;
    writers table;
    heads known{table};
    entry_log log;
    writer_id const ann{{1}, 7};
    std::vector<log_row> rows;
    std::uint64_t asked_from = 0;
    log_reader reader{log, known, [this](std::uint64_t from, std::size_t, log_reader::rows_handler const& handler) {
                          asked_from = from;
                          std::vector<log_row> found;
                          for (auto& r : rows)
                              if (r.row >= from) found.push_back(r);
                          handler(false, found);
                      }};

    read_log() { reader.set_space(our_space); }
    static std::string body() {
        entry_builder nothing;
        nothing.begin(0);
        encoder out;
        nothing.finish(1, out);
        return out.take();
    }
    /// Saves one entry of the writer ann in a row of its own.
    void save(std::uint64_t row, std::uint64_t number, std::uint32_t space = our_space) {
        series one;
        one.writer = ann;
        one.first = number;
        one.first_stamp = 1;
        one.add(body());
        encoder bytes;
        one.write(bytes);
        rows.push_back({row, 0, false, {{space, 1, number, number}}, bytes.take()});
        auto slot = table.intern(ann);
        if (space != our_space) return;
        known.adopt(slot, {number, 1, {}, {}});
        log.row_found(row, {{slot, number, number}});
    }
    log_range lacking(std::uint64_t have) {
        log_range range;
        reader.collect({{ann, have}}, 1 << 20, [&](log_range&& r) { range = std::move(r); });
        return range;
    }
    static std::uint64_t entries(log_range const& range) {
        std::uint64_t n = 0;
        for (auto& s : range.list) n += s.count;
        return n;
    }
};

TEST_F(read_log, has_what_the_peer_lacks) {
    save(10, 1);
    save(11, 1, our_space + 1); // of another space
    save(12, 2);
    save(13, 3);
    auto range = lacking(1);
    EXPECT_EQ(asked_from, 12) << "rows before it have nothing for this peer";
    EXPECT_EQ(entries(range), 2);
    EXPECT_FALSE(range.more || range.behind);
}

TEST_F(read_log, does_not_reach_back_over_a_damaged_row) {
    for (std::uint64_t n = 1; n <= 3; ++n) save(9 + n, n);
    rows[1].damaged = true;
    EXPECT_EQ(entries(lacking(0)), 1);
    EXPECT_TRUE(lacking(1).behind) << "the peer is sent the state";
    EXPECT_EQ(entries(lacking(2)), 1);
}

TEST_F(read_log, is_not_read_for_what_is_in_memory) {
    auto slot = table.intern(ann);
    known.adopt(slot, {1, 1, {}, {}});
    log.append(dot(slot, 1), 1, 0, "entry");
    EXPECT_EQ(entries(lacking(0)), 1);
    EXPECT_EQ(asked_from, 0);
}

} // namespace
} // namespace dunlin
