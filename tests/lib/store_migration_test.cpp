// The file of each release opens whole, whatever happens while it is migrated (docs/internals/disk.md).
#include "../source_dir.hpp"
#include "store_folder.hpp"
#include <dunlin/lib/sim/disk.hpp>
#include <dunlin/lib/store/store_connection.hpp>
#include <dunlin/lib/store/store_opener.hpp>
#include <filesystem>
#include <fstream>

namespace dunlin::migration_test {
namespace {

using lines = std::vector<std::string>;
constexpr auto name = "old.db";

store_options on(sim::disk const& disk) {
    store_options with;
    with.path = name;
    with.vfs = disk.vfs_name();
    return with;
}

std::string bytes_at(std::filesystem::path const& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
}

sim::image sample(std::string const& path) {
    sim::image found;
    for (std::string const end : {"", "-wal"})
        if (auto bytes = bytes_at(source_dir() + "/tests/" + path + end); !bytes.empty())
            found.files[name + end] = std::move(bytes);
    return found;
}

/// Runs SQL without the store. Returns the values of all rows.
lines run_sql(sim::disk& disk, std::string const& sql) {
    store_connection c;
    c.open(name, SQLITE_OPEN_READWRITE, disk.vfs_name());
    c.run("PRAGMA locking_mode = EXCLUSIVE");
    lines all;
    auto const take = [](void* to, int count, char** values, char**) {
        for (auto const* const one : std::span(values, std::size_t(count)))
            static_cast<lines*>(to)->emplace_back(one ? one : "");
        return 0;
    };
    EXPECT_EQ(sqlite3_exec(c.db, sql.c_str(), take, &all, nullptr), SQLITE_OK) << sqlite3_errmsg(c.db);
    return all;
}

lines ask(sim::image const& files, std::string const& sql) {
    sim::disk disk("asked", 1);
    disk.load(files);
    return run_sql(disk, sql);
}

sim::image changed(sim::image const& files, std::string const& sql) {
    sim::disk disk("changed", 1);
    disk.load(files);
    run_sql(disk, sql);
    return disk.contents();
}

int format_of(sim::image const& files) { return std::stoi(ask(files, "PRAGMA user_version").at(0)); }

/// All that the user has stored, as SQLite shows it. The checksums stand for the other columns.
lines rows_of(sim::image const& files) {
    return ask(files, "PRAGMA integrity_check; SELECT h, hex(sum) FROM object ORDER BY h; SELECT id, hex(sum) FROM log;"
                      "SELECT id, hex(sum) FROM part; SELECT n, hex(sum) FROM space; SELECT k, hex(sum) FROM name;"
                      "SELECT k, hex(v) FROM meta WHERE k >= 16; SELECT id, hex(bytes) FROM quarantine");
}

lines layout_of(sim::image const& files) {
    return ask(files,
               "PRAGMA user_version; SELECT name FROM pragma_table_info('object'); SELECT k FROM meta WHERE k = 4;"
               "SELECT name FROM sqlite_master WHERE name NOT GLOB 'object_key_*' AND name NOT IN "
               "('place', 'index_def', 'index_object', 'index_term') ORDER BY name");
}

/// All that the store reads from the file.
lines content_of(store_file& file) {
    seen_at_start seen;
    store_summary summary;
    EXPECT_FALSE(file.scan(seen, summary));
    auto all = seen.names;
    all.insert(all.end(), seen.spaces.begin(), seen.spaces.end());
    all.push_back(seen.bytes + std::to_string(summary.checkpoint_row) + " " + std::to_string(summary.damaged_rows));
    for (auto const& row : file.read_rows(1, SIZE_MAX)) all.push_back(row.damaged ? "damaged" : row.bytes);
    for (auto const& space : seen.names) {
        if (!space.starts_with("1:")) continue;
        list_query const query{std::uint32_t(std::stoi(space.substr(2))), 0, -1, SIZE_MAX / 2, SIZE_MAX, true};
        for (auto const& one : file.list(query).items) all.push_back(one.key + one.object.state + one.object.deltas);
        for (auto const& one : file.due({query.space, never_ms, {}})) all.push_back(one.key);
    }
    EXPECT_FALSE(file.broken()) << file.last_message();
    return all;
}

struct old_file {
    sim::image files;
    lines rows = rows_of(files), layout = layout_of(files), content;

