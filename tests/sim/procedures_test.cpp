// A node with one peer has a failing disk or a damaged file. No confirmed change may be lost, a local loss must not
// delete data on the peer, and the node must report what happened.
#include "procedures_fixture.hpp"

namespace procedures_tests {

namespace {

/// Starts node 1 on a damaged file. True if the first start only moved the file aside, so that a second was needed.
bool start_needs_second_try(cluster& c, std::string const& when) {
    try {
        c.restart(1);
    } catch (boost::system::system_error const& e) { // this start moved the damaged file aside, and then failed
        EXPECT_NE(std::string(e.what()).find("was moved to"), std::string::npos) << when << ": " << e.what();
        c.kill(1);
        c.restart(1);
        return true;
    }
    return false;
}

/// Starts node 1 on a damaged file. True if it refused the file, and was then started on an empty disk.
bool start_needs_empty_disk(cluster& c) {
    try {
        c.restart(1);
    } catch (boost::system::system_error const& e) { // the node does not touch a file that it does not recognise
        EXPECT_EQ(e.code().category().name(), std::string("dunlin.store"));
        c.kill(1);
        c.disk(1).load({});
        c.restart(1);
        return true;
    }
    return false;
}

} // namespace

TEST(heavy_procedures, of_calls_that_fail_lose_nothing_wherever_they_fail) {
    for (auto& kind : all_faults()) {
        int struck = 0;
        for (int n = 1; n <= kind.most && !HasFailure(); n += kind.most / 20) fail(kind, n, struck);
        EXPECT_GT(struck, 5) << kind.name;
    }
}

TEST(procedures, of_calls_that_fail_lose_nothing) {
    int struck = 0;
    for (auto& kind : all_faults()) fail(kind, 5, struck);
    EXPECT_GT(struck, 5);
}

// SQLite truncates a file only while it creates the database, so the fault is injected at the first start. Later the
// WAL keeps its size, and the database keeps its free pages.
TEST(procedures, of_a_truncate_that_fails_refuse_to_start_and_start_when_it_works) {
    cluster c(2, seed(71), narrow, false);
    c.restart(0);
    change(c, 0, "alice", fill_player);
    c.disk(1).add(disk_fault(dunlin::sim::on_truncate, 1).for_good());
    bool refused = false;
    try {
        c.restart(1);
    } catch (boost::system::system_error const& e) { refused = e.code().category() == dunlin::store_category(); }
    EXPECT_TRUE(refused || c.disk(1).counts.fired == 0);
    c.disk(1).clear_faults();
    c.kill(1);
    c.restart(1);
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 1, "alice"), 7);
}

TEST(procedures, of_a_full_disk_go_on_in_memory_and_save_all_when_there_is_room) {
    two_writers t(seed(72));
    t.both(20);
    t.c.advance(2s);
    auto before = t.confirmed;
    t.c.disk(1).set_room(t.c.disk(1).used_bytes());
    t.both(40);
    t.c.advance(5s);
    EXPECT_TRUE(t.told("disk_full"));
    EXPECT_EQ(t.made[0], 60);
    EXPECT_GE(t.confirmed, before);
    int m[2];
    count_by_total(t.c, 0, m);
    EXPECT_EQ(m[1], t.made[1]) << "gossip goes on";
    t.expect_confirmed_alone("full");
    t.c.disk(1).set_room(std::uint64_t(-1));
    t.expect_all("room again");
}

TEST(procedures, of_log_rows_at_or_below_the_checkpoint_row_give_the_state_to_who_needs_them) {
    two_writers t(seed(73), long_log);
    t.both(10);
    EXPECT_SETTLES(t.c);
    t.c.partition({0}, {1});
    t.changes(60, 1);
    t.c.advance(3s);
    t.c.stop(1);
    auto checkpoint_row = log_of_file(t.c).checkpoint_row;
    ASSERT_GT(checkpoint_row, 20u);
    EXPECT_GT(change_file(t.c, 1,
                          "UPDATE log SET bytes = zeroblob(length(bytes)) WHERE id > 5 AND id <= " +
                              std::to_string(checkpoint_row)),
              10);
    t.c.restart(1);
    t.c.heal();
    t.expect_all("rows below the floor are damaged");
    EXPECT_EQ(t.confirmed, t.made[1]);
}

