// Erased objects leave the file of every node, and a full disk has a way out (docs/internals/disk.md).
#include "../lib/folder.hpp"
#include "damage.hpp"
#include "decision_fixture.hpp"
#include <dunlin/lib/backup/backup_file.hpp>
#include <dunlin/lib/node/node_body.hpp>

namespace disk_room {
namespace {

using namespace decided;
using dunlin::store_state;
constexpr std::size_t mebibyte = 1 << 20;

struct leaflet {
    dunlin::text words;
    dunlin::list<std::string> lines;
};
DUNLIN_OBJECT(leaflet, words, lines)

dunlin::store& store_of(cluster& c, std::size_t i) { return *c.node(i).body()->parts.file.store(); }
bool is_full(cluster& c, std::size_t i) { return store_of(c, i).state() == store_state::disk_full; }
bool has_alarm(cluster& c, std::size_t i, std::string const& text) {
    return std::ranges::any_of(c.alarms(i), [&](std::string const& a) { return a.find(text) != a.npos; });
}

/// Returns false if the node is overloaded.
bool put(cluster& c, int k, std::size_t bytes) {
    try {
        change(c, 0, key_of(k), [&](player& p) { p.name = "content" + std::string(bytes, 'x'); });
    } catch (boost::system::system_error const& e) {
        EXPECT_EQ(e.code(), node_errc::overloaded);
        return false;
    }
    return true;
}

/// Writes objects from the key `k` on, until node 0 refuses them for good. Returns the next key.
int fill_up(cluster& c, int k, std::size_t bytes) {
    for (int refusals = 0; refusals < 3;) {
        if (put(c, k, bytes)) {
            refusals = 0;
            if (++k % 8 == 0) c.advance(20ms);
        } else {
            ++refusals;
            c.advance(1s);
        }
    }
    return k;
}

/// Counts in the file of a node that is killed, so that a stop cannot help.
int rows_with_content(cluster& c, std::size_t i) {
    c.kill(i);
    return change_file(c, i,
                       "UPDATE object SET upto = upto WHERE parts IS NOT NULL OR instr(tail, CAST('content' AS BLOB)) "
                       "OR instr(state, CAST('content' AS BLOB))");
}
void make_cold(cluster& c, std::size_t i) {
    c.advance(2s);
    c.stop(i);
    c.restart(i);
    c.advance(2s);
}

TEST(disk_syncs, all_ask_the_drive_to_empty_its_cache) {
    cluster c(1, seed(1), make_lone);
    change(
        c, 0, "a", [](player& p) { p.score += 1; }, true);
    c.kill(0);
    c.restart(0); // this copies the WAL into the file
    c.stop(0);
    EXPECT_GT(c.disk(0).counts.syncs, 0U);
    EXPECT_EQ(c.disk(0).counts.weak_syncs, 0U);
}

TEST(erased_objects, leave_the_rows_and_the_log_of_every_node) {
    cluster c(2, seed(1));
    for (int k = 0; k < 400; ++k) {
        put(c, k, 20'000);
        c.advance(110ms);
    }
    make_cold(c, 1);
    for (int k = 1; k < 400; ++k) erase(c, 0, key_of(k));
    c.advance(10s);
    for (std::size_t i = 0; i < 2; ++i) {
        EXPECT_LE(store_of(c, i).log_bytes(), 2 * mebibyte) << i;
        EXPECT_EQ(rows_with_content(c, i), 1) << i;
    }
}

TEST(erased_objects, leave_also_if_they_have_only_texts_and_lists) {
    cluster c(2, seed(2));
    auto const edit = [&](std::string const& key, auto f) {
        c.run(0, [&](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<leaflet> one = co_await n.open<leaflet>(key);
            f(one);
        });
    };
    edit("text", [](auto& l) { l->words.insert(0, "content"); });
    edit("list", [](auto& l) { l->lines.push_back("content"); });
    edit("kept", [](auto& l) { l->lines.push_back("content"); });
    make_cold(c, 1);
    for (auto const* key : {"text", "list"}) edit(key, [](auto& l) { l.erase(); });
    c.advance(5s);
    EXPECT_EQ(rows_with_content(c, 1), 1);
}

void search_rows(bool is_old_file) {
    cluster c(2, seed(3));
    for (int k = 0; k < 600; ++k) put(c, k, 10);
    make_cold(c, 1);
    // Release 0.3 appended each delta to its row.
    auto& space = *c.node(1).body()->parts.spaces.at("main");
    auto& pending = space.objects().cold().received;
    for (int k = 0; k < 100; ++k) erase(c, 0, key_of(k));
    ASSERT_TRUE(c.time().run_until([&] { return pending.size() == 100; }, 1s));
    for (int k = 0; k < 100; ++k) {
        auto const name = space.types().codec.name_of(*space.find_type("player"), key_of(k));
        store_of(c, 1).write(dunlin::delta_write{name, pending.take(name.type, name.key).records});
    }
    c.stop(1);
    c.restart(1);
    c.advance(5s);
    ASSERT_EQ(rows_with_content(c, 1), 600) << "a file with the mark is not searched";
    auto const unmark = "DELETE FROM meta WHERE k > " + std::to_string(dunlin::meta_rows_cleaned);
    if (is_old_file) {
        ASSERT_GT(change_file(c, 1, unmark), 0);
    } else {
        c.kill(0);
        c.advance(24h);
        c.restart(0);
    }
    c.restart(1);
    c.advance(5s);
    EXPECT_EQ(rows_with_content(c, 1), 500);
    EXPECT_GT(change_file(c, 1, unmark), 0);
}

TEST(erased_objects, leave_a_file_of_release_0_3) { search_rows(true); }
TEST(erased_objects, are_searched_daily_in_spite_of_restarts) { search_rows(false); }

TEST(overwritten_values, do_not_pile_up_in_the_row_of_a_cold_object) {
    cluster c(2, seed(4));
    c.advance(2s);
    c.node(1).body()->parts.spaces.at("main")->context().setup.thresholds.pending_bytes = 0;
    for (int n = 0; n < 100; ++n) {
        put(c, 0, 1000);
        c.advance(200ms);
    }
    c.stop(1);
    EXPECT_EQ(change_file(c, 1, "UPDATE part SET h = h"), 0);
}

void fill_and_erase(std::size_t nodes, std::size_t object_bytes, bool restarts) {
    SCOPED_TRACE(std::to_string(nodes) + " nodes, " + std::to_string(object_bytes) + " bytes");
    cluster c(nodes, seed(5), nodes == 1 ? make_lone : cluster::adjuster());
    for (std::size_t i = 0; i < nodes; ++i) c.disk(i).set_room(6 * mebibyte);
    c.advance(2s);
    int first = 0, end = 0;
    for (int round = 0; round < 3; ++round) {
        end = fill_up(c, end, object_bytes);
        EXPECT_GT(std::size_t(end - first) * (object_bytes + 100), 2 * mebibyte) << round;
        ASSERT_FALSE(c.time().run_until([&] { return !is_full(c, 0); }, 5s)) << round;
        if (restarts) {
            c.crash(0);
            c.restart(0);
        }
        EXPECT_FALSE(listed(c, 0).empty());
        for (int const half = (first + end) / 2; first < half; ++first) erase(c, 0, key_of(first));
        c.advance(10s);
        ASSERT_TRUE(put(c, end++, object_bytes)) << round;
        c.advance(2s);
        for (std::size_t i = 0; i < nodes; ++i) ASSERT_EQ(store_of(c, i).queued_bytes(), 0u) << i << ", " << round;
    }
    auto const before = c.digest(0);
    for (std::size_t i = 0; i < nodes; ++i) c.crash(i);
    for (std::size_t i = 0; i < nodes; ++i) c.restart(i);
    for (std::size_t i = 0; i < nodes; ++i) EXPECT_EQ(c.digest(i), before);
}

TEST(full_disk, gets_room_by_erasing_again_and_again) { fill_and_erase(1, 50'000, false); }
TEST(full_disk, gets_room_by_erasing_after_a_restart) { fill_and_erase(1, 20'000, true); }
TEST(full_disk, gets_room_by_the_erases_of_a_peer) { fill_and_erase(2, 10'000, false); }
TEST(heavy_full_disk, gets_room_by_erasing_small_objects) { fill_and_erase(1, 800, false); }

TEST(full_disk, keeps_its_reserve_from_a_program_that_erases_less_than_it_writes) {
    cluster c(1, seed(6), make_lone);
    c.disk(0).set_room(6 * mebibyte);
    c.advance(2s);
    int first = 0, end = 0;
    for (; first < 150; ++first) {
        end = fill_up(c, end, 20'000);
        erase(c, 0, key_of(first));
    }
    for (; first < end; ++first) erase(c, 0, key_of(first));
    c.advance(10s);
    EXPECT_FALSE(is_full(c, 0));
}

TEST(full_disk, leaves_half_of_the_room_to_a_file_that_had_no_reserve) {
    cluster c(1, seed(9), make_lone);
    for (int k = 0; k < 60; ++k) put(c, k, 400'000);
    make_cold(c, 0);
    c.stop(0);
    change_file(c, 0, "VACUUM");
    c.disk(0).set_room(c.disk(0).used_bytes() + 2 * mebibyte);
    c.restart(0);
    for (int k = 60; k < 70; ++k) {
        ASSERT_TRUE(put(c, k, 20'000));
        c.advance(100ms);
        ASSERT_FALSE(is_full(c, 0));
    }
    c.stop(0);
    EXPECT_EQ(change_file(c, 0, "UPDATE meta SET v = v WHERE k = 3"), 1);
}

TEST(full_disk, lets_a_node_start_from_an_older_format_and_migrate_when_there_is_room) {
    cluster c(1, seed(12), make_lone);
    auto const add_one = [](player& p) { p.score += 1; };
    change(c, 0, "alice", add_one, true);
    make_cold(c, 0);
    c.stop(0);
    change_file(c, 0, "DROP INDEX object_ends; ALTER TABLE object DROP COLUMN ends; PRAGMA user_version = 1");
    auto const before = c.disk(0).contents().files.at("node.db");
    c.disk(0).set_room(c.disk(0).used_bytes());
    c.restart(0);
    c.advance(5s);
    EXPECT_TRUE(is_full(c, 0));
    EXPECT_EQ(score(c, 0, "alice"), 1);
    EXPECT_THROW(change(c, 0, "alice", add_one), boost::system::system_error) << "there is no room for a ring";
    c.advance(5s);
    EXPECT_TRUE(c.disk(0).contents().files.at("node.db") == before);
    c.disk(0).set_room(6 * mebibyte);
    c.advance(5s);
    EXPECT_FALSE(is_full(c, 0));
    EXPECT_TRUE(c.disk(0).contents().files.contains("node.db.ring"));
    change(c, 0, "alice", add_one, true);
    c.crash(0);
    EXPECT_GT(change_file(c, 0, "UPDATE meta SET k = k WHERE (SELECT user_version FROM pragma_user_version) > 1"), 0);
    c.restart(0);
    EXPECT_EQ(score(c, 0, "alice"), 2);
}

TEST(full_disk, does_not_halve_its_reserve_at_each_start) {
    dunlin::disk_reserve first, second;
    first.measured(dunlin::disk_usage{200 * mebibyte, 1848 * mebibyte, 0, 1848 * mebibyte, 1848 * mebibyte}, 0);
    EXPECT_EQ(first.bytes(), 100 * mebibyte);
    second.recorded(first.bytes());
    second.measured(dunlin::disk_usage{100 * mebibyte, 1948 * mebibyte, 0, 1948 * mebibyte, 1948 * mebibyte}, 0);
    EXPECT_EQ(second.bytes(), first.bytes());
}

TEST(full_disk, gets_room_by_cancelling_jobs_with_ids) {
    cluster c(1, seed(10), make_lone);
    c.disk(0).set_room(6 * mebibyte);
    c.advance(2s);
    for (int k = 0; k < 50; ++k) {
        c.node(0).queue("mails").push(std::string(50'000, 'x'), dunlin::unique_job_id(key_of(k)));
        c.advance(200ms);
    }
    int const end = fill_up(c, 0, 20'000);
    for (int k = 0; k < 50; ++k) {
        auto const cancel = [k](dunlin::node& n, auto done) { n.queue("mails").cancel(key_of(k), done); };
        ASSERT_TRUE(value_of(call<dunlin::receipt>(c, 0, cancel))) << k;
    }
    c.advance(10s);
    EXPECT_TRUE(put(c, end, 20'000));
}

TEST(full_disk, lets_a_purge_be_cancelled) {
    cluster c(2, seed(11));
    c.disk(0).set_room(6 * mebibyte);
    c.advance(5s);
    c.kill(1); // the purge waits for it
    c.node(0).purge(1s, [](error_code, std::vector<std::string> const&) {});
    c.advance(5s);
    fill_up(c, 0, 20'000);
    for (bool const was_running : {true, false})
        EXPECT_EQ(value_of(call<bool>(c, 0, [](dunlin::node& n, auto done) { n.cancel_purge(done); })), was_running);
}

TEST(full_disk, can_be_backed_up_with_all_that_was_saved) {
    for (bool const is_in_wal : {false, true}) {
        dunlin::test::temporary_folder const folder;
        cluster c(2, seed(7));
        c.advance(2s);
        for (int k = 0; k < 40; ++k) put(c, k, 20'000);
        change(
            c, 0, "last", [](player& p) { p.score += 1; }, true);
        if (!is_in_wal) c.advance(5s);
        c.disk(0).set_room(c.disk(0).used_bytes() + 50'000);
        for (int k = 40; k < 140; ++k) put(c, k, 20'000);
        c.advance(5s);
        ASSERT_TRUE(is_full(c, 0));
        c.disk(0).timing.read = 10ms; // the store tries again meanwhile
        auto const failed = call<bool>(c, 0, [&](dunlin::node& n, auto done) { n.backup(folder.file(), done); }).first;
        ASSERT_FALSE(failed) << failed.message();
        c.advance(1s);
        EXPECT_TRUE(has_alarm(c, 0, "only what it could save"));
        dunlin::sim::image copy;
        dunlin::read_backup(folder.file(), [&](auto bytes, auto const&) { copy.files["node.db"] += bytes; });
        c.crash(0);
        c.crash(1);
        auto const restored = c.add(make_lone);
        c.disk(restored).load(copy);
        c.restart(restored);
        EXPECT_EQ(score(c, restored, "last"), 1);
        EXPECT_GE(listed(c, restored).size(), 41u);
    }
}

TEST(purge_without_room, writes_nothing_until_it_has_room_or_is_cancelled) {
    cluster c(2, seed(8));
    auto const purge = [&] {
        return call<std::vector<std::string>>(c, 0, [](dunlin::node& n, auto done) { n.purge(30s, done); }).first;
    };
    auto const cancel = [&] {
        return value_of(call<bool>(c, 0, [](dunlin::node& n, auto done) { n.cancel_purge(done); }));
    };
    auto const written_in_a_minute = [&] {
        auto const before = c.disk(1).counts.written_bytes;
        c.advance(1min);
        return c.disk(1).counts.written_bytes - before;
    };
    c.disk(1).set_room(8 * mebibyte);
    c.advance(2s);
    EXPECT_FALSE(cancel());
    for (int k = 0; k < 70; ++k) put(c, k, 50'000);
    auto const late = purge();
    EXPECT_SAYS(late, "MiB of free room beside its data file");
    EXPECT_TRUE(has_alarm(c, 1, "dunlin purge --cancel"));
    EXPECT_FALSE(has_alarm(c, 1, "disk_full"));
    EXPECT_LT(written_in_a_minute(), mebibyte);

    std::string outcome;
    c.node(1).purge(1h, [&](error_code ec, std::vector<std::string> const&) { outcome = ec.message(); });
    c.advance(5s);
    EXPECT_TRUE(cancel());
    c.advance(2s);
    EXPECT_NE(outcome.find("cancelled"), outcome.npos) << outcome;
    EXPECT_FALSE(cancel());
    c.disk(1).set_room(UINT64_MAX);
    make_cold(c, 1);
    EXPECT_LT(written_in_a_minute(), mebibyte);
    EXPECT_FALSE(purge());
}

} // namespace
} // namespace disk_room
