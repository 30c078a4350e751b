// -0.0 and 0.0 are the same map key and the same set element. A -0.0 that an older release has stored stays unchanged,
// and a lookup of either zero finds it.
#include "rig.hpp"
#include <boost/json/serialize.hpp>
#include <cmath>
#include <gtest/gtest.h>

namespace zeros {
using namespace rig;
using dunlin::bytes_view;

struct spot {
    double x = 0, y = 0;
    std::string name;
};
BOOST_DESCRIBE_STRUCT(spot, (), (x, y, name))

struct numbers {
    dunlin::set<double> plain;
    dunlin::set<float, dunlin::remove_wins> removable;
    dunlin::set<double, dunlin::grow_only> growing;
    dunlin::set<spot> spots;
    dunlin::set<std::vector<double>> lists;
    dunlin::map<double, dunlin::counter> keys;
    dunlin::map<std::string, dunlin::map<double, dunlin::set<double>>> deep;
    dunlin::latest<double> sign;
};
DUNLIN_OBJECT(numbers, plain, removable, growing, spots, lists, keys, deep, sign)

/// The same types as in an older release, which stored -0.0 as it was given.
namespace old {
template <class T, class Policy = dunlin::add_wins> struct exact_set : dunlin::set<T, Policy> {
    void put(T const& x) {
        dunlin::encoder out;
        dunlin::value_codec<T>::put(out, x);
        this->insert_bytes(out.view());
    }
};
template <class V> struct exact_map : dunlin::map<double, V> {
    V& at(double k) {
        dunlin::encoder key, path;
        dunlin::value_codec<double>::put(key, k);
        path.bytes(key.view());
        return *static_cast<V*>(this->reach_path(dunlin::ops_of<V>(), path.view()));
    }
};
struct numbers {
    exact_set<double> plain;
    exact_set<float, dunlin::remove_wins> removable;
    exact_set<double, dunlin::grow_only> growing;
    exact_set<spot> spots;
    exact_set<std::vector<double>> lists;
    exact_map<dunlin::counter> keys;
    dunlin::map<std::string, exact_map<exact_set<double>>> deep;
};
DUNLIN_OBJECT_AS("numbers", numbers, plain, removable, growing, spots, lists, keys, deep)
} // namespace old

struct old_and_new {
    replica before{writer(1), {&dunlin::struct_of<old::numbers>()}}, now{writer(2), {&dunlin::struct_of<numbers>()}};
    old::numbers& theirs = before.get<old::numbers>();
    numbers& x = now.get<numbers>();

