// Pages of objects in the order of their hashes, wherever the objects are.
#include "stored_lamps.hpp"

namespace dunlin {
namespace {

struct paged_objects : stored_lamps {
    object_pages pages{space->types(), objects()};

    /// Returns all keys, read in pages of `limit` objects.
    keys read(std::size_t limit) {
        keys all;
        for (std::int64_t after = -1;;) {
            auto page = pages.objects(&lamps(), after, limit, lamp_rows(0, after));
            EXPECT_TRUE(page.whole);
            EXPECT_LE(page.objects.size(), limit);
            for (auto& o : page.objects) all.push_back(o->key);
            if (page.end) return all;
            after = page.last;
        }
    }
};

TEST_F(paged_objects, come_from_memory_rows_and_deltas_once_each) {
    add_resident("a");
    add_row("b"); // older than the object in memory
    add_resident("b");
    add_row("c");
    add_row("d");
    add_deltas("d", 2);
    add_deltas("e", 1);
    auto all = by_hash({"a", "b", "c", "d", "e"});
    for (std::size_t limit = 1; limit < 7; ++limit) EXPECT_EQ(read(limit), all) << limit;
    auto states = pages.states(-1, 100, lamp_rows());
    EXPECT_TRUE(states.whole && states.end);
    std::multimap<std::string, std::int64_t> lit;
    for (auto& [type, key, state] : states.objects) {
        if (type != lamps().name) continue;
        auto o = codec().make(lamps(), key);
        ASSERT_TRUE(codec().decode_from_peer(*o, state));
        lit.emplace(key, lamp_of(*o).lit.value());
    }
    EXPECT_EQ(lit, (decltype(lit){{"a", 1}, {"b", 2}, {"c", 1}, {"d", 3}, {"e", 1}}));
}

TEST_F(paged_objects, are_not_whole_if_a_row_is_damaged) {
    add_row("a");
    add_row("b");
    auto rows = lamp_rows();
    auto& b = *std::ranges::find(rows.items, "b", &list_item::key);
    b.object.is = row_presence::damaged;
    auto page = pages.objects(nullptr, -1, 100, rows);
    EXPECT_EQ(page.objects.size(), 1 + objects().reserved().size());
    EXPECT_FALSE(page.whole || page.has_nameless);
    EXPECT_EQ(page.damaged, (std::vector<type_and_key>{{&lamps(), "b"}}));
    EXPECT_FALSE(pages.states(-1, 100, rows).whole);
    b.key = "B"; // the damage is in the name
    page = pages.objects(nullptr, -1, 100, rows);
    EXPECT_TRUE(page.has_nameless);
    EXPECT_TRUE(page.damaged.empty());
}

} // namespace
} // namespace dunlin
