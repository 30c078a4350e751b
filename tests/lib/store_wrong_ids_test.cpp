// A flipped bit in the id of an object's row, in the table or in its index: no object is hidden by it.
#include "rotten_file.hpp"
#include <algorithm>
#include <dunlin/lib/store/store_format.hpp>

namespace dunlin {
namespace {

/// Opens the file and writes 3,000 objects.
void fill(rotten& r) {
    r.open();
    std::vector<store_write> writes;
    for (int n = 0; n < 3000; ++n) writes.push_back(state_write{named("k" + std::to_string(n)), "state"});
    r.write(writes);
}

/// The last bytes of an object's id, as SQLite writes them into the index. The table uses another encoding.
std::string id_in_index(std::string const& key) {
    auto id = window_of(1, named(key).hash);
    std::string bytes;
    for (int shift = 40; shift >= 0; shift -= 8) bytes.push_back(char(std::uint64_t(id) >> shift));
    return bytes;
}

TEST(store_wrong_ids, make_nobody_say_what_is_absent) {
    rotten r;
    fill(r);
    std::set<std::int64_t> there;
    EXPECT_TRUE(all_windows(r.file, there));
    EXPECT_EQ(there.size(), 3000u);
    r.restart_damaged(id_in_index("k1500"));
    EXPECT_FALSE(all_windows(r.file, there));
}

// After the damage, the index names a row that does not exist. That index entry is out of order, so SQLite cannot find
// it by searching.
TEST(store_wrong_ids, in_the_index_are_reported_until_the_objects_are_known_to_be_there) {
    rotten r;
    fill(r);
    r.restart_damaged(id_in_index("k1500"));
    list_query query;
    query.space = query.type = 1;
    query.count_max = 10'000;
    auto damaged = [&] {
        std::vector<std::uint64_t> all;
        for (auto& item : r.file.list(query).items)
            if (item.object.is == row_presence::damaged) all.push_back(item.hash);
        return all;
    };
    auto const nameless = damaged();
    ASSERT_EQ(nameless.size(), 1u);
    EXPECT_EQ(damaged(), nameless) << "each listing finds it again";
    r.write({erase_write{{1, 0, nameless[0], {}}}});
    EXPECT_EQ(damaged().size(), 0u);
    EXPECT_EQ(r.file.list(query).items.size(), 3000u);
    EXPECT_EQ(r.file.integrity_check(), "ok");
}

/// Encodes a row id as SQLite does in the table (a varint).
std::string packed(std::int64_t id) {
    std::string bytes;
    for (; id; id >>= 7) bytes.insert(bytes.begin(), char((id & 0x7F) | (bytes.empty() ? 0 : 0x80)));
    return bytes;
}

// The flipped bit makes one row's id look like an id of a later space. A simple scan of the table would stop at that
// row, but the listing must still find all objects after it.
TEST(store_wrong_ids, hide_no_other_from_a_listing) {
    rotten r;
    fill(r);
    r.file.close();
    r.damage(packed(window_of(1, named("k1500").hash)), 0);
    r.open();
    std::size_t sound = 0, damaged = 0;
    list_query query;
    query.space = 1;
    for (bool end = false; !end;) {
        auto page = r.file.list(query);
        ASSERT_FALSE(r.file.broken() || page.items.empty());
        for (auto& item : page.items) ++(item.object.is == row_presence::present ? sound : damaged);
        query.after = std::int64_t(page.items.back().hash);
        end = page.end;
    }
    EXPECT_EQ(sound + damaged, 3000u);
    EXPECT_LE(damaged, 10u) << "and some that are searched by way of its id";
    EXPECT_EQ(load(r.file, named("k1500")).is, row_presence::damaged);
}

// The flipped bit makes the id look like one of an earlier space. A scan of the table still meets the row, so the table
// and the index have the same number of rows.
TEST(store_wrong_ids, of_an_earlier_space_do_not_make_their_object_absent) {
    rotten r;
    fill(r);
    r.file.close();
    auto const hash = named("k1500").hash;
    r.damage(packed(window_of(1, hash)), 0, 2);
    r.open();
    list_query query;
    query.space = 1;
    query.count_max = 10'000;
    auto const page = r.file.list(query);
    auto const found = std::ranges::find(page.items, hash, &list_item::hash);
    ASSERT_NE(found, page.items.end());
    EXPECT_EQ(found->object.is, row_presence::damaged);
}

TEST(store_wrong_ids, of_a_later_page_do_not_make_their_object_absent) {
    rotten r;
    fill(r);
    list_query query;
    query.space = 1;
    query.count_max = 200;
    auto const hash = r.file.list(query).items.at(100).hash;
    r.file.close();
    r.damage(packed(window_of(1, hash)), 1, 64); // a quarter of all hashes further on
    r.open();
    auto const page = r.file.list(query);
    auto const found = std::ranges::find(page.items, hash, &list_item::hash);
    ASSERT_NE(found, page.items.end());
    EXPECT_EQ(found->object.is, row_presence::damaged);
}

} // namespace
} // namespace dunlin
