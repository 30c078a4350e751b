// store_file alone, on a real disk. It returns what was written, in the same order, and each state records exactly
// which log rows it includes.
#include "store_folder.hpp"
#include <dunlin/lib/store/store_format.hpp>
#include <fstream>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

namespace dunlin {
namespace {

TEST(store_file, gives_back_after_reopening_what_was_written) {
    opened o;
    EXPECT_TRUE(o.summary.fresh);
    o.write({name_write{name_kind::space, 1, "main"}, name_write{name_kind::type, 1, "player"}, logged(1, "aa"),
             logged(2, "bb"), state_write{named("alice"), "AA"}, meta_write{16, "run"}, space_write{1, "v2", "h2"},
             logged(3, "cc")});
    o.reopen();
    EXPECT_FALSE(o.summary.fresh);
    EXPECT_EQ(o.seen.names, (std::vector<std::string>{"1:1:main", "2:1:player"}));
    EXPECT_EQ(o.seen.metas, (std::vector<std::string>{"16:run"}));
    EXPECT_EQ(o.seen.spaces, (std::vector<std::string>{"1@1:v2/h2"}));
    EXPECT_EQ(o.seen.heads, (std::vector<entry_span>{{1, 1, 1, 2}, {1, 1, 3, 3}}));
    EXPECT_EQ(o.seen.bytes, "aabbcc");
    auto alice = load(o.file, named("alice"));
    EXPECT_EQ(alice.is, row_presence::present);
    EXPECT_EQ(alice.state, "AA");
    EXPECT_EQ(load(o.file, named("bob")).is, row_presence::absent);
    EXPECT_EQ(o.file.integrity_check(), "ok");
}

TEST(store_file, puts_entries_of_one_batch_into_one_row_and_says_where) {
    opened o;
    auto results = o.write({logged(1, "aaa"), logged(1, "bb", 2), logged(2, "c", 2)});
    EXPECT_EQ(results[0].row, 1u);
    EXPECT_EQ(results[2].row, 1u);
    EXPECT_EQ(results[1].offset, 3u);
    EXPECT_EQ(results[2].offset, 5u);
    auto row = o.file.read_row(1);
    EXPECT_EQ(row.bytes, "aaabbc");
    EXPECT_EQ(row.at_ms, 1000);
    EXPECT_EQ(row.spans, (std::vector<entry_span>{{1, 1, 1, 1}, {1, 2, 1, 2}}));
    EXPECT_EQ(o.file.read_row(2).row, 0u);
}

TEST(store_file, keeps_rows_small_unless_one_entry_is_large) {
    opened o;
    std::string part(100 << 10, 'x'), large(1 << 20, 'y');
    auto results = o.write({logged(1, part), logged(2, part), logged(3, part), logged(4, large), logged(5, part)});
    EXPECT_EQ(results[1].row, 1u);
    EXPECT_EQ(results[2].row, 2u);
    EXPECT_EQ(results[3].row, 3u);
    EXPECT_EQ(results[4].row, 4u);
    auto rows = o.file.read_rows(1, 250 << 10);
    ASSERT_EQ(rows.size(), 1u);
    rows = o.file.read_rows(2, 64 << 20);
    ASSERT_EQ(rows.size(), 3u);
    EXPECT_EQ(rows[1].bytes, large);
    EXPECT_TRUE(o.file.read_rows(5, 1).empty());
}

TEST(store_file, says_upto_of_a_state_exactly) {
    opened o;
    auto results = o.write({state_write{named("before"), "0"}, logged(1, "a"), state_write{named("between"), "1"},
                            logged(2, "b"), state_write{named("after"), "2"}, delta_write{named("deltas"), "2"}});
    EXPECT_EQ(load(o.file, named("before")).upto, 0u);
    EXPECT_EQ(load(o.file, named("between")).upto, 1u);
    EXPECT_EQ(load(o.file, named("after")).upto, 2u);
    EXPECT_EQ(load(o.file, named("deltas")).upto, 2u);
    EXPECT_EQ(results[3].row, 2u) << "an entry after a state shares no row with one before it";
    o.write({delta_write{named("deltas"), "x", 2}, logged(3, "c"), delta_write{named("explicit"), "y", 1}});
    EXPECT_EQ(load(o.file, named("deltas")).upto, 2u);
    EXPECT_EQ(load(o.file, named("explicit")).upto, 1u);
}

TEST(store_file, keeps_large_states_and_appends_deltas_in_order) {
    opened o;
    std::string state(3'000'000, 's'), deltas;
    o.write({state_write{named("big"), state}});
    bool wants_fold = false;
    for (int n = 0; n < 300; ++n) {
        std::string delta = "<" + std::to_string(n) + std::string(std::size_t(n * 37 % 900), '.') + ">";
        deltas += delta;
        auto results = o.write({logged(std::uint64_t(n) + 1, "x"), delta_write{named("big"), delta}});
        wants_fold = wants_fold || results[1].wants_fold;
    }
    EXPECT_FALSE(wants_fold);
    o.reopen();
    auto big = load(o.file, named("big"));
    EXPECT_EQ(big.state, state);
    EXPECT_EQ(big.deltas, deltas);
    EXPECT_EQ(big.upto, 300u);
    auto results = o.write({delta_write{named("big"), std::string(1'600'000, 'd')}});
    EXPECT_TRUE(results[0].wants_fold);
    o.write({state_write{named("big"), "small"}});
    big = load(o.file, named("big"));
    EXPECT_EQ(big.state, "small");
    EXPECT_EQ(big.deltas, "");
    o.write({erase_write{named("big")}});
    EXPECT_EQ(load(o.file, named("big")).is, row_presence::absent);
    EXPECT_EQ(o.file.integrity_check(), "ok");
}

TEST(store_file, keeps_deltas_of_an_object_that_has_no_state_yet) {
    opened o;
    auto results = o.write({delta_write{named("cold"), "one "}, delta_write{named("cold"), "two "}});
    EXPECT_FALSE(results[1].wants_fold);
    auto cold = load(o.file, named("cold"));
    EXPECT_EQ(cold.state, "");
    EXPECT_EQ(cold.deltas, "one two ");
    results = o.write({delta_write{named("cold"), std::string(20'000, 'x')}});
    EXPECT_TRUE(results[0].wants_fold);
    EXPECT_EQ(load(o.file, named("cold")).deltas.size(), 20'008u);
}

TEST(store_file, keeps_four_objects_of_one_hash_apart_and_refuses_the_fifth) {
    opened o;
    std::vector<store_write> writes;
    for (int n = 0; n < 5; ++n) writes.push_back(state_write{{1, 1, 77, "k" + std::to_string(n)}, std::to_string(n)});
    auto results = o.write(writes);
    for (int n = 0; n < 4; ++n) EXPECT_EQ(o.file.load(1, 1, 77, "k" + std::to_string(n)).state, std::to_string(n));
    EXPECT_EQ(results[4].error, store_errc::no_slot);
    EXPECT_EQ(o.file.load(1, 1, 77, "k4").is, row_presence::absent);
    list_query query;
    query.space = 1;
    query.count_max = 1;
    EXPECT_EQ(o.file.list(query).items.size(), 4u) << "a page never splits a hash";
    o.write({erase_write{{1, 1, 77, "k1"}}});
    EXPECT_FALSE(o.write({writes[4]})[0].error);
    EXPECT_EQ(o.file.load(1, 1, 77, "k4").state, "4");
    EXPECT_EQ(o.file.load(1, 1, 77, "k3").state, "3");
}

TEST(store_file, lists_objects_in_hash_order_page_by_page) {
    opened o;
    std::vector<store_write> writes;
    for (int n = 0; n < 1000; ++n)
        writes.push_back(state_write{named("k" + std::to_string(n), 1 + std::uint32_t(n % 3), 1 + std::uint32_t(n % 2)),
                                     std::to_string(n)});
    o.write(writes);
    for (std::uint32_t type : {0u, 2u}) {
        list_query query;
        query.space = 2;
        query.type = type;
        query.count_max = 7;
        query.states = true;
        std::size_t count = 0, pages = 0;
        for (bool end = false; !end; ++pages) {
            auto page = o.file.list(query);
            for (auto& item : page.items) {
                EXPECT_GT(std::int64_t(item.hash), query.after);
                query.after = std::int64_t(item.hash);
                EXPECT_EQ("k" + item.object.state, item.key);
                EXPECT_TRUE(!type || item.type == type);
                ++count;
            }
            end = page.end;
        }
        EXPECT_EQ(count, type ? 167u : 500u);
        EXPECT_GT(pages, 20u);
    }
}

// ---- files that the store must refuse

TEST(store_file, refuses_a_file_that_is_open_here) {
    opened o;
    store_file second;
    EXPECT_EQ(second.open(o.with), store_errc::locked);
    EXPECT_EQ(o.write({logged(1, "x")})[0].row, 1u) << "and the first goes on";
    store_file third;
    EXPECT_EQ(third.open(o.with), store_errc::locked);
}

TEST(store_file, refuses_a_file_that_another_process_holds) {
    opened o;
    auto child = ::fork();
    if (child == 0) {
        store_file second;
        ::_exit(second.open(o.with) == store_errc::locked ? 0 : 1);
    }
    int status = -1;
    ::waitpid(child, &status, 0);
    EXPECT_EQ(status, 0);
}

void sql(std::string const& path, std::string const& text) {
    auto command = "python3 -c 'import sqlite3,sys; c=sqlite3.connect(sys.argv[1]); c.executescript(sys.argv[2])' '" +
                   path + "' '" + text + "'";
    ASSERT_EQ(std::system(command.c_str()), 0);
}
std::string contents(std::string const& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
}

TEST(store_file, refuses_a_newer_file_and_one_of_another_program_and_touches_neither) {
    store_folder folder;
    auto with = folder.options();
    sql(with.path, "CREATE TABLE t(x); INSERT INTO t VALUES(1);");
    auto before = contents(with.path);
    store_file file;
    EXPECT_EQ(file.open(with), store_errc::foreign_file);
    EXPECT_EQ(contents(with.path), before);
    sql(with.path, "PRAGMA application_id = 0x64756E6C; PRAGMA user_version = " + std::to_string(file_format + 1));
    before = contents(with.path);
    EXPECT_EQ(file.open(with), store_errc::newer_file);
    EXPECT_EQ(contents(with.path), before);
}

TEST(store_file, finds_objects_by_their_deadlines_the_earliest_first) {
    opened o;
    auto with_end = [](std::string key, std::int64_t ends) { return state_write{named(key), "S", ends}; };
    o.write({with_end("c", 300), with_end("a", 100), with_end("never", 0), with_end("b", 200), with_end("b2", 200)});
    auto found = [&](due_query q) {
        std::string all;
        q.space = 1;
        for (auto& item : o.file.due(q)) all += item.key + "@" + std::to_string(item.at.ends_ms) + " ";
        return all;
    };
    auto all = found({0, 1000, {}, 10});
    EXPECT_TRUE(all == "a@100 b@200 b2@200 c@300 " || all == "a@100 b2@200 b@200 c@300 ") << all;
    EXPECT_EQ(found({0, 200, {}, 10}), "a@100 ");
    std::string paged;
    due_query q{1, 1000, {}, 1};
    for (auto page = o.file.due(q); !page.empty(); page = o.file.due(q)) {
        paged += page[0].key + "@" + std::to_string(page[0].at.ends_ms) + " ";
        q.after = page[0].at;
    }
    EXPECT_EQ(paged, all);
    o.write({delta_write{named("a"), "d", 0, 50}, delta_write{named("c"), "d", 0, 900},
             delta_write{named("never"), "d", 0, 700}, delta_write{named("b"), "d"}, with_end("b2", 0)});
    EXPECT_EQ(found({0, 1000, {}, 10}), "a@50 b@200 c@300 never@700 ") << "deltas only bring it forward";
    o.write({erase_write{named("a")}});
    o.reopen();
    EXPECT_EQ(found({0, 1000, {}, 10}), "b@200 c@300 never@700 ");
    q = {2, 1000, {}, 10};
    EXPECT_TRUE(o.file.due(q).empty()) << "another space";
    EXPECT_EQ(o.file.integrity_check(), "ok");
}

TEST(store_file, gives_an_older_file_the_column_of_deadlines) {
    opened o;
    o.write({logged(1, "aa"), state_write{named("alice"), "AA"}});
    o.file.close();
    sql(o.with.path, "DROP INDEX object_ends; ALTER TABLE object DROP COLUMN ends; PRAGMA user_version = 1");
    o.reopen();
    EXPECT_EQ(load(o.file, named("alice")).state, "AA");
    o.write({state_write{named("bob"), "B", 7}});
    EXPECT_EQ(o.file.due({1, 100, {}, 10}).size(), 1u);
    EXPECT_EQ(o.file.integrity_check(), "ok");
}

TEST(store_file, refuses_what_is_no_database) {
    store_folder folder;
    auto with = folder.options();
    std::string text(10'000, 'z');
    std::ofstream(with.path) << text;
    store_file file;
    EXPECT_EQ(file.open(with), store_errc::not_a_database);
    EXPECT_EQ(contents(with.path), text);
}

TEST(store_file, says_that_a_folder_is_missing_or_no_folder) {
    store_folder folder;
    store_file file;
    EXPECT_EQ(file.open(folder.options("no/such/folder.db")), store_errc::unwritable);
    std::ofstream(folder.path / "plain") << "x";
    EXPECT_EQ(file.open(folder.options("plain/game.db")), store_errc::unwritable);
    std::filesystem::create_directory(folder.path / "dir");
    EXPECT_EQ(file.open(folder.options("dir")), store_errc::unwritable);
}

TEST(store_file, makes_its_files_private_and_never_a_shared_memory_file) {
    opened o;
    for (int n = 0; n < 3; ++n) {
        o.write({logged(std::uint64_t(n) + 1, "x")});
        EXPECT_FALSE(std::filesystem::exists(o.with.path + "-shm"));
        for (auto name : {"", "-wal"}) {
            struct stat s;
            ASSERT_EQ(::stat((o.with.path + name).c_str(), &s), 0);
            EXPECT_EQ(s.st_mode & 0777, 0600u);
        }
        o.reopen();
    }
    EXPECT_FALSE(std::filesystem::exists(o.with.path + "-shm"));
}

TEST(store_file, says_disk_full_and_goes_on_when_there_is_room) {
    opened o([](store_options& with) {
        with.file_bytes_max = 40 * 4096;
        with.log_budget_bytes = 0;
    });
    std::string large(50'000, 'x');
    o.write({logged(1, large), state_write{named("a"), "before"}, checkpoint_write{1}});
    commit_result result;
    for (std::uint64_t n = 2; n < 100; ++n) {
        std::vector<store_write> writes{logged(n, large), state_write{named("a"), "after " + std::to_string(n)}};
        result = o.file.write_batch(1, writes);
        if (result.outcome != commit_outcome::ok) break;
    }
    ASSERT_EQ(result.outcome, commit_outcome::disk_full);
    auto last = o.file.last_row();
    EXPECT_FALSE(o.file.broken());
    EXPECT_EQ(load(o.file, named("a")).upto, last);
    o.write({checkpoint_write{last}});
    EXPECT_EQ(o.file.cut_to_checkpoint(1000).outcome, commit_outcome::ok);
    EXPECT_EQ(o.write({logged(99, large)})[0].row, last + 1);
    EXPECT_EQ(o.file.integrity_check(), "ok");
}

} // namespace
} // namespace dunlin