TEST(procedures, of_log_rows_above_the_checkpoint_row_take_their_entries_from_peers) {
    for (int which = 1; which < 12; ++which) {
        two_writers t(seed(74), rows_above);
        t.both(40 + which);
        EXPECT_SETTLES(t.c);
        t.c.kill(1);
        log_of_file log(t.c);
        ASSERT_GT(log.above(), 3u);
        auto row = std::to_string(log.checkpoint_row + 1 + std::uint64_t(which) * 5 % log.above());
        auto sql = "UPDATE log SET bytes = zeroblob(length(bytes)) WHERE id = " + row;
        if (which % 3 == 0) sql = "UPDATE log SET heads = zeroblob(length(heads)) WHERE id = " + row;
        if (which % 5 == 0) sql = "DELETE FROM log WHERE id = " + row;
        ASSERT_EQ(change_file(t.c, 1, sql), 1) << "row " << row;
        t.c.partition({0}, {1});
        t.c.restart(1);
        EXPECT_TRUE(t.told("is damaged: place ")) << which;
        t.c.heal();
        t.expect_all("row " + row + " above the floor is damaged");
        t.both(5);
        t.expect_all("and after that");
    }
}

// If no other node has the entries of a damaged row, they are lost. So are all later entries of the same writer. No
// node may keep a part of them.
TEST(procedures, of_log_rows_above_the_checkpoint_row_that_nobody_else_has_leave_equal_nodes) {
    for (int which = 1; which < 14; ++which) {
        two_writers t(75 + std::uint64_t(which), rows_above);
        t.both(40);
        EXPECT_SETTLES(t.c);
        t.c.partition({0}, {1});
        t.changes(30, 1);
        t.c.advance(10ms);
        t.c.kill(1);
        log_of_file log(t.c);
        ASSERT_GT(log.above(), 3u);
        auto row = std::to_string(log.checkpoint_row + 1 + std::uint64_t(which) % log.above());
        ASSERT_EQ(change_file(t.c, 1, "UPDATE log SET bytes = zeroblob(length(bytes)) WHERE id = " + row), 1);
        t.c.restart(1);
        EXPECT_TRUE(t.told("is damaged: place "));
        t.c.heal();
        ASSERT_SETTLES(t.c);
        int m[2];
        count_by_total(t.c, 0, m);
        EXPECT_EQ(m[0], t.made[0]) << "nothing of node 0 is gone";
        EXPECT_GE(m[1], 40) << "nor of what it knew";
        for (std::size_t i = 0; i < 2; ++i) EXPECT_EQ(compare(t.c, i, m), "") << "row " << row << ", n" << i;
    }
}

TEST(procedures, of_a_damaged_page_move_the_file_aside_and_begin_empty) {
    int moved = 0, refused = 0;
    for (std::size_t page = 1; page < 40; page += 3) {
        two_writers t(seed(76));
        t.both(60);
        EXPECT_SETTLES(t.c);
        t.c.stop(1);
        if (page >= pages(t.c) - 1) break;
        spoil_page(t.c, "node.db", page);
        auto spoilt = t.c.disk(1).contents().files.at("node.db");
        auto when = "page " + std::to_string(page);
        auto const before = t.c.digest(0);
        long refused_by = 0;
        if (start_needs_second_try(t.c, when)) ++refused;
        EXPECT_EQ(t.c.digest(0), before) << when << ": the damage of one node is nobody's deletion";
        for (int k = 0; k < 30 && t.told("was moved to") && !t.told("begins empty and its peers"); ++k) t.c.advance(1s);
        try { // the node may find the damage only when it reads the page
            static_cast<void>(t.c.digest(1));
        } catch (boost::system::system_error const&) {}
        t.c.advance(10s);
        auto restart_if_told = [&] {
            if (refused_by == t.told_times("restart this node")) return;
            refused_by = t.told_times("restart this node");
            t.c.kill(1);
            t.c.restart(1);
            ++refused;
        };
        restart_if_told();
        t.c.advance(10s);
        t.expect_all(when);
        if (t.told("was moved to")) {
            ++moved;
            auto files = t.c.disk(1).contents().files;
            ASSERT_TRUE(files.contains("node.db.damaged-1")) << when;
            EXPECT_EQ(files.at("node.db.damaged-1").size(), spoilt.size()) << when << ": nothing of it is deleted";
        }
        t.both(5);
        t.expect_confirmed_alone(when);
        t.c.advance(10s);
        restart_if_told();
        t.expect_all(when + ", later");
    }
    EXPECT_GT(moved, 3);
    EXPECT_GT(refused, 0) << "none was found while the node ran";
}

