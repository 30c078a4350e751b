// A peer that lacks entries gets a part of the log, the advice to fetch the state, or pieces of the state.
#include "lone_space.hpp"
#include <dunlin/lib/space/catch_up.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct late_peer : testing::Test, answer_host, catch_up_host {
    answers answer{*this, {}};
    writers table;
    heads known{table};
    entry_log log;
    lone::still_clock time;
    catch_up gives{*this, nullptr, answer, known, log, time};
    writer_id const ann{{1}, 7};
    std::uint32_t slot = table.intern(ann);

    bool can_read = true, has_unknown = false;
    std::vector<state_page::object> objects;
    int pages = 0;
    std::map<std::uint64_t, log_range> ranges; // by request
    std::map<std::uint64_t, state_piece> pieces;

    bool stopped() const override { return false; }
    std::weak_ptr<void const> life() const override { return {}; }
    bool can_read_objects() const override { return can_read; }
    bool has_unknown_objects() const override { return has_unknown; }
    void read_objects(std::int64_t, std::function<void(state_page&&)> then) override {
        ++pages;
        then({objects, hash_max, true, true});
    }
    std::string schema_state() override { return "schema"; }
    void log_is_read(std::uint64_t request, log_range&& range) override { ranges[request] = std::move(range); }
    void state_is_read(std::uint64_t request, state_piece&& piece) override { pieces[request] = std::move(piece); }

    /// Adds `count` entries of the writer ann to the log, each with a body of `bytes` bytes.
    void make_entries(std::uint64_t count, std::size_t bytes) {
        for (std::uint64_t n = 1; n <= count; ++n) log.append(dot(slot, n), n, 0, std::string(bytes, 'x'));
        known.adopt(slot, {count, count, {1}, {}});
    }
    log_range lacking(std::uint64_t have, std::size_t budget) {
        gives.read_log(1, {{ann, have}}, budget);
        return ranges.at(1);
    }
};

TEST_F(late_peer, gets_the_entries_that_it_lacks) {
    make_entries(10, 100);
    auto range = lacking(7, 1 << 20);
    ASSERT_EQ(range.list.size(), 1u);
    EXPECT_EQ(range.list[0].first, 8u);
    EXPECT_EQ(range.list[0].count, 3u);
    EXPECT_FALSE(range.more || range.behind || range.state_is_less);
    EXPECT_EQ(pages, 0) << "so little is not worth a look at the state";
}

TEST_F(late_peer, is_told_if_the_state_is_much_less_than_the_log) {
    make_entries(3000, 1000);
    objects = {{"lamp", "a", std::string(1000, 'x')}};
    EXPECT_TRUE(lacking(0, 10'000).state_is_less);
    EXPECT_EQ(pages, 1);
    EXPECT_FALSE(lacking(2900, 10'000).state_is_less) << "it lacks only the end of the log";
}

TEST_F(late_peer, is_not_told_so_if_the_state_is_large_or_cannot_be_read) {
    make_entries(3000, 1000);
    objects = {{"lamp", "a", std::string(1000, 'x')}};
    can_read = false;
    EXPECT_FALSE(lacking(0, 10'000).state_is_less);
    can_read = has_unknown = true;
    EXPECT_FALSE(lacking(0, 10'000).state_is_less);
    has_unknown = false;
    objects[0].state.resize(2'000'000);
    EXPECT_FALSE(lacking(0, 10'000).state_is_less);
}

TEST_F(late_peer, gets_the_state_piece_by_piece) {
    make_entries(1, 100);
    objects = {{"lamp", "a", "the state of a"}};
    gives.read_state(1, 0, {});
    auto first = pieces.at(1);
    EXPECT_NE(first.token, 0u);
    EXPECT_FALSE(first.last);
    gives.read_state(2, first.token, first.next);
    EXPECT_NE(pieces.at(2).bytes.find("the state of a"), std::string::npos);
    gives.read_state(3, first.token, pieces.at(2).next);
    EXPECT_TRUE(pieces.at(3).last);
    gives.drop_state(first.token);
    gives.read_state(4, first.token, pieces.at(2).next);
    EXPECT_TRUE(pieces.at(4).gone);
}

TEST_F(late_peer, cannot_go_on_with_a_state_while_its_rows_are_changing) {
    gives.read_state(1, 0, {});
    can_read = false;
    gives.read_state(2, pieces.at(1).token, pieces.at(1).next);
    EXPECT_TRUE(pieces.at(2).gone);
}

} // namespace
} // namespace dunlin
