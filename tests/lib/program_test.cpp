// The program `dunlin`, run as its users do: what it says when something is wrong, and its exit status.
#include "folder.hpp"
#include <array>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/use_future.hpp>
#include <cstdio>
#include <dunlin/dunlin.hpp>
#include <fstream>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <thread>

namespace {

struct outcome {
    int status = -1;
    std::string text;
};

/// The path of the program, which is next to the test binary. Only Linux reports where that is. On other systems, the
/// tests must run in that folder.
std::string program() {
#ifdef __linux__
    return (std::filesystem::read_symlink("/proc/self/exe").parent_path() / "dunlin").string();
#else
    return "./dunlin";
#endif
}

outcome run(std::string const& arguments, std::string const& variables = "DUNLIN_KEY_FILE=") {
    outcome o;
    auto pipe = ::popen((variables + " '" + program() + "' " + arguments + " 2>&1").c_str(), "r");
    if (!pipe) throw std::runtime_error("no shell");
    std::array<char, 4096> part;
    while (auto n = std::fread(part.data(), 1, part.size(), pipe)) o.text.append(part.data(), n);
    int ended = ::pclose(pipe);
    if (WIFEXITED(ended)) o.status = WEXITSTATUS(ended);
    return o;
}

void expect(std::string const& arguments, int status, std::vector<std::string> const& parts) {
    auto o = run(arguments);
    EXPECT_EQ(o.status, status) << arguments << ": " << o.text;
    auto first = o.text.substr(0, o.text.find('\n'));
    for (auto& p : parts) EXPECT_NE(first.find(p), first.npos) << arguments << ": no \"" << p << "\" in: " << first;
}

struct visits {
    dunlin::counter sum;
};
DUNLIN_OBJECT_AS("program.visits", visits, sum)

std::string id_text(dunlin::node_id const& n) {
    std::string out;
    for (auto byte : n) {
        out += "0123456789abcdef"[byte >> 4];
        out += "0123456789abcdef"[byte & 15];
    }
    return out;
}

struct program_of_dunlin : testing::Test {
    void SetUp() override {
        if (!std::filesystem::exists(program())) GTEST_SKIP() << "the target dunlin was not built";
    }
};

} // namespace

TEST_F(program_of_dunlin, names_what_is_wrong_with_its_arguments) {
    expect("", 2, {"name a command"});
    expect("stats", 2, {"command 'stats' is not understood"});
    expect("--verbose", 2, {"option '--verbose' is not understood"});
    expect("status", 2, {"'status' takes ADDRESS", "nothing"});
    expect("status a:1 extra", 2, {"'status' takes ADDRESS", "'a:1' 'extra'"});
    expect("get a:1 player", 2, {"'get' takes ADDRESS TYPE KEY", "'player'"});
    expect("remove a:1", 2, {"'remove' takes ADDRESS MEMBER", "'a:1'"});
    expect("key", 2, {"'key' takes new"});
    expect("key old", 2, {"'key' takes new", "'old'"});
    expect("status a:1 --key-file", 2, {"--key-file needs a file"});
    expect("help", 0, {"dunlin key new"});
}

TEST_F(program_of_dunlin, names_the_address_that_it_cannot_use) {
    expect("status foo", 1, {"'foo'", "host:port"});
    expect("status ::1:7700", 1, {"'::1:7700'", "[::1]:7700"});
    expect("status 127.0.0.1:1", 1,
           {"'127.0.0.1:1'", "refused", "whether the node runs"}); // port: no program listens there
    expect("schema nofile.db", 1, {"'nofile.db' is neither a file nor an address"});
}

TEST_F(program_of_dunlin, makes_a_key_in_a_file_that_every_command_takes) {
    dunlin::test::temporary_folder folder;
    auto file = folder.file("cluster.key");
    expect("key new " + file, 0, {});
    EXPECT_EQ(int(std::filesystem::status(file).permissions()), 0600);
    expect("key new " + file, 1, {"key_unwritable: '" + file + "' (it exists already"});
    expect("key new > " + folder.file("printed"), 0, {});
    expect("--key-file " + folder.file("printed") + " status 127.0.0.1:1", 1, {"key_exposed"});
    expect("--key-file " + file + " status 127.0.0.1:1", 1, {"refused"});
    expect("key new a b", 2, {"'key' takes new"});
}

TEST_F(program_of_dunlin, says_what_is_no_data_file) {
    dunlin::test::temporary_folder folder;
    expect("schema file:game.db", 1, {"name the path alone"});
    expect("schema :memory:", 1, {"is neither a file"});
    expect("schema " + folder.path.string(), 1, {"is a folder"});
    EXPECT_TRUE(std::filesystem::is_empty(folder.path));
}

