// Indexes in the data file, and the questions of an application (docs/guides/queries.md).
#include "damage.hpp"
#include "shard_fixture.hpp"
#include <dunlin/lib/any_objects.hpp>
#include <dunlin/lib/dynamic.hpp>
#include <dunlin/lib/space/features/indexes.hpp>

namespace stored_indexes {
namespace {

using namespace sharded_players;
using boost::asio::use_awaitable;
using namespace std::string_literals;
using words = std::vector<std::string>;

struct essay {
    dunlin::latest<std::string> text;
    dunlin::indexed<dunlin::latest<std::string>> author;
    dunlin::indexed<dunlin::set<std::string>> tags;
    dunlin::indexed<dunlin::counter> likes;
    dunlin::indexed<dunlin::latest<std::optional<std::string>>> editor;
};
DUNLIN_OBJECT(essay, text, author, tags, likes, editor)

awaitable<void> write_essay(dunlin::space in, std::string key, int k) {
    dunlin::ref<essay> const e = co_await in.open<essay>(key);
    e->text = std::string(300, 't');
    e->author = "author " + std::to_string(k % 7);
    for (int const divisor : {2, 3, 5})
        if (k % divisor == 0) e->tags.insert("by " + std::to_string(divisor));
    e->likes += k;
    if (k % 4) e->editor = std::string(std::size_t(k % 4), char('z' - k % 4));
}

awaitable<void> write_essays(dunlin::node& n, int count) {
    for (int k = 1; k <= count; ++k) {
        co_await write_essay(n.space("main"), key_of(k), k);
        if (k % 100 == 0 || k == count) co_await n.seal().saved();
    }
}

template <class Rows> words keys_in(Rows const& rows) {
    words all;
    for (auto const& row : rows) all.push_back(row.key);
    return all;
}

/// One node, whose memory holds neither its objects nor an index of them.
struct library : cluster {
    static constexpr int essays = 3000;

