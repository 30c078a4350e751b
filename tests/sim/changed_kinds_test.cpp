// A field whose type has changed would read as empty. So the type is refused, also if the other one arrives later.
#include "cluster_fixture.hpp"

namespace changed_kinds {

using namespace clusters;
using dunlin::latest, dunlin::map;

namespace before {
struct part {
    latest<std::int64_t> weight;
};
DUNLIN_OBJECT_AS("part", part, weight)
struct item {
    dunlin::indexed<dunlin::counter> sold;
    latest<std::int64_t> price, size;
    dunlin::set<std::int64_t> codes;
    map<std::int64_t, dunlin::counter> by_key;
    map<std::string, latest<bool>> by_element;
    dunlin::list<std::int64_t> steps;
    map<std::string, part> parts;
    part main;
};
DUNLIN_OBJECT_AS("item", item, sold, price, size, codes, by_key, by_element, steps, parts, main)
} // namespace before

namespace after {
struct part {
    latest<double> weight;
};
DUNLIN_OBJECT_AS("part", part, weight)
struct item {
    dunlin::indexed<dunlin::counter> sold;
    latest<double> price;
    part size;
    dunlin::set<std::string> codes;
    map<std::string, dunlin::counter> by_key;
    map<std::string, latest<std::string>> by_element;
    dunlin::list<double> steps;
    map<std::string, part> parts;
    part main;
};
DUNLIN_OBJECT_AS("item", item, sold, price, size, codes, by_key, by_element, steps, parts, main)
} // namespace after

std::multiset<std::string> const changed{"by_element", "by_key", "codes", "main.weight", "price", "steps"};

/// The fields that the alarms of node i name.
std::multiset<std::string> fields_in_alarms(cluster& c, std::size_t i) {
    std::multiset<std::string> all;
    for (auto& a : c.alarms(i))
        if (auto at = a.find("the field "); at != a.npos && a.find("declare it in the same way in both") != a.npos)
            all.insert(a.substr(at + 10, a.find(' ', at + 10) - at - 10));
    return all;
}
void write_old(cluster& c) {
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<before::item> x = co_await n.open<before::item>("x");
        x->price = 1090;
        co_await n.seal().saved();
    });
}
constexpr int uses = 4;
void use_new(cluster& c, std::size_t i, int how) {
    c.run(i, [how](dunlin::node& n) -> awaitable<void> {
        dunlin::page_cursor first;
        auto ranking = [&] { return n.all<after::item>().order_by(&after::item::sold); };
        if (how == 0) co_await n.open<after::item>("x");
        if (how == 1) co_await n.list<after::item>(first, 10);
        if (how == 2) co_await ranking().read();
        if (how == 3) (void)n.watch<after::item>();
    });
    c.advance(1s);
}

TEST(changed_kinds, are_refused_at_each_use_of_the_type) {
    for (int how = 0; how < uses; ++how) {
        cluster c(1, seed(3301));
        write_old(c);
        c.stop(0);
        c.restart(0);
        for (int const now : {how, 0}) {
            std::string said;
            try {
                use_new(c, 0, now);
            } catch (boost::system::system_error const& e) { said = e.what(); }
            for (auto const& field : changed)
                EXPECT_NE(said.find("item." + field + " was stored as"), said.npos) << how;
            EXPECT_NE(said.find("item.size is gone"), said.npos) << how;
            EXPECT_NE(said.find("part.weight was stored as"), said.npos) << how;
        }
    }
}

TEST(changed_kinds, are_refused_when_the_other_kind_arrives_from_a_peer) {
    for (bool by_state : {false, true}) {
        cluster c(2, seed(3302), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); });
        use_new(c, 1, 0);
        c.partition({0}, {1});
        c.advance(2min);
        write_old(c);
        for (auto made = entries(c, 0); by_state && cut_entries(c, 0) < made;) fill_log(c, 0, 50);
        EXPECT_TRUE(fields_in_alarms(c, 1).empty());
        c.heal();
        ASSERT_SETTLES(c);
        EXPECT_EQ(fields_in_alarms(c, 1), changed) << by_state;
        EXPECT_TRUE(fields_in_alarms(c, 0).empty()) << "declaring a type writes nothing";
        EXPECT_THROW(use_new(c, 1, 0), boost::system::system_error) << by_state;
    }
}

TEST(changed_kinds, are_refused_in_both_programs_if_they_were_written_apart) {
    cluster c(2, seed(3303));
    c.partition({0}, {1});
    c.advance(2min);
    write_old(c);
    c.node(1).open_now<after::item>("x")->price = 10.9;
    c.heal();
    ASSERT_SETTLES(c);
    for (int run = 0; run < 2; ++run) {
        EXPECT_THROW(write_old(c), boost::system::system_error) << run;
        EXPECT_THROW(use_new(c, 1, 0), boost::system::system_error) << run;
        for (std::size_t i = 0; i < 2; ++i) c.stop(i), c.restart(i);
        ASSERT_SETTLES(c);
    }
}

} // namespace changed_kinds
