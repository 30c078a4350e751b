// Texts for people: alarm lines, explained errors, and suggestions for a misspelt environment variable.
#include <boost/system/errc.hpp>
#include <boost/system/system_error.hpp>
#include <dunlin/lib/error.hpp>
#include <dunlin/lib/figures/alarm_lines.hpp>
#include <dunlin/lib/node/context/environment.hpp>
#include <dunlin/lib/options.hpp>
#include <dunlin/net/error.hpp>
#include <dunlin/net/explain.hpp>
#include <gtest/gtest.h>
#include <unistd.h>

using namespace dunlin;
using namespace std::chrono_literals;

namespace {
struct written {
    alarm_lines lines;
    std::chrono::nanoseconds now = 5s;
    std::string operator()(node_alarm const& a) {
        auto const fields = lines.fields(a, "127.0.0.1:7700", now, 1766086327000ms);
        return fields ? dunlin::log_line(a.severity, a.text, *fields) : std::string();
    }
};
bool has(std::string const& text, std::string_view part) { return text.find(part) != text.npos; }
} // namespace

TEST(alarm_lines, have_time_node_severity_and_text) {
    written w;
    EXPECT_EQ(w({"the disk burns", severity::error}),
              "2025-12-18T19:32:07Z dunlin 127.0.0.1:7700 error: the disk burns");
}

TEST(alarm_lines, say_how_often_a_cause_came_instead_of_repeating_it) {
    written w;
    EXPECT_NE(w({"b is gone"}), "");
    for (int k = 0; k < 59; ++k) {
        w.now += 1s;
        EXPECT_EQ(w({"b is gone"}), "") << k;
    }
    EXPECT_NE(w({"c is gone"}), "") << "another cause";
    w.now += 1s;
    EXPECT_TRUE(has(w({"b is gone"}), "b is gone (60 times in 60 s)"));
    int lines = 0;
    for (int k = 0; k < 24 * 60; ++k) {
        w.now += 1min;
        lines += !w({"b is gone"}).empty();
    }
    EXPECT_GE(lines, 23);
    EXPECT_LE(lines, 26) << "in a day";
}

TEST(alarm_lines, leave_out_what_mends_itself_in_time) {
    written w;
    node_alarm a{"b cannot be reached", severity::warning, "b", 3s};
    EXPECT_EQ(w(a), "");
    w.now += 1h;
    EXPECT_EQ(w(a), "") << "a new failure, not an hour of it";
    w.now += 3s;
    EXPECT_TRUE(has(w(a), "(2 times in 3 s)"));
}

TEST(alarm_lines, are_bounded_when_each_alarm_is_another) {
    written w;
    int lines = 0;
    for (int k = 0; k < 5000; ++k) lines += !w({"row " + std::to_string(k)}).empty();
    EXPECT_EQ(lines, 20);
    w.now += 1min;
    EXPECT_TRUE(has(w({"one more"}), "4980 other alarms"));
}

TEST(alarm_lines, of_errors_have_room_however_many_warnings_there_are) {
    written w;
    for (int k = 0; k < 100; ++k) w({"stranger " + std::to_string(k)});
    EXPECT_NE(w({"the disk burns", severity::error}), "");
}

TEST(alarm_lines, are_not_written_where_nobody_reads_any_more) {
    int ends[2], before = ::dup(STDERR_FILENO);
    ASSERT_EQ(::pipe(ends), 0);
    ::dup2(ends[1], STDERR_FILENO);
    write_to_standard_error("read");
    char read[5] = {};
    auto n = ::read(ends[0], read, sizeof read);
    ::close(ends[0]);
    write_to_standard_error("a write would end this program (SIGPIPE)");
    ::dup2(before, STDERR_FILENO);
    ::close(before);
    ::close(ends[1]);
    EXPECT_EQ(std::string(read, std::size_t(n)), "read\n");
}

TEST(alarm_lines, show_control_characters_of_others) {
    written w;
    auto line = w({"link a: \x1b[2J\r\nforged line"});
    EXPECT_TRUE(has(line, "\\x1b[2J\\r\\nforged line")) << line;
    EXPECT_EQ(printable("Gr\xc3\xbc\xc3\x9f"
                        "e"),
              "Gr\xc3\xbc\xc3\x9f"
              "e");
    EXPECT_EQ(printable("\xc2\x9b"
                        "a\xe2\x80\xae"
                        "b\x7f"),
              "\\xc2\\x9ba\\xe2\\x80\\xaeb\\x7f")
        << "of Unicode too";
    EXPECT_EQ(printable("\xff"), "\\xff");
    EXPECT_LT(printable(std::string(1 << 20, 'x')).size(), 3000u);
}