    explicit library(std::uint64_t of_seed)
        : cluster(1, of_seed, [](auto, dunlin::options& o) { o.memory(400 << 10); }) {
        run(0, [](dunlin::node& n) { return write_essays(n, essays); });
    }
    template <class T> T await(awaitable<T> work) {
        return run(0, [&](dunlin::node&) { return std::move(work); });
    }
    auto all() { return node(0).all<essay>(); }
    auto best() { return all().order_by(&essay::likes, dunlin::descending); }
    words top() { return keys_in(await(best().limit(2).read(use_awaitable))); }
    dunlin::space_body& main() { return *node(0).space("main").body(); }
    std::vector<dunlin::index_info> stored() { return main().file()->indexes(0); }
    dunlin::index_checks check() {
        node(0).space("main").declare<essay>();
        advance(1s);
        main().features().indexes.check();
        while (main().features().indexes.checks().running) advance(100ms);
        return main().features().indexes.checks();
    }
    bool disk_has(std::string const& bytes) {
        return std::ranges::any_of(disk(0).contents().files,
                                   [&](auto const& f) { return f.second.find(bytes) != f.second.npos; });
    }
    template <class F> void change_essay(std::string const& key, F f) {
        run(0, [&](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<essay> const e = co_await n.open<essay>(key);
            f(e);
        });
    }
};
words const first_top{"p3000", "p2999"};

TEST(stored_index, answers_after_a_start_without_reading_or_replaying_objects) {
    library c(seed(1));
    ASSERT_EQ(c.top(), first_top);
    ASSERT_EQ(c.await(c.node(0).count<essay>(use_awaitable)), 3000u);
    c.stop(0);
    c.restart(0);
    EXPECT_EQ(c.main().objects().cold().replayed.size(), 0u);
    c.advance(1s);
    auto const before = c.disk(0).counts;
    EXPECT_EQ(c.top(), first_top);
    EXPECT_EQ(c.await(c.node(0).count<essay>(use_awaitable)), 3000u);
    EXPECT_LT(c.disk(0).counts.reads - before.reads, 20u);
    EXPECT_EQ(c.disk(0).counts.syncs, before.syncs);
    EXPECT_EQ(c.await(c.best().read_rank("p2", use_awaitable)), 2998u);
}

TEST(clean_stop, leaves_nothing_to_replay_however_many_objects_have_changed) {
    cluster c(1, seed(2));
    c.run(0, [](dunlin::node& n) { return write_essays(n, 12'000); });
    c.stop(0);
    c.restart(0);
    auto const body = c.node(0).space("main").body();
    EXPECT_EQ(body->objects().cold().replayed.size(), 0u);
    EXPECT_EQ(body->file()->checkpoint_row(), body->log().entries().last_row());
}

TEST(stored_index, has_the_latest_changes_on_a_full_disk) {
    library c(seed(3));
    ASSERT_EQ(c.top(), first_top);
    c.disk(0).add(dunlin::sim::disk_fault(dunlin::sim::on_write, 1).for_good().no_room());
    c.change_essay("p7", [](auto const& e) { e->likes += 5000; });
    c.change_essay("p3000", [](auto const& e) { e.erase(); });
    c.advance(3s);
    ASSERT_EQ(c.main().file()->state(), dunlin::store_state::disk_full);
    EXPECT_EQ(c.top(), (words{"p7", "p2999"}));
    c.disk(0).clear_faults();
}

TEST(stored_index, leaves_no_read_waiting_for_a_join_that_a_full_disk_holds_up) {
    cluster c(2, seed(11), [](auto, dunlin::options& o) { o.log_budget(32 << 10).memory(100 << 10); });
    c.run(0, [](dunlin::node& n) { return write_essays(n, 300); });
    ASSERT_SETTLES(c);
    c.partition({0}, {1});
    cut_log(c, 1);
    c.heal();
    auto const& state = c.node(0).space("main").body()->context().state;
    for (int k = 0; k < 1'000'000 && !state.is(dunlin::rows_stage::joining); ++k) c.advance(50us);
    ASSERT_TRUE(state.is(dunlin::rows_stage::joining));

    int refused = 0;
    auto const best = c.node(0).all<essay>().order_by(&essay::likes, dunlin::descending).limit(1);
    auto const read_in_each_way = [&] {
        auto const count = [&](boost::system::error_code ec, auto&&) {
            refused += ec == dunlin::store_errc::disk_full;
        };
        c.node(0).open<essay>("p1", count);
        c.node(0).all<essay>().keys().read(count);
        c.node(0).all<essay>().scan().order_by(&essay::text).read(count);
        best.read(count);
        c.advance(3s);
    };
    c.disk(0).add(dunlin::sim::disk_fault(dunlin::sim::on_write, 1).for_good().no_room());
    read_in_each_way();
    EXPECT_EQ(refused, 4) << "those that began before the node knew";
    read_in_each_way();
    EXPECT_EQ(refused, 8);
    c.disk(0).clear_faults();
    ASSERT_SETTLES(c);
    EXPECT_EQ(keys_in(c.run(0, [&](dunlin::node&) { return best.read(use_awaitable); })), words{"p300"});
}

TEST(stored_index, goes_on_with_its_build_after_a_power_cut) {
    library c(seed(4));
    c.best().limit(100).read([](auto, auto const&) {});
    while (c.stored().empty() || c.stored()[0].terms < 1000) c.advance(100us);
    ASSERT_FALSE(c.stored()[0].is_built());
    c.crash(0);
    c.restart(0);
    EXPECT_GE(c.stored().at(0).terms, 1000u);
    c.node(0).space("main").declare<essay>();
    c.advance(10s);
    EXPECT_TRUE(c.stored().at(0).is_built()) << "without a query";
    EXPECT_EQ(c.top(), first_top);
    EXPECT_EQ(c.check().sound, 1u);
}

TEST(stored_index, gives_ranks_at_once_if_it_fits_into_memory) {
    cluster c(1, seed(5));
    c.run(0, [](dunlin::node& n) { return write_essays(n, 5000); });
    for (int start = 0; start < 2; ++start) {
        c.stop(0);
        c.restart(0);
        c.run(0, [](dunlin::node& n) -> awaitable<void> {
            auto const best = n.all<essay>().order_by(&essay::likes, dunlin::descending).limit(100);
            co_await best.read();
            EXPECT_EQ(n.space("main").body()->features().indexes.bytes(), 0u);
            EXPECT_EQ(best.rank("p10"), 4990u);
            EXPECT_EQ(best.local().value().total(), 5000u);
        });
    }
}

TEST(stored_index, keeps_no_value_after_a_purge) {
    library c(seed(6));
    c.change_essay("secret", [](auto const& e) { e->author = "the hidden author", e->tags.insert("the hidden tag"); });
    ASSERT_EQ(c.await(c.all().where(&essay::author, "the hidden author").count(use_awaitable)), 1u);
    ASSERT_EQ(c.await(c.all().count_by(&essay::tags).read(use_awaitable)).size(), 4u);
    c.stop(0);
    c.restart(0); // and the type is not declared
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        auto const o = co_await dunlin::any_objects(n.space("main")).open("essay", "secret", use_awaitable);
        o.erase();
    });
    ASSERT_TRUE(c.disk_has("the hidden"));
    c.await(c.node(0).purge(5min, use_awaitable));
    EXPECT_FALSE(c.disk_has("the hidden"));
    EXPECT_EQ(c.await(c.all().count_by(&essay::tags).read(use_awaitable)).size(), 3u);
}

TEST(stored_index, is_built_again_if_a_check_finds_that_another_program_has_deleted_an_object) {
    library c(seed(7));
    c.top();
    c.stop(0);
    ASSERT_EQ(change_file(c, 0, "DELETE FROM object WHERE key = CAST('p3000' AS BLOB)"), 1);
    c.restart(0);
    EXPECT_EQ(c.check().damaged.size(), 1u);
    EXPECT_EQ(c.top(), (words{"p2999", "p2998"}));
}

TEST(stored_index, is_built_again_if_a_check_finds_that_a_row_is_missing) {
    for (std::string const damage : {"DELETE FROM index_term WHERE id = (SELECT max(id) FROM index_term)",
                                     "DELETE FROM index_object WHERE instr(terms, CAST('p3000' AS BLOB))"}) {
        library c(seed(8));
        c.top();
        c.stop(0);
        ASSERT_EQ(change_file(c, 0, damage), 1);
        c.restart(0);
        EXPECT_EQ(c.check().damaged, (decltype(dunlin::index_checks::damaged){{"essay", "likes"}})) << damage;
        EXPECT_EQ(c.top(), first_top);
        EXPECT_EQ(c.check().sound, 1u);
    }
}

// The start reads a page of the first table, and only a query those of the others.
TEST(stored_index, with_a_damaged_page_costs_no_object) {
    for (std::string const table : {"index_def", "index_term", "index_object"}) {
        library c(seed(9));
        c.top();
        c.stop(0);
        auto const root =
            change_file(c, 0,
                        "CREATE TEMP TABLE n AS WITH RECURSIVE c(k) AS (SELECT 1 UNION ALL SELECT k + 1 FROM c "
                        "WHERE k < (SELECT rootpage FROM sqlite_master WHERE name = '" +
                            table + "')) SELECT k FROM c; UPDATE n SET k = 0");
        c.disk(0).flip_at_rest("node.db", std::uint64_t(root - 1) * 4096 * 8 + 6); // the type of the page
        c.restart(0);
        c.node(0).count<essay>([](auto, auto) {}); // the file is closed for a second when a read meets the page
        c.advance(10s);
        EXPECT_TRUE(c.stored().empty() || c.stored()[0].is_built());
        EXPECT_EQ(c.top(), first_top) << table;
        EXPECT_EQ(c.await(c.node(0).count<essay>(use_awaitable)), 3000u);
    }
}

TEST(stored_index, leaves_the_file_when_it_is_dropped) {
    library c(seed(10));
    c.top();
    EXPECT_EQ(c.main().features().indexes.drop("essay", "likes"), 1u);
    c.change_essay("p1", [](auto const& e) { e->likes += 1; });
    c.advance(10s);
    EXPECT_TRUE(c.stored().empty());
    c.stop(0);
    EXPECT_EQ(change_file(c, 0, "UPDATE index_object SET sum = 0"), 0);
    EXPECT_EQ(change_file(c, 0, "UPDATE index_term SET sum = 0 WHERE sum IS NULL AND length(bytes) > 1000"), 0);
}

struct gathering {
    dunlin::indexed<dunlin::counter> likes;
    dunlin::map<std::string, dunlin::expiry> guests;
};
DUNLIN_OBJECT(gathering, likes, guests)

// The first gathering exists only through its guest, and is not in its row. No time passes while the clock is ahead, so
// that the sweeper does not look at it.
TEST(stored_index, shows_again_what_a_rank_found_expired_while_the_clock_was_ahead) {
    cluster c(1, seed(12), {}, false);
    c.set_thresholds({.index_memory_rows = 1});
    c.restart(0);
    auto const fill = [&](int end) {
        c.run(0, [&](dunlin::node& n) -> awaitable<void> {
            for (int k = 0; k < end; ++k) {
                auto const key = key_of(k);
                dunlin::ref<gathering> const one = co_await n.open<gathering>(key);
                k ? void(one->likes += k) : one->guests["ada"](10min);
            }
            n.seal();
        });
    };
    auto const query = [&] { return c.node(0).all<gathering>().order_by(&gathering::likes); };
    auto const count = [&] { return c.run(0, [&](dunlin::node&) { return query().count(use_awaitable); }); };
    fill(200);
    count();
    c.advance(10s);
    c.stop(0);
    c.restart(0);
    ASSERT_EQ(count(), 200u);
    fill(1);
    c.run(0, [&](dunlin::node&) -> awaitable<void> {
        c.clock(0).skew(11min);
        EXPECT_EQ(query().rank(key_of(1)), 0u);
        c.clock(0).skew(0s);
        co_return;
    });
    EXPECT_EQ(count(), 200u);
}

struct small_number {
    dunlin::indexed<dunlin::latest<std::int8_t>> n;
};
DUNLIN_OBJECT_AS("number", small_number, n)

TEST(stored_index, is_not_shared_by_programs_that_see_other_values) {
    cluster c(1, seed(11));
    dunlin::dynamic_type const wide("number", {{"n", "indexed<int>"}});
    c.run(0, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::dynamic_objects const all(n.space("main"));
        auto const o = co_await all.open(wide, "x", use_awaitable);
        o["n"].set(1000);
        co_await all.all(wide).order_by("n").read(use_awaitable);
    });
    c.advance(1s);
    c.stop(0);
    c.restart(0);
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        auto const found = co_await n.all<small_number>().where(&small_number::n, 127).count();
        EXPECT_EQ(found, 1u);
    });
}

