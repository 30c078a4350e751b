// How long a run counts as present, for itself and for others.
#include "real_space.hpp"
#include <dunlin/crdt/presence.hpp>
#include <dunlin/lib/space/features/leases.hpp>
#include <gtest/gtest.h>

namespace leases_tests {

using namespace dunlin;
using namespace std::chrono_literals;

struct leased_room {
    presence<std::int64_t> guests;
};
DUNLIN_OBJECT(leased_room, guests)

struct leased_runs : testing::Test {
    real::space ours, theirs{{.node = 2, .file = true}};
    std::uint32_t us = theirs->table().intern(ours.writer); // our slot in `theirs`

    void announce() { ours.get<leased_room>().guests.announce("ann", 1); }
    void advance(std::chrono::nanoseconds time) {
        ours.advance(time);
        theirs.advance(time);
    }
    /// Passes our entries to `theirs`. Returns for how much longer it treats a presence as valid that we announced an
    /// hour ago.
    std::chrono::milliseconds left() {
        if (auto made = ours.seal(); made.count) { EXPECT_TRUE(theirs.take(made)); }
        theirs.part();
        auto now = theirs.clock.wall_now();
        return std::chrono::milliseconds(theirs->features().leases.of(us, hybrid_clock::of(now - 1h))) - now;
    }
    std::int64_t own_lease_ms() { return ours->features().leases.of(ours->self(), 0); }
};

TEST_F(leased_runs, are_present_as_long_as_they_renew_their_lease) {
    EXPECT_LT(left(), 0ms);
    announce();
    EXPECT_EQ(left(), leases::length);
    advance(10min);
    EXPECT_GE(left(), leases::length - leases::renewed);
    ours.state().begin_join(); // features may change nothing during a join
    advance(2min);
    EXPECT_LT(left(), 0ms);
    EXPECT_EQ(own_lease_ms(), never_ms) << "a run believes itself";
    ours.state().end_join();
    advance(1s);
    EXPECT_GE(left(), leases::length - leases::renewed);
}

TEST_F(leased_runs, end_at_once_if_they_say_so) {
    auto& room = theirs.of<leased_room>();
    announce();
    ASSERT_GT(left(), 0ms);
    advance(5s);
    object_watch watch(theirs.body, nullptr, room.type(), object_watch::when::applied);
    std::optional<change_record> told;
    watch.next([&](boost::system::error_code, std::optional<change_record> c) { told = c; });
    advance(5s);
    ASSERT_FALSE(told);
    ours->end_changes();
    EXPECT_EQ(left(), 0ms);
    EXPECT_LE(own_lease_ms(), ours.clock.wall_now().count());
    advance(10ms);
    ASSERT_TRUE(told);
    EXPECT_EQ(told->key, room.key);
}

TEST_F(leased_runs, are_present_if_the_leases_cannot_be_read) {
    theirs->objects().set_unknown(*theirs->find_type(leases::type_name), leases::key);
    EXPECT_EQ(theirs->features().leases.of(us, 0), never_ms);
}

} // namespace leases_tests
