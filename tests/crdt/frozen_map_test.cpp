// Snapshots of maps whose elements expire: they share their copies, and still show what the map shows.
#include "rig.hpp"
#include <dunlin/crdt/type/copies.hpp>
#include <gtest/gtest.h>
#include <random>

namespace frozen_map_test {
using namespace rig;
using namespace std::chrono_literals;

struct visit {
    dunlin::latest<int> page;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(visit, page, expires)
struct hall {
    dunlin::presence<int> who;
    dunlin::map<int, dunlin::expiry> online;
    dunlin::map<int, visit> visits;
    dunlin::map<int, dunlin::presence<int>> tables;
};
DUNLIN_OBJECT(hall, who, online, visits, tables)

dunlin::refusing_owner refusing([] { throw std::logic_error("frozen"); });

std::shared_ptr<hall> snapshot_of(replica& r) {
    auto const copy = dunlin::make_element(dunlin::struct_of<hall>(), refusing);
    dunlin::struct_of<hall>().freeze(&r.get<hall>(), copy.get() + 1, refusing);
    return {copy, reinterpret_cast<hall*>(copy.get() + 1)};
}
std::string content(hall const& h) {
    auto text = dunlin::json_text(dunlin::struct_of<hall>(), &h);
    for (auto const size : {h.who.size(), h.online.size(), h.visits.size(), h.tables.size()})
        text += " " + std::to_string(size);
    for (auto [name, here] : h.who.ordered()) text += " " + std::to_string(here.value());
    for (auto [key, end] : h.online.ordered()) text += end.is_over() ? " over" : " on";
    return text;
}

struct frozen_map : testing::Test {
    replica a{writer(1), {&dunlin::struct_of<hall>()}}, b{writer(2), {&dunlin::struct_of<hall>()}};
    hall& x = a.get<hall>();

    void SetUp() override { TearDown(); }
    void TearDown() override {
        object::wall_ms = 0;
        object::leases.clear();
    }
};

TEST_F(frozen_map, shares_unchanged_elements_until_the_next_deadline) {
    a.turn([&] { x.who.announce("ada", 1), x.online[1](10s), x.online[2](20s), x.tables[1].announce("bob", 2); });
    auto const first = snapshot_of(a);
    object::wall_ms = 9'999;
    a.turn([&] { x.who.announce("cid", 3); });
    auto const second = snapshot_of(a);
    EXPECT_EQ(first->who.find("ada"), second->who.find("ada"));
    EXPECT_EQ(first->online.find(2), second->online.find(2));
    EXPECT_EQ(first->tables.find(1)->find("bob"), second->tables.find(1)->find("bob"));
    EXPECT_EQ(second->online.find(1)->left(), 1ms);
    EXPECT_THROW(second->online[1](1s), std::logic_error);
    object::wall_ms = 10'000;
    EXPECT_FALSE(snapshot_of(a)->online.contains(1));
    EXPECT_FALSE(first->online.find(1)->is_over());
}

TEST_F(frozen_map, shows_what_the_map_showed_whatever_clocks_and_leases_do) {
    std::mt19937 random(1);
    auto const below = [&](unsigned n) { return int(random() % n); };
    auto const change = [&](hall& h) {
        auto const key = below(4);
        auto const name = std::to_string(below(4));
        auto const after = std::chrono::milliseconds(below(100));
        if (!below(3)) h.who.announce(name, below(100));
        if (!below(9)) h.who.leave(name);
        if (!below(3)) h.online[key](after);
        if (!below(3)) h.visits[key]->page = below(9), h.visits[key]->expires(after);
        if (!below(3)) h.tables[key].announce(name, below(100));
    };
    std::vector<std::pair<std::shared_ptr<hall>, std::string>> taken;
    for (int step = 0; step < 3000; ++step) {
        object::wall_ms += below(12) - 2;
        if (!below(4)) object::leases[writer(1 + unsigned(below(2)))] = object::wall_ms + below(90) - 30;
        if (!below(4)) {
            auto const of_a = a.turn([&] { change(x); }), of_b = b.turn([&] { change(b.get<hall>()); });
            if (of_a) b.absorb(*of_a);
            if (of_b) a.absorb(*of_b);
        }
        taken.emplace_back(snapshot_of(a), content(x));
        ASSERT_EQ(content(*taken.back().first), content(x)) << step;
    }
    for (auto const& [snapshot, then] : taken) ASSERT_EQ(content(*snapshot), then);
}
} // namespace frozen_map_test
