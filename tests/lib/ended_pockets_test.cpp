// How the pockets of closed runs are found and released.
#include "real_space.hpp"
#include <dunlin/lib/space/features/ended_pockets.hpp>
#include <dunlin/lib/space/features/run_closer.hpp>
#include <gtest/gtest.h>

namespace ended_pockets_tests {

using namespace dunlin;
using namespace std::chrono_literals;
using boost::system::error_code;

struct wallet {
    bounded_counter coins;
    latest<std::string> ballast;
};
DUNLIN_OBJECT(wallet, coins, ballast)

/// The run `crashed` has left 8 rights in its pocket.
struct closed_run : testing::Test {
    static constexpr std::size_t log_bytes = 64 << 10;
    real::space s{{.file = true, .adjust = [](space_setup& setup) { setup.log_bytes = log_bytes; }}};
    writer_id const crashed = s.writer;
    object* one = nullptr;

    closed_run() {
        s.get<wallet>().coins.deposit(8);
        s.settle();
        s.crash();
    }
    void start(bool is_whole = true) {
        if (s.body) s.crash();
        s.start([&](space_body&) {
            if (!is_whole) s.host->found->damage.emplace_back().where = store_damage::place::name;
        });
        s->recovery().nobody_else();
        s.settle();
        one = &s.of<wallet>();
    }
    void close() {
        closing_call call{1, 1, s.clock.wall_now(), crashed.node, {}, {{crashed, s.number_of(crashed)}}, {}};
        s.change<closing_object>(run_closer::key, [&](auto& said) { said.closings["1"] = call.write(); });
    }
    /// A space without links has no ticks of its own.
    void look() {
        pockets().tick();
        s.settle();
    }
    ended_pockets& pockets() { return s->features().pockets; }
    pocket_record& record() { return s->features().rights.record(); }
    wallet& held() { return *static_cast<wallet*>(one->value()); }
    std::int64_t released() {
        return saturated(held().coins.reserve([](auto) { return true; })) + held().coins.available();
    }
    auto alarms() const {
        return std::ranges::count_if(s.alarms, [](auto& a) { return a.find("are withheld") != a.npos; });
    }
};

TEST_F(closed_run, is_scanned_once_and_the_record_says_so) {
    start();
    EXPECT_EQ(released(), 0);
    close();
    s.advance(1min);
    EXPECT_EQ(released(), 8);
    EXPECT_EQ(one->pins, 1u) << "that of the test";
    pockets().tick();
    EXPECT_EQ(s.world.run_until_idle(), 0u) << "a scan has begun";
    EXPECT_EQ(record().checked(), crashed.run);
}

TEST_F(closed_run, is_not_trusted_again_once_the_file_has_lost_entries) {
    start(false);
    close();
    s.settle();
    EXPECT_EQ(released(), 0);
    EXPECT_EQ(pockets().withheld().rights, 8);
    EXPECT_EQ(alarms(), 1);
    start();
    EXPECT_FALSE(record().wrote_file(crashed));
    EXPECT_EQ(released(), 0);
    EXPECT_EQ(alarms(), 2) << "each start repeats it";
}

// A scan would raise the alarm again.
TEST_F(closed_run, is_not_scanned_at_a_start_if_the_record_says_that_it_was) {
    start(false);
    close();
    s.settle();
    record().set_checked(crashed.run);
    s.settle();
    start();
    look();
    EXPECT_EQ(alarms(), 1);
}

TEST_F(closed_run, is_scanned_again_a_minute_after_a_failure) {
    start();
    close();
    auto const opens = s->context().counts.opens;
    s.wait([&] { return s->context().counts.opens > opens; }); // the scan has found the wallet
    s.hold_disk();
    held().ballast = std::string(2 * log_bytes, 'x');
    s.seal();
    s.settle();
    ASSERT_TRUE(s->overloaded());
    s.release_disk();
    s.advance(59s);
    look();
    EXPECT_EQ(released(), 0);
    s.advance(1s);
    look();
    EXPECT_EQ(released(), 8);
}

TEST_F(closed_run, is_followed_in_the_record_by_this_run_also_after_a_failed_write) {
    start();
    auto const present = s.writer;
    s.hold_disk();
    record().uses_pockets();
    s.fail_file();
    s.reopen_file();
    s.settle();
    record().uses_pockets();
    s.settle();
    start();
    EXPECT_TRUE(record().wrote_file(crashed));
    EXPECT_TRUE(record().wrote_file(present));
}

TEST_F(closed_run, is_not_released_after_a_stop_and_each_caller_is_answered) {
    start(false);
    close();
    s.settle();
    std::vector<error_code> answers;
    for (int k = 0; k < 2; ++k) pockets().release([&](error_code ec, std::int64_t) { answers.push_back(ec); });
    s->stop();
    s.settle();
    EXPECT_EQ(answers, std::vector<error_code>(2, node_errc::stopped));
    EXPECT_EQ(released(), 0);
}

} // namespace ended_pockets_tests
