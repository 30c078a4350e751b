// Years of restarts: a node that has been started many times is as correct and as fast as a new one.
#include "damage.hpp"

using namespace clusters;

namespace {

/// The result of an SQL query on the file of a stopped node.
std::int64_t ask_file(cluster& c, std::size_t i, std::string const& sql) {
    sqlite3* db = nullptr;
    sqlite3_stmt* query = nullptr;
    std::int64_t answer = -1;
    EXPECT_EQ(sqlite3_open_v2("node.db", &db, SQLITE_OPEN_READWRITE, c.disk(i).vfs_name()), SQLITE_OK);
    EXPECT_EQ(sqlite3_exec(db, "PRAGMA locking_mode=EXCLUSIVE", nullptr, nullptr, nullptr), SQLITE_OK);
    EXPECT_EQ(sqlite3_prepare_v2(db, sql.c_str(), -1, &query, nullptr), SQLITE_OK) << sqlite3_errmsg(db);
    if (sqlite3_step(query) == SQLITE_ROW) answer = sqlite3_column_int64(query, 0);
    sqlite3_finalize(query);
    sqlite3_close(db);
    return answer;
}

constexpr char const* bytes_of_heads = "SELECT sum(length(heads)) FROM space";
constexpr char const* longest_row = "SELECT max(length(bytes)) FROM log";

void add_one(player& p) { p.score += 1; }

/// Restarts node i `runs` times, with one change in each run.
void run_often(cluster& c, std::size_t i, int runs) {
    for (int k = 0; k < runs; ++k) {
        change(c, i, "alice", add_one, true);
        c.stop(i);
        c.restart(i);
    }
}

/// Rows of the log above the checkpoint row, as the node would find them at its start.
std::uint64_t left_to_replay(cluster& c, std::size_t i) {
    dunlin::store_file file;
    dunlin::store_options o;
    o.path = "node.db";
    o.vfs = c.disk(i).vfs_name();
    EXPECT_FALSE(file.open(o));
    return file.last_row() - file.checkpoint_row();
}

} // namespace

TEST(restarts, add_as_much_to_the_file_each_time) {
    cluster c(1, seed(701));
    run_often(c, 0, 5);
    c.stop(0);
    auto few = ask_file(c, 0, bytes_of_heads), row = ask_file(c, 0, longest_row);
    c.restart(0);
    run_often(c, 0, 100);
    c.stop(0);
    auto many = ask_file(c, 0, bytes_of_heads);
    EXPECT_LT(many - few, 100 * 2 * 60) << "a run costs its heads in `main` and in the roster";
    EXPECT_LT(ask_file(c, 0, longest_row), row + 100) << "and names no more runs than the first did";
    c.restart(0);
    EXPECT_EQ(score(c, 0, "alice"), 105);
}

TEST(restarts, of_several_nodes_name_only_what_is_new) {
    cluster c(3, seed(702));
    for (int k = 0; k < 20; ++k)
        for (std::size_t i = 0; i < 3; ++i) run_often(c, i, 1);
    ASSERT_SETTLES(c);
    for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(score(c, i, "alice"), 60) << i;
    c.stop(0);
    EXPECT_LT(ask_file(c, 0, bytes_of_heads), 2 * 60 * 150); // two spaces, 60 runs, 150 bytes for a head
}

// The first entry of a run lists only the latest heads as its dependencies. Peers must still accept it if it removes
// values that much older runs wrote.
TEST(restarts, may_take_away_what_any_earlier_run_has_written) {
    cluster c(2, seed(703));
    for (int k = 0; k < 8; ++k) {
        change(
            c, 0, "alice",
            [k](player& p) {
                p.friends.insert("f" + std::to_string(k));
                p.bag["b" + std::to_string(k)] += 1;
            },
            true);
        c.stop(0);
        c.restart(0);
    }
    ASSERT_SETTLES(c);
    change(c, 0, "alice", [](player& p) { p.friends.erase("f1"); });
    change(c, 0, "alice", [](player& p) {
        p.friends.erase("f1");
        p.friends.erase("f3");
        p.bag.erase("b2");
    });
    ASSERT_SETTLES(c);
    for (std::size_t i = 0; i < 2; ++i) {
        EXPECT_EQ(look(c, i, "alice", [](player& p) { return p.friends.size(); }), 6u) << i;
        EXPECT_EQ(look(c, i, "alice", [](player& p) { return p.bag.size(); }), 7u) << i;
        for (auto& a : c.alarms(i)) EXPECT_EQ(a.find("malformed"), a.npos) << a;
    }
}

TEST(restarts, after_a_clean_stop_find_nothing_to_replay) {
    cluster c(2, seed(704));
    for (int k = 0; k < 20; ++k) change(c, 0, "p" + std::to_string(k), add_one);
    ASSERT_SETTLES(c);
    c.stop(0);
    c.stop(1);
    EXPECT_EQ(left_to_replay(c, 0), 0u);
    EXPECT_EQ(left_to_replay(c, 1), 0u) << "nor what came from a peer for objects that were never opened";
    c.restart(0);
    c.restart(1);
    for (std::size_t i = 0; i < 2; ++i)
        for (int k = 0; k < 20; ++k) EXPECT_EQ(score(c, i, "p" + std::to_string(k)), 1) << k;
}

