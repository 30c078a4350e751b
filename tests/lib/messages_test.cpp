// The messages that a user reads when an option is wrong, or when nodes cannot connect. They name the value, where it
// was set, and what to do.
#include "folder.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/net/error.hpp>
#include <dunlin/net/system.hpp>
#include <fstream>
#include <functional>
#include <gtest/gtest.h>
#include <utility>

namespace asio = boost::asio;
using dunlin::net_error, dunlin::node_errc, dunlin::store_errc, dunlin::options;

namespace {
struct greeting {
    dunlin::counter visits;
};
DUNLIN_OBJECT(greeting, visits)

using words = std::vector<std::string>;

void expect_words(std::string const& text, words const& all) {
    for (auto& w : all) EXPECT_NE(text.find(w), text.npos) << "no \"" << w << "\" in: " << text;
}

struct started {
    boost::system::error_code error;
    words lines;
};

/// Starts a node that is expected to fail. Returns the error and the lines that the node wrote for its user.
started start(options const& o) {
    asio::io_context io;
    started r;
    dunlin::node node{io.get_executor(), o};
    node.body()->context.alarms.write_line = [&](std::string const& line) { r.lines.push_back(line); };
    node.start([&](boost::system::error_code ec) { r.error = ec; });
    io.run();
    return r;
}

void expect_error(options const& o, boost::system::error_code expected, words const& all) {
    auto r = start(o);
    EXPECT_EQ(r.error, expected) << r.error.message();
    expect_words(r.error.message(), all);
    ASSERT_EQ(r.lines.size(), 1u) << "one line says it too";
    expect_words(r.lines[0], all);
}

std::string write_file(std::string const& path, std::string const& text, unsigned mode = 0600) {
    std::ofstream(path) << text;
    std::filesystem::permissions(path, std::filesystem::perms(mode));
    return path;
}

std::string new_key() {
    dunlin::machine_chance chance;
    return dunlin::cluster_key::make(chance).text();
}
} // namespace

TEST(messages, of_addresses_name_the_option_and_the_text) {
    for (auto bad : {"foo", "127.0.0.1", "127.0.0.1:70000", "::1:7700", "[::1]"}) {
        expect_error(options().listen(bad), net_error::bad_address,
                     {"options.listen '" + std::string(bad) + "'", "host:port"});
        expect_error(options().join("a:1").join(bad), net_error::bad_address,
                     {"options.join '" + std::string(bad) + "'"});
    }
    expect_error(options().listen("127.0.0.1:0").announce("bar"), net_error::bad_address, {"options.announce 'bar'"});
    expect_error(options().data(":memory:").listen("0.0.0.0:0"), node_errc::refused_listen,
                 {"options.listen '0.0.0.0:0'", "dunlin key new"});
}

TEST(messages, name_the_variable_that_set_the_value) {
    ::setenv("DUNLIN_JOIN", "127.0.0.1:0,foo", 1);
    auto o = options::from_env();
    ::unsetenv("DUNLIN_JOIN");
    // DUNLIN_JOIN is no longer set, so the message names the option and not the variable.
    expect_error(o, net_error::bad_address, {"options.join 'foo'"});
    ::setenv("DUNLIN_JOIN", "127.0.0.1:0,foo", 1);
    expect_error(o, net_error::bad_address, {"DUNLIN_JOIN 'foo'"});
    ::unsetenv("DUNLIN_JOIN");
    ::setenv("DUNLIN_MEMORY", "256M", 1);
    try {
        options::from_env();
        ADD_FAILURE() << "256M was taken for a number";
    } catch (boost::system::system_error const& e) {
        EXPECT_EQ(e.code(), node_errc::bad_option);
        expect_words(e.what(), {"DUNLIN_MEMORY '256M'", "whole number of bytes"});
    }
    ::unsetenv("DUNLIN_MEMORY");
}

TEST(messages, of_a_misspelt_variable_come_once) {
    static bool told = false;
    if (std::exchange(told, true)) GTEST_SKIP() << "once in a process: this is a repetition (--gtest_repeat)";
    ::setenv("DUNLIN_DTA", "x.db", 1);
    ::setenv("DUNLIN_PORT", "tcp://10.0.0.1:7700", 1);
    words lines;
    for (int k = 0; k < 2; ++k) {
        auto r = start(options::from_env().data(":memory:"));
        EXPECT_FALSE(r.error) << r.error.message();
        lines.insert(lines.end(), r.lines.begin(), r.lines.end());
    }
    ::unsetenv("DUNLIN_DTA");
    ::unsetenv("DUNLIN_PORT");
    ASSERT_EQ(lines.size(), 1u);
    expect_words(lines[0], {"DUNLIN_DTA", "DUNLIN_DATA?"});
}

