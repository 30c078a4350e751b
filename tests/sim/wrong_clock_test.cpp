// A node whose wall clock is far off.
#include "cluster_fixture.hpp"

using namespace clusters;

// A clock that is a hundred years ahead wins only against concurrent writes. A write replaces every value
// that its writer had seen.
TEST(wrong_clock, a_clock_far_ahead_freezes_no_register) {
    cluster c(3, seed(104));
    c.clock(1).skew(std::chrono::hours(24 * 365 * 100));
    change(c, 1, "alice", [](player& p) { p.name = "from the future"; });
    ASSERT_SETTLES(c);
    EXPECT_EQ(look(c, 2, "alice", [](player& p) { return p.name.value(); }), "from the future");
    change(c, 0, "alice", [](player& p) { p.name = "present"; });
    ASSERT_SETTLES(c);
    change(c, 2, "alice", [](player& p) { p.name = "later"; });
    ASSERT_SETTLES(c);
    for (std::size_t i : {0, 1, 2}) EXPECT_EQ(look(c, i, "alice", [](player& p) { return p.name.value(); }), "later");
    bool told = false;
    for (auto& a : c.alarms(0)) told = told || a.find("clock") != std::string::npos;
    EXPECT_TRUE(told) << "a clock that is far off is an alarm";
}