TEST_F(program_of_dunlin, names_the_key_file_and_who_named_it) {
    dunlin::test::temporary_folder folder;
    auto missing = folder.file("key");
    expect("--key-file " + missing + " status a:1", 1, {"--key-file '" + missing + "'", "no such file"});
    auto o = run("status a:1", "DUNLIN_KEY_FILE=" + missing);
    EXPECT_EQ(o.status, 1);
    EXPECT_NE(o.text.find("DUNLIN_KEY_FILE '" + missing + "'"), std::string::npos) << o.text;
    std::ofstream(folder.file("letter")) << "hello";
    expect("schema " + folder.file("letter"), 1, {folder.file("letter"), "not a database"});
}

namespace {
struct failure_report {
    dunlin::latest<std::string> error;
};
DUNLIN_OBJECT_AS("program.failure", failure_report, error)

struct library {
    dunlin::map<std::string, dunlin::latest<std::string>> books;
};
DUNLIN_OBJECT_AS("program.library", library, books)
} // namespace

TEST_F(program_of_dunlin, shows_objects_of_any_size_and_with_any_field) {
    boost::asio::io_context io;
    auto guard = boost::asio::make_work_guard(io);
    std::thread thread([&] { io.run(); });
    auto on_node = [&](auto work) { return boost::asio::co_spawn(io, std::move(work), boost::asio::use_future).get(); };
    dunlin::node node(io.get_executor(), dunlin::options().data(":memory:").listen("127.0.0.1:0"));
    auto fill = [&]() -> dunlin::awaitable<void> {
        dunlin::ref<failure_report> f = co_await node.open<failure_report>("f");
        f->error = "no coffee [in the machine]";
        dunlin::ref<library> l = co_await node.open<library>("l");
        for (int k = 0; k < 60; ++k) {
            auto name = "book " + std::to_string(k);
            l->books[name] = std::string(100'000, char('a' + k % 26)) + "\xC3\xA9";
            node.seal();
        }
    };
    on_node(fill());
    auto address = node.address();
    auto answer = run("get " + address + " program.failure f");
    EXPECT_EQ(answer.status, 0);
    EXPECT_EQ(answer.text, "{\"error\":\"no coffee [in the machine]\"}\n");
    answer = run("get " + address + " program.library l");
    EXPECT_EQ(answer.status, 0) << answer.text.substr(0, 200);
    EXPECT_GT(answer.text.size(), 6'000'000u);
    EXPECT_TRUE(answer.text.starts_with("{\"books\":") && answer.text.ends_with("}}\n"));
    EXPECT_NE(answer.text.find("z\xC3\xA9"), std::string::npos);
    expect("get " + address + " program.library " + std::string(200, 'k'), 1, {"does not exist there"});
    expect("get " + address + " nothing x", 1, {"no such type"});
    auto stop = [&]() -> dunlin::awaitable<void> { co_await node.stop(); };
    on_node(stop());
    guard.reset();
    thread.join();
}

namespace {
/// Two nodes with real links and files. They have a thread of their own, because the test waits for the program.
struct two_members {
    dunlin::test::temporary_folder folder;
    boost::asio::io_context io;
    boost::asio::executor_work_guard<boost::asio::io_context::executor_type> guard{io.get_executor()};
    std::thread thread{[this] { io.run(); }};
    std::unique_ptr<dunlin::node> first, second;
    std::promise<void> told_of_removal;

    template <class Work> auto wait_for(Work work) {
        return boost::asio::co_spawn(io, std::move(work), boost::asio::use_future).get();
    }
    void join_thread() {
        guard.reset();
        thread.join();
    }

    dunlin::awaitable<void> start(std::unique_ptr<dunlin::node>& n, dunlin::options o) {
        n = std::make_unique<dunlin::node>(io.get_executor(), o.listen("127.0.0.1:0"));
        n->on_alarm([this](std::string const& text) {
            if (text.find("dunlin.node.removed") != text.npos) told_of_removal.set_value();
        });
        co_await n->start();
    }
    dunlin::awaitable<void> count_a_visit_on_both() {
        dunlin::ref<visits> v = co_await second->open<visits>("all");
        v->sum += 1;
        dunlin::receipt r = second->seal();
        co_await r.copies(2, std::chrono::seconds(20));
    }
    dunlin::awaitable<void> stop_second() {
        co_await second->stop();
        second.reset();
    }
    dunlin::awaitable<void> expect_second_removed_and_stop_it() {
        auto [ec, v] = co_await second->open<visits>("all", boost::asio::as_tuple(boost::asio::deferred));
        EXPECT_EQ(ec, make_error_code(dunlin::node_errc::removed));
        co_await second->stop();
        second.reset();
    }
    dunlin::awaitable<std::int64_t> read_visits_and_stop_both() {
        dunlin::ref<visits> v = co_await second->open<visits>("all");
        std::int64_t sum = v->sum;
        v = {};
        co_await second->stop();
        co_await first->stop();
        second.reset();
        first.reset();
        co_return sum;
    }
};
} // namespace

// The second node has stopped, and is started again after its removal.
TEST_F(program_of_dunlin, removes_a_member_which_begins_anew_when_it_returns) {
    two_members t;
    t.wait_for(t.start(t.first, dunlin::options().data(t.folder.file("first.db"))));
    auto address = t.first->address();
    auto joining = dunlin::options().data(t.folder.file("second.db")).join(address);
    t.wait_for(t.start(t.second, joining));
    auto old = id_text(t.second->id());
    t.wait_for(t.count_a_visit_on_both());
    // The first node adds the second to its roster a little after they are linked, so the test polls for that.
    auto in_the_roster = [&] {
        auto status = run("status " + address).text;
        return status.substr(0, status.find("\"links\"")).find(old) != std::string::npos;
    };
    while (!in_the_roster()) {}
    t.wait_for(t.stop_second());

    expect("remove " + address + " " + id_text(t.first->id()), 1, {address, "is the node that was asked"});
    expect("remove " + address + " " + old.substr(0, 10), 0, {"{\"removed\":\"" + old + "\"}"});
    expect("remove " + address + " " + old, 1, {address, "'" + old + "' was removed before"});

    t.wait_for(t.start(t.second, joining));
    t.told_of_removal.get_future().get();
    t.wait_for(t.expect_second_removed_and_stop_it());
    t.wait_for(t.start(t.second, joining));
    EXPECT_NE(id_text(t.second->id()), old);
    EXPECT_TRUE(std::filesystem::exists(t.folder.file("second.db.removed-1")));
    EXPECT_TRUE(std::filesystem::exists(t.folder.file("second.db.removed-1.identity")));
    EXPECT_EQ(t.wait_for(t.read_visits_and_stop_both()), 1);
    t.join_thread();
}

TEST_F(program_of_dunlin, changes_an_object_and_says_what_is_wrong) {
    dunlin::test::temporary_folder folder;
    boost::asio::io_context io;
    auto guard = boost::asio::make_work_guard(io);
    std::thread thread([&] { io.run(); });
    auto on_node = [&](auto work) { return boost::asio::co_spawn(io, std::move(work), boost::asio::use_future).get(); };
    dunlin::node node(io.get_executor(), dunlin::options().listen("127.0.0.1:0").data(folder.file("a.db")));
    auto fill = [&]() -> dunlin::awaitable<void> {
        dunlin::ref<library> l = co_await node.open<library>("l");
        l->books["first"] = "one";
        dunlin::ref<visits> v = co_await node.open<visits>("v");
        v->sum += 1;
    };
    on_node(fill());
    auto set = [&](std::string const& what, int status, std::string const& text) {
        auto o = run("set " + node.address() + " program." + what);
        EXPECT_EQ(o.status, status) << what << ": " << o.text;
        EXPECT_NE(o.text.find(text), std::string::npos) << what << ": " << o.text;
    };
    set("visits v sum add 5", 0, "{\"sum\":6}\n");
    set("visits new /sum add -2", 0, "{\"sum\":-2}\n");
    set("library l books/second set 'two words' , books erase first", 0, R"({"books":{"second":"two words"}})");
    set(R"(library l '[{"op":"clear","path":"/books"}]')", 0, "null");
    set("visits v sum set 5", 1, "it has: add, reset");
    set("visits v sum add 1 , sum add x", 1, R"("x" is not a whole number)");
    set("visits v total add 1", 1, "it has: sum");
    set("nothing v sum add 1", 1, "unknown_type");
    set("visits v sum", 2, "PATH OPERATION");
    set("visits v sum add 1 ,", 2, "comma");
    set("visits v sum add 1 2", 2, "comma");
    EXPECT_EQ(run("get " + node.address() + " program.visits v").text, "{\"sum\":6}\n") << "one of two was kept";

    auto watched =
        ::popen(("'" + program() + "' watch " + node.address() + " program.visits v 2>/dev/null").c_str(), "r");
    ASSERT_TRUE(watched);
    std::array<char, 256> line{};
    ASSERT_TRUE(std::fgets(line.data(), int(line.size()), watched));
    EXPECT_EQ(std::string(line.data()), "{\"sum\":6}\n");
    set("visits v sum add 1", 0, "{\"sum\":7}\n");
    ASSERT_TRUE(std::fgets(line.data(), int(line.size()), watched));
    EXPECT_EQ(std::string(line.data()), "{\"sum\":7}\n");
    auto stop = [&]() -> dunlin::awaitable<void> { co_await node.stop(); };
    on_node(stop());
    EXPECT_FALSE(std::fgets(line.data(), int(line.size()), watched));
    EXPECT_NE(::pclose(watched), 0) << "the node has stopped";
    guard.reset();
    thread.join();
}
