// Bit rot on disk: one random bit of the database or of its WAL is flipped, 3,000 times each. The store must never
// return wrong data.
#include "store_workload.hpp"

namespace dunlin {
namespace {

constexpr int trials = 3000;

struct aged_file {
    sim::disk disk{"aged", 5};
    workload w{5};
    sim::image image;   // the database, and its WAL if there is one
    int wal_frames = 0; // the number of WAL frames that the next start reads

    /// How the workload leaves the file. `resting`: after check_in(). `copied`: after a WAL checkpoint.
    /// `copied_in_part`: the disk became full during that checkpoint. `copied_again`: there were earlier checkpoints
    /// too, so the WAL also has old frames from before them.
    enum class left { closed, running, resting, copied, copied_in_part, copied_again };
    explicit aged_file(left how) {
        if (how == left::copied_again) w.frames_max = 200;
        if (how != left::closed && how != left::copied_again) w.frames_max = 1 << 30;
        sim::disk_registration first(disk);
        seen_at_start seen;
        store_summary summary;
        EXPECT_FALSE(w.file.open(on(disk)));
        EXPECT_FALSE(w.file.scan(seen, summary));
        for (int n = 1; n <= 60; ++n) w.commit(disk, n);
        if (how == left::resting) { EXPECT_TRUE(w.file.check_in()); }
        wal_frames = w.file.wal_frames();
        if (how == left::copied_in_part) disk.add(sim::disk_fault(sim::on_write, 10).for_good().no_room());
        if (how >= left::copied) { EXPECT_EQ(w.file.checkpoint(), how != left::copied_in_part); }
        if (how == left::closed) w.file.close();
        image = disk.contents();
        disk.leave(); // as after kill -9
    }
};

// The WAL is damaged, and the store opens the file three times on a full disk, where it cannot make a WAL checkpoint.
// When the disk has room again, the store must still report that commits were lost.
TEST(store_rot, of_a_wal_is_told_also_after_openings_for_which_there_was_no_room) {
    sim::disk disk("short", 5);
    sim::disk_registration here(disk);
    workload w{5};
    w.frames_max = 1 << 30;
    seen_at_start seen;
    store_summary summary;
    ASSERT_FALSE(w.file.open(on(disk)));
    ASSERT_FALSE(w.file.scan(seen, summary));
    for (int n = 1; n <= 60; ++n) w.commit(disk, n);
    disk.add(sim::disk_fault(sim::on_write, 1).for_good().no_room());
    disk.flip_at_rest("game.db-wal", disk.contents().files.at("game.db-wal").size() / 2 * 8);
    for (int k = 0; k < 3; ++k) {
        ASSERT_FALSE(w.file.open(on(disk)));
        EXPECT_FALSE(w.file.empty_wal()) << "there is room, and the test shows nothing";
    }
    disk.clear_faults();
    ASSERT_FALSE(w.file.open(on(disk)));
    EXPECT_TRUE(w.file.empty_wal());
    seen = {};
    ASSERT_FALSE(w.file.scan(seen, summary));
    EXPECT_TRUE(summary.is_short) << "commits that were confirmed are not in it any more";
}

/// All objects of the space and whether they are sound, page by page.
std::multimap<std::string, row_presence> list_pages(store_file& file) {
    std::multimap<std::string, row_presence> all;
    list_query query;
    query.space = 1;
    query.count_max = 10;
    query.states = true;
    for (bool end = false; !end && !file.broken();) {
        auto page = file.list(query);
        for (auto& item : page.items) all.emplace(item.key, item.object.is);
        if (!page.items.empty()) query.after = std::int64_t(page.items.back().hash);
        end = page.end;
    }
    return all;
}

TEST(heavy_store_rot, of_one_bit_of_the_database_is_found_or_without_effect) {
    aged_file aged(aged_file::left::closed);
    auto& w = aged.w;
    ASSERT_EQ(aged.image.files.size(), 1u);
    sim::generator chance(9, "rot");
    int refused = 0, damaged_pages = 0, damaged_rows = 0, without_effect = 0;
    for (int trial = 0; trial < trials; ++trial) {
        sim::disk disk("rotten", std::uint64_t(trial));
        disk.load(aged.image);
        auto bit = chance.below(aged.image.files.at("game.db").size() * 8);
        disk.flip_at_rest("game.db", bit);
        auto where = "bit " + std::to_string(bit);
        store_file file;
        store_summary summary;
        seen_at_start seen;
        if (file.open(on(disk))) {
            ++refused;
            continue;
        }
        bool rows = file.scan(seen, summary) || !seen.damage.empty();
        for (auto& [key, items] : w.objects) {
            if (file.broken()) break;
            auto found = load(file, named(key));
            if (file.broken()) break;
            EXPECT_NE(found.is, row_presence::absent) << where << ": a flipped bit became an absence of " << key;
            rows = rows || found.is == row_presence::damaged;
            if (found.is == row_presence::present && seen.damage.empty()) {
                EXPECT_TRUE(object_is_right(file, w, key, 60, summary.first_row)) << where << ": " << key;
            }
        }
        auto listed = list_pages(file);
        for (auto& [key, items] : w.objects)
            if (!file.broken() && !listed.contains(key)) {
                EXPECT_TRUE(listed.contains("")) << where << ": " << key << " is not listed, and no row without a name";
            }
        if (!file.broken())
            for (auto& row : file.read_rows(1, 64 << 20)) {
                rows = rows || row.damaged;
                if (!row.damaged) { EXPECT_EQ(row.bytes, w.rows.at(row.row)) << where; }
            }
        ++(file.broken() ? damaged_pages : rows ? damaged_rows : without_effect);
    }
    EXPECT_GT(damaged_rows, trials / 10);
    std::cout << "[      ROT ] database: " << trials << " bits: " << refused << " not opened, " << damaged_pages
              << " pages, " << damaged_rows << " rows, " << without_effect << " without effect\n";
}

/// The write that a trial makes. Of every four trials, one erases its object, one writes it anew, and two add a delta.
struct trial_write {
    bool erases, writes_anew;
    std::string bytes = "and this";

