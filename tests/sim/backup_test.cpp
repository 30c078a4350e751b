// node.backup() (docs/operating/backups.md). The nodes are simulated, but the backup is a real file.
#include "../lib/folder.hpp"
#include "damage.hpp"
#include "shard_fixture.hpp"
#include <dunlin/lib/backup/backup_file.hpp>
#include <dunlin/lib/space/space_body.hpp>
#include <fstream>

namespace backups {
namespace {

using namespace decided;
namespace fs = std::filesystem;

error_code back_up(cluster& c, std::size_t i, std::string const& path) {
    return call<bool>(c, i, [&](dunlin::node& n, auto done) { n.backup(path, done); }).first;
}
dunlin::sim::image unpacked(std::string const& path) {
    dunlin::sim::image disk;
    dunlin::read_backup(path, [&](auto bytes, auto const&) { disk.files["node.db"] += bytes; });
    return disk;
}
/// Starts a node that is alone, with the file of this backup.
std::size_t open_backup(cluster& c, std::string const& path) {
    auto const i = c.add([](std::size_t, dunlin::options& o) { o.join("nowhere:1"); });
    c.disk(i).load(unpacked(path));
    c.restart(i);
    return i;
}
void fill_pages(cluster& c, int objects) {
    for (int k = 0; k < objects; ++k) change(c, 0, key_of(k), [&](player& p) { p.name = std::string(3000, 'n'); });
}

/// Moves points from one player to another, until the node ends.
awaitable<void> keep_moving(cluster& c, dunlin::node& n, long& moves) {
    dunlin::ref<player> from = co_await n.open<player>("from");
    for (;; ++moves) {
        dunlin::ref<player> to = co_await n.open<player>(key_of(int(moves % 50)));
        n.atomic([&] { from->score -= 1, to->score += 1, to->name = std::string(3000, char('a' + moves % 26)); });
        co_await c.time().sleep(200us);
    }
}

TEST(backup, is_of_one_moment_while_the_node_goes_on) {
    dunlin::test::temporary_folder const folder;
    long moves = 0;
    cluster c(1, seed(1));
    fill_pages(c, 1500);
    c.disk(0).timing.read = 100us;
    c.spawn(0, [&](dunlin::node& n) { return keep_moving(c, n, moves); });
    c.advance(100ms);
    auto const before = moves;
    ASSERT_FALSE(back_up(c, 0, folder.file()));
    EXPECT_GT(moves, before + 100);
    c.crash(0);
    auto const copy = open_backup(c, folder.file());
    long arrived = 0;
    for (int k = 0; k < 50; ++k) arrived += score(c, copy, key_of(k));
    EXPECT_GE(arrived, before);
    EXPECT_EQ(score(c, copy, "from"), -arrived);
    EXPECT_EQ(listed(c, copy).size(), 1501u);
    EXPECT_EQ(fs::status(folder.file()).permissions(), fs::perms::owner_read | fs::perms::owner_write);
}

TEST(backup, makes_a_new_member_that_catches_up) {
    dunlin::test::temporary_folder const folder;
    cluster c(2, seed(2));
    change(c, 0, "ada", [](player& p) { p.score += 1; });
    ASSERT_FALSE(back_up(c, 0, folder.file()));
    change(c, 0, "ada", [](player& p) { p.score += 10; });
    auto const fresh = c.add();
    c.disk(fresh).load(unpacked(folder.file()));
    c.restart(fresh);
    change(c, fresh, "ada", [](player& p) { p.score += 100; });
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 0, "ada"), 111);
}

