// An element of a list that was emptied and then erased leaves no record. A join must not bring it back.
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/sim/rig.hpp>
#include <gtest/gtest.h>

namespace list_emptied_test {
namespace rig = dunlin::sim::rig;

struct crate {
    dunlin::set<int> labels;
    dunlin::counter weight;
};
DUNLIN_OBJECT(crate, labels, weight)
struct crates {
    dunlin::list<crate> all;
};
DUNLIN_OBJECT(crates, all)

struct emptied_element : testing::Test {
    std::vector<dunlin::struct_ops const*> types{&dunlin::struct_of<crates>()};
    rig::replica a{rig::writer(1), types}, b{rig::writer(2), types};
    dunlin::list<crate>& here = a.get<crates>().all;
    dunlin::list<crate>& there = b.get<crates>().all;

    void exchange_states() {
        auto of_b = b.save();
        b.join(a.save());
        a.join(of_b);
        EXPECT_EQ(a.json(), b.json());
    }
};

TEST_F(emptied_element, stays_erased) {
    b.absorb(*a.turn([&] { here.push_back().labels.insert(1); }));
    a.turn([&] { here[0].labels.clear(); });
    a.turn([&] { here.erase(0); });
    exchange_states();
    EXPECT_TRUE(there.empty());
}

TEST_F(emptied_element, survives_with_a_concurrent_change_and_nothing_else) {
    b.absorb(*a.turn([&] { here.push_back().weight += 5; }));
    a.turn([&] { here[0].weight.reset(); });
    a.turn([&] { here.erase(0); });
    dunlin::slot_set own;
    own.add(a.self());
    for (auto walk : {dunlin::tombstone_walk{}, dunlin::tombstone_walk{&own}}) {
        types[0]->sweep(a.at().value(), walk);
        ASSERT_EQ(walk.found, 1u);
    }
    b.turn([&] { there[0].weight += 2; });
    exchange_states();
    ASSERT_EQ(there.size(), 1u);
    EXPECT_EQ(there[0].weight, 2);
}

} // namespace list_emptied_test