    explicit trial_write(int trial) : erases(trial % 4 == 0), writes_anew(trial % 4 == 1) {}
    store_write of(std::string const& key) const {
        if (erases) return erase_write{named(key)};
        if (writes_anew) return state_write{named(key), bytes};
        return delta_write{named(key), bytes, 0};
    }
    void expect_kept(object_state const& before, object_state const& after, std::string const& where) const {
        if (erases) {
            EXPECT_EQ(after.is, row_presence::absent) << where << ": an erase that was confirmed";
        } else if (writes_anew) {
            EXPECT_EQ(after.state, bytes) << where << ": a state that was confirmed";
            EXPECT_EQ(after.deltas, "") << where;
        } else {
            EXPECT_EQ(after.state, before.state) << where;
            EXPECT_EQ(after.deltas, before.deltas + bytes) << where;
        }
    }
};

// The disk returns a flipped bit in one read of a sound page. Then SQLite's index may name a row that its table does
// not show. The store must not ignore that row when it writes: the write would be lost, and the old row would look
// sound.
TEST(heavy_store_rot, of_one_bit_that_is_read_loses_nothing_that_is_written_then) {
    aged_file aged(aged_file::left::closed);
    sim::disk sound("sound", 1);
    sound.load(aged.image);
    store_file whole;
    store_summary summary;
    seen_at_start seen;
    ASSERT_FALSE(whole.open(on(sound)));
    ASSERT_FALSE(whole.scan(seen, summary));
    std::vector<std::string> keys;
    for (auto& [key, items] : aged.w.objects)
        if (load(whole, named(key)).is == row_presence::present) keys.push_back(key);
    sim::generator chance(10, "rot");
    int added = 0, erased = 0, anew = 0, refused = 0;
    for (int trial = 0; trial < 4 * trials; ++trial) {
        sim::disk disk("rotten", std::uint64_t(trial));
        disk.load(aged.image);
        auto& key = keys[chance.below(keys.size())];
        auto where = "trial " + std::to_string(trial) + ": " + key;
        store_file file;
        seen_at_start ignored;
        ASSERT_FALSE(file.open(on(disk)));
        ASSERT_FALSE(file.scan(ignored, summary));
        disk.flip_read(1 + chance.below(2)); // flips a bit in the first or second read: of the index or of the table
        auto before = load(whole, named(key));
        trial_write const change(trial);
        std::vector<store_write> const writes = {change.of(key)};
        std::vector<write_result> results;
        auto done = file.write_batch(1, writes, &results);
        if (done.outcome != commit_outcome::ok || results[0].error) {
            ++refused;
            continue;
        }
        file.close();
        auto again = file.open(on(disk));
        // SQLite may have written the flipped bit back, which damages the page. Such a trial is skipped.
        if (again || file.scan(ignored, summary)) continue;
        auto after = load(file, named(key));
        if (file.broken() || after.is == row_presence::damaged) continue;
        ++(change.erases ? erased : change.writes_anew ? anew : added);
        change.expect_kept(before, after, where);
    }
    EXPECT_GT(added, trials);
    EXPECT_GT(erased, trials / 4);
    EXPECT_GT(anew, trials / 4);
    EXPECT_GT(refused, 0);
}

// A page that was read with a flipped bit would stay in SQLite's cache. So if a row seems damaged or missing, the store
// reads it from disk again.
TEST(heavy_store_rot, of_one_bit_that_is_read_hides_no_object) {
    aged_file aged(aged_file::left::closed);
    std::multimap<std::string, row_presence> whole;
    sim::generator chance(11, "rot");
    int listed = 0, broken = 0;
    for (int trial = 0; trial < trials; ++trial) {
        sim::disk disk("rotten", std::uint64_t(trial));
        disk.load(aged.image);
        store_file file;
        seen_at_start ignored;
        store_summary summary;
        ASSERT_FALSE(file.open(on(disk)));
        ASSERT_FALSE(file.scan(ignored, summary));
        if (trial) disk.flip_read(1 + chance.below(8));
        auto found = list_pages(file);
        if (file.broken()) {
            ++broken;
            continue;
        }
        if (!trial) whole = found;
        ++listed;
        EXPECT_EQ(found, whole) << "trial " << trial;
        for (auto& [key, items] : aged.w.objects) {
            if (file.broken()) break;
            EXPECT_EQ(load(file, named(key)).is == row_presence::present, whole.contains(key))
                << "trial " << trial << ": " << key;
        }
    }
    EXPECT_GT(whole.size(), 10u);
    EXPECT_GT(listed, trials / 2);
    EXPECT_GT(broken, 0);
}

/// Opens the file with one bit of its WAL flipped. Returns how many commits are left, and checks that they are whole.
int commits_left(aged_file const& aged, int trial, sim::generator& chance) {
    sim::disk disk("rotten", std::uint64_t(trial));
    disk.load(aged.image);
    auto bit = chance.below(aged.image.files.at("game.db-wal").size() * 8);
    disk.flip_at_rest("game.db-wal", bit);
    store_file file;
    store_summary summary;
    reading_sink sink;
    auto error = file.open(on(disk));
    if (!error) error = file.scan(sink, summary);
    EXPECT_FALSE(error) << "bit " << bit << ": " << error.message();
    if (error) return -1;
    EXPECT_EQ(check(file, aged.w, sink, summary, trial % 16 == 0), "") << "bit " << bit;
    return sink.commit;
}

/// SQLite silently drops the damaged frame and all later ones. The file then has the content of an earlier commit.
TEST(heavy_store_rot, of_one_bit_of_the_wal_takes_its_tail_and_nothing_else) {
    aged_file aged(aged_file::left::running);
    sim::generator chance(10, "rot");
    int shorter = 0;
    for (int trial = 0; trial < trials && !HasFailure(); ++trial) shorter += commits_left(aged, trial, chance) < 60;
    EXPECT_GT(shorter, trials * 9 / 10);
    std::cout << "[      ROT ] WAL: " << trials << " bits: " << shorter
              << " took commits away; each left what one commit had left\n";
}

/// After check_in(), the WAL is not replayed. So damage in the WAL loses nothing.
TEST(heavy_store_rot, of_one_bit_of_the_wal_of_a_file_that_rests_takes_nothing) {
    aged_file aged(aged_file::left::resting);
    ASSERT_GT(aged.image.files.at("game.db-wal").size(), 20'000u);
    sim::generator chance(11, "rot");
    for (int trial = 0; trial < trials && !HasFailure(); ++trial) { EXPECT_EQ(commits_left(aged, trial, chance), 60); }
}

/// Opens the file with one bit of its WAL flipped. Returns true if the file is refused as damaged. Otherwise checks
/// that its content matches one commit. The bit is not in the last commits, because damage there looks like a power
/// cut.
bool is_found(aged_file const& aged, int trial, sim::generator& chance) {
    sim::disk disk("rotten", std::uint64_t(trial));
    disk.load(aged.image);
    auto bit = chance.below(std::uint64_t(aged.wal_frames) / 2 * store_file::page_bytes * 8);
    disk.flip_at_rest("game.db-wal", bit);
    store_file file;
    store_summary summary;
    reading_sink sink;
    if (auto error = file.open(on(disk))) return error == store_errc::damaged_file;
    EXPECT_FALSE(file.scan(sink, summary));
    EXPECT_EQ(check(file, aged.w, sink, summary, trial % 16 == 0), "") << "bit " << bit;
    return false;
}

/// After a WAL checkpoint, SQLite replays the copied frames again at the next start. If a damaged frame ends the replay
/// early, old pages overwrite newer ones, and all checksums are still correct. The store must detect this.
TEST(heavy_store_rot, of_one_bit_of_a_wal_that_was_copied_mixes_no_pages) {
    using left = aged_file::left;
    for (auto how : {left::copied, left::copied_in_part, left::copied_again}) {
        aged_file aged(how);
        sim::generator chance(12, "rot");
        int found = 0;
        for (int trial = 0; trial < trials / 6 && !HasFailure(); ++trial) found += is_found(aged, trial, chance);
        EXPECT_GT(found, trials / 6 * 9 / 10);
    }
}

} // namespace
} // namespace dunlin