// A process that crashes every few seconds never writes enough for a checkpoint in one run. The part of the log that a
// start must replay has to stay short anyway.
TEST(restarts, by_crashes_do_not_let_the_log_grow) {
    cluster c(1, seed(705));
    for (int k = 0; k < 60; ++k) {
        change(c, 0, "p" + std::to_string(k % 7), add_one, true);
        c.advance(1s);
        c.crash(0);
        if (k > 2) { EXPECT_LE(left_to_replay(c, 0), 10u) << k; }
        c.restart(0);
    }
    long sum = 0;
    for (int k = 0; k < 7; ++k) sum += score(c, 0, "p" + std::to_string(k));
    EXPECT_EQ(sum, 60);
}

/// Bytes of the log above the checkpoint row.
std::int64_t left_bytes(cluster& c, std::size_t i) {
    std::uint64_t checkpoint_row = 0;
    {
        dunlin::store_file file;
        dunlin::store_options o;
        o.path = "node.db";
        o.vfs = c.disk(i).vfs_name();
        EXPECT_FALSE(file.open(o));
        checkpoint_row = file.checkpoint_row();
    }
    return ask_file(c, i, "SELECT ifnull(sum(length(bytes)), 0) FROM log WHERE id > " + std::to_string(checkpoint_row));
}

// Each run has too few changes for a checkpoint, and too many changed objects to write them all at the next start. The
// part of the log that a start must replay has to stay bounded anyway.
TEST(restarts, by_crashes_do_not_let_the_log_of_many_objects_grow) {
    cluster c(1, seed(706));
    std::int64_t of_one_run = 0, left = 0;
    for (int run = 0; run < 4; ++run) {
        for (int k = 0; k < 10'500; ++k) change(c, 0, "p" + std::to_string(k), add_one, k % 500 == 499);
        c.advance(5s);
        c.crash(0);
        left = left_bytes(c, 0);
        if (!run) of_one_run = left;
        c.restart(0);
    }
    EXPECT_GT(of_one_run, 100'000) << "one run alone makes no checkpoint";
    EXPECT_LE(left, 2 * of_one_run);
    EXPECT_EQ(score(c, 0, "p17"), 4);
}

namespace {

/// Puts back the heads that keep_heads() saved, so they are older than the checkpoint row. The first release (d2e9398)
/// left its file like this when the heads had become too long for it.
void lose_heads(cluster& c, std::size_t i, std::string const& cut = "") {
    EXPECT_GT(change_file(c, i, "REPLACE INTO space SELECT * FROM kept; DROP TABLE kept;" + cut), 0);
}
void keep_heads(cluster& c, std::size_t i) {
    c.stop(i);
    change_file(c, i, "CREATE TABLE kept AS SELECT * FROM space");
    c.restart(i);
}
bool says(cluster& c, std::size_t i, char const* text) {
    return std::any_of(c.alarms(i).begin(), c.alarms(i).end(), [&](auto& a) { return a.find(text) != a.npos; });
}

} // namespace

TEST(restarts, mend_heads_that_an_earlier_release_did_not_save) {
    cluster c(2, seed(706));
    run_often(c, 0, 3);
    ASSERT_SETTLES(c);
    keep_heads(c, 0);
    run_often(c, 0, 3);
    run_often(c, 1, 2);
    change(c, 1, "bob", [](player& p) { p.friends.insert("x"); }, true);
    ASSERT_SETTLES(c);
    c.stop(0);
    lose_heads(c, 0);
    c.partition({0}, {1});
    c.restart(0);
    EXPECT_TRUE(says(c, 0, "lacks the newest replication positions of space main"));
    EXPECT_EQ(score(c, 0, "alice"), 8);
    change(c, 0, "alice", add_one, true);
    change(c, 0, "bob", [](player& p) { p.friends.erase("x"); }, true);
    c.heal();
    ASSERT_SETTLES(c);
    for (std::size_t i = 0; i < 2; ++i) {
        EXPECT_EQ(score(c, i, "alice"), 9) << i;
        EXPECT_FALSE(look(c, i, "bob", [](player& p) { return p.friends.contains("x"); })) << i;
    }
    auto before = c.alarms(0).size();
    c.stop(0);
    c.restart(0);
    for (auto k = before; k < c.alarms(0).size(); ++k)
        EXPECT_EQ(c.alarms(0)[k].find("newest replication positions"), std::string::npos) << "mended once and for all";
}

// As in the test above, the stored heads are too old. But here the log has also dropped most of its rows. The node can
// still repair the heads: the objects include the dropped rows, and the remaining rows name their writers.
TEST(restarts, mend_heads_of_which_the_log_has_only_the_end) {
    cluster c(2, seed(707));
    run_often(c, 0, 2);
    ASSERT_SETTLES(c);
    keep_heads(c, 0);
    for (int k = 0; k < 4; ++k) change(c, 0, "alice", add_one, true);
    run_often(c, 1, 3);
    change(c, 0, "alice", [](player& p) { p.friends.insert("gone"); }, true);
    change(c, 0, "alice", [](player& p) { p.friends.erase("gone"); }, true);
    run_often(c, 0, 3);
    ASSERT_SETTLES(c);
    c.stop(0);
    lose_heads(c, 0, "DELETE FROM log WHERE id < (SELECT max(id) - 1 FROM log)");
    c.restart(0);
    EXPECT_EQ(score(c, 0, "alice"), 12);
    change(c, 0, "alice", add_one, true);
    change(c, 1, "alice", add_one, true);
    c.advance(30s);
    for (std::size_t i = 0; i < 2; ++i) {
        EXPECT_EQ(score(c, i, "alice"), 14) << i << "\n" << c.describe();
        EXPECT_FALSE(look(c, i, "alice", [](player& p) { return p.friends.contains("gone"); })) << i;
    }
}