TEST(explained, errors_name_their_subject_and_equal_the_plain_ones) {
    auto ec = explained(net_error::bad_address, "options.listen 'foo'");
    EXPECT_EQ(ec, net_error::bad_address);
    EXPECT_EQ(ec.category(), net_category());
    EXPECT_NE(ec, net_error::not_found);
    EXPECT_TRUE(ec.message().starts_with("dunlin.net.bad_address: options.listen 'foo': an address is"))
        << ec.message();
    EXPECT_EQ(explained(ec, "twice").message(), ec.message());
    std::error_code standard = ec;
    EXPECT_EQ(boost::system::error_code(standard), net_error::bad_address) << "and back";
    EXPECT_EQ(net_error_name(ec), "dunlin.net.bad_address");
    EXPECT_FALSE(explained({}, "nothing"));
}

// A test cannot mount a file, so it uses /proc. Like a mounted file, /proc is on another device than its parent folder.
TEST(explained, files_are_mounted_alone_if_their_folder_is_elsewhere) {
    EXPECT_TRUE(dunlin::is_mounted_alone("/proc"));
    EXPECT_FALSE(dunlin::is_mounted_alone("/proc/self/comm"));
    EXPECT_FALSE(dunlin::is_mounted_alone("/no such file"));
}

TEST(explained, errors_may_have_another_text) {
    auto ec = reworded(net_error::timed_out, "nothing was sent");
    EXPECT_EQ(ec, net_error::timed_out);
    EXPECT_EQ(ec.message(), "dunlin.net.timed_out: nothing was sent");
    EXPECT_EQ(explained(ec, "twice").message(), ec.message());
}

TEST(explained, errors_of_the_machine_say_what_to_do) {
    boost::system::error_code plain(EADDRINUSE, boost::system::system_category());
    auto ec = explained(plain, "DUNLIN_LISTEN 'a:1'");
    EXPECT_EQ(ec, plain);
    EXPECT_EQ(ec, boost::system::errc::address_in_use);
    EXPECT_TRUE(ec.message().starts_with("DUNLIN_LISTEN 'a:1': Address already in use; ")) << ec.message();
    EXPECT_EQ(plain.message(), "Address already in use");
}

TEST(environment, tells_what_was_meant_by_a_misspelt_variable) {
    std::pair<char const*, char const*> const slips[] = {
        {"DUNLIN_DTA", "DUNLIN_DATA"},           {"DUNLIN_DAAT", "DUNLIN_DATA"},
        {"DUNLIN_KEYFILE", "DUNLIN_KEY_FILE"},   {"DUNLIN_KEY", "DUNLIN_KEY_FILE"},
        {"DUNLIN_LISTEN_", "DUNLIN_LISTEN"},     {"dunlin_join", "DUNLIN_JOIN"},
        {"DUNLN_MEMORY", "DUNLIN_MEMORY"},       {"DUNLIN_SYNC", "DUNLIN_SYNC_DEADLINE"},
        {"DUNLIN_REMOVE", "DUNLIN_REMOVE_AFTER"}};
    for (auto& [written, meant] : slips) EXPECT_EQ(meant_variable(written), meant) << written;
}

TEST(environment, switches_the_release_after_a_crash_on_and_off) {
    auto with = [](char const* value) {
        ::setenv("DUNLIN_RELEASE_AFTER_CRASH", value, 1);
        return options::from_env().release_after_crash();
    };
    EXPECT_TRUE(with("1"));
    EXPECT_FALSE(with("0"));
    EXPECT_THROW(with("yes"), boost::system::system_error);
    EXPECT_FALSE(with(""));
    ::unsetenv("DUNLIN_RELEASE_AFTER_CRASH");
}

TEST(environment, has_variables_of_others_that_are_no_mistake) {
    for (auto name : {"DUNLIN_DATA", "DUNLIN_PORT", "DUNLIN_SERVICE_HOST", "DUNLIN_SERVICE_PORT",
                      "DUNLIN_SERVICE_PORT_GOSSIP", "DUNLIN_PORT_7700_TCP", "DUNLIN_PORT_7700_TCP_PROTO",
                      "DUNLIN_PORT_7700_TCP_PORT", "DUNLIN_PORT_7700_TCP_ADDR", "DUNLIN_DATA_SERVICE_HOST",
                      "DUNLIN_DATA_PORT", "DUNLIN_SEED", "DUNLIN_LOG", "DUNLIN", "PATH", ""})
        EXPECT_EQ(meant_variable(name), "") << name;
}