TEST(backup, that_is_interrupted_leaves_the_older_one) {
    dunlin::test::temporary_folder const folder;
    cluster c(1, seed(3));
    ASSERT_FALSE(back_up(c, 0, folder.file()));
    auto const older = unpacked(folder.file());
    fill_pages(c, 1500);
    error_code result;
    c.node(0).backup(folder.file(), [&](error_code ec) { result = ec; });
    ASSERT_TRUE(c.time().run_until([&] { return fs::exists(folder.file() + ".partial"); }, 1min));
    c.stop(0);
    EXPECT_EQ(result, node_errc::stopped);
    EXPECT_TRUE(unpacked(folder.file()) == older);
    EXPECT_FALSE(fs::exists(folder.file() + ".partial"));
    EXPECT_FALSE(fs::exists(folder.file() + ".partial.d"));
}

TEST(backup, says_why_it_fails_and_replaces_no_other_file) {
    dunlin::test::temporary_folder const folder;
    cluster c(2, seed(4), [](std::size_t i, dunlin::options& o) { i ? void(o.data(":memory:")) : void(); });
    std::ofstream(folder.file()) << "a letter";
    EXPECT_EQ(back_up(c, 0, folder.file()), node_errc::backup_failed);
    EXPECT_EQ(fs::file_size(folder.file()), 8u);
    EXPECT_SAYS(back_up(c, 0, folder.file("absent/backup")), "absent/backup");
    EXPECT_SAYS(back_up(c, 1, folder.file("other")), "no data file");
    EXPECT_FALSE(back_up(c, 0, folder.file("other")));
}

TEST(backup, that_is_cut_or_changed_is_refused) {
    dunlin::test::temporary_folder const folder;
    cluster c(1, seed(5));
    ASSERT_FALSE(back_up(c, 0, folder.file()));
    std::ifstream in(folder.file(), std::ios::binary);
    std::string const whole(std::istreambuf_iterator<char>(in), {});
    auto const expect_refused = [&](std::string const& bytes) {
        std::ofstream(folder.file("bad"), std::ios::binary) << bytes;
        EXPECT_THROW(unpacked(folder.file("bad")), boost::system::system_error);
    };
    expect_refused(whole + "x");
    for (std::size_t at = 0; at < whole.size(); at += at < 40 || at + 1000 > whole.size() ? 3 : 997) {
        expect_refused(whole.substr(0, at));
        auto changed = whole;
        changed[at] ^= 0x40;
        expect_refused(changed);
    }
}

bool has_warned(cluster& c, std::size_t i, char const* of) {
    c.advance(1ms);
    return std::ranges::any_of(c.alarms(i),
                               [&](auto& a) { return a.find("backup: ") != a.npos && a.find(of) != a.npos; });
}
void write_in(cluster& c, std::size_t i, std::string const& space) {
    c.run(i, [&](dunlin::node& n) { return sharded_players::add_points(n.space(space), "ada", 1, 0); });
    c.advance(3s);
}

TEST(backup, is_refused_until_the_node_has_caught_up_once) {
    dunlin::test::temporary_folder const folder;
    cluster c(1, seed(6));
    write_in(c, 0, "main");
    c.stop(0);
    auto const fresh = c.add();
    for (int run = 0; run < 2; ++run) {
        c.restart(fresh);
        write_in(c, fresh, "main");
        EXPECT_SAYS(back_up(c, fresh, folder.file()), "never caught up");
        c.stop(fresh);
    }
    c.restart(0);
    c.restart(fresh);
    c.advance(5s);
    c.stop(0);
    c.crash(fresh);
    c.restart(fresh);
    ASSERT_FALSE(back_up(c, fresh, folder.file()));
    EXPECT_TRUE(has_warned(c, fresh, "out of reach"));
    c.stop(fresh);
    EXPECT_EQ(score(c, open_backup(c, folder.file()), "ada"), 3);
}

TEST(backup, is_made_of_a_single_node_that_joins_itself) {
    dunlin::test::temporary_folder const folder;
    cluster c(1, seed(12), [](std::size_t, dunlin::options& o) { o.join("n0:1"); });
    change(c, 0, "ada", [](player& p) { p.score += 3; });
    ASSERT_FALSE(back_up(c, 0, folder.file()));
    c.stop(0);
    EXPECT_EQ(score(c, open_backup(c, folder.file()), "ada"), 3);
}

