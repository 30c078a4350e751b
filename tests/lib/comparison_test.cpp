// The two machines of a comparison, with pages that the test makes up. tests/sim/verify_test.cpp uses whole nodes.
#include <dunlin/lib/space/core/verify/comparison.hpp>
#include <gtest/gtest.h>

namespace comparison_tests {
using namespace dunlin;
using namespace std::chrono_literals;
using obstacle = comparison_result::obstacle;

struct made_page : compared_page {
    std::vector<object_digest> objects;
    bool is_behind = false;
    bool reaches(id_vector const&) const override { return !is_behind; }
    std::optional<std::vector<object_digest>> digests(id_vector const&, std::uint64_t) override { return objects; }
};

std::shared_ptr<made_page> page_of(std::uint64_t digest, instant work = {},
                                   std::uint64_t last = wire_bounds::hash_max) {
    auto page = std::make_shared<made_page>();
    page->objects = {{"player", "alice", digest}};
    page->last = last;
    page->work = work;
    return page;
}

struct comparing : testing::Test {
    writers table;
    heads known{table};
    comparison_pace pace;
    comparison_budget ours, theirs;
    comparison asking{known, pace, ours};
    comparison_server serving{known, pace, theirs};
    comparison_actions out;
    instant now = pace.every;

    comparing() { asking.peer_up(1, node_id{1}, {}); }
    /// Lets time pass until the machine wants a page, and returns its first hash. Gives up after an hour.
    std::optional<std::uint64_t> wait_for_read() {
        for (auto end = now + 1h; asking.tick(now, out), !out.read_from && now < end;) now += 100ms;
        return std::exchange(out.read_from, {});
    }
    template <class Word> Word sent() { return std::get<Word>(std::exchange(out.messages, {}).at(0).content); }
    /// Gives each machine its page, and passes the question and the answer on.
    void exchange(std::shared_ptr<made_page> const& here, std::shared_ptr<made_page> const& there) {
        asking.page_read(here, now, out);
        serving.receive(2, sent<word::compare>(), now, out);
        ASSERT_TRUE(std::exchange(out.read_from, {}));
        serving.page_read(there, now, out);
        asking.receive(1, sent<word::compared>(), now, out);
    }
};

TEST_F(comparing, pauses_for_the_work_of_whichever_node_has_more) {
    ASSERT_EQ(wait_for_read(), 0u);
    auto const began = now;
    exchange(page_of(1, 10ms, 500), page_of(1, 1ms, 99));
    EXPECT_EQ(wait_for_read(), 100u) << "the shorter page counts";
    EXPECT_EQ(now - began, 2s);
    exchange(page_of(1, 1ms, 500), page_of(1, 50ms));
    EXPECT_EQ(wait_for_read(), 501u);
    EXPECT_EQ(now - began, 12s);
}

TEST_F(comparing, shares_one_budget_between_all_who_use_it) {
    EXPECT_EQ(ours.charge(10ms, pace, 100s), 102s);
    EXPECT_EQ(ours.charge(10ms, pace, 101s), 104s);
    EXPECT_EQ(ours.charge(10ms, pace, 900s), 902s) << "idle time is not saved up";
}

TEST_F(comparing, counts_a_difference_only_if_a_second_look_shows_it_too) {
    ASSERT_EQ(wait_for_read(), 0u);
    exchange(page_of(1), page_of(2));
    ASSERT_EQ(wait_for_read(), 0u);
    exchange(page_of(3), page_of(3));
    EXPECT_TRUE(out.alarms.empty());
    EXPECT_EQ(asking.complete_rounds(), 1u);
    EXPECT_EQ(wait_for_read(), std::nullopt) << "the heads have not changed";
}

TEST_F(comparing, keeps_a_difference_when_the_link_ends_and_until_a_whole_round_finds_none) {
    for (int look = 0; look < 2; ++look) {
        ASSERT_EQ(wait_for_read(), 0u);
        exchange(page_of(1, {}, 9), page_of(2));
    }
    asking.peer_down(1, now, out);
    ASSERT_EQ(out.alarms.size(), 1u);
    EXPECT_EQ(out.alarms[0].found.named.at(0).key, "alice");
    asking.peer_up(1, node_id{1}, now);
    ASSERT_EQ(wait_for_read(), 0u);
    exchange(page_of(1, {}, 9), page_of(1));
    EXPECT_EQ(asking.differing().at(node_id{1}), 1u);
    ASSERT_EQ(wait_for_read(), 10u);
    exchange(page_of(1), page_of(1));
    EXPECT_TRUE(asking.differing().empty());
}

TEST_F(comparing, gives_up_on_pages_with_other_closings_or_without_the_entries_of_the_peer) {
    asking.hurry(now, out);
    auto later = page_of(2), behind = page_of(1);
    later->closings = 7;
    behind->is_behind = true;
    for (unsigned k = 0; k < comparison::tries; ++k) {
        ASSERT_EQ(wait_for_read(), 0u);
        k ? exchange(page_of(1), later) : exchange(behind, page_of(2));
    }
    EXPECT_TRUE(out.alarms.empty());
    EXPECT_TRUE(asking.hurried().at(0).has_ended);
    EXPECT_EQ(asking.hurried().at(0).stopped_by, obstacle::not_level);
}

TEST_F(comparing, goes_on_where_a_round_was_broken_off) {
    ASSERT_EQ(wait_for_read(), 0u);
    exchange(page_of(1, {}, 9), page_of(1));
    for (unsigned k = 0; k < comparison::tries; ++k) {
        ASSERT_EQ(wait_for_read(), 10u);
        exchange(page_of(1), nullptr);
    }
    auto const broken_off = now;
    EXPECT_EQ(wait_for_read(), 10u);
    EXPECT_EQ(now - broken_off, pace.every);
}

TEST_F(comparing, reads_one_page_at_a_time_and_drops_one_that_comes_too_late) {
    ASSERT_EQ(wait_for_read(), 0u);
    asking.hurry(now, out);
    EXPECT_FALSE(out.read_from);
    asking.page_read(page_of(1), now, out);
    EXPECT_TRUE(out.messages.empty());
    EXPECT_EQ(out.read_from, 0u);
}

TEST_F(comparing, answers_that_it_lacks_entries_if_they_do_not_come) {
    word::compare question{4, false, false, 0, 9, 0, {{{{1}, 2, 3}, 5}}};
    for (int k = 0; k < 3; ++k) serving.receive(2, word::compare(question), now, out);
    EXPECT_TRUE(!out.read_from && out.messages.empty());
    serving.tick(now + comparison_server::patience, out);
    ASSERT_EQ(out.messages.size(), 1u) << "a peer has one question at a time";
    EXPECT_EQ(sent<word::compared>().status, word::page_status::not_level);
}

} // namespace comparison_tests