TEST(selection, takes_sets_optionals_lists_and_bounds) {
    library c(seed(12));
    auto const first = [&](auto const& q) { return keys_in(c.await(q.limit(3).read(use_awaitable))); };
    auto const count = [&](auto const& q) { return c.await(q.count(use_awaitable)); };
    auto const by_2_or_3 = c.all().where_any(&essay::tags, {"by 2", "by 3"});
    EXPECT_EQ(count(by_2_or_3), 2000u);
    EXPECT_EQ(first(by_2_or_3.after({"p10", {}})), (words{"p100", "p1000", "p1002"}));
    EXPECT_EQ(first(by_2_or_3.order_by(&essay::likes).at_least(6)), (words{"p6", "p8", "p9"}));
    EXPECT_EQ(count(c.all().where(&essay::tags, "by 2").where(&essay::tags, "by 5").where_below(&essay::likes, 100)),
              9u);
    EXPECT_EQ(count(c.all().where(&essay::editor, std::nullopt)), 750u);
    auto const editors = c.await(c.all().order_by(&essay::editor).at_most("xx").skip(749).limit(2).read(use_awaitable));
    EXPECT_EQ(std::pair(editors[0].value.value(), editors[1].value.value()), std::pair("www"s, "xx"s));
    auto const tags =
        c.await(c.all().where(&essay::author, "author 0").count_by(&essay::tags).limit(2).read(use_awaitable));
    EXPECT_EQ(std::vector(tags), (std::vector<dunlin::counted<std::string>>{{"by 2", 214}, {"by 3", 142}}));
    auto const indexes = c.stored().size();
    EXPECT_EQ(count(c.all().scan().where(&essay::text, std::string(300, 't'))), 3000u);
    EXPECT_EQ(c.stored().size(), indexes);
}