TEST(backup, is_refused_while_a_space_was_never_filled) {
    dunlin::test::temporary_folder const folder;
    cluster c(2, seed(7));
    open_single_copy(c, 0, "orders");
    write_in(c, 0, "orders");
    ASSERT_FALSE(back_up(c, 1, folder.file()));
    EXPECT_TRUE(has_warned(c, 1, "lacks the spaces 'orders'"));
    c.kill(0); // a stop would hand the space over
    write_in(c, 1, "orders");
    c.stop(1);
    c.restart(1);
    EXPECT_SAYS(back_up(c, 1, folder.file()), "'orders'");
    c.restart(0);
    c.advance(1min);
    EXPECT_FALSE(back_up(c, 1, folder.file()));
}

TEST(backup, has_what_a_peer_had_confirmed) {
    dunlin::test::temporary_folder const folder;
    cluster c(2, seed(8));
    c.advance(3s);
    c.stop(0);
    for (int k = 0; k < 50; ++k) change(c, 1, "ada", [](player& p) { p.score += 1; });
    c.restart(0); // it joins nobody, so it counts as synced at once
    ASSERT_FALSE(back_up(c, 0, folder.file()));
    EXPECT_FALSE(has_warned(c, 0, ""));
    c.stop(0);
    c.stop(1);
    EXPECT_EQ(score(c, open_backup(c, folder.file()), "ada"), 50);
}

TEST(backup, fails_if_the_node_cannot_catch_up_with_a_peer_that_answers) {
    dunlin::test::temporary_folder const folder;
    cluster c(2, seed(9));
    c.advance(3s);
    c.node(0).space("main").body()->gossip().run([](auto& m, auto& out) { m.refuse_entries(true, {}, out); });
    write_in(c, 1, "main");
    EXPECT_SAYS(back_up(c, 0, folder.file()), "is behind node");
    EXPECT_FALSE(fs::exists(folder.file()));
}

TEST(backup, warns_of_a_peer_that_is_linked_but_paused) {
    dunlin::test::temporary_folder const folder;
    cluster c(2, seed(10));
    c.advance(3s);
    c.hold(1);
    EXPECT_FALSE(back_up(c, 0, folder.file()));
    EXPECT_TRUE(has_warned(c, 0, "out of reach"));
    c.release(1);
}

TEST(backup, of_a_damaged_row_leaves_the_older_one) {
    dunlin::test::temporary_folder const folder;
    cluster c(2, seed(11), little_memory);
    ASSERT_FALSE(back_up(c, 1, folder.file()));
    auto const older = unpacked(folder.file());
    stop_with_alice(c);
    c.stop(0);
    ASSERT_EQ(flip(c, 1, "alice", "state"), 1);
    c.restart(1);
    EXPECT_SAYS(back_up(c, 1, folder.file()), "is damaged");
    EXPECT_TRUE(unpacked(folder.file()) == older);
    c.restart(0);
    c.advance(1min);
    opening(c, 1, "alice"); // the node finds the damage, and fetches the object
    c.advance(1min);
    EXPECT_FALSE(back_up(c, 1, folder.file()));
}

TEST(backup, with_some_shards_warns_and_replaces_none_with_all) {
    dunlin::test::temporary_folder const folder;
    sharded_players::fleet c(2, seed(12), sharded_players::shards(16, 2));
    ASSERT_RESTS(c);
    ASSERT_FALSE(back_up(c, 0, folder.file()));
    EXPECT_FALSE(has_warned(c, 0, ""));
    c.grow();
    c.grow();
    c.advance(5s);
    ASSERT_RESTS(c);
    EXPECT_SAYS(back_up(c, 0, folder.file()), "only some shards");
    for (int k = 0; k < 2; ++k) EXPECT_FALSE(back_up(c, 0, folder.file("part")));
    EXPECT_TRUE(has_warned(c, 0, "lacks shards"));
}

} // namespace
} // namespace backups
