// Tests of twin_watch. The rules for which nodes count as twins are tested in twins_test.cpp.
#include <boost/asio/io_context.hpp>
#include <dunlin/net/mesh/twin_watch.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

using namespace std::chrono_literals;

/// A clock with one timer, which rings when the test says so.
struct hand_clock : dunlin::clock {
    std::chrono::nanoseconds now = 1s;
    std::function<void()> ring;
    struct hand_timer : timer {
        hand_clock& of;
        explicit hand_timer(hand_clock& c) : of(c) {}
        void expires_after(std::chrono::nanoseconds, std::function<void()> f) override { of.ring = std::move(f); }
        void cancel() override { of.ring = nullptr; }
    };
    std::chrono::nanoseconds steady_now() const override { return now; }
    std::chrono::milliseconds wall_now() const override { return 0ms; }
    std::unique_ptr<timer> make_timer(any_io_executor) override { return std::make_unique<hand_timer>(*this); }
    void ring_after(std::chrono::nanoseconds time) {
        now += time;
        if (auto f = std::exchange(ring, nullptr)) f();
    }
};

hello listening_at(std::string address) {
    hello h;
    h.addresses = {std::move(address)};
    return h;
}

struct twin_watches : testing::Test {
    boost::asio::io_context io;
    hand_clock clock;
    std::vector<std::string> found;
    twin_watch watch{clock, io.get_executor(), [this](std::string const& place) { found.push_back(place); }};
    hello const own = listening_at("10.0.0.1:7");

    void meet(std::string hash, hello const& other, std::string const& reached_at) {
        watch.met_own(met_itself(reached_at, std::move(hash), other.write()), reached_at, own);
    }
};

TEST_F(twin_watches, report_a_twin_of_this_node_when_the_other_end_does_not_come) {
    meet("both ends are here", own, "10.0.0.1:7");
    meet("both ends are here", own, "10.0.0.1:50000");
    meet("one end is here", listening_at("0.0.0.0:7"), "10.0.0.2:50000");
    EXPECT_EQ(found, std::vector<std::string>());
    clock.ring_after(1min);
    EXPECT_EQ(found, std::vector<std::string>{"10.0.0.2:7"});
    EXPECT_FALSE(clock.ring) << "nothing is left to wait for";
}

TEST_F(twin_watches, compare_what_both_say_if_there_is_no_key) {
    meet("", own, "10.0.0.1:7");
    EXPECT_EQ(found, std::vector<std::string>());
    meet("", listening_at("10.0.0.1:8"), "10.0.0.1:8");
    EXPECT_EQ(found, std::vector<std::string>{"10.0.0.1:8"});
}

TEST_F(twin_watches, return_both_places_of_another_node) {
    std::optional<std::pair<std::string, std::string>> places;
    for (int k = 0; k < 4; ++k) {
        EXPECT_FALSE(places);
        std::string host = k % 2 ? "10.0.0.3" : "10.0.0.2";
        places = watch.came(node_id{7}, listening_at("0.0.0.0:7"), host + ":50000");
    }
    EXPECT_EQ(places, std::pair(std::string("10.0.0.2:7"), std::string("10.0.0.3:7")));
}

} // namespace
} // namespace dunlin
