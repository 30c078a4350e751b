// Files that have lost data: unreadable log rows, a WAL that bit rot cut short, and objects that a joined state
// removed. Histories with bit rot found these cases (seeds 65, 73, 77, 214, 232 and 314 of an earlier simulator).
#include "holes_fixture.hpp"

namespace holes_tests {

TEST(holes, in_the_log_are_filled_by_a_peers_state) {
    cluster c(3, seed(41));
    write_rows(c, 1);
    ASSERT_SETTLES(c);
    c.kill(1);
    ASSERT_EQ(change_file(c, 1, damage_a_row), 1);
    c.partition({1}, {0, 2});
    c.restart(1);
    EXPECT_EQ(opening(c, 1, "p4"), dunlin::node_errc::object_unknown) << "nobody knows what the row had";
    EXPECT_TRUE(told(c, 1, "has lost entries of space main"));
    c.heal();
    ASSERT_SETTLES(c);
    for (std::size_t i = 0; i < 3; ++i)
        for (int k = 0; k < 12; ++k)
            EXPECT_EQ(score(c, i, "p" + std::to_string(k)), k + 1) << "p" << k << " at node " << i;
    c.crash(1);
    c.restart(1);
    ASSERT_SETTLES(c);
}

// Node 1 repairs its damaged log with a peer's state. Until the file records the join, the rows of that state are its
// only copy of the lost data. So these rows must survive if the file fails during the repair.
TEST(holes, in_the_log_are_filled_though_the_file_fails_meanwhile) {
    std::uint64_t nth = 1;
    for (bool fired = true; fired; ++nth) {
        cluster c(3, seed(47), [](std::size_t i, dunlin::options& o) { o.log_budget(i == 1 ? 64 << 20 : 32 << 10); });
        write_rows(c, 1);
        ASSERT_SETTLES(c);
        c.kill(1);
        ASSERT_EQ(change_file(c, 1, damage_a_row), 1);
        c.partition({1}, {0, 2});
        c.restart(1);
        c.advance(1s);
        auto before = c.disk(1).counts.fired;
        c.disk(1).add({dunlin::sim::on_write | dunlin::sim::on_sync, nth});
        c.heal();
        // If the fault hits the repair of the roster, the space gets no link before the next start.
        auto const& contact = c.node(1).space("main").body()->gossip().contact();
        for (int k = 0; k < 500 && !contact.links(); ++k) c.advance(10ms);
        c.advance(1300ms); // the join begins at the next digest
        fired = c.disk(1).counts.fired > before;
        c.partition({1}, {0, 2}); // so node 1 falls behind and needs a second state
        for (int k = 0; k < 40; ++k)
            change(
                c, 0, "filler", [&](player& p) { p.name = std::string(1500, char('a' + k % 26)); }, true);
        c.heal();
        c.advance(3s);
        c.disk(1).clear_faults();
        for (int again = 0; again < 2; ++again) {
            c.kill(1);
            c.restart(1);
            c.advance(1s);
        }
        ASSERT_SETTLES(c);
        for (int k = 0; k < 12; ++k)
            ASSERT_EQ(score(c, 1, "p" + std::to_string(k)), k + 1) << "write " << nth << ", p" << k;
    }
    EXPECT_GT(nth, 20u);
}

// Log rows of node 1 are unreadable at one start, and readable at the next. Node 1 then has more data than the state of
// node 0, so it must not repair its objects from that older state.
TEST(holes, that_are_gone_again_do_not_let_an_older_state_in) {
    cluster c(3, seed(48));
    auto add_one = [&](int keys) {
        for (int k = 0; k < keys; ++k)
            change(
                c, 2, "p" + std::to_string(k), [](player& p) { p.score += 1; }, true);
    };
    add_one(5);
    ASSERT_SETTLES(c);
    c.kill(1);
    // Remembers the last log row whose entries node 0 has. Node 0 is cut off before any more are written.
    change_file(c, 1, "CREATE TABLE known AS SELECT max(id) AS id FROM log");
    c.restart(1);
    c.partition({0}, {1, 2});
    add_one(12);
    c.advance(5s);
    c.crash(2);
    c.kill(1);
    c.partition({0}, {1}, {2});
    std::string later = " WHERE id > (SELECT id FROM known)";
    change_file(c, 1, "CREATE TABLE kept AS SELECT * FROM log" + later);
    ASSERT_GT(change_file(c, 1, "UPDATE log SET bytes = zeroblob(length(bytes))" + later), 0);
    c.restart(1);
    c.advance(1s);
    EXPECT_TRUE(told(c, 1, "has lost entries of space main"));
    c.kill(1);
    ASSERT_GT(change_file(c, 1, "REPLACE INTO log SELECT * FROM kept"), 0);
    c.restart(1);
    c.heal();
    c.partition({0, 1}, {2});
    c.advance(30s);
    auto scores_at = [&](std::size_t i) {
        std::string all;
        for (int k = 0; k < 12; ++k) {
            auto key = "p" + std::to_string(k);
            all += opening(c, i, key) ? "? " : std::to_string(score(c, i, key)) + " ";
        }
        return all;
    };
    std::string const whole = "2 2 2 2 2 1 1 1 1 1 1 1 ", unknown = "? ? ? ? ? ? ? ? ? ? ? ? ";
    auto between = scores_at(1);
    EXPECT_TRUE(between == whole || between == unknown) << between;
    c.heal();
    c.restart(2);
    ASSERT_SETTLES(c);
    for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(scores_at(i), whole) << "node " << i;
}

// The object "p3" was damaged and repaired, so it has an old row in `quarantine` and a good row in `object`. When node
// 1 joins a state, the old row must not make it lose the object.
TEST(holes, that_were_mended_do_not_take_an_object_away_when_a_state_comes) {
    cluster c(3, seed(49), [](std::size_t, dunlin::options& o) { o.log_budget(32 << 10); });
    for (int k = 0; k < 5; ++k)
        change(
            c, 0, "p" + std::to_string(k), [](player& p) { p.score += 7; }, true);
    ASSERT_SETTLES(c);
    c.stop(1);
    ASSERT_EQ(
        change_file(c, 1, "INSERT INTO quarantine SELECT 1000, h, 0, type, key, x'' FROM object WHERE key = x'7033'"),
        1);
    for (int k = 0; k < 60; ++k)
        change(
            c, 0, "filler", [&](player& p) { p.name = std::string(1500, char('a' + k % 26)); }, true);
    c.advance(5s);
    ASSERT_GT(cut_entries(c, 0), 20u) << "only a state can help";
    c.restart(1);
    ASSERT_SETTLES(c);
    for (int k = 0; k < 5; ++k) EXPECT_EQ(score(c, 1, "p" + std::to_string(k)), 7) << k;
}

// Right after the first start, the damaged row has entries of the roster too. The node then waits a minute for a peer.
TEST(holes, in_the_log_of_a_node_that_is_alone_are_told_and_left) {
    for (bool const hits_roster : {false, true}) {
        cluster c(1, seed(42));
        if (!hits_roster) c.advance(1s);
        write_rows(c, 0);
        c.kill(0);
        ASSERT_EQ(change_file(c, 0, damage_a_row), 1);
        c.restart(0);
        c.advance(hits_roster ? 65s : 5s);
        EXPECT_TRUE(told(c, 0, "no other member has"));
        EXPECT_EQ(score(c, 0, "p11"), 12);
        change(
            c, 0, "p11", [](player& p) { p.score += 1; }, true);
        c.kill(0);
        c.restart(0);
        c.advance(hits_roster ? 65s : 5s); // after each start, the node first has to find that it has no peers
        EXPECT_EQ(score(c, 0, "p11"), 13);
    }
}

TEST(holes, in_the_log_of_a_node_without_links_are_left) {
    cluster c(1, seed(46), [](std::size_t, dunlin::options& o) { o.listen(""); });
    write_rows(c, 0);
    c.kill(0);
    ASSERT_EQ(change_file(c, 0, damage_a_row), 1);
    c.restart(0);
    c.advance(1s);
    EXPECT_EQ(score(c, 0, "p11"), 12);
}

// Node 1 has a damaged log row with entries that no peer has. The entries after that row lack their predecessors, so
// node 1 must not send them when node 0 pulls. New changes must still reach node 0.
TEST(holes, in_what_no_peer_has_do_not_end_pulling) {
    cluster c(2, seed(50));
    change(
        c, 0, "shared", [](player& p) { p.score += 1; }, true);
    ASSERT_SETTLES(c);
    c.partition({1}, {0});
    for (int k = 0; k < 8; ++k)
        change(
            c, 1, "own" + std::to_string(k), [](player& p) { p.score += 1; }, true);
    c.kill(1);
    ASSERT_EQ(
        change_file(c, 1, "UPDATE log SET bytes = zeroblob(length(bytes)) WHERE id = (SELECT max(id) - 4 FROM log)"),
        1);
    c.restart(1);
    c.advance(2s);
    c.heal();
    ASSERT_SETTLES(c);
    for (int k = 0; k < 2; ++k) {
        c.partition({1}, {0});
        change(
            c, 1, "late", [](player& p) { p.score += 1; }, true);
        c.heal();
        ASSERT_SETTLES(c);
        EXPECT_EQ(score(c, 0, "late"), k + 1);
        c.crash(1);
        c.restart(1);
    }
}

TEST(holes, in_the_last_row_are_not_found_again) {
    cluster c(1, seed(51));
    write_rows(c, 0);
    c.kill(0);
    ASSERT_EQ(change_file(c, 0, "UPDATE log SET bytes = zeroblob(length(bytes)) WHERE id = (SELECT max(id) FROM log)"),
              1);
    auto found = [&] {
        return std::count_if(c.alarms(0).begin(), c.alarms(0).end(),
                             [](auto& a) { return a.find("has lost entries of") != a.npos; });
    };
    c.restart(0);
    c.advance(90s);
    EXPECT_EQ(score(c, 0, "p4"), 5);
    auto before = found();
    EXPECT_GT(before, 0);
    change(
        c, 0, "p4", [](player& p) { p.score += 1; }, true);
    c.kill(0);
    c.restart(0);
    c.advance(5s);
    EXPECT_EQ(score(c, 0, "p4"), 6);
    EXPECT_EQ(found(), before);
}

// The damaged column says to which spaces the log row belongs. So the roster may be damaged too, and the node cannot be
// sure that it is alone. It waits about a minute for a peer before it uses its objects.
TEST(holes, of_no_name_are_left_by_a_node_that_is_alone) {
    cluster c(1, seed(47));
    write_rows(c, 0);
    c.kill(0);
    ASSERT_EQ(
        change_file(c, 0, "UPDATE log SET heads = zeroblob(length(heads)) WHERE id = (SELECT max(id) - 6 FROM log)"),
        1);
    c.restart(0);
    c.advance(5s);
    EXPECT_EQ(opening(c, 0, "p11"), dunlin::node_errc::object_unknown) << "somebody may dial who knows";
    c.advance(65s);
    EXPECT_EQ(score(c, 0, "p11"), 12);
}

TEST(holes, that_were_filled_are_not_found_again) {
    cluster c(3, seed(48));
    write_rows(c, 1);
    ASSERT_SETTLES(c);
    c.kill(1);
    ASSERT_EQ(change_file(c, 1, damage_a_row), 1);
    c.restart(1);
    ASSERT_SETTLES(c);
    c.advance(5s);
    c.partition({1}, {0, 2});
    c.crash(1);
    c.restart(1);
    EXPECT_EQ(score(c, 1, "p4"), 5) << "it has all, and needs nobody";
}

// The row with the name of a type is damaged, so the objects of that type would be read as absent. Peers would take
// them for removed, because the version vector covers them. So the node must move the file aside.
TEST(holes, in_the_names_of_a_file_delete_nothing) {
    cluster c(3, seed(49));
    write_rows(c, 1);
    ASSERT_SETTLES(c);
    c.stop(1);
    ASSERT_EQ(change_file(c, 1, "UPDATE name SET sum = zeroblob(16) WHERE bytes = CAST('player' AS BLOB)"), 1);
    c.restart(1);
    EXPECT_TRUE(told(c, 1, "was moved to")) << c.describe();
    ASSERT_SETTLES(c);
    for (std::size_t i = 0; i < 3; ++i)
        for (int k = 0; k < 12; ++k)
            EXPECT_EQ(score(c, i, "p" + std::to_string(k)), k + 1) << "p" << k << " at node " << i;
}

// The disk flips a bit in one read, which may hit a name. A second read is correct, so the node must keep its file.
TEST(holes, in_names_that_were_read_wrongly_move_no_file) {
    cluster c(2, seed(52));
    for (int k = 0; k < 3; ++k) change(c, 1, "p" + std::to_string(k), fill_player, true);
    ASSERT_SETTLES(c);
    for (std::uint64_t k = 0; k < 400; ++k) {
        c.stop(1);
        c.disk(1).flip_read(1 + k % 20);
        try {
            c.restart(1);
        } catch (boost::system::system_error const&) {} // the next round starts the node again
        c.advance(20ms);
        c.disk(1).clear_faults();
        ASSERT_FALSE(told(c, 1, "was moved to")) << "restart " << k;
    }
}

// The disk flips a bit in one read while SQLite replays the WAL, so SQLite stops at that frame (seed 155049).
TEST(holes, in_a_wal_that_was_read_wrongly_take_no_saved_change) {
    for (std::uint64_t nth = 1; nth <= 60; nth += 3) {
        cluster c(1, seed(53), [](std::size_t, dunlin::options& o) { o.listen(""); });
        for (int k = 0; k < 12; ++k)
            change(
                c, 0, "alice", [](player& p) { p.score += 1; }, true);
        c.kill(0);
        c.disk(0).flip_read(nth);
        try {
            c.restart(0);
        } catch (boost::system::system_error const&) {
            c.kill(0);
            c.restart(0);
        }
        c.disk(0).clear_faults();
        c.advance(5s);
        EXPECT_EQ(score(c, 0, "alice"), 12) << "read " << nth;
    }
}

// Log rows above the checkpoint row still contain data that a peer's state removed. A replay must not bring it back.
namespace {
/// Node 1 logs three objects. Then `go_away` keeps it from seeing that node 0 erases them, and `come_back` lets it
/// learn this from a state.
void expect_no_replay_after_a_join(void (*go_away)(cluster&), void (*come_back)(cluster&)) {
    cluster c(2, seed(43), [](std::size_t i, dunlin::options& o) {
        if (i == 0) o.log_budget(64 << 10);
    });
    for (auto key : {"alice", "bob"})
        change(c, 0, key, [](player& p) {
            p.score += 1;
            p.friends.insert("x");
        });
    change(c, 0, "carol", [](player& p) { p.friends.insert("x"); }); // nothing of carol will remain, not even a row
    ASSERT_SETTLES(c);
    c.advance(2s);
    go_away(c);
    fill_log(c, 0);
    erase(c, 0, "alice");
    erase(c, 0, "carol");
    change(
        c, 0, "bob", [](player& p) { p.friends.erase("x"); }, true);
    c.advance(10s);
    come_back(c);
    ASSERT_SETTLES(c);
    for (int k = 0; k < 3; ++k) {
        c.crash(1);
        c.restart(1);
        for (auto key : {"alice", "carol"})
            EXPECT_FALSE(look(c, 1, key, [](player& p) { return p.friends.contains("x"); }))
                << key << ", restart " << k;
        ASSERT_SETTLES(c);
    }
}
} // namespace

TEST(holes, that_a_joined_state_left_are_not_filled_from_the_log) {
    expect_no_replay_after_a_join([](cluster& c) { c.crash(1); }, [](cluster& c) { c.restart(1); });
}

// Here node 1 is cut off and not restarted, because a start makes a checkpoint. So its old entries are still above the
// checkpoint row after the join.
TEST(holes, that_a_joined_state_left_are_not_filled_from_rows_of_the_same_run) {
    auto cut_off = [](cluster& c) {
        c.partition({0}, {1});
        c.advance(2min); // until the link times out
    };
    expect_no_replay_after_a_join(cut_off, [](cluster& c) { c.heal(); });
}

// A bit flip cuts the WAL short, so the reopened file lacks changes that the node has already sent. If the node
// continued from that file, it would undo changes that its peers know. So it must refuse to open objects.
TEST(holes, at_the_end_of_the_file_are_not_taken_for_what_was_saved) {
    cluster c(3, seed(45), little_memory);
    change(
        c, 1, "alice", [](player& p) { p.score += 1; }, true);
    c.advance(5s); // SQLite checkpoints the WAL
    change(
        c, 1, "alice", [](player& p) { p.score += 10; }, true);
    crowd_out(c);
    ASSERT_SETTLES(c);
    c.disk(1).flip_at_rest("node.db-wal", (32 + 24 + 2000) * 8);
    c.disk(1).add({dunlin::sim::on_sync, 1});
    change(c, 1, "last", [](player& p) { p.score += 1; });
    c.advance(5s);
    ASSERT_TRUE(told(c, 1, "restart this node")) << c.describe();
    auto ec = opening(c, 1, "alice");
    EXPECT_EQ(ec, dunlin::store_errc::reopen_needed);
    if (!ec) change(c, 1, "alice", [](player& p) { p.score += 1; });
    c.advance(5s);
    EXPECT_EQ(score(c, 0, "alice"), 11);
    c.kill(1);
    c.restart(1);
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 1, "alice"), 11);
}

