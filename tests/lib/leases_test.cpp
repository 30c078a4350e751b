// How long a run counts as present, for itself and for others.
#include "plain_host.hpp"
#include <dunlin/crdt/causal/stamp.hpp>
#include <dunlin/lib/expiry/leases.hpp>
#include <dunlin/lib/object/type_registry.hpp>
#include <dunlin/lib/sim/node_clock.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

using namespace std::chrono_literals;

struct leased_runs : testing::Test, lease_host {
    sim::world world{1};
    sim::node_clock clock{world, "one"};
    any_io_executor executor = world.make_process("one").get_executor();
    plain_host owner;
    type_registry types;
    writers table;
    std::uint32_t us = table.intern({{1}, 1}), other = table.intern({{2}, 1});
    std::shared_ptr<object> runs{object::make(owner, types.of(struct_of<runs_object>()), leases::key), object::destroy};
    leases ours{*this, clock, executor, table}, theirs{*this, clock, executor, table};
    bool may = true, unknown = false;

    leased_runs() {
        owner.time = &clock;
        ours.own(us);
        theirs.own(other);
        ours.start(*runs);
        theirs.start(*runs);
    }
    ~leased_runs() {
        ours.stop();
        theirs.stop();
    }
    bool may_change() const override { return may; }
    void end_step() override { ours.changed(); }
    bool is_unknown(object const&) const override { return unknown; }

    /// Returns for how much longer `theirs` treats a presence as valid that the run `us` announced an hour ago.
    std::chrono::milliseconds left() {
        theirs.changed();
        return std::chrono::milliseconds(theirs.of(us, hybrid_clock::of(clock.wall_now() - 1h))) - clock.wall_now();
    }
};

TEST_F(leased_runs, are_present_as_long_as_they_renew_their_lease) {
    EXPECT_LT(left(), 0ms);
    ours.announced();
    ours.changed();
    EXPECT_EQ(left(), leases::length);
    world.run_for(10min);
    EXPECT_GE(left(), leases::length - leases::renewed);
    may = false; // the run cannot renew its lease, as if its node were overloaded
    world.run_for(2min);
    EXPECT_LT(left(), 0ms);
    EXPECT_EQ(ours.of(us, 0), never_ms) << "a run believes itself";
    may = true;
    world.run_for(1s);
    EXPECT_GE(left(), leases::length - leases::renewed);
}

TEST_F(leased_runs, end_at_once_if_they_say_so) {
    ours.announced();
    ours.changed();
    theirs.changed();
    world.run_for(1s);
    ours.end();
    auto told = theirs.changed();
    EXPECT_EQ(told.ended_ms, clock.wall_now().count());
    EXPECT_LE(left(), 0ms);
    ours.changed();
    EXPECT_LE(ours.of(us, 0), clock.wall_now().count());
}

TEST_F(leased_runs, are_present_if_the_leases_cannot_be_read) {
    unknown = true;
    EXPECT_EQ(theirs.of(us, 0), never_ms);
}

} // namespace
} // namespace dunlin
