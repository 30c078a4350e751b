// List elements that can expire: those with an `expiry` field, and those with a `presence` field.
#include "list_plan.hpp"
#include <dunlin/crdt/map.hpp>
#include <dunlin/crdt/presence.hpp>

namespace list_ends_test {
using namespace list_plan;
using namespace std::chrono_literals;

struct desk {
    dunlin::latest<std::string> name;
    dunlin::presence<std::int64_t> here;
    dunlin::map<std::string, dunlin::expiry> booked;
};
DUNLIN_OBJECT_AS("list_desk", desk, name, here, booked)
struct office {
    dunlin::list<desk> desks;
    dunlin::list<dunlin::expiry> reminders;
    dunlin::list<dunlin::presence<std::int64_t>> doors;
    dunlin::map<std::string, dunlin::list<task>> plans;
    dunlin::list<dunlin::list<task>> days;
};
DUNLIN_OBJECT_AS("list_office", office, desks, reminders, doors, plans, days)

auto& wall = rig::object::wall_ms;
auto& leases = rig::object::leases;

struct list_ends : testing::Test {
    list_ends() { wall = 1000; }
    ~list_ends() override {
        wall = 0;
        leases.clear();
    }
};

TEST_F(list_ends, an_expired_element_keeps_its_position_until_it_is_erased) {
    two t{"a", "b", "c"};
    t.b.absorb(*t.a.turn([&] { t.x.tasks[1].ends(10ms); }));
    EXPECT_FALSE(t.y.tasks[1].ends.is_over());
    EXPECT_EQ(sweep(t.a).next_ms, 1010);
    wall = 1010;
    for (auto p : {&t.x, &t.y}) {
        EXPECT_EQ(p->tasks.size(), 3u);
        EXPECT_TRUE(p->tasks[1].ends.is_over());
        EXPECT_EQ(p->tasks[1].title, "b") << "a program that does not skip it sees what was in it";
        EXPECT_FALSE(p->tasks[2].ends.is_over());
    }
    EXPECT_EQ(sweep(t.a, 1000, 500).next_ms, 1510) << "the time to erase it has not come";
    EXPECT_FALSE(t.a.turn([] {}));
    auto erased = t.a.turn([&] { EXPECT_EQ(sweep(t.a).erased, 1u); });
    ASSERT_TRUE(erased);
    t.b.absorb(*erased);
    EXPECT_EQ(t.titles(), "a c ");
    EXPECT_EQ(t.a.save(), t.b.save());
    EXPECT_EQ(sweep(t.b).next_ms, dunlin::never_ms);
}

TEST_F(list_ends, a_sweep_erases_only_so_many_and_says_when_there_is_more) {
    two t{"a", "b", "c", "d", "e"};
    t.a.turn([&] {
        for (std::size_t k = 0; k < 4; ++k) t.x.tasks[k].ends(std::chrono::milliseconds(k));
    });
    wall = 1003;
    t.a.turn([&] {
        auto e = sweep(t.a, 3);
        EXPECT_EQ(e.erased, 3u);
        EXPECT_LE(e.next_ms, wall);
        EXPECT_TRUE(e.expired);
        EXPECT_EQ(e.looked, 5u);
    });
    t.a.turn([&] { EXPECT_EQ(sweep(t.a, 3).erased, 1u); });
    ASSERT_EQ(t.x.tasks.size(), 1u);
    EXPECT_EQ(t.x.tasks[0].title, "e");
}

TEST_F(list_ends, lists_without_deadlines_are_not_walked) {
    class rig::object o(dunlin::struct_of<office>(), nullptr, nullptr);
    dunlin::list<std::string> words;
    dunlin::list<dunlin::counter> sums;
    EXPECT_FALSE(words.of().may_end() || sums.of().may_end());
    EXPECT_TRUE(dunlin::list<task>::of().may_end() && dunlin::list<desk>::of().may_end());
}

TEST_F(list_ends, a_change_that_the_erase_has_not_seen_keeps_the_element_and_its_deadline) {
    for (bool by_states : {false, true}) {
        wall = 1000;
        two t{"a", "b"};
        t.b.absorb(*t.a.turn([&] { t.x.tasks[0].ends(10ms); }));
        wall = 1100;
        t.at_once([&](plan&) { sweep(t.a); }, [](plan& p) { p.tasks[0].votes += 1; }, by_states);
        ASSERT_EQ(t.titles(), "a b ");
        EXPECT_TRUE(t.x.tasks[0].ends.is_over());
        t.b.absorb(*t.a.turn([&] { sweep(t.a); }));
        EXPECT_EQ(t.titles(), "b ");
    }
}

TEST_F(list_ends, a_deadline_that_was_put_off_counts) {
    two t{"a"};
    t.b.absorb(*t.a.turn([&] { t.x.tasks[0].ends(10ms); }));
    wall = 1020;
    t.a.absorb(*t.b.turn([&] { t.y.tasks[0].ends.keep(1s); }));
    EXPECT_FALSE(t.x.tasks[0].ends.is_over());
    EXPECT_EQ(sweep(t.a).erased, 0u);
    t.a.turn([&] { t.x.tasks[0].ends.never(); });
    EXPECT_EQ(sweep(t.a).next_ms, dunlin::never_ms);
}

TEST_F(list_ends, an_element_can_be_a_deadline_or_hold_maps_and_lists_with_deadlines) {
    replica a{writer(1), {&dunlin::struct_of<office>()}}, b{writer(2), {&dunlin::struct_of<office>()}, 3};
    auto &x = a.get<office>(), &y = b.get<office>();
    b.absorb(*a.turn([&] {
        x.reminders.push_back()(5ms);
        x.reminders.push_back()(1h);
        x.reminders.push_back();
        x.desks.push_back().booked["ann"](5ms);
        x.desks[0].booked["bob"](1h);
        x.plans["ann"]->push_back().ends(5ms);
        x.plans["ann"]->push_back().title = "rest";
        x.days.push_back().push_back().ends(5ms);
        x.days[0].push_back().title = "rest";
    }));
    wall = 1005;
    EXPECT_TRUE(y.reminders[0].is_over());
    EXPECT_EQ(y.desks[0].booked.size(), 1u) << "a map hides what has expired";
    auto e = b.turn([&] { EXPECT_EQ(sweep(b).erased, 4u); });
    a.absorb(*e);
    EXPECT_EQ(a.save(), b.save());
    EXPECT_EQ(x.reminders.size(), 2u);
    EXPECT_EQ(x.desks.size(), 1u);
    EXPECT_EQ(x.plans["ann"]->size(), 1u);
    EXPECT_EQ(x.days[0].size(), 1u);
}

TEST_F(list_ends, names_in_an_element_are_shown_while_their_node_is_there) {
    replica a{writer(1), {&dunlin::struct_of<office>()}}, b{writer(2), {&dunlin::struct_of<office>()}, 3};
    auto &x = a.get<office>(), &y = b.get<office>();
    b.absorb(*a.turn([&] {
        x.desks.push_back().here.announce("ann", 1);
        x.doors.push_back().announce("ann", 2);
    }));
    EXPECT_EQ(y.desks[0].here.find("ann")->value(), 1);
    EXPECT_EQ(y.doors[0].find("ann")->value(), 2);
    leases[writer(1)] = 1000;
    EXPECT_TRUE(y.desks[0].here.empty());
    EXPECT_TRUE(y.doors[0].empty());
    EXPECT_EQ(y.doors.size(), 1u) << "nobody is at the door, but it is there";
    a.absorb(*b.turn([&] { EXPECT_EQ(sweep(b).erased, 2u); }));
    leases.clear();
    EXPECT_TRUE(x.doors[0].empty());
    EXPECT_EQ(a.save(), b.save());
}

TEST_F(list_ends, an_erase_of_what_has_expired_can_be_undone) {
    two t{"a", "b"};
    t.a.turn([&] { t.x.tasks[0].ends(0ms); });
    auto before = t.a.save();
    EXPECT_FALSE(t.a.atomic([&] {
        sweep(t.a);
        EXPECT_EQ(t.x.tasks.size(), 1u);
        return false;
    }));
    EXPECT_EQ(t.a.save(), before);
}

} // namespace list_ends_test