    /// Stores the given zero in every field, as the older release does.
    void store(double zero) {
        before.turn([&] {
            theirs.plain.put(zero);
            theirs.removable.put(float(zero));
            theirs.growing.put(zero);
            theirs.spots.put({zero, 1, "a"});
            theirs.lists.put({1, zero, 2});
            theirs.keys.at(zero) += 5;
            theirs.deep["d"]->at(zero).put(zero);
        });
    }
    void exchange() {
        auto s = before.save(), t = now.save();
        now.join(s);
        before.join(t);
    }
};

TEST(zeros, are_one_element_and_one_key) {
    replica r(writer(1), {&dunlin::struct_of<numbers>()});
    auto& x = r.get<numbers>();
    r.turn([&] {
        EXPECT_TRUE(x.plain.insert(-0.0));
        EXPECT_FALSE(x.plain.insert(0.0));
        EXPECT_FALSE(std::signbit(*x.plain.begin()));
        EXPECT_TRUE(x.removable.insert(-0.0f));
        EXPECT_FALSE(x.removable.insert(0.0f));
        EXPECT_TRUE(x.spots.insert({-0.0, -0.0, "a"}));
        EXPECT_FALSE(x.spots.insert({0.0, -0.0, "a"}));
        EXPECT_TRUE(x.spots.contains({0.0, 0.0, "a"}));
        EXPECT_TRUE(x.lists.insert({1, -0.0}));
        EXPECT_TRUE(x.lists.contains({1, 0.0}));
        x.keys[-0.0] += 1;
        x.keys[0.0] += 1;
        x.deep["a"][-0.0]->insert(-0.0);
        x.sign = -0.0;
    });
    EXPECT_EQ(std::int64_t(x.keys[0.0]), 2);
    EXPECT_EQ(x.keys.size(), 1u);
    EXPECT_TRUE(x.deep["a"][0.0]->contains(0.0));
    EXPECT_TRUE(std::signbit(x.sign.value())) << "a value is kept as it is";
    EXPECT_EQ(boost::json::serialize(r.json().at("keys")), R"({"0":2})");
    dunlin::set<double> detached;
    detached.insert(-0.0);
    EXPECT_TRUE(detached.erase(0.0));
}

TEST(zeros, that_were_stored_with_a_sign_are_found_by_either) {
    for (double asked : {0.0, -0.0}) {
        old_and_new t;
        t.store(-0.0);
        t.exchange();
        auto& x = t.x;
        EXPECT_TRUE(std::signbit(*x.plain.begin())) << "it stays as it came";
        EXPECT_TRUE(x.plain.contains(asked) && x.removable.contains(float(asked)) && x.growing.contains(asked));
        EXPECT_TRUE(x.spots.contains({asked, 1, "a"}));
        EXPECT_FALSE(x.spots.contains({asked, 1, "b"}));
        EXPECT_TRUE(x.lists.contains({1, asked, 2}));
        EXPECT_EQ(std::int64_t(x.keys[asked]), 5);
        EXPECT_TRUE(x.keys.contains(asked));
        EXPECT_TRUE((*x.deep["d"][asked]).contains(asked));
        std::size_t seen = 0;
        for (auto [k, v] : x.keys.from(asked)) seen += k == 0 && std::int64_t(v) == 5;
        for (auto [k, v] : x.keys.range(asked, 1)) seen += k == 0;
        EXPECT_TRUE(x.keys.range(-1, asked).begin() == std::default_sentinel);
        EXPECT_EQ(seen, 2u);
        t.now.turn([&] {
            EXPECT_FALSE(x.plain.insert(asked));
            EXPECT_FALSE(x.growing.insert(asked));
            x.keys[asked] += 1;
        });
        EXPECT_EQ(x.plain.size(), 1u);
        EXPECT_EQ(x.keys.size(), 1u);
        t.exchange();
        ASSERT_EQ(t.theirs.keys.size(), 1u);
        EXPECT_EQ(std::int64_t((*t.theirs.keys.begin()).second), 6) << "the key goes on under the name that it has";
        t.now.turn([&] {
            EXPECT_TRUE(x.plain.erase(asked) && x.removable.erase(float(asked)) && x.spots.erase({asked, 1, "a"}));
            EXPECT_TRUE(x.lists.erase({1, asked, 2}) && x.keys.erase(asked));
            EXPECT_TRUE(x.deep["d"]->erase(asked));
            EXPECT_FALSE(x.plain.contains(0.0) || x.plain.contains(-0.0) || x.keys.contains(asked));
        });
        t.exchange();
        EXPECT_TRUE(t.theirs.plain.empty() && t.theirs.removable.empty() && t.theirs.spots.empty() &&
                    t.theirs.lists.empty());
        EXPECT_TRUE(t.theirs.keys.empty() && t.theirs.deep.empty());
        EXPECT_TRUE(t.now.turn([&] { x.plain.insert(asked); }));
        EXPECT_FALSE(std::signbit(*x.plain.begin())) << "what is new has none";
    }
}

// If an older release has stored both zeros, both are shown, as on every other node. One erase removes both.
TEST(zeros, of_both_signs_go_together) {
    old_and_new t;
    t.store(-0.0);
    t.store(0.0);
    t.exchange();
    EXPECT_EQ(t.x.plain.size(), 2u);
    t.now.turn([&] {
        EXPECT_TRUE(t.x.plain.erase(0.0) && t.x.removable.erase(0.0f) && t.x.keys.erase(-0.0) &&
                    t.x.spots.erase({0, 1, "a"}));
    });
    EXPECT_TRUE(t.x.plain.empty() && t.x.removable.empty() && t.x.keys.empty() && t.x.spots.empty());
    t.exchange();
    EXPECT_TRUE(t.theirs.plain.empty() && t.theirs.removable.empty() && t.theirs.keys.empty());
}

TEST(names, in_json_are_all_different) {
    std::vector<std::string> all{
        "\xff", "$bytes:/w==", "$bytes:", "$bytes:JGJ5dGVzOi93PT0=", "", "$byte", "/w==", "$bytes:\xff"};
    std::set<std::string> shown;
    for (auto& name : all) {
        shown.insert(dunlin::json_name(name));
        EXPECT_EQ(dunlin::json_name(name), dunlin::value_to_key('s', name));
    }
    EXPECT_EQ(shown.size(), all.size());
    EXPECT_EQ(dunlin::json_name("$byte"), "$byte");
    dunlin::map<std::string, dunlin::counter> m;
    m["\xff"] += 1;
    m["$bytes:/w=="] += 2;
    boost::json::value out;
    dunlin::ops_of<dunlin::map<std::string, dunlin::counter>>().to_json(&m, out);
    EXPECT_EQ(out.as_object().size(), 2u);
}
} // namespace zeros
