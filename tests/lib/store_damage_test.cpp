// Bit rot: a checksum detects a flipped bit in any row, and the other rows stay usable.
#include "rotten_file.hpp"
#include <dunlin/lib/store/store_format.hpp>
#include <filesystem>
#include <limits>
#include <random>
#include <set>

namespace dunlin {
namespace {

/// SQLite keeps the definitions of the tables as text, without a checksum. If a letter of a name changes, the file
/// looks sound, but the store's statements do not fit it.
TEST(store_damage, a_changed_definition_of_a_table_is_found) {
    rotten r;
    r.open();
    r.file.close();
    auto contents = [&](std::ios::openmode mode) { return std::fstream(r.with.path, mode | std::ios::binary); };
    auto before = contents(std::ios::in);
    std::string const sound{std::istreambuf_iterator<char>(before), {}};
    int damaged = 0;
    std::vector<std::size_t> places{47}; // byte 47 of the header: the schema format number
    for (auto at = sound.find("CREATE "); at < store_file::page_bytes; at += 5) places.push_back(at);
    for (auto at : places) {
        auto all = sound;
        all[at] = char(all[at] ^ 1);
        contents(std::ios::out | std::ios::trunc) << all;
        std::filesystem::remove(r.with.path + "-wal");
        auto error = r.file.open(r.with);
        if (!error) error = r.file.scan(r.seen, r.summary);
        damaged += error == store_errc::damaged_file;
        EXPECT_TRUE(!error || error == store_errc::damaged_file) << at << ": " << error.message();
        r.file.close();
    }
    EXPECT_GT(damaged, 100);
}

TEST(store_damage, an_object_is_unknown_and_not_absent_until_it_is_written_whole) {
    rotten r;
    r.open();
    r.write({state_write{named("alice"), "state of alice"}, state_write{named("bob"), "state of bob"}});
    r.restart_damaged("state of alice");
    for (int again = 0; again < 2; ++again) {
        EXPECT_EQ(load(r.file, named("alice")).is, row_presence::damaged);
        EXPECT_EQ(load(r.file, named("bob")).state, "state of bob");
        list_query query;
        query.space = 1;
        query.type = 1;
        auto page = r.file.list(query);
        ASSERT_EQ(page.items.size(), 2u);
        for (auto& item : page.items)
            EXPECT_EQ(item.object.is, item.key == "bob" ? row_presence::present : row_presence::damaged);
        std::vector<write_result> results;
        r.write({delta_write{named("alice"), "delta"}}, &results);
        EXPECT_EQ(results[0].error, store_errc::object_damaged) << "deltas on an unknown state";
        r.file.close();
        r.open();
    }
    r.write({state_write{named("alice"), "whole again"}});
    EXPECT_EQ(load(r.file, named("alice")).state, "whole again");
    r.file.close();
    r.open();
    EXPECT_EQ(load(r.file, named("alice")).is, row_presence::present);
    EXPECT_EQ(r.file.integrity_check(), "ok");
}

TEST(store_damage, an_object_whose_key_is_damaged_is_unknown_too) {
    rotten r;
    r.open();
    r.write({state_write{named("a rather long key"), "state"}});
    r.restart_damaged("a rather long key");
    EXPECT_EQ(load(r.file, named("a rather long key")).is, row_presence::damaged);
    r.write({state_write{named("a rather long key"), "new"}});
    EXPECT_EQ(load(r.file, named("a rather long key")).state, "new");
    r.write({erase_write{named("a rather long key")}});
    EXPECT_EQ(load(r.file, named("a rather long key")).is, row_presence::absent);
    r.write({state_write{named("a rather long key"), "new"}});
    list_query query;
    query.space = 1;
    EXPECT_EQ(r.file.list(query).items.size(), 1u);
}

TEST(store_damage, a_listing_finds_it_as_well) {
    rotten r;
    r.open();
    std::vector<store_write> writes;
    for (int n = 0; n < 100; ++n)
        writes.push_back(state_write{named("k" + std::to_string(n)), "<state " + std::to_string(n) + ">"});
    r.write(writes);
    r.restart_damaged("<state 50>");
    list_query query;
    query.space = 1;
    query.count_max = 10;
    int damaged = 0, present = 0;
    for (bool end = false; !end;) {
        auto page = r.file.list(query);
        for (auto& item : page.items) ++(item.object.is == row_presence::damaged ? damaged : present);
        end = page.end;
        if (!page.items.empty()) query.after = std::int64_t(page.items.back().hash);
    }
    EXPECT_EQ(damaged, 1);
    EXPECT_EQ(present, 99);
}

TEST(store_damage, a_part_of_a_large_object_makes_the_object_unknown) {
    rotten r;
    r.open();
    std::string state(100'000, 's');
    state.replace(70'000, 9, "<in here>");
    r.write({state_write{named("big"), state}, delta_write{named("big"), std::string(5000, 'd')}});
    r.restart_damaged("<in here>");
    EXPECT_EQ(load(r.file, named("big")).is, row_presence::damaged);
    r.write({state_write{named("big"), "small"}});
    EXPECT_EQ(load(r.file, named("big")).state, "small");
}

TEST(store_damage, rot_under_a_delta_is_not_covered_by_a_new_checksum) {
    rotten r;
    r.open();
    r.write({state_write{named("alice"), "state of alice"}});
    r.restart_damaged("state of alice");
    std::vector<write_result> results;
    r.write({delta_write{named("alice"), "delta"}, logged(1, "x")}, &results);
    EXPECT_EQ(results[0].error, store_errc::object_damaged);
    EXPECT_FALSE(results[1].error);
    EXPECT_EQ(load(r.file, named("alice")).is, row_presence::damaged);
}

TEST(store_damage, a_log_row_above_the_checkpoint_row_is_reported_with_its_spaces_and_the_rest_is_read) {
    rotten r;
    r.open();
    r.write({logged(1, "first row")});
    r.write({logged(2, "second row", 1, 7)});
    r.write({logged(3, "third row")});
    r.restart_damaged("second row");
    ASSERT_EQ(r.seen.damage.size(), 1u);
    EXPECT_EQ(r.seen.damage[0].where, store_damage::place::log_bytes);
    EXPECT_EQ(r.seen.damage[0].number, 2u);
    ASSERT_EQ(r.seen.damage[0].spans.size(), 1u);
    EXPECT_EQ(r.seen.damage[0].spans[0].space, 7u);
    EXPECT_EQ(r.seen.bytes, "first rowthird row");
    auto rows = r.file.read_rows(1, 1000);
    ASSERT_EQ(rows.size(), 3u);
    EXPECT_TRUE(rows[1].damaged);
    EXPECT_EQ(rows[1].bytes, "");
    EXPECT_TRUE(r.file.read_row(2).damaged) << "it stays until the floor has passed it";
}

TEST(store_damage, a_log_row_whose_id_is_rot_counts_as_missing_where_it_stands) {
    for (std::uint64_t of = 1; of <= 3; ++of)
        // One bit of the row id `of` is flipped. The new id `to` is either far above all other ids, or near them.
        for (auto to : {of ^ 64, of ^ 2}) {
            rotten r;
            r.open();
            for (std::uint64_t n = 1; n <= 3; ++n) r.write({logged(n, "row " + std::to_string(n))});
            r.file.close();
            r.change_row_id("row " + std::to_string(of), char(of), char(to));
            r.open();
            ASSERT_EQ(r.seen.damage.size(), 1u) << of << " became " << to;
            auto lost = r.seen.damage[0].number;
            EXPECT_TRUE(lost == of || (of == 3 && lost > of)) << lost;
            EXPECT_EQ(r.seen.rows.back(), of == 3 ? 2 : 3);
            std::vector<write_result> results;
            r.write({logged(4, "row 4")}, &results);
            EXPECT_GT(results[0].row, std::max<std::uint64_t>(3, lost));
        }
}

TEST(store_damage, a_log_row_below_the_checkpoint_row_is_dropped_when_it_is_read) {
    rotten r;
    r.open();
    r.write({logged(1, "first row")});
    r.write({logged(2, "second row")});
    r.write({checkpoint_write{2}});
    r.restart_damaged("first row");
    EXPECT_TRUE(r.seen.damage.empty()) << "bytes below the floor are not read at start";
    EXPECT_TRUE(r.file.read_row(1).damaged);
    EXPECT_EQ(r.file.read_row(1).row, 0u);
    EXPECT_EQ(r.file.read_row(2).bytes, "second row");
}

TEST(store_damage, damaged_small_rows_are_reported_and_a_lost_checkpoint_row_does_not_reuse_ids) {
    rotten r;
    r.with.log_budget_bytes = 0;
    r.open();
    for (std::uint64_t n = 1; n <= 300; ++n) r.write({logged(n, "x")});
    r.write({state_write{named("alice"), "A"}, name_write{name_kind::type, 1, "a type name"},
             meta_write{16, "a meta value"}, space_write{1, "a vector", "heads"}});
    std::string checkpoint_row("\0\0\0\0\0\0\1\x2C", 8);
    for (int n = 0; n < 5; ++n) r.write({checkpoint_write{300}});
    r.file.close();
    for (auto& bytes :
         {std::string("a type name"), std::string("a meta value"), std::string("a vector"), checkpoint_row})
        r.damage(bytes);
    r.open();
    EXPECT_EQ(r.seen.damage.size(), 4u);
    EXPECT_TRUE(r.seen.names.empty() && r.seen.metas.empty() && r.seen.spaces.empty());
    EXPECT_EQ(r.file.checkpoint_row(), 0u);
    EXPECT_EQ(load(r.file, named("alice")).upto, 300u);
    std::vector<write_result> results;
    r.write({logged(301, "x")}, &results);
    EXPECT_EQ(results[0].row, 301u);
}

using states_by_key = std::map<std::string, std::string>;

states_by_key write_forty_objects(rotten& r) {
    std::vector<store_write> writes{name_write{name_kind::type, 1, "t"}, space_write{1, "v", "h"}};
    states_by_key states;
    for (std::uint64_t n = 1; n <= 40; ++n) {
        auto key = "key " + std::to_string(n);
        states[key] = std::string(n * 7, char('a' + n % 26));
        writes.push_back(logged(n, "body " + std::to_string(n) + ";"));
        writes.push_back(state_write{named(key), states[key]});
    }
    r.write(writes);
    return states;
}

/// Loads every object, and expects that none is wrong or absent. Returns true if the store reported damage. `at` is the
/// offset of the flipped byte, for failure messages.
bool loads_find_damage(store_file& file, states_by_key const& states, std::uint64_t at) {
    bool damaged = false;
    for (auto& [key, state] : states) {
        auto got = load(file, named(key));
        if (file.broken()) break;
        damaged = damaged || got.is == row_presence::damaged;
        if (got.is == row_presence::present) { EXPECT_EQ(got.state, state) << "bit of byte " << at; }
        EXPECT_NE(got.is, row_presence::absent) << "a flipped bit became an absence: byte " << at;
    }
    return damaged || file.broken();
}

void expect_a_window_for_each(store_file& file, states_by_key const& states, std::uint64_t at) {
    std::set<std::int64_t> there;
    if (!all_windows(file, there)) return;
    for (auto& [key, state] : states)
        EXPECT_TRUE(there.contains(window_of(1, named(key).hash))) << "said to be absent: byte " << at;
}

/// Any flipped bit is detected by a checksum, makes the opening fail, or has no effect. It never causes a wrong answer.
TEST(store_damage, no_flipped_bit_is_ever_believed) {
    rotten r;
    r.open();
    auto const states = write_forty_objects(r);
    r.file.close();
    r.open();
    auto whole = r.seen;
    r.file.close();
    std::string sound;
    {
        std::ifstream in(r.with.path, std::ios::binary);
        sound.assign(std::istreambuf_iterator<char>(in), {});
    }
    std::mt19937_64 random(7);
    int refused = 0, found = 0, unseen = 0;
    for (int trial = 0; trial < 600; ++trial) {
        auto bytes = sound;
        auto at = random() % bytes.size();
        bytes[at] = char(bytes[at] ^ (1 << random() % 8));
        {
            std::ofstream out(r.with.path, std::ios::binary | std::ios::trunc);
            out.write(bytes.data(), std::streamsize(bytes.size()));
        }
        std::filesystem::remove(r.with.path + "-wal");
        store_file file;
        seen_at_start seen;
        store_summary summary;
        if (file.open(r.with) || file.scan(seen, summary)) {
            ++refused;
            continue;
        }
        bool damaged = !seen.damage.empty();
        if (loads_find_damage(file, states, at)) damaged = true;
        if (!file.broken()) expect_a_window_for_each(file, states, at);
        if (!damaged) {
            EXPECT_EQ(seen.bytes, whole.bytes) << "byte " << at;
            EXPECT_EQ(seen.names, whole.names);
            EXPECT_EQ(seen.spaces, whole.spaces);
        }
        ++(damaged ? found : unseen);
    }
    EXPECT_GT(found, 100);
    RecordProperty("refused", refused);
    RecordProperty("found", found);
    RecordProperty("without_effect", unseen);
}

} // namespace
} // namespace dunlin