TEST(procedures, of_a_damaged_page_leave_the_file_of_a_node_that_joins_nobody_where_it_is) {
    cluster c(1, seed(77), narrow);
    for (int k = 0; k < 50; ++k) change(c, 0, "p" + std::to_string(k), fill_player, true);
    c.stop(0);
    auto files = c.disk(0).contents();
    auto& db = files.files.at("node.db");
    for (std::size_t k = 4096; k < db.size(); ++k) db[k] = char(k * 31 + 7);
    auto spoilt = db;
    c.disk(0).load(files);
    boost::system::error_code said;
    try {
        c.restart(0);
    } catch (boost::system::system_error const& e) { said = e.code(); }
    EXPECT_EQ(said, dunlin::make_error_code(dunlin::store_errc::damaged_file));
    c.kill(0);
    EXPECT_EQ(c.disk(0).contents().files.at("node.db"), spoilt) << "nobody could give it back";
    for (auto& [name, bytes] : c.disk(0).contents().files) EXPECT_EQ(name.find("damaged"), name.npos) << name;
}

// A damaged WAL silently loses its tail. The lost changes come back from the peer. Changes made in the meantime get the
// dots of a new run.
TEST(procedures, of_a_damaged_wal_take_the_tail_from_peers_and_use_no_dot_twice) {
    int lost = 0;
    for (std::uint64_t at = 0; at < 20; ++at) {
        two_writers t(seed(78));
        t.both(30);
        EXPECT_SETTLES(t.c);
        auto const before = t.c.digest(0);
        t.c.kill(1);
        auto size = t.c.disk(1).contents().files.at("node.db-wal").size();
        ASSERT_GT(size, 10'000u);
        t.c.disk(1).flip_at_rest("node.db-wal", (size * at / 20) * 8 + at % 8);
        t.c.partition({0}, {1});
        t.c.restart(1);
        int m[2];
        count_by_total(t.c, 1, m);
        lost += m[1] < t.confirmed;
        EXPECT_EQ(compare(t.c, 1, m), "") << "a prefix, at " << at;
        // A file that has lost all of its own changes may be back before its first data. Only then may a read fail.
        if (m[1]) { EXPECT_EQ(score(t.c, 1, "after"), 0); }
        for (int k = 0; k < 5; ++k)
            t.c.run(1, [](dunlin::node& n) -> awaitable<void> {
                dunlin::ref<player> p = co_await n.open<player>("after", 0s);
                p->score += 1;
                co_await n.seal().saved();
            });
        EXPECT_EQ(t.c.digest(0), before);
        t.c.heal();
        t.expect_all("a bit of the WAL, at " + std::to_string(at));
        for (std::size_t i = 0; i < 2; ++i) EXPECT_EQ(score(t.c, i, "after"), 5);
    }
    EXPECT_GT(lost, 5) << "no flip took anything";
}

// Flips a random bit in the file of a stopped node that has a peer. Whatever the bit hits, no node may show wrong data,
// and both nodes must have all changes in the end.
TEST(heavy_rot, of_one_bit_anywhere_is_never_believed_and_deletes_nothing) {
    sim::generator chance(seed(79), "rot");
    two_writers base(79);
    base.both(60);
    EXPECT_SETTLES(base.c);
    base.c.advance(3s);
    auto zero = base.c.disk(0).contents(), with_wal = base.c.disk(1).contents();
    base.c.stop(1);
    auto checked_in = base.c.disk(1).contents();
    base.c.kill(0);
    int refused = 0, moved = 0, unharmed = 0, trials = 0;
    for (; trials < 400 && !HasFailure(); ++trials) {
        bool wal = trials % 4 == 0;
        cluster c(2, 79, narrow, false);
        c.skip_runs(1);
        auto image = wal ? with_wal : checked_in;
        std::string file = wal && image.files.contains("node.db-wal") ? "node.db-wal" : "node.db";
        auto bit = chance.below(image.files.at(file).size() * 8);
        auto when = "bit " + std::to_string(bit) + " of " + file;
        c.disk(0).load(zero);
        c.disk(1).load(image);
        c.disk(1).flip_at_rest(file, bit);
        c.restart(0);
        auto const before = c.digest(0);
        if (start_needs_empty_disk(c)) ++refused;
        EXPECT_EQ(c.digest(0), before) << when << ": the damage of one node is nobody's deletion";
        auto told = [&](char const* what) {
            return std::any_of(c.alarms(1).begin(), c.alarms(1).end(), [&](auto& a) { return a.find(what) != a.npos; });
        };
        bool settled = settles_once_read(c);
        if (!settled && told("restart this node")) {
            c.kill(1);
            c.restart(1);
            settled = settles_once_read(c);
        }
        EXPECT_TRUE(settled) << when << "\n" << c.describe();
        for (std::size_t i = 0; i < 2; ++i) EXPECT_EQ(compare(c, i, base.made), "") << when << ", n" << i;
        moved += told("was moved to");
        unharmed += c.alarms(1).empty();
    }
    std::cout << "[      ROT ] " << trials << " bits: " << refused << " files refused, " << moved << " moved aside, "
              << unharmed << " without an alarm\n";
}

} // namespace procedures_tests
