// Pages of objects in the order of their hashes, wherever the objects are.
#include "scattered_lamps.hpp"

namespace dunlin {
namespace {

struct paged_objects : scattered_lamps<page_host> {
    object_pages pages{*this, cold, codec};

    list_page rows(std::int64_t after = -1) const { return file.page({1, 0, after}); }
    /// Returns all keys, read in pages of `limit` objects.
    keys read(std::size_t limit) {
        keys all;
        for (std::int64_t after = -1;;) {
            auto page = pages.objects(&lamps, after, limit, rows(after));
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
    add_resident("b");
    add_row("b"); // older than the object in memory
    add_row("c");
    add_row("d");
    add_deltas("d", 2);
    add_deltas("e", 1);
    auto all = by_hash({"a", "b", "c", "d", "e"});
    for (std::size_t limit = 1; limit < 7; ++limit) EXPECT_EQ(read(limit), all) << limit;
    auto states = pages.states(-1, 100, rows());
    EXPECT_TRUE(states.whole && states.end);
    EXPECT_EQ(states.objects.size(), 5u);
    for (auto& [type, key, state] : states.objects) {
        auto o = codec.make(lamps, key);
        ASSERT_TRUE(codec.decode_from_peer(*o, state));
        EXPECT_EQ(lamp_of(*o).lit.value(), key == "d" ? 2 : 1) << key;
    }
}

TEST_F(paged_objects, are_not_whole_if_a_row_is_damaged) {
    add_row("a");
    add_row("b", row_presence::damaged);
    auto read = rows();
    auto page = pages.objects(nullptr, -1, 100, read);
    EXPECT_EQ(page.objects.size(), 1u);
    EXPECT_FALSE(page.whole || page.has_nameless);
    EXPECT_EQ(page.damaged, (std::vector<type_and_key>{{&lamps, "b"}}));
    EXPECT_FALSE(pages.states(-1, 100, read).whole);
    for (auto& item : read.items)
        if (item.key == "b") item.key = "B"; // the damage is in the name
    page = pages.objects(nullptr, -1, 100, read);
    EXPECT_TRUE(page.has_nameless);
    EXPECT_TRUE(page.damaged.empty());
}

} // namespace
} // namespace dunlin
