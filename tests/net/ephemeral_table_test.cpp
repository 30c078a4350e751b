// One table of ephemeral values. The newest value wins, in any order of arrival. Each link has a set of fields that it
// still has to send, not a queue.
#include "ephemeral_values.hpp"
#include <gtest/gtest.h>
#include <random>

namespace dunlin {
namespace {

std::string shown(ephemeral_table const& t, std::string_view key, std::uint32_t field = 1) {
    auto v = t.find("avatar", key, field);
    return v && v->held ? v->bytes : "-";
}
/// Tells the table that peer p accepts ephemeral values, and to which nodes p is linked.
void speaks(ephemeral_table& t, peer_number p, std::vector<node_id> links = {}) {
    word::ephemerals hello;
    hello.has_links = true;
    hello.links = std::move(links);
    t.note_sender(p, hello);
}
std::vector<ephemeral_value> all_due(ephemeral_table& t, peer_number p) {
    std::vector<ephemeral_value> all;
    for (auto w = t.next(p); w; w = t.next(p)) all.insert(all.end(), w->list.begin(), w->list.end());
    return all;
}
} // namespace

TEST(ephemeral_table, the_newest_wins_in_any_order_and_once_is_enough) {
    std::mt19937_64 random(1);
    for (int round = 0; round < 300; ++round) {
        std::vector<ephemeral_value> all;
        for (int k = 0; k < 12; ++k) {
            auto key = std::string(1, char('a' + random() % 3));
            auto field = std::uint32_t(random() % 3);
            auto stamp = random() % 5;
            auto by = std::uint8_t(1 + random() % 3);
            if (field == 0 || random() % 4 == 0)
                all.push_back(taken_back(key, field, stamp, by));
            else
                all.push_back(said(key, field, stamp, by, std::to_string(random() % 2)));
        }
        std::string one;
        for (int order = 0; order < 6; ++order) {
            std::shuffle(all.begin(), all.end(), random);
            ephemeral_table t;
            for (auto& c : all) take(t, c);
            auto first = content(t);
            for (auto& c : all) EXPECT_FALSE(take(t, c)) << "known already";
            EXPECT_EQ(content(t), first);
            if (order == 0) one = first;
            ASSERT_EQ(first, one) << "round " << round << ", order " << order;
        }
    }
}

TEST(ephemeral_table, of_equal_stamps_the_greater_writer_wins) {
    ephemeral_table t;
    EXPECT_TRUE(take(t, said("a", 1, 5, 2, "two")));
    EXPECT_FALSE(take(t, said("a", 1, 5, 1, "one")));
    EXPECT_TRUE(take(t, said("a", 1, 5, 3, "three")));
    EXPECT_TRUE(take(t, said("a", 1, 6, 1, "later")));
    EXPECT_TRUE(take(t, taken_back("a", 1, 7, 1)));
    EXPECT_FALSE(take(t, said("a", 1, 6, 9, "earlier")));
    EXPECT_EQ(shown(t, "a"), "-");
}

TEST(ephemeral_table, an_erase_drops_what_is_older_and_keeps_it_away) {
    ephemeral_table t;
    take(t, said("a", 1, 5, 1, "x"));
    take(t, said("a", 2, 9, 1, "later"));
    take(t, said("b", 1, 5, 1, "other"));
    std::vector<ephemeral_table::place> dropped;
    EXPECT_TRUE(t.erase("avatar", "a", 7, some_writer(2), 0, dropped));
    ASSERT_EQ(dropped.size(), 1u);
    EXPECT_EQ(dropped[0].key + std::to_string(dropped[0].field), "a1");
    EXPECT_FALSE(take(t, said("a", 1, 6, 3, "old")));
    EXPECT_FALSE(take(t, said("a", 3, 6, 3, "never heard of")));
    EXPECT_FALSE(t.erase("avatar", "a", 7, some_writer(2), 0, dropped)) << "known";
    EXPECT_TRUE(take(t, said("a", 1, 7, 2, "by the eraser, in the same turn")));
    EXPECT_EQ(shown(t, "a", 2), "later");
    EXPECT_EQ(shown(t, "b"), "other");
}

TEST(ephemeral_table, a_newer_value_takes_the_place_of_one_that_waits) {
    ephemeral_table t;
    t.peer_up(7, some_node(7));
    speaks(t, 7);
    for (std::uint64_t k = 1; k <= 1000; ++k) {
        take(t, said("a", 1, k, 1, std::to_string(k)));
        EXPECT_EQ(t.due(7), 1u);
    }
    EXPECT_EQ(t.wanting(), std::vector<peer_number>{7});
    EXPECT_TRUE(t.wanting().empty()) << "asked once";
    auto w = t.next(7);
    ASSERT_TRUE(w);
    ASSERT_EQ(w->list.size(), 1u);
    EXPECT_EQ(w->list[0].value, "1000");
    EXPECT_EQ(t.due(7), 0u);
    EXPECT_FALSE(t.next(7));
    EXPECT_TRUE(t.wanting().empty());
}

// Three fields are written again before each frame. They must not keep the other 97 fields from being sent.
TEST(ephemeral_table, all_fields_of_a_link_have_their_turn) {
    ephemeral_table t({.frame_bytes = 100});
    t.peer_up(7, some_node(7));
    speaks(t, 7);
    auto write = [&](int k, std::uint64_t stamp) { take(t, said("p" + std::to_string(k), 1, stamp, 1, "v")); };
    for (int k = 0; k < 100; ++k) write(k, 1);
    std::map<std::string, int> heard;
    for (std::uint64_t frame = 0; frame < 200; ++frame) {
        for (int hot : {3, 50, 97}) write(hot, 2 + frame);
        auto w = t.next(7);
        ASSERT_TRUE(w);
        for (auto& c : w->list) ++heard[c.key];
    }
    EXPECT_EQ(heard.size(), 100u);
    for (int hot : {3, 50, 97}) EXPECT_GE(heard["p" + std::to_string(hot)], 5) << hot;
}

TEST(ephemeral_table, a_frame_has_a_bound) {
    ephemeral_table t;
    t.peer_up(7, some_node(7));
    speaks(t, 7);
    for (int k = 0; k < 40; ++k) take(t, said("p" + std::to_string(k), 1, 1, 1, std::string(16u << 10, 'x')));
    for (int k = 0; k < 5000; ++k) take(t, said("q" + std::to_string(k), 1, 1, 1, "x"));
    std::size_t all = 0;
    session s, there;
    for (auto w = t.next(7); w; w = t.next(7)) {
        all += w->list.size();
        ASSERT_LE(w->list.size(), wire_bounds::ephemerals_max);
        encoder frame;
        s.write("main", *w, frame);
        EXPECT_LE(frame.size(), 64u << 10);
        decoder in(frame.view());
        message heard;
        refusal why;
        ASSERT_TRUE(there.read(in, heard, why)) << why.text();
        EXPECT_EQ(std::get<word::ephemerals>(std::get<in_space>(heard).content), *w);
    }
    EXPECT_EQ(all, 5040u);
}

TEST(ephemeral_table, who_is_linked_later_is_told_all_that_is_known) {
    ephemeral_table t;
    for (int k = 0; k < 50; ++k) take(t, said("p" + std::to_string(k), 1, 1, 1, "v"));
    t.peer_up(7, some_node(7));
    speaks(t, 7);
    EXPECT_EQ(all_due(t, 7).size(), 50u);
    t.peer_down(7);
    t.peer_up(8, some_node(7));
    speaks(t, 8);
    EXPECT_EQ(all_due(t, 8).size(), 50u) << "what was on its way may be lost";
}

// An older build ignores `ephemerals` messages, and never sends one. So the table sends only one, without values, to a
// peer that has not sent one itself.
TEST(ephemeral_table, who_never_says_the_word_hears_it_once) {
    ephemeral_table t;
    t.peer_up(7, some_node(7));
    EXPECT_TRUE(t.wanting().empty()) << "of what nobody uses nothing is said";
    std::size_t words = 0;
    for (std::uint64_t k = 1; k < 100; ++k) {
        take(t, said("a", 1, k, 1, "v"));
        for (auto p : t.wanting()) {
            auto w = t.next(p);
            ASSERT_TRUE(w);
            EXPECT_TRUE(w->list.empty());
            ++words;
        }
        t.tick();
    }
    EXPECT_EQ(words, 1u);
    t.peer_up(8, some_node(8));
    t.peer_up(9, some_node(9));
    t.peer_down(8);
    for (auto p : t.wanting()) {
        EXPECT_NE(p, 7u) << "nor when the links change";
        (void)t.next(p);
    }
    speaks(t, 7);
    EXPECT_TRUE(t.next(7)->has_links) << "but when it speaks";
}

TEST(ephemeral_table, what_came_from_a_node_that_another_hears_itself_is_told_it_later_if_it_is_still_the_newest) {
    ephemeral_table t;
    t.peer_up(7, some_node(7));
    t.peer_up(8, some_node(8));
    t.peer_up(9, some_node(9));
    speaks(t, 7);
    speaks(t, 8, {some_node(7)});
    speaks(t, 9);
    for (peer_number p : {7, 8, 9}) all_due(t, p);
    take(t, said("a", 1, 1, 7, "x"), 7);
    EXPECT_EQ(all_due(t, 7).size(), 0u) << "it has told it";
    EXPECT_EQ(all_due(t, 8).size(), 0u);
    EXPECT_EQ(all_due(t, 9).size(), 1u);
    t.tick();
    EXPECT_EQ(all_due(t, 8).size(), 1u) << "it repairs";
    take(t, said("a", 1, 2, 7, "y"), 7);
    EXPECT_FALSE(take(t, said("a", 1, 2, 7, "y"), 8)) << "it has heard it, and says so";
    t.tick();
    EXPECT_EQ(all_due(t, 8).size(), 0u);
}

TEST(ephemeral_table, who_tells_what_is_old_is_told_what_is_new) {
    ephemeral_table t;
    t.peer_up(7, some_node(7));
    speaks(t, 7);
    take(t, said("a", 1, 5, 1, "new"));
    all_due(t, 7);
    EXPECT_FALSE(take(t, said("a", 1, 4, 1, "old"), 7));
    auto again = all_due(t, 7);
    ASSERT_EQ(again.size(), 1u);
    EXPECT_EQ(again[0].value, "new");
}

TEST(ephemeral_table, a_full_table_drops_the_oldest) {
    ephemeral_table t({.count = 10});
    std::vector<ephemeral_table::place> dropped;
    for (std::uint64_t k = 1; k <= 30; ++k)
        EXPECT_TRUE(t.take(said("p" + std::to_string(k), 1, k, 1, "v"), ephemeral_table::here, 1, dropped));
    EXPECT_EQ(t.size(), 10u);
    EXPECT_EQ(dropped.size(), 20u);
    EXPECT_EQ(shown(t, "p30"), "v");
    EXPECT_EQ(shown(t, "p20"), "-");
    EXPECT_FALSE(t.take(said("late", 1, 3, 1, "v"), ephemeral_table::here, 1, dropped)) << "older than all";
    for (std::uint64_t k = 1; k <= 50; ++k)
        t.take(taken_back("gone" + std::to_string(k), 0, 1000 + k, 1), ephemeral_table::here, 1, dropped);
    EXPECT_EQ(shown(t, "p21"), "v") << "an erase costs nobody a value";
    // A full table drops its oldest value. A reset counts as only a minute older than it is, so that there is time to
    // send it. So the table drops p1 here, and keeps the reset of p3.
    ephemeral_table busy({.count = 3});
    for (std::uint64_t k = 1; k <= 3; ++k)
        busy.take(said("p" + std::to_string(k), 1, k << 16, 1, "v"), ephemeral_table::here, std::int64_t(k), dropped);
    busy.take(taken_back("p3", 1, 100'000 << 16, 1), ephemeral_table::here, 100'000, dropped);
    busy.take(said("p4", 1, 100'000 << 16, 1, "v"), ephemeral_table::here, 100'000, dropped);
    EXPECT_EQ(shown(busy, "p1"), "-") << "the oldest";
    EXPECT_TRUE(busy.find("avatar", "p3", 1));
    // A peer whose clock is a day ahead fills the table. The table then refuses new keys from that peer, but still
    // takes new local values.
    std::int64_t now_ms = 1'700'000'000'000, day_ms = 86'400'000;
    auto at = [](std::int64_t ms) { return std::uint64_t(ms) << 16; };
    ephemeral_table wild({.count = 10});
    for (int k = 0; k < 10; ++k)
        EXPECT_TRUE(wild.take(said("w" + std::to_string(k), 1, at(now_ms + day_ms), 7, "wild"), 7, now_ms, dropped));
    EXPECT_FALSE(wild.take(said("w10", 1, at(now_ms + day_ms), 7, "wild"), 7, now_ms, dropped));
    EXPECT_TRUE(wild.take(said("w5", 1, at(now_ms + day_ms) + 1, 7, "goes on"), 7, now_ms, dropped));
    for (int k = 0; k < 3; ++k)
        EXPECT_TRUE(wild.take(said("mine" + std::to_string(k), 1, at(now_ms + 1000), 1, "v"), ephemeral_table::here,
                              now_ms + 1000, dropped));
    for (int k = 0; k < 3; ++k) EXPECT_EQ(shown(wild, "mine" + std::to_string(k)), "v");
    EXPECT_EQ(wild.size(), 10u);
    ephemeral_table b({.bytes = 100'000});
    for (std::uint64_t k = 1; k <= 100; ++k) take(b, said("p" + std::to_string(k), 1, k, 1, std::string(10'000, 'v')));
    EXPECT_LE(b.bytes(), 100'000u);
    EXPECT_GE(b.size(), 8u);
    for (std::uint64_t k = 101; k <= 200; ++k) take(b, said("p100", 1, k, 1, std::string(k * 50, 'v')));
    EXPECT_LE(b.bytes(), 100'000u);
}

} // namespace dunlin