TEST(iteration, gives_each_object_once_in_bounded_memory_and_takes_changes) {
    library c(seed(13));
    auto const visit_all = [&](dunlin::object_cursor<essay> cursor) {
        words keys;
        for (bool goes_on = true; goes_on;)
            goes_on = c.run(0, [&](dunlin::node&) -> awaitable<bool> {
                auto const batch = co_await cursor.next();
                for (auto const& e : batch) keys.push_back(e.key()), e->author = "all";
                EXPECT_LT(c.main().objects().cache().size(), 1500u);
                co_return !batch.empty();
            });
        return keys;
    };
    c.change_essay("p5", [](auto const& e) { e.erase(); });
    auto const keys = visit_all(c.all().objects());
    EXPECT_EQ(std::pair(keys.size(), std::set(keys.begin(), keys.end()).size()), std::pair(2999UL, 2999UL));
    EXPECT_EQ(c.await(c.all().where(&essay::author, "all").count(use_awaitable)), 2999u);
    auto const ordered = visit_all(c.best().skip(1).objects());
    EXPECT_EQ(std::tuple(ordered.size(), ordered.front(), ordered.back()), std::tuple(2998UL, "p2999"s, "p1"s));
    EXPECT_EQ(visit_all(c.best().limit(2).objects()), first_top);
}

