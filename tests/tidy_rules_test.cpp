// Shows that each rule of tidy_test.cpp can fail. Each test has samples that the rule refuses, and some that it allows.
#include "source_dir.hpp"
#include "tidy/boundary.hpp"
#include "tidy/folders.hpp"
#include "tidy/pages.hpp"
#include "tidy/rules.hpp"
#include <gtest/gtest.h>

namespace {
using namespace tidy;

struct sample {
    char const* path;
    std::string text;
};

void expect_refused(rule r, std::vector<sample> const& samples) {
    for (auto const& [path, text] : samples)
        EXPECT_FALSE(r(source(path, text)).empty()) << path << " passes:\n" << text;
}
void expect_allowed(rule r, std::vector<sample> const& samples) {
    for (auto const& [path, text] : samples) {
        auto found = r(source(path, text));
        EXPECT_TRUE(found.empty()) << found.front() << "\n" << text;
    }
}

TEST(tidy_rules, an_include_against_the_arrow_is_found) {
    expect_refused(arrow, {{"crdt/a.hpp", "#include \"../net/link.hpp\"\n"},
                           {"net/a.hpp", "#include \"../lib/node.hpp\"\n"},
                           {"lib/a.cpp", "  #  include \"../tests/x.hpp\"\n"},
                           {"lib/sim/a.cpp", "#include \"../../examples/x.hpp\"\n"},
                           {"net/a.hpp", "#include <dunlin/crdt/dot.hpp>\n"},
                           {"tests/crdt/a_test.cpp", "#include \"../../crdt/dot.hpp\"\n"}});
    expect_allowed(arrow, {{"net/a.hpp", "#include \"../crdt/dot.hpp\"\n#include <vector>\n"},
                           {"lib/sim/a.hpp", "#include \"../store.hpp\"\n#include \"../../net/seams.hpp\"\n"},
                           {"crdt/a.hpp", "// #include \"../net/link.hpp\"\n"},
                           {"tests/crdt/a_test.cpp", "#include <dunlin/lib/node.hpp>\n#include \"laws.hpp\"\n"}});
}

TEST(tidy_rules, an_impure_include_in_crdt_is_found) {
    expect_refused(pure_values, {{"crdt/a.hpp", "#include <thread>\n"},
                                 {"crdt/a.hpp", "#include <fstream>\n"},
                                 {"crdt/a.hpp", "#include <boost/asio/awaitable.hpp>\n"},
                                 {"crdt/a.hpp", "#include <boost/random.hpp>\n"},
                                 {"crdt/a.cpp", "#include <unistd.h>\n"},
                                 {"crdt/a.cpp", "#include <sys/time.h>\n"}});
    expect_allowed(pure_values, {{"crdt/a.hpp",
                                  "#include <boost/describe.hpp>\n#include <boost/mp11/list.hpp>\n#include <chrono>\n"},
                                 {"net/a.hpp", "#include <boost/asio/awaitable.hpp>\n"}});
}

TEST(tidy_rules, a_second_door_to_sodium_sqlite_or_zstd_is_found) {
    expect_refused(one_door, {{"net/link/link.cpp", "#include <sodium.h>\n"},
                              {"tests/net/a_test.cpp", "#include <sodium/core.h>\n"},
                              {"lib/store/store.cpp", "#include <sqlite3.h>\n"},
                              {"lib/store/packed.hpp", "#include <zstd.h>\n"}});
    expect_allowed(one_door, {{"net/system/crypto.cpp", "#include <sodium.h>\n"},
                              {"lib/store/sqlite.hpp", "#include <sqlite3.h>\n"},
                              {"lib/store/packed.cpp", "#include <zstd.h>\n"}});
}

TEST(tidy_rules, a_clock_or_chance_beside_the_seams_is_found) {
    expect_refused(seams, {{"lib/node.cpp", "boost::asio::io_context io;"},
                           {"net/gossip.cpp", "asio::steady_timer t{e};"},
                           {"lib/node.cpp", "auto now = std::chrono::system_clock::now();"},
                           {"crdt/clock.hpp", "std::chrono::steady_clock::now();"},
                           {"net/link/link.cpp", "randombytes_buf(p, n);"},
                           {"tests/lib/a_test.cpp", "std::random_device seed;"}});
    expect_allowed(seams, {{"net/system.cpp", "asio::steady_timer t{e}; std::chrono::system_clock::now();"},
                           {"lib/sim/world.cpp", "io_context"},
                           {"net/system/crypto.cpp", "randombytes_buf(p, n);"},
                           {"tests/lib/a_test.cpp", "asio::io_context io;"},
                           {"examples/relay.cpp", "asio::steady_timer t{io};"},
                           {"net/link/link.cpp", "// no io_context here\nthrow \"io_context\";"}});
}

TEST(tidy_rules, a_line_that_is_too_long_is_found) {
    std::string const words(121, 'x'), arrows = "─▶";
    expect_refused(width, {{"lib/a.cpp", words}, {"lib/a.cpp", "\n// " + words + "\n"}});
    std::string many;
    for (int n = 0; n < 60; ++n) many += arrows;
    expect_allowed(width, {{"lib/a.cpp", many}, {"lib/a.cpp", "f(\"" + words + "\")"}});
}

TEST(tidy_rules, a_header_without_its_opening_is_found) {
    expect_refused(headers, {{"lib/a.hpp", "#pragma once\n"},
                             {"lib/a.hpp", "// A.\n"},
                             {"lib/a.hpp", "// A.\n#pragma once\nusing namespace std;"}});
    expect_allowed(headers, {{"lib/a.hpp", "// A.\n#pragma once\n"}, {"lib/a.cpp", "int a;"}});
}

TEST(tidy_rules, a_coroutine_without_an_owner_is_found) {
    expect_refused(owners, {{"lib/a.cpp", "co_spawn(e, f(), boost::asio::detached);"},
                            {"examples/a.cpp", "co_spawn(e, f(), detached);"},
                            {"tests/a_test.cpp", "#include <boost/asio/detached.hpp>\n"}});
    expect_allowed(owners, {{"crdt/a.hpp", "bool detached() const; // of a detached object\n"}});
}

TEST(tidy_rules, a_sleep_or_a_fixed_port_in_a_test_is_found) {
    expect_refused(patient_tests, {{"tests/a_test.cpp", std::string("std::this_thread::sleep") + "_for(1s);"},
                                   {"tests/a_test.cpp", std::string("us") + "leep(5);"},
                                   {"tests/a_test.cpp", "::sleep(5);"},
                                   {"tests/a_test.cpp", std::string("listen(\"127.0.0.1") + ":7001\");"},
                                   {"tests/a_test.cpp", "tcp::endpoint e" + std::string("ndpoint(address, 7001);")},
                                   {"examples/a_test.cpp", std::string("join(\"localhost") + ":80\");"}});
    expect_allowed(patient_tests,
                   {{"tests/a_test.cpp",
                     "listen(\"127.0.0.1:0\"); endpoint(address, 0); world.advance(1s); co_await world.sleep(1s);"},
                    {"tests/a_test.cpp", std::string("parse(\"127.0.0.1") + ":80\");\n"},
                    {"tests/a_test.cpp", std::string("connect(\"127.0.0.1") + ":1\"); // port: nobody answers\n"},
                    {"examples/a.cpp", std::string("listen(\"127.0.0.1") + ":7001\");"}});
}

TEST(tidy_rules, a_risky_co_await_is_found) {
    auto body = [](std::string const& statement) {
        return sample{"lib/a.cpp", "awaitable<void> g() {\n    " + statement + "\n}\n"};
    };
    expect_refused(awaits, {body("if (co_await f()) return;"),
                            body("while (co_await f()) g();"),
                            body("switch (co_await f()) { default: g(); }"),
                            body("if (ready && (co_await f()) > 3) g();"),
                            body("for (;;) { if (!co_await f()) break; }"),
                            body("for (int i = 0; co_await f(); ++i) g();"),
                            body("EXPECT_EQ(co_await f(), 1);"),
                            body("ASSERT_TRUE(h(co_await f()));"),
                            body("auto x = c ? co_await f() : 0;"),
                            body("co_await f(c ? a : b);"),
                            body("co_await f(a{1});"),
                            body("co_await f({1, 2});"),
                            body("co_await f(std::vector<int>{1, 2});"),
                            body("a v{co_await f(), 2};"),
                            body("g(a{1}, co_await f());"),
                            body("auto v = std::vector<int>{co_await f()};"),
                            body("co_await f([x] { g(x); });"),
                            body("co_await f([=] { g(x); });"),
                            body("co_await f([&, y = std::move(y)] { g(y); });"),
                            body("sink(a{s, (co_await f()).n});"),
                            body("while (n = co_await f()) g();")});
    expect_allowed(awaits,
                   {body("auto x = co_await f(a, b);"), body("co_await f(a{});"),
                    body("co_return co_await f(g(x), y[2]);"), body("while (auto x = co_await f()) { g({1, 2}); }"),
                    body("for (auto const& x : co_await f()) { g(a{x}); }"), body("co_await f([&] { g(a{1}); h(); });"),
                    body("co_await f([](int x) -> awaitable<void> { g(a{1}); co_return; }, y);"),
                    body("auto [a, b] = co_await f();"), body("if (a) { co_await f(); } else { co_await g(); }"),
                    body("if (a ? b : c) { co_await f(); }"),
                    body("co_spawn(e, [x]() -> awaitable<void> { co_await f(x); }, token);"),
                    body("co_spawn(e, [x]() -> task { co_await f(x); }, token);"),
                    body("int n = a{1}.n; co_await f(n); b{2}; if (auto v = co_await f(); v) g();"),
                    body("// if (co_await f())\n    auto s = \"? : co_await {1}\"; do co_await f(); while (x);")});
}

TEST(tidy_rules, what_is_left_for_later_is_found) {
    expect_refused(
        finished, {{"lib/a.cpp", std::string("// TO") + "DO later\n"}, {"lib/a.cpp", std::string("/* FIX") + "ME */"}});
    expect_allowed(finished, {{"lib/a.cpp", "// done\n"}});
}

TEST(tidy_rules, a_type_without_its_test_benchmark_or_row_is_found) {
    source type("crdt/bag.hpp", "// Bag: a multiset.\n// type: kind b\n#pragma once\n");
    source test("tests/crdt/bag_test.cpp", ""), bench("benchmarks/crdt/bag_bench.cpp", "");
    std::string const page = "# Types\n| name | rule |\n|---|---|\n| `bag<T>` | add wins |\n";
    EXPECT_TRUE(types_complete({type, test, bench}, page).empty());
    EXPECT_EQ(types_complete({type, bench}, page).size(), 1u);
    EXPECT_EQ(types_complete({type, test}, page).size(), 1u);
    EXPECT_EQ(types_complete({type, test, bench}, "# Types\nbag\n").size(), 1u);
    source net("net/a.cpp", "#include \"../crdt/bag.hpp\"\n");
    EXPECT_EQ(types_complete({type, test, bench, net}, page).size(), 1u);
}

TEST(tidy_rules, a_folder_that_is_not_as_the_page_shows_it_is_found) {
    std::string const page = "| `crdt/type/` | shared | `a.hpp` |\n| `crdt/` | types | `b.hpp` |\n";
    source a("crdt/type/a.hpp", ""), b("crdt/b.hpp", "#include \"type/a.hpp\"\n");
    EXPECT_TRUE(folders_follow_page(page, {a, b}).empty());
    EXPECT_TRUE(folders_follow_page(page, {a, b, source("crdt/type/a.cpp", "#include \"../b.hpp\"\n")}).empty());
    EXPECT_TRUE(folders_follow_page(page, {a, b, source("crdt/type/c.hpp", "#include \"../error.hpp\"\n")}).empty());
    EXPECT_EQ(folders_follow_page(page, {a, b, source("crdt/type/c.hpp", "#include \"../b.hpp\"\n")}).size(), 1u);
    EXPECT_EQ(folders_follow_page(page, {a, b, source("net/c.hpp", "")}).size(), 1u);
    EXPECT_EQ(folders_follow_page(page, {a}).size(), 1u);
}

TEST(tidy_rules, a_source_of_lib_that_includes_upwards_is_found) {
    std::string const page = "| `lib/low/` | | `a.hpp` |\n| `lib/high/` | | `b.hpp` |\n";
    source const a("lib/low/a.hpp", ""), b("lib/high/b.hpp", "");
    EXPECT_TRUE(folders_follow_page(page, {a, b, source("lib/high/b.cpp", "#include \"../low/a.hpp\"\n")}).empty());
    EXPECT_EQ(folders_follow_page(page, {a, b, source("lib/low/a.cpp", "#include \"../high/b.hpp\"\n")}).size(), 1u);
}

TEST(tidy_rules, a_public_header_that_reaches_the_inside_is_found) {
    auto through_b = [](std::string const& header) {
        std::vector<source> all{source("lib/a.hpp", "#include \"b.hpp\"\n#include <map>\n"),
                                source("lib/b.hpp", "#include \"" + header + "\"\n"), source("lib/" + header, ""),
                                source("lib/not_public.hpp", "#include \"space/c.hpp\"\n")};
        return stays_outside("# a comment\nlib/a.hpp\n", all).size();
    };
    for (auto header : {"c.hpp", "sim/c.hpp", "store/store_error.hpp"}) EXPECT_EQ(through_b(header), 0u) << header;
    for (auto header : {"space/c.hpp", "object/c.hpp", "store/store.hpp", "new_folder/c.hpp", "../net/gossip/c.hpp"})
        EXPECT_EQ(through_b(header), 1u) << header;
    EXPECT_EQ(stays_outside("lib/gone.hpp\n", {}).size(), 1u);
    EXPECT_EQ(stays_outside("", {}).size(), 1u);
}

TEST(tidy_rules, a_function_that_is_gone_is_found_in_a_page) {
    std::vector<source> all{source("lib/a.cpp", "void a::went_on(int) {}")};
    EXPECT_TRUE(names_of_page("| It goes on. | `went_on` | `lib/a.cpp` |\n", all).empty());
    EXPECT_FALSE(names_of_page("| It stops. | `stopped` | `lib/a.cpp` |\n", all).empty());
    EXPECT_FALSE(names_of_page("| It goes on. | `went_on` | `lib/b.cpp` |\n", all).empty());
}

TEST(tidy_rules, a_file_that_is_gone_is_found_in_a_comment) {
    source here("lib/here.hpp", "");
    EXPECT_TRUE(names_in_comments({here, source("lib/a.cpp", "// see here.hpp\n#include <gone.hpp>\n")}).empty());
    EXPECT_EQ(names_in_comments({here, source("lib/a.cpp", "int a; // see gone.hpp\n")}).size(), 1u);
}

TEST(tidy_rules, a_dead_link_is_found) {
    auto links = [](std::string const& text) {
        return dead_links({{"docs/a.md", text}, {"b.md", "# One `two`, three\n"}}, "/nowhere").size();
    };
    EXPECT_EQ(links("[b](../b.md) [c](../b.md#one-two-three) [d](https://example.org/x)\n"), 0u);
    EXPECT_EQ(links("text\n```\n[b](gone.md)\n```\n## Here\n[here](#here)\n"), 0u);
    EXPECT_EQ(links("[b](b.md) [c](../b.md#four) [d](#here)\n"), 3u);
}

TEST(tidy_rules, comments_and_strings_are_no_code) {
    EXPECT_EQ(code_of("a // b\nc", strings::blanked), "a     \nc");
    EXPECT_EQ(code_of("a /* b\n */ c", strings::blanked), "a     \n    c");
    EXPECT_EQ(code_of("f(\"x\\\"y\") + 'z' + 1'000", strings::blanked), "f(\"    \") + ' ' + 1'000");
    EXPECT_EQ(code_of("R\"(a\"b)\"; c // d", strings::blanked), "R\"(   )\"; c     ");
    EXPECT_EQ(code_of("\"// no\" // yes", strings::kept), "\"// no\"       ");
}

} // namespace
