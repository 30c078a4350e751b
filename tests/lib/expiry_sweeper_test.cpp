// When an expired object is erased, and by which node.
#include "real_space.hpp"
#include <dunlin/crdt/expiry.hpp>
#include <gtest/gtest.h>

namespace expiry_sweeper_tests {

using namespace dunlin;
using namespace std::chrono_literals;

struct ending_lamp {
    latest<std::string> colour;
    expiry until;
};
DUNLIN_OBJECT_AS("ending lamp", ending_lamp, colour, until)

struct lamp_events final : space_observer {
    int expired = 0, erased = 0;
    void object_changed(object& o, object_change const& change) override {
        if (o.made_by() != &struct_of<ending_lamp>()) return;
        expired += change.cause == change_cause::time;
        erased += change.cause == change_cause::entry && !change.remote && !o.live();
    }
};

/// A space that is linked to its only other member, and has all its entries.
struct expired_objects : testing::Test {
    real::space s;
    std::shared_ptr<lamp_events> seen = std::make_shared<lamp_events>();

    expired_objects() {
        s.type<ending_lamp>();
        s->features().attach(seen);
        s->gossip().members_are(1, 0);
        s.receive(word::heads{true, false, true, {}, {}});
    }
    /// Sets the lamp's deadline to one second from now.
    static series let_expire(real::space& at) {
        return at.change<ending_lamp>("a", [](auto& lamp) {
            lamp.colour = "red";
            lamp.until(1s);
        });
    }
};

TEST_F(expired_objects, are_told_at_once_and_erased_when_every_clock_has_passed_the_deadline) {
    let_expire(s);
    s.advance(2s);
    EXPECT_EQ(seen->expired, 1);
    s.advance(60s);
    EXPECT_EQ(seen->erased, 0);
    s.advance(10s);
    EXPECT_EQ(seen->erased, 1);
    s.advance(10min);
    EXPECT_EQ(seen->erased, 1);
    EXPECT_EQ(seen->expired, 1);
}

TEST_F(expired_objects, are_left_to_the_node_that_set_the_deadline_for_a_while) {
    real::space other{{.node = 2}};
    ASSERT_TRUE(s.take(let_expire(other)));
    s.advance(75s);
    EXPECT_EQ(seen->erased, 0);
    s.advance(10s);
    EXPECT_EQ(seen->erased, 1);
}

TEST_F(expired_objects, stay_for_an_hour_if_a_member_cannot_be_reached) {
    s->gossip().members_are(2, 0);
    let_expire(s);
    s.advance(1h);
    EXPECT_EQ(seen->erased, 0);
    s.advance(2min);
    EXPECT_EQ(seen->erased, 1);
}

TEST_F(expired_objects, stay_while_nobody_is_heard) {
    s.part();
    let_expire(s);
    s.advance(24h);
    EXPECT_EQ(seen->expired, 1);
    EXPECT_EQ(seen->erased, 0);
}

TEST_F(expired_objects, wait_until_something_may_be_changed) {
    let_expire(s);
    s.state().begin_join(); // features may change nothing during a join
    s.advance(2min);
    EXPECT_EQ(seen->erased, 0);
    s.state().end_join();
    s.advance(1s);
    EXPECT_EQ(seen->erased, 1);
}

} // namespace expiry_sweeper_tests