TEST(messages, of_a_node_without_data_or_join_name_both_remedies) {
    ::setenv("DUNLIN_DATA", "", 1);
    auto const forgotten = options::from_env();
    ::unsetenv("DUNLIN_DATA");
    for (auto const& o : {options(), forgotten, options().listen("127.0.0.1:0"), options().data(":memory:").data("")})
        expect_error(o, node_errc::bad_option, {"DUNLIN_DATA", "data=\":memory:\""});
}

TEST(messages, of_key_files_name_the_file) {
    dunlin::test::temporary_folder folder;
    auto with = [](std::string const& file) { return options().data(":memory:").key_file(file); };
    auto missing = folder.file("missing"), no_folder = folder.file("no/key"), path = folder.path.string();
    expect_error(with(missing), net_error::key_unreadable, {"options.key_file '" + missing + "'", "no such file"});
    expect_error(with(no_folder), net_error::key_unreadable, {no_folder, "no folder '" + folder.file("no") + "'"});
    expect_error(with(path), net_error::key_unreadable, {path, "is a folder"});
    expect_error(with(write_file(folder.file("bad"), "hello")), net_error::key_malformed,
                 {folder.file("bad"), "dunlin key new"});
    expect_error(with(write_file(folder.file("short"), new_key().substr(0, 30))), net_error::key_malformed,
                 {folder.file("short"), "there are 17 letters after dunlin-key-1:, and not 43"});
}

TEST(messages, of_data_files_name_the_file) {
    dunlin::test::temporary_folder folder;
    auto deep = folder.file("no/game.db"), path = folder.path.string();
    expect_error(options().data(deep), store_errc::unwritable,
                 {"options.data '" + deep + "'", "no folder '" + folder.file("no") + "'"});
    expect_error(options().data(path), store_errc::unwritable, {path, "is a folder"});
    auto below = write_file(folder.file("letter"), "hello") + "/game.db";
    expect_error(options().data(below), store_errc::unwritable,
                 {below, "'" + folder.file("letter") + "' is no folder"});
    expect_error(options().data("/dev/null"), store_errc::unwritable, {"'/dev/null'", "not a file"});
    std::filesystem::create_symlink(deep, folder.file("link"));
    expect_error(
        options().data(folder.file("link")), store_errc::unwritable,
        {"'" + folder.file("link") + "'", "a link to '" + deep + "'", "no folder '" + folder.file("no") + "'"});
    auto foreign = write_file(folder.file("letter.txt"), std::string(5000, 'x'));
    expect_error(options().data(foreign), store_errc::not_a_database, {"options.data '" + foreign + "'"});
}

TEST(messages, of_a_key_that_every_user_can_read_are_one_warning) {
    if (::geteuid() != 0) GTEST_SKIP() << "only root can give a file away";
    dunlin::test::temporary_folder folder;
    // Docker Swarm and Kubernetes let every user read a secret, and the file belongs to another user.
    auto file = write_file(folder.file("secret"), new_key(), 0444);
    ASSERT_EQ(::chown(file.c_str(), 12345, 12345), 0);
    auto r = start(options().data(":memory:").key_file(file));
    EXPECT_FALSE(r.error) << r.error.message();
    ASSERT_EQ(r.lines.size(), 1u);
    expect_words(r.lines[0], {"warning", file, "chmod o-rwx"});
}

TEST(messages, of_data_that_is_no_path_say_so_and_nothing_is_made) {
    dunlin::test::temporary_folder folder;
    auto before = std::filesystem::current_path();
    std::filesystem::current_path(folder.path);
    expect_error(options().data("file:game.db"), node_errc::bad_option,
                 {"options.data 'file:game.db'", "name the path"});
    EXPECT_FALSE(start(options().data(":memory:")).error);
    auto letter = write_file("letter", std::string(5000, 'x'));
    expect_error(options().data(letter), store_errc::not_a_database, {letter});
    std::filesystem::remove(letter);
    std::filesystem::create_directory("folder");
    expect_error(options().data("folder"), store_errc::unwritable, {"is a folder"});
    expect_error(options().data("folder/"), store_errc::unwritable, {"is a folder"});
    std::filesystem::remove("folder");
    EXPECT_TRUE(std::filesystem::is_empty(".")) << "no identity is left either";
    std::filesystem::current_path(before);
}

TEST(messages, of_names_and_keys_name_them) {
    asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
    boost::system::error_code error;
    auto take = [&](boost::system::error_code ec, auto) { error = ec; };
    node.open<greeting>("a\nb\xff", take);
    io.run();
    EXPECT_EQ(error, node_errc::bad_name);
    expect_words(error.message(), {"greeting 'a\\nb\\xff'", "512 bytes"});
    try {
        node.space("dunlin-own");
        ADD_FAILURE() << "a reserved name was taken";
    } catch (boost::system::system_error const& e) { expect_words(e.what(), {"space 'dunlin-own'", "reserved"}); }
}

