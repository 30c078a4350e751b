// The data file is deleted or replaced while its node runs.
#include "folder.hpp"
#include "two_executors.hpp"
#include <boost/asio/as_tuple.hpp>
#include <dunlin/lib/store/store_file.hpp>
#include <fstream>
#include <gtest/gtest.h>

namespace {
using dunlin::test::on_thread;
using dunlin::test::temporary_folder;
namespace asio = boost::asio;
namespace fs = std::filesystem;

struct note {
    dunlin::latest<std::string> text;
    dunlin::counter n;
};
DUNLIN_OBJECT(note, text, n)

/// A running node, and the alarms that it raises.
struct keeper {
    on_thread home;
    std::optional<dunlin::node> node;
    std::vector<std::string> alarms; // used only on the thread of `home`

    explicit keeper(std::string const& file) {
        home.call([&] {
            node.emplace(home.io.get_executor(), dunlin::options().data(file).memory(1 << 18));
            node->on_alarm([this](std::string const& text) { alarms.push_back(text); });
        });
    }
    ~keeper() {
        home.call([&] { node.reset(); });
    }
    boost::system::error_code write(std::string key, std::string text = "text") {
        return home.run([&]() -> asio::awaitable<boost::system::error_code> {
            auto [unread, x] = co_await node->open<note>(key, asio::as_tuple(asio::deferred));
            if (unread) co_return unread;
            x->text = text;
            x->n += 1;
            auto r = node->seal();
            auto [ec] = co_await r.saved(asio::as_tuple(asio::deferred));
            co_return ec;
        });
    }
    long read(std::string key) {
        return home.run([&]() -> asio::awaitable<long> {
            dunlin::ref<note> x = co_await node->open<note>(key);
            co_return long(x->n);
        });
    }
    std::string id() {
        return home.run([&]() -> asio::awaitable<std::string> {
            co_await node->start();
            co_return std::string(node->id().begin(), node->id().end());
        });
    }
    void stop() {
        home.run([&]() -> asio::awaitable<void> { co_await node->stop(); });
    }
    bool was_told(std::string const& what) {
        bool found = false;
        home.call([&] {
            for (auto& a : alarms) found = found || a.find(what) != a.npos;
        });
        return found;
    }
};

std::string content(std::string const& file) {
    std::ifstream in(file, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
}
} // namespace

TEST(place, of_a_deleted_file_takes_a_new_one_with_everything) {
    for (std::string deleted : {"file", "file and wal", "wal", "folder"}) {
        temporary_folder f;
        fs::create_directory(f.path / "data");
        auto file = (f.path / "data" / "game.db").string();
        std::string id;
        {
            keeper k(file);
            id = k.id();
            for (int n = 0; n < 100; ++n)
                ASSERT_FALSE(k.write("k" + std::to_string(n), std::string(9000, 'x'))); // most get evicted
            if (deleted == "folder") fs::remove_all(f.path / "data");
            if (deleted == "wal" || deleted == "file and wal") fs::remove(file + "-wal");
            if (deleted != "wal" && deleted != "folder") fs::remove(file);
            ASSERT_FALSE(k.write("after")) << deleted;
            EXPECT_TRUE(fs::exists(file)) << deleted;
            EXPECT_EQ(k.was_told("dunlin.store.deleted_file"), deleted != "wal") << deleted;
            ASSERT_FALSE(k.write("k0"));
            EXPECT_EQ(k.read("k7"), 1) << deleted;
            if (deleted == "file")
                k.stop();
            else {
                fs::copy(file, f.file("copy.db"));
                fs::copy(file + "-wal", f.file("copy.db-wal"));
            } // the copy is what kill -9 would leave
        }
        if (deleted != "file")
            file = f.file("copy.db");
        else
            EXPECT_EQ(keeper(file).id(), id);
        keeper again(file);
        EXPECT_EQ(again.read("after"), 1) << deleted;
        EXPECT_EQ(again.read("k0"), 2) << deleted;
        EXPECT_EQ(again.read("k99"), 1) << deleted;
    }
}

TEST(place, stays_where_it_was_when_the_program_goes_to_another_folder) {
    temporary_folder f, elsewhere;
    auto before = fs::current_path();
    fs::current_path(f.path);
    {
        keeper k("game.db");
        ASSERT_FALSE(k.write("a"));
        fs::current_path(elsewhere.path);
        for (auto& x : fs::directory_iterator(f.path)) fs::remove(x);
        ASSERT_FALSE(k.write("b"));
        k.stop();
    }
    fs::current_path(before);
    EXPECT_TRUE(fs::is_empty(elsewhere.path));
    EXPECT_TRUE(fs::exists(f.path / "game.db.identity"));
    EXPECT_EQ(keeper((f.path / "game.db").string()).read("a"), 1);
}

TEST(place, of_a_file_that_is_deleted_last_is_filled_by_stop) {
    temporary_folder f;
    {
        keeper k(f.file());
        ASSERT_FALSE(k.write("a"));
        for (auto& x : fs::directory_iterator(f.path)) fs::remove(x);
        k.stop();
    }
    EXPECT_EQ(keeper(f.file()).read("a"), 1);
}

TEST(place, that_another_file_has_taken_is_left_alone) {
    for (bool wal : {false, true}) {
        temporary_folder f;
        {
            keeper other(f.file("other.db"));
            ASSERT_FALSE(other.write("theirs"));
            other.stop();
        }
        std::ofstream(f.file("other.db-wal")) << "their wal";
        auto theirs = content(f.file("other.db"));
        keeper k(f.file());
        ASSERT_FALSE(k.write("ours"));
        ASSERT_FALSE(k.write("ours"));
        if (!wal) fs::rename(f.file("other.db"), f.file());
        fs::rename(f.file("other.db-wal"), f.file() + "-wal");
        EXPECT_EQ(k.write("ours"), dunlin::node_errc::unsaved);
        EXPECT_TRUE(k.was_told("dunlin.store.replaced_file"));
        EXPECT_EQ(k.write("ours"), dunlin::node_errc::unsaved) << "and it stays so";
        k.stop();
        if (!wal) { EXPECT_EQ(content(f.file()), theirs); }
        EXPECT_EQ(content(f.file() + "-wal"), "their wal");
    }
}

TEST(place, that_a_backup_was_copied_or_moved_to_holds_the_backup_at_the_next_start) {
    for (bool copied : {true, false}) {
        temporary_folder f;
        auto backup = f.file("backup.db");
        {
            keeper k(f.file());
            ASSERT_FALSE(k.write("a"));
            k.stop();
        }
        fs::copy(f.file(), backup);
        {
            keeper k(f.file());
            ASSERT_FALSE(k.write("a"));
            fs::last_write_time(f.file(), fs::file_time_type::clock::now() + std::chrono::hours(1));
            ASSERT_FALSE(k.write("a")) << "touched, and not changed";
            for (int n = 0; n < 50; ++n)
                ASSERT_FALSE(k.write("k" + std::to_string(n), std::string(200'000, 'x'))); // forces a WAL checkpoint
            for (auto cold : {"k3", "k9", "k15"})
                EXPECT_EQ(k.read(cold), 1); // the store makes a due WAL checkpoint before it loads an object
            if (copied)
                fs::copy(backup, f.file(), fs::copy_options::overwrite_existing);
            else
                fs::rename(backup, f.file());
            EXPECT_TRUE(k.write("a")) << "it may not even be read any more";
            EXPECT_TRUE(k.was_told("dunlin.store.replaced_file"));
            k.stop();
        }
        keeper again(f.file());
        EXPECT_EQ(again.read("a"), 1);
        EXPECT_EQ(again.read("k7"), 0);
    }
}

// The node crashes between the steps that move a damaged file aside. The next start must find the file unchanged.
TEST(place, of_a_file_that_was_being_moved_aside_is_its_own_again) {
    for (int step : {1, 2}) {
        temporary_folder f;
        {
            keeper k(f.file());
            ASSERT_FALSE(k.write("a"));
            fs::copy(f.file(), f.file("copy.db"));
            fs::copy(f.file() + "-wal", f.file("copy.db-wal"));
        }
        auto file = f.file("copy.db");
        fs::rename(file + "-wal", file + ".damaged-1-wal.moving");
        if (step == 2) fs::rename(file, file + ".damaged-1");
        keeper again(file);
        EXPECT_EQ(again.read("a"), 1) << step;
        EXPECT_FALSE(fs::exists(file + ".damaged-1-wal.moving"));
    }
}

TEST(place, of_a_ring_that_was_deleted_gets_a_new_one) {
    temporary_folder const f;
    {
        keeper k(f.file());
        ASSERT_FALSE(k.write("first"));
        for (auto const* const end : {"", "-wal", ".ring"}) ASSERT_TRUE(fs::remove(f.file() + end));
        ASSERT_FALSE(k.write("second"));
        k.home.run([&]() -> asio::awaitable<void> {
            dunlin::ref<note> const x = co_await k.node->open<note>("third");
            x->n += 1;
        });
    }
    keeper again(f.file());
    EXPECT_EQ(again.read("third"), 1) << "the node has ended before its next commit";
    again.stop();
}
