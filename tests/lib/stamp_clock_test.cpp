// The stamps of a space, and the alarm about the clock of a peer.
#include <dunlin/lib/space/log/stamp_clock.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct settable_clocks final : clock {
    std::chrono::nanoseconds steady{};
    std::chrono::milliseconds wall{1'000'000'000};
    std::chrono::nanoseconds steady_now() const override { return steady; }
    std::chrono::milliseconds wall_now() const override { return wall; }
    std::unique_ptr<timer> make_timer(any_io_executor) override { return nullptr; }
};

struct stamped_entries : testing::Test {
    settable_clocks time;
    writers table;
    heads known{table};
    std::vector<std::string> alarms;
    stamp_clock stamps{time, known, [this](node_alarm const& a) { alarms.push_back(a.text); }};
    std::uint32_t self = table.intern({{1}, 1}), peer = table.intern({{0xab}, 1});

    stamped_entries() { stamps.own(self); }
    std::uint64_t in(std::chrono::milliseconds later) const { return hybrid_clock::of(time.wall + later); }
};

TEST_F(stamped_entries, come_after_all_that_was_seen) {
    auto first = stamps.next();
    EXPECT_GT(stamps.next(), first) << "the clock stands still";
    stamps.see_of_peer(in(std::chrono::seconds(10)));
    EXPECT_GT(stamps.next(), in(std::chrono::seconds(10)));
    EXPECT_TRUE(alarms.empty());
}

TEST_F(stamped_entries, of_a_clock_that_is_far_ahead_raise_one_alarm_a_minute) {
    auto far = in(std::chrono::hours(1));
    known.adopt(peer, {1, far, {1}, {}});
    stamps.see(far);
    EXPECT_TRUE(alarms.empty()) << "the entry is an old one";
    stamps.see_of_peer(far);
    stamps.see_of_peer(far);
    ASSERT_EQ(alarms.size(), 1u);
    EXPECT_NE(alarms[0].find("node ab"), std::string::npos) << alarms[0];
    time.steady += std::chrono::minutes(2);
    stamps.see_of_peer(0, true);
    EXPECT_EQ(alarms.size(), 2u);
    EXPECT_LT(stamps.next(), far) << "a wrong clock must not lead the others";
}

} // namespace
} // namespace dunlin
