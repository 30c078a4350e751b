// What belongs to a turn, in which order, and how its changes are undone.
#include "plain_host.hpp"
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/space/core/object/type_registry.hpp>
#include <dunlin/lib/space/turns/turn.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct turned_lamp {
    counter lit;
    latest<std::string> colour;
    expiry until;
};
DUNLIN_OBJECT_AS("turned lamp", turned_lamp, lit, colour, until)

namespace {

struct changed_objects : testing::Test, plain_host {
    using objects = std::vector<object*>;
    type_registry types;
    object_type& lamps = types.of(struct_of<turned_lamp>());
    turn all;
    std::vector<std::shared_ptr<object>> made;

    void take_in_turn(object& o) override { all.add(o); }
    object& make(std::string const& key) {
        return *made.emplace_back(object::make(*this, lamps, key), object::destroy);
    }
    static turned_lamp& of(object& o) { return *static_cast<turned_lamp*>(o.value()); }
};

TEST_F(changed_objects, are_in_the_turn_once) {
    auto &a = make("a"), &b = make("b"), &c = make("c");
    of(b).lit += 1;
    of(a).lit += 1;
    of(b).colour = "red";
    of(c).lit += 1;
    EXPECT_EQ(all.take({nullptr, &c, &a}), (objects{&c, &a, &b}));
    EXPECT_TRUE(all.empty());
}

TEST_F(changed_objects, are_said_when_the_turn_ends) {
    EXPECT_TRUE(all.plan_end());
    EXPECT_FALSE(all.plan_end()) << "its end is posted already";
    all.end_has_come();
    all.begin_atomic();
    EXPECT_FALSE(all.plan_end()) << "an atomic ends when its function returns";
    all.end_atomic();
    EXPECT_TRUE(all.plan_end());
}

TEST_F(changed_objects, are_as_before_after_an_atomic_that_is_undone) {
    auto& a = make("a");
    undo_to_ = &all.begin_atomic();
    EXPECT_TRUE(all.is_atomic());
    of(a).lit += 3;
    of(a).colour = "red";
    EXPECT_GT(all.bytes(), 0);
    undo_to_ = nullptr;
    EXPECT_EQ(all.roll_back(), objects{&a});
    EXPECT_EQ(of(a).lit.value(), 0);
    EXPECT_FALSE(a.live());
    EXPECT_FALSE(a.in_turn || all.is_atomic());
    EXPECT_TRUE(all.empty());
    of(a).lit += 1;
    EXPECT_EQ(all.size(), 1) << "it can be changed again";
}

TEST_F(changed_objects, are_dropped_if_they_were_only_read) {
    auto &a = make("a"), &b = make("b");
    for (auto o : {&a, &b}) {
        of(*o).lit += 3;
        of(*o).until(std::chrono::seconds(1));
    }
    for (auto o : all.take()) {
        encoder delta;
        entry_writers named;
        named.begin(1);
        delta_writer f{delta, named, dot(1, 1), 1};
        EXPECT_TRUE(o->fields().flush(o->value(), f));
        o->in_turn = false;
    }
    wall_ms += 2'000;
    a.begin_anew();
    b.begin_anew();
    of(b).lit += 1;
    EXPECT_EQ(all.size(), 2);
    EXPECT_EQ(all.drop_unchanged(), objects{&a});
    EXPECT_EQ(of(a).lit.value(), 3) << "its value is back";
    EXPECT_EQ(all.take(), objects{&b});
    EXPECT_EQ(of(b).lit.value(), 1);
}

} // namespace
} // namespace dunlin
