// Appended rows behave like hashed ones (docs/internals/disk.md).
#include "rotten_file.hpp"
#include <dunlin/lib/sim/disk.hpp>
#include <dunlin/lib/store/sqlite.hpp>
#include <dunlin/lib/store/store_format.hpp>
#include <dunlin/lib/store/store_opener.hpp>
#include <dunlin/net/system/rare_path.hpp>

namespace dunlin {
namespace {

struct appending_file : rotten {
    std::map<std::pair<std::uint32_t, std::string>, std::string> states; // by type and key

    explicit appending_file(std::size_t hashed_rows = 20) {
        with.thresholds = {.key_index_rows = 50, .hashed_rows = hashed_rows, .block_bytes = 200, .journal_bytes = 200};
        open();
        write(new_index());
    }
    void add(int first, int end, std::uint32_t type = 1) {
        std::vector<store_write> writes;
        for (int k = first; k < end; ++k) {
            auto const key = "key " + std::to_string(k) + ".", state = "state of " + key;
            states[{type, key}] = state;
            writes.emplace_back(state_write{named(key, type), state, 0, with_term("value of " + key)});
        }
        write(writes);
    }
    std::vector<list_item> list(list_query query) {
        std::vector<list_item> all;
        for (list_page page; !page.end && !file.broken();) {
            page = file.list(query);
            all.insert(all.end(), page.items.begin(), page.items.end());
            if (page.end || file.broken()) break;
            if (!query.by_key) query.after = std::int64_t(all.back().hash);
            if (query.by_key) query.by_key->after = all.back().key;
        }
        return all;
    }
    /// The file must be closed.
    std::string sql(std::string const& text) const {
        sqlite3* db = nullptr;
        std::string answer;
        sqlite3_open(with.path.c_str(), &db);
        auto const take = [](void* to, int, char** row, char**) { return *static_cast<std::string*>(to) = row[0], 0; };
        EXPECT_EQ(sqlite3_exec(db, text.c_str(), take, &answer, nullptr), SQLITE_OK) << sqlite3_errmsg(db);
        sqlite3_close(db);
        return answer;
    }
    std::string bytes() const {
        std::ifstream in(with.path, std::ios::binary);
        return {std::istreambuf_iterator<char>(in), {}};
    }
};

TEST(appended_rows, come_only_when_the_file_is_large) {
    appending_file f;
    f.add(0, 20);
    f.file.close();
    EXPECT_EQ(f.sql("SELECT count(*) FROM sqlite_master WHERE name = 'place'"), "0");
    f.open();
    f.add(0, 130);
    f.file.close();
    EXPECT_EQ(f.sql("SELECT count(*) || ' ' || sum(h < 0) FROM object"), "130 110");
}

TEST(appended_rows, are_listed_among_the_hashed_ones) {
    for (std::size_t const hashed_rows : {0U, 5U, 150U, 290U}) {
        appending_file f(hashed_rows);
        for (int k = 0; k < 100; k += 10)
            for (std::uint32_t type = 1; type <= 3; ++type) f.add(k, k + 10, type);
        f.write({erase_write{named("key 99.")}, state_write{named("key 0.", 1, 2), "of another space"}});
        f.states.erase({1, "key 99."});
        for (list_query const& query :
             {list_query{1, 0, -1, 7, 1 << 20, true}, list_query{1, 0, -1, 256, 100, true},
              list_query{1, 1, -1, 1, 1 << 20, true}, list_query{1, 2, -1, 9, 999, true, {{}}}}) {
            auto const items = f.list(query);
            auto right = f.states, found = decltype(f.states)();
            std::erase_if(right, [&](auto const& one) { return query.type && one.first.first != query.type; });
            for (auto const& one : items) found[{one.type, one.key}] = one.object.state;
            EXPECT_EQ(found, right);
            EXPECT_EQ(items.size(), right.size());
            EXPECT_TRUE(query.by_key ? std::ranges::is_sorted(items, {}, &list_item::key)
                                     : std::ranges::is_sorted(items, {}, &list_item::hash));
        }
        std::set<std::int64_t> windows;
        ASSERT_TRUE(all_windows(f.file, windows));
        EXPECT_EQ(windows.size(), 300U);
    }
}

TEST(appended_rows, with_one_hash_are_kept_apart) {
    appending_file f(0);
    auto const name = [](int k) { return object_name{1, 2, 77, std::to_string(k)}; };
    for (int k = 0; k < 40; ++k) f.write({state_write{name(k), std::to_string(k)}});
    f.write({erase_write{name(3)}, delta_write{name(4), "more"}});
    EXPECT_EQ(load(f.file, name(3)).is, row_presence::absent);
    EXPECT_EQ(load(f.file, name(4)).state + load(f.file, name(4)).deltas, "4more");
    EXPECT_EQ(f.file.list({1, 2, -1, 2}).items.size(), 39U);
}

TEST(appended_rows, have_deadlines_and_leave_with_their_space) {
    appending_file f(1);
    f.write({state_write{named("hashed"), "h", 30}, state_write{named("appended"), std::string(20'000, 'a'), 20},
             state_write{named("other", 1, 2), "o", 10}});
    auto const due = f.file.due({1, 100, {}});
    ASSERT_EQ(due.size(), 2U);
    EXPECT_EQ(std::pair(due[0].key, due[0].hash), std::pair(std::string("appended"), named("appended").hash));
    f.add(0, 600);
    for (std::vector<write_result> results; results.empty() || results.back().has_more;)
        f.write({clear_write{1, {}}}, &results);
    while (f.file.has_more_to_cut()) f.write({});
    EXPECT_TRUE(f.list({1}).empty());
    f.file.close();
    EXPECT_EQ(f.sql("SELECT count(*) + (SELECT count(*) FROM part) + (SELECT count(*) FROM index_object) FROM object"),
              "1");
}

TEST(appended_rows, that_are_damaged_are_unknown_until_they_are_written_again) {
    for (std::string const damage :
         {"UPDATE object SET state = x'00'", "UPDATE object SET sum = zeroblob(14)", "DELETE FROM object"})
        for (int way = 0; way < 3; ++way) {
            appending_file f;
            f.add(0, 100);
            f.file.close();
            f.sql(damage + " WHERE key = CAST('key 70.' AS BLOB)");
            f.open();
            if (way) f.list({1, way == 1 ? 0U : 1U});
            EXPECT_EQ(load(f.file, named("key 70.")).is, row_presence::damaged) << damage;
            EXPECT_EQ(all_terms(f.file), std::nullopt) << "the index asks for the object";
            f.add(70, 71);
            EXPECT_EQ(load(f.file, named("key 70.")).state, "state of key 70.");
            EXPECT_EQ(f.list({1}).size(), 100U);
            EXPECT_EQ(all_terms(f.file).value_or(term_set()).size(), 100U);
        }
}

TEST(appended_rows, get_their_places_again_if_those_are_damaged) {
    for (std::string const damage :
         {"DELETE FROM place WHERE id = (SELECT max(id) FROM place)", "UPDATE place SET bytes = x'00' WHERE id = 1",
          "DELETE FROM place WHERE length(bytes) = 0", "DELETE FROM place", "DROP TABLE place"}) {
        appending_file f;
        f.add(0, 300);
        f.file.close();
        f.sql(damage);
        store_opener opener(f.file);
        ASSERT_FALSE(opener.open(f.with, f.seen, f.summary)) << damage;
        f.add(290, 310);
        EXPECT_EQ(f.list({1}).size(), 310U) << damage;
        EXPECT_EQ(all_terms(f.file).value_or(term_set()).size(), 310U);
    }
}

TEST(appended_rows, are_found_if_the_format_number_is_damaged) {
    appending_file f;
    f.add(0, 100);
    f.file.close();
    f.sql("PRAGMA user_version = 4");
    f.open();
    EXPECT_EQ(f.list({1}).size(), 100U);
}

TEST(appended_rows, leave_no_byte_after_a_purge) {
    appending_file f;
    f.add(0, 1000);
    std::vector<store_write> erases;
    for (int k = 1; k < 1000; ++k) erases.emplace_back(erase_write{named("key " + std::to_string(k) + ".")});
    f.write(erases);
    f.write({state_write{named("a"), "s", 0, with_term("value of z")}});
    ASSERT_FALSE(f.file.scrub(0));
    for (char digit = '1'; digit <= '9'; ++digit)
        EXPECT_EQ(f.bytes().find(std::string("key ") + digit), std::string::npos);
    EXPECT_EQ(all_terms(f.file), (term_set{{"value of key 0.", "key 0."}, {"value of z", "a"}}));
}

TEST(row_census, lets_a_start_learn_all_ids_without_reading_the_rows) {
    sim::disk disk("census", 1);
    store_options with;
    with.path = "game.db";
    with.vfs = disk.vfs_name();
    store_file file;
    seen_at_start seen;
    store_summary summary;
    auto const write = [&](int first, int end, bool erases = false) {
        std::vector<store_write> all;
        for (int k = first; k < end; ++k) {
            auto const name = named(std::to_string(k), std::uint32_t(1 + k % 3));
            all.push_back(erases ? store_write(erase_write{name}) : state_write{name, std::string(2000, 's')});
        }
        ASSERT_EQ(file.write_batch(1, all).outcome, commit_outcome::ok);
    };
    ASSERT_FALSE(file.open(with));
    write(0, 3000);
    for (bool const is_known : {true, false, true}) {
        ASSERT_FALSE(file.open(with));
        if (is_known) { ASSERT_FALSE(file.scan(seen, summary)); } // without it, the numbers are missing
        auto const before = disk.counts.reads;
        std::vector<std::int64_t> windows;
        auto found = store_file::learning::more;
        for (int k = 0; found == store_file::learning::more; ++k) {
            found = file.next_windows(windows);
            write(3000 + k, 3001 + k);
            write(2999 + k, 3000 + k, true);
        }
        EXPECT_EQ(found, store_file::learning::whole);
        EXPECT_EQ(disk.counts.reads - before < 300, is_known);
    }
    for (auto const* m = path_mark::first; m; m = m->next)
        EXPECT_TRUE(m->count || !std::string_view(m->name).starts_with("census:")) << m->name;
}

} // namespace
} // namespace dunlin
