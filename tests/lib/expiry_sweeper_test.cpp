// When an expired object is erased, and by which node. There is no space: the test decides which members are reachable.
#include "plain_host.hpp"
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/expiry/expiry_sweeper.hpp>
#include <dunlin/lib/object/type_registry.hpp>
#include <dunlin/lib/sim/node_clock.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct ending_lamp {
    latest<std::string> colour;
    expiry until;
};
DUNLIN_OBJECT_AS("ending lamp", ending_lamp, colour, until)

namespace {

using namespace std::chrono_literals;

struct expired_objects : testing::Test, expiry_host, member_contact {
    sim::world world{1};
    sim::node_clock clock{world, "one"};
    plain_host owner;
    type_registry types;
    writers table;
    std::uint32_t us = table.intern({{1}, 1}), other = table.intern({{2}, 1});
    std::shared_ptr<object> lamp{object::make(owner, types.of(struct_of<ending_lamp>()), "a"), object::destroy};
    expiry_sweeper all{*this, *this, clock, world.make_process("one").get_executor(), table};
    bool reaches_all = true, hears_one = true, may = true;
    int expired = 0, erased = 0;

    expired_objects() {
        owner.time = &clock;
        all.own(us);
        all.start(false);
    }
    ~expired_objects() { all.stop(); }

    /// The writer `by` sets the lamp's deadline to one second from now.
    void let_expire(std::uint32_t by) {
        auto& l = *static_cast<ending_lamp*>(lamp->value());
        l.colour = "red";
        l.until(1s);
        encoder delta;
        entry_writers named;
        named.begin(by);
        delta_writer f{delta, named, dot(by, 1), 1};
        EXPECT_TRUE(lamp->fields().flush(lamp->value(), f));
        all.changed(*lamp);
    }

    std::size_t members() const override { return 2; }
    bool has_members() const override { return true; }
    bool reaches_members() const override { return reaches_all; }
    bool hears_somebody() const override { return hears_one; }
    bool is_linked(node_id const&) const override { return false; }
    bool may_change() const override { return may; }
    void end_running_turn() override {}
    void end_step() override {
        if (erased) all.changed(*lamp);
    }
    void erase(object& o) override {
        ++erased;
        o.fields().erase(o.value());
    }
    void notify_expired(object&) override { ++expired; }
    void look_whether_awake() override {}
    bool is_runs(object const&) const override { return false; }
    bool has_file() const override { return false; }
    void find_due(due_query, std::function<void(std::vector<due_item> const*)>) override {}
    void clock_went_back() override {}
    object_type* type_of_row(due_item const&) override { return nullptr; }
    void load_due(due_item const&, std::function<void(bool)>) override {}
    void load_cold(type_and_key const&, std::function<void(bool)>) override {}
    std::vector<type_and_key> cold_that_ends() override { return {}; }
};

TEST_F(expired_objects, are_told_at_once_and_erased_when_every_clock_has_passed_the_deadline) {
    let_expire(us);
    world.run_for(2s);
    EXPECT_EQ(expired, 1);
    world.run_for(60s);
    EXPECT_EQ(erased, 0);
    world.run_for(10s);
    EXPECT_EQ(erased, 1);
    world.run_for(10min);
    EXPECT_EQ(erased, 1);
    EXPECT_EQ(expired, 1);
}

TEST_F(expired_objects, are_left_to_the_node_that_set_the_deadline_for_a_while) {
    let_expire(other);
    world.run_for(75s);
    EXPECT_EQ(erased, 0);
    world.run_for(10s);
    EXPECT_EQ(erased, 1);
}

TEST_F(expired_objects, stay_for_an_hour_if_a_member_cannot_be_reached) {
    reaches_all = false;
    let_expire(us);
    world.run_for(1h);
    EXPECT_EQ(erased, 0);
    world.run_for(2min);
    EXPECT_EQ(erased, 1);
}

TEST_F(expired_objects, stay_while_nobody_is_heard) {
    reaches_all = hears_one = false;
    let_expire(us);
    world.run_for(24h);
    EXPECT_EQ(erased, 0);
}

TEST_F(expired_objects, wait_until_something_may_be_changed) {
    may = false;
    let_expire(us);
    world.run_for(2min);
    EXPECT_EQ(erased, 0);
    may = true;
    world.run_for(1s);
    EXPECT_EQ(erased, 1);
}

} // namespace
} // namespace dunlin
