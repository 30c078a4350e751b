// How rights to spend move out of the reserve. The test plays the other member, which must witness a move.
#include "real_space.hpp"
#include <dunlin/lib/space/features/rights.hpp>
#include <gtest/gtest.h>

namespace rights_tests {

using namespace dunlin;
using namespace std::chrono_literals;

struct spent_purse {
    bounded_counter coins;
};
DUNLIN_OBJECT_AS("spent purse", spent_purse, coins)

bounded_counter& coins_of(object& purse) { return static_cast<spent_purse*>(purse.value())->coins; }

struct first_spend final : space_observer {
    dot at;
    void object_changed(object& o, object_change const& change) override {
        if (!at && o.type()->holds_rights && coins_of(o).spent()) at = change.at;
    }
};

/// An earlier run has returned 8 rights to the reserve when it stopped.
struct moved_rights : testing::Test {
    std::optional<dot> spent; // the answer of the last spend
    boost::system::error_code failed;
    real::space s{{.file = true}};
    object* purse = nullptr;

    moved_rights() {
        s.get<spent_purse>().coins.deposit(8);
        s.stop();
        s.start();
        s->gossip().members_are(1, 0);
        s->gossip().count(real::writer_of(real::space::peer).node, true);
        s.meet();
        purse = &s.of<spent_purse>();
    }
    bounded_counter& coins() { return coins_of(*purse); }
    void spend(std::int64_t n, std::chrono::nanoseconds deadline = 1min) {
        s->features().rights.spend(*purse, coins(), n, deadline, [this](boost::system::error_code ec, dot at) {
            failed = ec;
            spent = at;
        });
        s.advance(10ms);
    }
};

TEST_F(moved_rights, are_spent_when_the_move_is_witnessed) {
    auto seen = std::make_shared<first_spend>();
    s->features().attach(seen);
    EXPECT_EQ(coins().available(), 0);
    spend(3);
    EXPECT_FALSE(spent);
    s.receive(word::heads{true, false, true, {}, {{s.writer, s.number_of(s.writer)}}});
    s.advance(10ms);
    ASSERT_TRUE(spent);
    EXPECT_FALSE(failed);
    EXPECT_EQ(*spent, seen->at);
    EXPECT_EQ(coins().value(), 5);
}

TEST_F(moved_rights, are_waited_for_until_the_deadline) {
    spend(3, 1s);
    s.advance(900ms);
    EXPECT_FALSE(spent);
    s.advance(1s);
    ASSERT_TRUE(spent);
    EXPECT_EQ(failed, node_errc::timed_out);
    EXPECT_EQ(coins().value(), 8);
}

TEST_F(moved_rights, are_not_waited_for_if_the_whole_counter_is_too_low) {
    spend(9);
    ASSERT_TRUE(spent);
    EXPECT_FALSE(failed);
    EXPECT_EQ(*spent, dot());
}

} // namespace rights_tests