TEST(messages, of_what_is_taken_name_it) {
    dunlin::test::temporary_folder folder;
    auto file = folder.file();
    asio::io_context io;
    dunlin::node first{io.get_executor(), options().listen("127.0.0.1:0").data(file)};
    bool ready = false;
    first.start([&](boost::system::error_code) { ready = true; });
    while (!ready) io.run_one();
    expect_error(options().data(file), store_errc::locked, {"options.data '" + file + "'", "another process"});
    auto in_use = boost::system::error_code(EADDRINUSE, boost::system::system_category());
    expect_error(options().data(":memory:").listen(first.address()), in_use,
                 {"options.listen '" + first.address() + "'", "another port"});
}

TEST(messages, of_copies_that_were_not_made_say_how_many_there_are) {
    dunlin::test::temporary_folder folder;
    asio::io_context io;
    dunlin::node node{io.get_executor(), options().data(folder.file())};
    boost::system::error_code error;
    auto waited = [&](boost::system::error_code ec) {
        error = ec;
        io.stop();
    };
    node.open<greeting>("a", [&](boost::system::error_code, dunlin::ref<greeting> g) {
        g->visits += 1;
        node.seal().copies(2, std::chrono::milliseconds(1), waited);
    });
    io.run();
    EXPECT_EQ(error, node_errc::timed_out);
    expect_words(error.message(), {" of 2 copies after 1 ms"});
}

TEST(messages, of_memory_that_is_full_name_the_setting) {
    dunlin::test::temporary_folder folder;
    asio::io_context io;
    dunlin::node node{io.get_executor(), options().data(folder.file()).memory(100)};
    std::vector<dunlin::ref<greeting>> pinned;
    boost::system::error_code error;
    std::function<void(int)> open = [&](int k) {
        node.open<greeting>(std::to_string(k), [&, k](boost::system::error_code ec, dunlin::ref<greeting> g) {
            if (ec || k == 9) {
                error = ec;
                return io.stop();
            }
            pinned.push_back(g);
            open(k + 1);
        });
    };
    open(0);
    io.run();
    EXPECT_EQ(error, node_errc::memory_full);
    expect_words(error.message(), {"options.memory '100'"});
}

TEST(messages, of_start_go_to_the_caller_alone_if_there_is_a_handler) {
    asio::io_context io;
    words heard, lines;
    boost::system::error_code error;
    dunlin::node node{io.get_executor(), options().listen("foo")};
    node.body()->context.alarms.write_line = [&](std::string const& line) { lines.push_back(line); };
    node.on_alarm([&](std::string const& text) { heard.push_back(text); });
    node.start([&](boost::system::error_code ec) { error = ec; });
    io.run();
    EXPECT_EQ(error, net_error::bad_address);
    EXPECT_TRUE(heard.empty()) << heard[0];
    EXPECT_TRUE(lines.empty()) << lines[0];
}

namespace {
/// Runs two nodes with these key files ("": none) until both have written a line. Returns the lines of each.
/// The second node gets the address of the first by `option`, which is "join" or "founders".
std::pair<words, words> lines_of_two(std::string const& key_a, std::string const& key_b,
                                     std::string const& option = "join") {
    asio::io_context io;
    words a_wrote, b_wrote;
    dunlin::node a{io.get_executor(), options().data(":memory:").listen("127.0.0.1:0").key_file(key_a)};
    a.body()->context.alarms.write_line = [&](std::string const& line) { a_wrote.push_back(line); };
    bool ready = false;
    a.start([&](boost::system::error_code) { ready = true; });
    while (!ready) io.run_one();
    auto of_b = option == "join" ? options().join(a.address()) : options().founders(a.address());
    dunlin::node b{io.get_executor(), of_b.key_file(key_b)};
    b.body()->context.alarms.write_line = [&](std::string const& line) { b_wrote.push_back(line); };
    b.start([](boost::system::error_code) {});
    while (a_wrote.empty() || b_wrote.empty()) io.run_one();
    expect_words(b_wrote[0], {"link " + a.address() + " (from options." + option + ")", "key file"});
    return {a_wrote, b_wrote};
}
} // namespace

TEST(messages, of_keys_that_differ_come_from_both_nodes) {
    dunlin::test::temporary_folder folder;
    auto one = write_file(folder.file("one"), new_key()), other = write_file(folder.file("other"), new_key());
    auto [a, b] = lines_of_two(one, other);
    expect_words(a[0], {"wrong_key"});
    expect_words(b[0], {"wrong_key"});
    std::tie(a, b) = lines_of_two(one, "");
    expect_words(a[0], {"peer_without_key"});
    expect_words(b[0], {"key_missing"});
    std::tie(a, b) = lines_of_two("", one, "founders");
    expect_words(a[0], {"key_missing"});
    expect_words(b[0], {"peer_without_key"});
}
