// The index tables of releases 0.4 and 0.5 are replaced by one commit, which survives a power cut and a full disk.
#include "store_folder.hpp"
#include <dunlin/lib/sim/disk.hpp>
#include <dunlin/lib/store/store_connection.hpp>

namespace dunlin {
namespace {

store_options migrating_on(sim::disk const& disk) {
    store_options with;
    with.path = "old.db";
    with.vfs = disk.vfs_name();
    return with;
}

sim::image file_of_release_5() {
    sim::disk disk("old", 1);
    {
        store_file file;
        EXPECT_FALSE(file.open(migrating_on(disk)));
        file.write_batch(1, std::vector<store_write>{state_write{named("old"), "state"}});
    }
    auto const sum = lasting_hash().number(7).number(1).number(1).number(0).bytes("test").number(hash_max).number(1);
    auto const definition = "INSERT INTO index_def VALUES(7, 1, 1, 0, CAST('test' AS BLOB), " +
                            std::to_string(hash_max) + ", 1, " + std::to_string(std::int32_t(sum.value())) + ")";
    {
        store_connection c;
        c.open("old.db", SQLITE_OPEN_READWRITE, disk.vfs_name());
        EXPECT_FALSE(c.run(R"(PRAGMA locking_mode = EXCLUSIVE;
            CREATE TABLE index_def(ix INTEGER PRIMARY KEY, space, type, layout, definition, built_to, terms, sum);
            CREATE TABLE index_object(ix, hash, key, stage, ends, terms, sum, PRIMARY KEY(ix, hash, key)) WITHOUT ROWID;
            CREATE INDEX index_object_doubtful ON index_object(ix, hash, key, stage) WHERE stage != 0;
            CREATE TABLE index_term(ix, value, key, number, sum, PRIMARY KEY(ix, value, key)) WITHOUT ROWID;
            WITH RECURSIVE n(k) AS (SELECT 1 UNION ALL SELECT k + 1 FROM n WHERE k < 2000)
            INSERT INTO index_term SELECT 7, randomblob(200), k, 0, 0 FROM n)"));
        EXPECT_FALSE(c.run(definition.c_str()));
    }
    return disk.contents();
}

/// Builds the index as a space would, if the file still lists it.
void expect_to_go_on(store_file& file) {
    auto const listed = file.take_index_news()[test_index];
    ASSERT_TRUE(listed && !listed->is_built() && listed->definition == "test");
    auto const row = load(file, named("old"));
    EXPECT_EQ(row.state, "state");
    terms_write const build{test_index, {{named("old").hash, "old", row.sum, {{"a"}}, row.id}}, -1, hash_max};
    std::vector<store_write> const writes{state_write{named("new"), "s", 0, with_term("b")}, build};
    ASSERT_EQ(file.write_batch(2, writes).outcome, commit_outcome::ok) << file.last_message();
    EXPECT_EQ(all_terms(file), (term_set{{"a", "old"}, {"b", "new"}}));
    EXPECT_EQ(file.integrity_check(), "ok");
}

TEST(store_migration, survives_a_power_cut_at_each_step_and_needs_no_second_copy) {
    auto const old = file_of_release_5();
    sim::recording recorded;
    {
        sim::disk disk("recorded", 1);
        disk.load(old);
        disk.record(&recorded);
        store_file file;
        ASSERT_FALSE(file.open(migrating_on(disk)));
        ASSERT_EQ(file.write_batch(1, {}).outcome, commit_outcome::ok);
        EXPECT_LT(file.bytes(), old.files.at("old.db").size() * 5 / 4);
    }
    ASSERT_GT(recorded.events.size(), 10U);
    sim::generator chance(1);
    for (auto model = recorded.start; auto const& event : recorded.events) {
        model.apply(event);
        sim::disk disk("after", 1);
        disk.load(model.cut(chance));
        store_file file;
        ASSERT_FALSE(file.open(migrating_on(disk)));
        expect_to_go_on(file);
    }
}

TEST(store_migration, waits_for_room_on_a_full_disk) {
    auto const old = file_of_release_5();
    for (std::uint64_t write = 1; write < 12; ++write) {
        sim::disk disk("full", 1);
        disk.load(old);
        store_file file;
        ASSERT_FALSE(file.open(migrating_on(disk)));
        disk.add(sim::disk_fault(sim::on_write, write).for_good().no_room());
        ASSERT_EQ(file.write_batch(1, {}).outcome, commit_outcome::disk_full);
        EXPECT_EQ(load(file, named("old")).state, "state");
        disk.clear_faults();
        expect_to_go_on(file);
    }
}

} // namespace
} // namespace dunlin