    explicit old_file(sim::image found) : files(std::move(found)) {
        sim::disk disk("read", 1);
        disk.load(files);
        store_file file;
        EXPECT_FALSE(file.open(on(disk))) << file.last_message();
        if (file.is_open()) content = content_of(file);
    }

    static lines const& new_layout() {
        static auto const layout = [] {
            sim::disk disk("new", 1);
            EXPECT_FALSE(store_file().open(on(disk)));
            return layout_of(disk.contents());
        }();
        return layout;
    }

    /// The file must be as it was, or wholly migrated. The next start must finish the work.
    void expect_to_go_on_from(sim::image const& left) const {
        auto const found = layout_of(left);
        EXPECT_TRUE(found == layout || found == new_layout());
        sim::disk disk("after", 1);
        disk.load(left);
        store_file file;
        ASSERT_FALSE(file.open(on(disk))) << file.last_message();
        expect_to_finish(file, disk);
    }

    void expect_to_finish(store_file& file, sim::disk& disk) const {
        ASSERT_EQ(file.write_batch(1, {}).outcome, commit_outcome::ok) << file.last_message();
        EXPECT_TRUE(content_of(file) == content);
        file.close();
        EXPECT_EQ(layout_of(disk.contents()), new_layout());
        EXPECT_TRUE(rows_of(disk.contents()) == rows);
    }
};

lines all_samples() {
    lines all{"golden/node-1.db"};
    std::filesystem::path const tests = source_dir() + "/tests";
    for (auto const& one : std::filesystem::recursive_directory_iterator(tests / "released"))
        if (one.path().extension() == ".db") all.push_back(one.path().lexically_relative(tests).string());
    std::ranges::sort(all);
    return all;
}

/// The smallest sample for each format and set of tables.
lines const& different_samples() {
    static auto const chosen = [] {
        std::map<lines, std::set<std::pair<std::size_t, std::string>>> by_layout;
        for (auto const& path : all_samples()) {
            auto const files = sample(path);
            std::size_t bytes = 0;
            for (auto const& one : files.files) bytes += one.second.size();
            if (format_of(files) < file_format) by_layout[layout_of(files)].emplace(bytes, path);
        }
        lines all;
        for (auto const& one : by_layout) all.push_back(one.second.begin()->second);
        return all;
    }();
    return chosen;
}

void cut_at_each_change(old_file const& old) {
    sim::recording recorded;
    {
        sim::disk disk("recorded", 1);
        disk.load(old.files);
        disk.record(&recorded);
        store_file file;
        ASSERT_FALSE(file.open(on(disk)));
        ASSERT_EQ(file.write_batch(1, {}).outcome, commit_outcome::ok);
    }
    sim::generator chance(1);
    for (auto model = recorded.start; auto const& event : recorded.events) {
        model.apply(event);
        old.expect_to_go_on_from(model.contents()); // a kill
        old.expect_to_go_on_from(model.cut(chance));
    }
}

void fill_disk_at_each_write(old_file const& old) {
    for (std::uint64_t write = 1;; ++write) {
        sim::disk disk("full", 1);
        disk.load(old.files);
        disk.add(sim::disk_fault(sim::on_write, write).for_good().no_room());
        store_file file;
        ASSERT_FALSE(file.open(on(disk))) << write << file.last_message();
        auto const outcome = file.write_batch(1, {}).outcome;
        ASSERT_TRUE(outcome != commit_outcome::ok || write > 2) << "the migration writes nothing";
        if (outcome == commit_outcome::ok) return;
        ASSERT_EQ(outcome, commit_outcome::disk_full);
        EXPECT_TRUE(content_of(file) == old.content);
        file.empty_wal();
        EXPECT_TRUE(content_of(file) == old.content);
        old.expect_to_go_on_from(disk.contents());
        disk.clear_faults();
        old.expect_to_finish(file, disk);
    }
}

TEST(store_migration, gives_each_sample_the_layout_of_a_new_file_and_keeps_its_rows) {
    EXPECT_EQ(old_file::new_layout().at(0), std::to_string(file_format));
    for (auto const& path : all_samples()) {
        SCOPED_TRACE(path);
        old_file const old(sample(path));
        EXPECT_EQ(std::ranges::count(old.content, "damaged"), 0);
        old.expect_to_go_on_from(old.files);
    }
}

TEST(store_migration, has_a_sample_of_each_older_format) {
    std::set<int> formats;
    for (auto const& path : different_samples()) formats.insert(format_of(sample(path)));
    EXPECT_EQ(std::ssize(formats), file_format - 1);
}

TEST(store_migration, leaves_a_file_of_a_newer_format_as_it_is) {
    auto const newer = changed(sample("golden/node-1.db"), "PRAGMA user_version = " + std::to_string(file_format + 1));
    sim::disk disk("newer", 1);
    disk.load(newer);
    EXPECT_EQ(store_file().open(on(disk)), store_errc::newer_file);
    EXPECT_TRUE(disk.contents() == newer);
}

TEST(store_migration, survives_a_kill_and_a_power_cut_at_each_change) {
    for (auto const& path : different_samples()) {
        SCOPED_TRACE(path);
        cut_at_each_change(old_file(changed(sample(path), "PRAGMA wal_checkpoint")));
    }
}

TEST(store_migration, lets_the_file_be_read_on_a_full_disk_and_ends_when_there_is_room) {
    for (auto const& path : different_samples()) {
        SCOPED_TRACE(path);
        fill_disk_at_each_write(old_file(changed(sample(path), "PRAGMA wal_checkpoint")));
    }
}

TEST(heavy_store_migration, survives_all_that_while_the_old_wal_is_copied) {
    for (auto const& path : all_samples()) {
        SCOPED_TRACE(path);
        old_file const old(sample(path));
        if (old.files.files.size() < 2 || format_of(old.files) == file_format) continue;
        cut_at_each_change(old);
        fill_disk_at_each_write(old);
    }
}

TEST(store_migration, is_repeated_without_harm_if_the_number_of_the_format_is_damaged) {
    sim::disk disk("twice", 1);
    disk.load(sample("released/0.5/data.db"));
    {
        store_file file;
        ASSERT_FALSE(file.open(on(disk)));
        file.write_batch(1, new_index());
    }
    auto const* const indexes = "SELECT hex(definition), built_to FROM index_def";
    auto const before = run_sql(disk, indexes);
    run_sql(disk, "PRAGMA user_version = 2");
    store_file file;
    ASSERT_FALSE(file.open(on(disk)));
    ASSERT_EQ(file.write_batch(1, {}).outcome, commit_outcome::ok);
    file.close();
    EXPECT_EQ(run_sql(disk, indexes), before);
}

TEST(store_migration, leaves_the_file_of_a_reader_as_it_is) {
    for (auto const& path : different_samples())
        for (auto const& files : {sample(path), changed(sample(path), "UPDATE object SET sum = x'00'")}) {
            sim::disk disk("read_only", 1);
            disk.load(files);
            auto with = on(disk);
            with.read_only = true;
            store_file file;
            ASSERT_FALSE(file.open(with)) << path;
            EXPECT_FALSE(content_of(file).empty());
            file.close();
            EXPECT_TRUE(disk.contents() == files) << path;
        }
}

TEST(store_migration, is_not_saved_in_a_file_that_is_moved_aside) {
    auto const old = changed(sample("released/0.5/data.db"), "PRAGMA wal_checkpoint");
    sim::disk disk("aside", 1);
    disk.load(old);
    auto with = on(disk);
    with.moves_as = [] { return "removed"; };
    store_file file;
    store_sink nobody;
    store_summary summary;
    ASSERT_EQ(store_opener(file).open(with, nobody, summary), store_errc::reopen_needed);
    EXPECT_TRUE(disk.contents().files[summary.moved_to] == old.files.at(name));
}

TEST(store_migration, goes_along_when_the_file_is_deleted_before_the_first_commit) {
    store_folder const folder;
    auto const with = folder.options();
    old_file const old(sample("golden/node-1.db"));
    std::ofstream(with.path, std::ios::binary) << old.files.files.at(name);
    store_file file;
    ASSERT_FALSE(file.open(with));
    std::filesystem::remove(with.path);
    bool wrote_anew = false;
    ASSERT_FALSE(file.keep_place(wrote_anew));
    EXPECT_TRUE(wrote_anew && content_of(file) == old.content);
    file.close();
    old.expect_to_go_on_from({{{name, bytes_at(with.path)}}});
}

TEST(store_migration, never_shows_the_old_format_after_a_read_error) {
    old_file const old(sample("golden/node-1.db"));
    sim::disk disk("unreadable", 1);
    disk.load(old.files);
    store_file file;
    ASSERT_FALSE(file.open(on(disk)));
    disk.add({sim::on_read, 1});
    for (std::vector<std::int64_t> windows; file.next_windows(windows) == store_file::learning::more;) {}
    ASSERT_EQ(disk.counts.fired, 1U);
    if (file.broken()) { ASSERT_FALSE(file.open(on(disk))); }
    old.expect_to_finish(file, disk);
}

// ---- indexes

/// What the file lists, once it is migrated.
std::vector<index_info> indexes_in(sim::image const& files) {
    sim::disk disk("indexes", 1);
    disk.load(files);
    store_file file;
    store_sink nobody;
    store_summary summary;
    EXPECT_FALSE(store_opener(file).open(on(disk), nobody, summary)) << file.last_message();
    EXPECT_EQ(file.write_batch(1, {}).outcome, commit_outcome::ok);
    EXPECT_FALSE(file.open(on(disk)));
    std::vector<index_info> all;
    for (auto const& [id, info] : file.take_index_news())
        if (info) all.push_back(*info);
    return all;
}

TEST(store_migration, keeps_the_definitions_of_older_indexes_with_the_present_rule_for_words) {
    auto const all = indexes_in(sample("released/0.5/data.db"));
    ASSERT_EQ(all.size(), 2U);
    for (auto const& one : all) {
        EXPECT_FALSE(one.is_built());
        EXPECT_EQ(one.definition.find("words(") != std::string::npos,
                  one.definition.find(" unicode 14.0.0 WB4") != std::string::npos);
    }
}

TEST(store_migration, keeps_the_terms_that_are_in_a_sorted_table) {
    auto const all = indexes_in(sample("released/0.6/data.db"));
    EXPECT_TRUE(std::ranges::any_of(all, [](index_info const& one) { return one.is_built() && one.terms > 4000; }));
}

TEST(store_migration, keeps_no_index_if_a_release_without_indexes_has_written_last) {
    for (auto const& path : different_samples())
        EXPECT_TRUE(indexes_in(changed(sample(path), "UPDATE object SET upto = upto")).empty()) << path;
}

TEST(store_migration, needs_little_room_for_large_indexes) {
    auto const old = changed(sample("released/0.5/data.db"),
                             "WITH RECURSIVE n(k) AS (SELECT 1 UNION ALL SELECT k + 1 FROM n WHERE k < 20000)"
                             "INSERT INTO index_term SELECT 1, zeroblob(200), k, 0, 0 FROM n");
    sim::disk disk("large", 1);
    disk.load(old);
    auto with = on(disk);
    with.cache_bytes = 64 << 10;
    store_file file;
    ASSERT_FALSE(file.open(with));
    ASSERT_EQ(file.write_batch(1, {}).outcome, commit_outcome::ok);
    EXPECT_GT(old.files.at(name).size(), 4U << 20);
    EXPECT_LT(disk.counts.written_bytes, 100U << 10);
}

// ---- damage

sim::image with_damaged_page(sim::image const& files, std::string const& table) {
    auto all = changed(files, "PRAGMA wal_checkpoint");
    auto const page = std::stoul(ask(all, "SELECT rootpage FROM sqlite_master WHERE name = '" + table + "'").at(0));
    all.files.at(name).at((page - 1) * store_file::page_bytes) = 'x';
    return all;
}

TEST(store_migration, loses_only_the_indexes_if_their_pages_are_damaged) {
    old_file const old(sample("released/0.5/data.db"));
    sim::disk disk("damaged", 1);
    disk.load(with_damaged_page(old.files, "index_term"));
    store_file file;
    store_sink nobody;
    store_summary summary;
    ASSERT_FALSE(store_opener(file).open(on(disk), nobody, summary)) << file.last_message();
    old.expect_to_finish(file, disk);
}

TEST(store_migration, moves_a_damaged_file_aside_unchanged) {
    auto const golden = sample("golden/node-1.db");
    for (auto const& old : {with_damaged_page(golden, "object"), with_damaged_page(golden, "name"),
                            changed(golden, "ALTER TABLE object RENAME TO objecu")}) {
        sim::disk disk("damaged", 1);
        disk.load(old);
        auto with = on(disk);
        with.moves_damaged = true;
        store_file file;
        store_sink nobody;
        store_summary summary;
        EXPECT_EQ(store_opener(file).open(with, nobody, summary), store_errc::damaged_file);
        EXPECT_TRUE(disk.contents().files[summary.moved_to] == old.files.at(name));
    }
}

} // namespace
} // namespace dunlin::migration_test
