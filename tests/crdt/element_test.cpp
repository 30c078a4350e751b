// Map elements: `m[k].f()` does the same as `m[k]->f()`, and reading an element does not create it.
#include "rig.hpp"
#include <boost/describe/class.hpp>
#include <gtest/gtest.h>
#include <sstream>

namespace element_test {
using namespace std::chrono_literals;

struct point {
    int x = 0, y = 0;
    auto operator<=>(point const&) const = default;
    void join(point const& p) {
        x = std::max(x, p.x);
        y = std::max(y, p.y);
    }
};
BOOST_DESCRIBE_STRUCT(point, (), (x, y))

struct player {
    dunlin::latest<std::string> name;
    dunlin::counter score;
};
DUNLIN_OBJECT(player, name, score)

template <class V> using by_name = dunlin::map<std::string, V>;

TEST(element, a_dot_does_what_the_arrow_does) {
    by_name<dunlin::set<int>> bag;
    EXPECT_TRUE(bag["x"].insert(1));
    EXPECT_FALSE(bag["x"]->insert(1));
    EXPECT_TRUE(bag["x"].contains(1));
    EXPECT_EQ(bag["x"].size(), 1u);
    for (int n : bag["x"]) EXPECT_EQ(n, 1);
    EXPECT_TRUE(bag["x"].erase(1));
    EXPECT_TRUE(bag["x"].empty());

    by_name<dunlin::counter> scores;
    scores["ann"] += 3;
    ++scores["ann"];
    EXPECT_EQ(scores["ann"].value(), 4);
    scores["ann"].reset();
    EXPECT_EQ(scores["ann"].value(), 0);

    by_name<dunlin::flag> on;
    on["a"].enable();
    EXPECT_TRUE(on["a"].value());
    on["a"].disable();
    EXPECT_FALSE(on["a"].value());
}

TEST(element, every_type_of_field_takes_a_dot) {
    by_name<dunlin::latest<point>> at;
    at["a"] = {1, 2};
    EXPECT_EQ(at["a"].value(), (point{1, 2}));
    by_name<dunlin::siblings<int>> page;
    page["a"] = 4;
    EXPECT_EQ(page["a"].values(), std::vector<int>{4});
    EXPECT_FALSE(page["a"].conflict());
    by_name<dunlin::maximum<int>> most;
    EXPECT_TRUE(most["a"].raise(3));
    EXPECT_FALSE(most["a"].raise(2));
    by_name<dunlin::minimum<int>> least;
    EXPECT_TRUE(least["a"].lower(3));
    by_name<dunlin::joined<point>> extent;
    extent["a"].join({3, 0});
    extent["a"].join({0, 5});
    EXPECT_EQ(extent["a"].value(), (point{3, 5}));
    by_name<dunlin::set<point>> places;
    places["a"].insert({1, 2});
    EXPECT_TRUE(places["a"].contains({1, 2}));
    by_name<dunlin::once<>> done;
    EXPECT_TRUE(done["a"].accept("id"));
    EXPECT_FALSE(done["a"].accept("id"));
    by_name<dunlin::expiry> online;
    online["a"].keep(10s);
    EXPECT_EQ(online["a"].left(), 10625ms); // keep() adds a sixteenth of the 10 s
    by_name<dunlin::ephemeral<point>> cursors;
    cursors["a"].set({1, 2});
    EXPECT_EQ(cursors["a"].value().y, 2);
    by_name<dunlin::presence<std::string>> rooms;
    rooms["a"].announce("ada", "seat 3");
    EXPECT_TRUE(rooms["a"].leave("ada"));
}

TEST(element, a_map_in_a_map_takes_a_dot) {
    by_name<by_name<dunlin::counter>> deep;
    deep["a"]["b"] += 2;
    EXPECT_TRUE(deep["a"].contains("b"));
    EXPECT_EQ(deep["a"].find("b")->value(), 2);
    for (auto [key, n] : deep["a"].ordered()) EXPECT_EQ(n.value(), 2) << key;
    EXPECT_TRUE(deep["a"].erase("b"));
    EXPECT_EQ(deep["a"].size(), 0u);
}

TEST(element, reading_makes_nothing) {
    by_name<dunlin::set<int>> bag;
    EXPECT_EQ(bag["x"].size(), 0u);
    EXPECT_FALSE(bag["x"].contains(1));
    for (int n : bag["x"]) FAIL() << n;
    EXPECT_FALSE(bag.contains("x"));
}

TEST(element, a_name_stays_good) {
    by_name<dunlin::set<int>> bag;
    auto x = bag["x"];
    x.insert(1);
    bag.erase("x");
    EXPECT_TRUE(x.empty());
    x.insert(2);
    EXPECT_TRUE(bag["x"].contains(2));
}

TEST(element, an_element_is_assigned_by_its_value) {
    by_name<dunlin::latest<int>> n;
    n["a"] = 5;
    n["b"] = n["a"];
    n["a"] = 6;
    EXPECT_EQ(n["b"].value(), 5);
    auto name = n["a"];
    name = n["b"]; // `name` now refers to element "b"
    name = 7;
    EXPECT_EQ(n["a"].value(), 6);
    EXPECT_EQ(n["b"].value(), 7);
}

TEST(element, an_element_is_compared_by_its_value) {
    by_name<dunlin::counter> scores;
    by_name<dunlin::latest<std::string>> names;
    scores["ann"] += 5;
    names["a"] = "Ada";
    EXPECT_TRUE(scores["ann"] == 5);
    EXPECT_TRUE(names["a"] == "Ada");
    EXPECT_FALSE(names["b"] == "Ada");
}

TEST(element, fields_and_elements_are_compared_with_their_like) {
    player a, b;
    by_name<dunlin::latest<std::string>> names;
    a.name = "Ada";
    b.name = "Eve";
    names["x"] = "Ada";
    EXPECT_TRUE(a.name != b.name && a.name < b.name && b.name > std::string("Ada"));
    EXPECT_TRUE(names["x"] == a.name && names["x"] != names["y"] && names["y"] == names["z"]);
    dunlin::latest<std::chrono::sys_seconds> at;
    EXPECT_TRUE(at < std::chrono::sys_seconds(5s));
}

TEST(element, a_number_is_counted_up_and_gives_the_value_before) {
    by_name<dunlin::counter> scores;
    EXPECT_EQ(scores["ann"]++, 0);
    EXPECT_EQ(scores["ann"]--, 1);
    dunlin::counter n;
    EXPECT_EQ(n++, 0);
    EXPECT_EQ(n--, 1);
    EXPECT_EQ(n, 0);
}

/// Generic code can detect operations with `requires`. So an operation that is forbidden must not appear to exist.
template <class F> constexpr bool adds = requires(F& f) { f += 1; };
template <class F> constexpr bool has_keys = requires(F& f) { f[1]; };
static_assert(adds<dunlin::counter> && !adds<dunlin::latest<bool>> && !std::is_assignable_v<dunlin::counter&, int>);
static_assert(has_keys<dunlin::map<int, dunlin::flag>> && !has_keys<dunlin::set<int>>);
static_assert(!std::is_assignable_v<dunlin::maximum<int>&, int>);

TEST(element, fields_of_one_type_are_assigned_by_value) {
    player a, b;
    a.name = "Ada";
    b.name = a.name;
    a.name = "Eve";
    EXPECT_EQ(b.name.value(), "Ada");
    dunlin::flag on, too;
    on = true;
    too = on;
    EXPECT_TRUE(too);
}

TEST(element, a_struct_keeps_the_arrow) {
    by_name<player> all;
    all["ada"]->name = "Ada";
    all["ada"]->score += 1;
    EXPECT_EQ((*all["ada"]).name.value(), "Ada");
    std::ostringstream out;
    out << all["ada"];
    EXPECT_EQ(out.str(), R"({"name":"Ada","score":1})");
}
} // namespace element_test