// SQLite reads a WAL only up to the first damaged frame. The running node remembers how much it had saved. So it
// notices the loss when it reopens the file, and asks for a restart.
TEST(holes, at_the_end_of_the_file_end_the_saving_until_a_restart) {
    cluster c(3, seed(44));
    change(
        c, 1, "early", [](player& p) { p.score += 1; }, true);
    c.advance(5s); // SQLite checkpoints the WAL
    for (int k = 0; k < 12; ++k)
        change(
            c, 1, "p" + std::to_string(k), [](player& p) { p.score += 1; }, true);
    c.disk(1).flip_at_rest("node.db-wal", (32 + 24 + 2000) * 8);
    c.disk(1).add({dunlin::sim::on_sync, 1});
    change(c, 1, "last", [](player& p) { p.score += 1; });
    c.advance(5s);
    EXPECT_TRUE(told(c, 1, "restart this node")) << c.describe();
    c.kill(1);
    c.restart(1);
    ASSERT_SETTLES(c);
    for (int k = 0; k < 12; ++k) EXPECT_EQ(score(c, 1, "p" + std::to_string(k)), 1) << "p" << k;
}

// A failed file is reopened, and its WAL is checkpointed. Then any one write fails, or the truncation of the WAL fails.
// Now a bit of the old WAL flips. SQLite must not replay the frames before that bit over the checkpointed pages.
TEST(holes, in_a_wal_that_was_checked_in_when_the_file_was_opened_again_take_nothing_back) {
    constexpr std::uint64_t at_byte = 32 + 8 * (24 + 4096) + 2000; // in the ninth frame of the WAL
    int again = 0;
    for (unsigned nth = 0; nth < 60; ++nth) {
        cluster c(3, seed(46), little_memory);
        change(
            c, 1, "alice", [](player& p) { p.score += 1; }, true);
        c.advance(5s); // SQLite checkpoints the WAL
        for (int k = 0; k < 12; ++k)
            change(
                c, 1, k % 2 ? "alice" : "q" + std::to_string(k), [](player& p) { p.score += 1; }, true);
        crowd_out(c);
        ASSERT_SETTLES(c);
        c.disk(1).add({dunlin::sim::on_sync, 1});
        change(c, 1, "last", [](player& p) { p.score += 1; });
        c.advance(500ms); // the file is reopened after a second
        auto fired = c.disk(1).counts.fired;
        c.disk(1).add(nth ? dunlin::sim::disk_fault(dunlin::sim::on_write, nth)
                          : dunlin::sim::disk_fault(dunlin::sim::on_truncate, 1));
        c.advance(1s);
        if (c.disk(1).counts.fired == fired) break;
        bool opened = told(c, 1, "is open again");
        c.disk(1).flip_at_rest("node.db-wal", at_byte * 8);
        c.advance(60s);
        again += opened;
        EXPECT_FALSE(opened && told(c, 1, "restart this node")) << "write " << nth << "\n" << c.describe();
        if (told(c, 1, "restart this node")) {
            c.kill(1);
            c.restart(1);
        }
        ASSERT_SETTLES(c);
        EXPECT_EQ(score(c, 1, "alice"), 7) << "write " << nth;
        for (int k = 0; k < 12; k += 2) EXPECT_EQ(score(c, 1, "q" + std::to_string(k)), 1) << "write " << nth;
        EXPECT_EQ(c.digest(0), c.digest(1)) << "write " << nth;
    }
    EXPECT_GT(again, 0) << "one of them was the first write after it was open again";
}

// SQLite cannot delete a row that its index does not have, so the row cannot be set aside.
TEST(holes, in_an_index_end_with_a_new_file) {
    cluster c(2, seed(49));
    for (int k = 0; k < 3; ++k) change(c, 0, "p" + std::to_string(k), [](player& p) { p.score += 1; });
    ASSERT_SETTLES(c);
    c.stop(1);
    auto define_index = [&](std::string const& rest) {
        change_file(c, 1,
                    "PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = "
                    "'CREATE INDEX object_type ON object(type)" +
                        rest + "' WHERE name = 'object_type'");
    };
    define_index(" WHERE 0"); // so that the index misses the next change
    ASSERT_EQ(change_file(c, 1, "UPDATE object SET type = type + 64 WHERE CAST(key AS TEXT) = 'p1'"), 1);
    define_index("");
    c.restart(1);
    opening(c, 1, "p1");
    c.advance(10s);
    ASSERT_TRUE(told(c, 1, "restart this node")) << c.describe();
    c.kill(1);
    c.restart(1);
    ASSERT_SETTLES(c);
    for (std::size_t i = 0; i < 2; ++i) EXPECT_EQ(score(c, i, "p1"), 1);
}

} // namespace holes_tests