awaitable<void> write_essay_in_shard(dunlin::space here, std::string key, std::int64_t k) {
    return write_essay(std::move(here), std::move(key), int(k));
}

TEST(selection, of_shards_is_that_of_one_space_also_after_they_have_moved) {
    dunlin::thresholds t;
    t.index_memory_rows = 16;
    fleet c(
        3, seed(14), shards(8, 2), [](auto, dunlin::options& o) { o.join("n0:1 n1:1 n2:1"); }, t);
    auto const declare = [&](std::size_t i) { return c.at.at(i).players.function("essay", write_essay_in_shard); };
    auto const write = (declare(1), declare(2), declare(0));
    for (std::size_t i = 0; i < 3; ++i) c.at.at(i).players.declare<essay>();
    ASSERT_RESTS(c);
    for (int k = 1; k <= 200; ++k) c.await(0, write(key_of(k), k));
    c.run(0, [](dunlin::node& n) { return write_essays(n, 200); });
    c.advance(2s);
    auto const expect_same = [&](auto make) {
        auto const found = c.await(0, make(c.at.at(0).players.all<essay>()).read(use_awaitable));
        auto const right = c.await(0, make(c.node(0).all<essay>()).read(use_awaitable));
        EXPECT_FALSE(right.empty());
        EXPECT_TRUE(std::ranges::equal(found, right));
        if constexpr (requires { found.json(); }) {
            EXPECT_EQ(std::pair(found.json(), found.has_more()), std::pair(right.json(), right.has_more()));
        }
    };
    for (int round = 0; round < 2; ++round) {
        expect_same([](auto all) { return all.where_any(&essay::tags, {"by 2", "by 3"}).skip(5).limit(70); });
        expect_same(
            [](auto all) { return all.where_above(&essay::likes, 50).order_by(&essay::editor).without_total(); });
        expect_same([](auto all) { return all.where(&essay::tags, "by 5").with_json(); });
        expect_same([](auto all) { return all.count_by(&essay::tags); });
        expect_same([](auto all) { return all.scan().count_by(&essay::author).limit(3); });
        expect_same([](auto all) { return all.scan().order_by(&essay::likes, dunlin::descending).limit(9); });
        EXPECT_EQ(c.await(0, c.at.at(0).players.all<essay>().where(&essay::tags, "by 2").count(use_awaitable)), 100u);
        c.at.at(c.grow()).players.declare<essay>();
        ASSERT_RESTS(c);
    }
}

} // namespace
} // namespace stored_indexes
