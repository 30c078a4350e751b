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

// A state that is being received has its own space in the file, with the same types and keys.
TEST(store_wrong_ids, are_not_suspected_if_the_same_key_is_damaged_in_two_spaces) {
    rotten r;
    r.open();
    auto one = named("alice"), other = one;
    other.space = one.space + 1;
    r.write({state_write{one, "the state of alice"}, state_write{other, "the state of alice"}});
    r.restart_damaged("the state of alice");
    for (int run = 0; run < 2; ++run) {
        for (auto& name : {one, other})
            EXPECT_EQ(r.file.load(name.space, name.type, name.hash, name.key).is, row_presence::damaged)
                << "space " << name.space << ", run " << run;
        r.file.close();
        r.open();
    }
}

/// The keys of type 2 that a listing in small pages finds intact.
std::set<std::string> listed_keys(store_file& file) {
    std::set<std::string> keys;
    list_query query;
    query.space = 1;
    query.type = 2;
    query.count_max = 4;
    for (bool end = false; !end;) {
        auto page = file.list(query);
        for (auto& item : page.items)
            if (item.object.is == row_presence::present && !keys.insert(item.key).second) return {};
        end = page.end || page.items.empty();
        if (!end) query.after = std::int64_t(page.items.back().hash);
    }
    return keys;
}

// An entry that is out of order can lead a search astray, or end a scan early (seed 130005).
TEST(store_wrong_ids, in_the_index_hide_no_object_from_a_listing_of_its_type) {
    rotten r;
    r.open();
    std::vector<store_write> writes;
    std::set<std::string> keys;
    for (std::uint32_t n = 0; n < 18; ++n) {
        auto const key = "k" + std::to_string(n);
        auto name = named(key);
        name.type = n < 3 ? 1 : n < 15 ? 2 : 3;
        if (name.type == 2) keys.insert(key);
        writes.push_back(state_write{name, "state"});
    }
    r.write(writes);
    ASSERT_EQ(listed_keys(r.file), keys);
    r.file.close();
    std::ifstream in(r.with.path, std::ios::binary);
    std::string const sound{std::istreambuf_iterator<char>(in), {}};

    // The index has one page. After its header come the pointers to the entries, which fill the page from its end.
    constexpr std::size_t page_bytes = store_file::page_bytes;
    auto const page = sound.find(id_in_index("k5")) / page_bytes * page_bytes;
    auto number_at = [&](std::size_t at) { return std::uint8_t(sound[at]) * 256u + std::uint8_t(sound[at + 1]); };
    ASSERT_EQ(number_at(page + 3), 18u);
    auto const pointers_end = page + 8 + 2 * writes.size(), entries = page + number_at(page + 5);
    int listed = 0;
    for (auto at = page + 8; at < page + page_bytes; at = at + 1 == pointers_end ? entries : at + 1)
        for (int bit = 0; bit < 8; ++bit) {
            auto damaged = sound;
            damaged[at] = char(damaged[at] ^ (1 << bit));
            std::filesystem::remove(r.with.path + "-wal");
            std::ofstream(r.with.path, std::ios::binary) << damaged;
            r.open();
            auto const found = listed_keys(r.file);
            if (!r.file.broken()) { // otherwise the caller gets an error
                EXPECT_EQ(found, keys) << "byte " << at - page << ", bit " << bit;
                ++listed;
            }
            r.file.close();
        }
    EXPECT_GT(listed, 1000);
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
