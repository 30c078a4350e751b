// Injects a fault at each wait of the library. The process is killed, the node is destroyed or stopped, or the wait is
// cancelled or throws. Afterwards no coroutine may hang or remain, all confirmed changes must be present, and the nodes
// must converge. ASan finds the leaks.
//
// By default, the test injects a fault only the first time that a process waits at a source line. It does so in the
// scene of nodes.hpp and in each meeting of two hosts. With DUNLIN_POINTS=all, it injects a fault at every wait.
#include "../source_dir.hpp"
#include "meetings.hpp"
#include "places.hpp"
#include <gtest/gtest.h>
#include <iostream>
#include <regex>

using namespace dunlin::points;

namespace {

struct seen_wait {
    std::size_t number;
    std::string where, whose;
    bool suspended;
    bool by_user() const { return whose.ends_with("user"); }
};
using seen_waits = std::vector<seen_wait>;

template <class Run> void note_waits(Run const& run, seen_waits& into) {
    for (std::size_t n = 0; n < run.waits_of_life(); ++n)
        into.push_back({n, run.points.waits[n].where, run.whose(n), run.points.waits[n].suspended});
}

/// Runs the scene without a fault, and returns the waits that occurred.
seen_waits const& of_nodes() {
    static seen_waits const all = [] {
        seen_waits found;
        registry::now().begin(0, blow::none);
        scene s;
        s.live();
        EXPECT_TRUE(s.took_a_state());
        EXPECT_NE(s.answer().find("roster"), std::string::npos);
        s.part();
        EXPECT_EQ(s.failure, "");
        EXPECT_EQ(s.escaped, 0u);
        note_waits(s, found);
        return found;
    }();
    return all;
}
seen_waits const& of_meetings(ending how) {
    static std::map<ending, seen_waits> all;
    auto [it, fresh] = all.try_emplace(how);
    if (!fresh) return it->second;
    registry::now().begin(0, blow::none);
    meeting m(how);
    m.live();
    EXPECT_EQ(m.failure, "") << int(how);
    note_waits(m, it->second);
    return it->second;
}
std::set<std::string> of_sockets(bool has_folder) {
    registry::now().begin(0, blow::none);
    sockets s(has_folder);
    s.live();
    EXPECT_EQ(s.failure, "");
    std::set<std::string> lines;
    for (auto& w : s.points.waits)
        if (w.suspended) lines.insert(w.where);
    return lines;
}

/// Selects the suspended waits to strike: the first for each line and process, or all of them with DUNLIN_POINTS=all.
seen_waits targets(seen_waits const& all) {
    bool every = std::getenv("DUNLIN_POINTS") && std::string(std::getenv("DUNLIN_POINTS")) == "all";
    std::set<std::pair<std::string, std::string>> had;
    seen_waits chosen;
    for (auto& w : all)
        if (w.suspended && (had.emplace(w.where, w.whose).second || every)) chosen.push_back(w);
    return chosen;
}

using applies = bool (*)(seen_wait const&);
bool to_all(seen_wait const&) { return true; }
bool to_a_users(seen_wait const& w) { return w.by_user(); }

/// True for the place where the mesh awaits farewell(), which handles all of its own errors. Only an injected error can
/// be thrown there. It then comes out of the executor, as task_group.hpp describes.
bool may_escape(std::string const& where) {
    return where.starts_with("net/mesh/mesh_links.hpp") && code_at(where) == "co_await farewell(c);";
}

void strike_nodes(blow how, applies where) {
    std::size_t struck = 0, escaped = 0, failed = 0;
    for (auto& w : targets(of_nodes())) {
        if (!where(w)) continue;
        auto& r = registry::now();
        r.begin(w.number + 1, how);
        scene s;
        s.live(), s.part();
        EXPECT_TRUE(r.struck) << w.where << " of " << w.whose << ", wait " << w.number;
        EXPECT_EQ(s.failure, "") << w.where << " of " << w.whose << ", wait " << w.number;
        ++struck, escaped += s.escaped, failed += !s.failure.empty();
        // An injected error may come out of the executor only where the code cannot otherwise fail (see may_escape).
        EXPECT_TRUE(!s.escaped || may_escape(w.where)) << w.where << " of " << w.whose;
    }
    std::cout << struck << " waits struck, " << escaped << " errors came out of the executor\n";
    EXPECT_GT(struck, 0u);
}
void strike_meetings(blow how) {
    std::size_t struck = 0;
    for (auto e : endings)
        for (auto& w : targets(of_meetings(e))) {
            auto& r = registry::now();
            r.begin(w.number + 1, how);
            meeting m(e);
            m.live();
            EXPECT_TRUE(r.struck) << w.where << " of " << w.whose << ", ending " << int(e);
            EXPECT_EQ(m.failure, "") << w.where << " of " << w.whose << ", ending " << int(e);
            ++struck;
        }
    std::cout << struck << " waits struck\n";
}
void strike_sockets(blow how) {
    for (bool const has_folder : {false, true})
        for (auto& line : of_sockets(has_folder)) {
            auto& r = registry::now();
            r.begin(0, how);
            r.target_line = line;
            sockets s(has_folder);
            s.live();
            EXPECT_TRUE(r.struck) << line;
            EXPECT_EQ(s.failure, "") << line;
        }
}

/// Returns the places of all co_awaits in net/ and lib/. It ignores comments, and this_coro, which never suspends.
std::set<std::string> in_the_sources() {
    std::set<std::string> all;
    for (auto folder : {"net", "lib"})
        for (auto& file : std::filesystem::recursive_directory_iterator(std::filesystem::path(source_dir()) / folder)) {
            if (!file.is_regular_file()) continue;
            std::ifstream in(file.path());
            std::size_t number = 0;
            for (std::string line; std::getline(in, line);) {
                ++number;
                auto code = line.substr(0, line.find("//"));
                if (code.find("co_await ") == code.npos || code.find("this_coro") != code.npos ||
                    code.find('"') < code.find("co_await"))
                    continue;
                auto path = std::filesystem::relative(file.path(), source_dir()).generic_string();
                all.insert(path + ":" + std::to_string(number));
            }
        }
    return all;
}
/// A co_await at which the test never injects a fault, with the reason. It is identified by its code, because line
/// numbers often change.
struct exception {
    std::string file, code, why;
    bool is_at(std::string const& where) const { return where.starts_with(file + ":") && code_at(where) == code; }
};
std::vector<exception> const left_out{
    {"net/link/greeting.cpp", "co_await l.arrive(3);",
     "the byte of a refusal has come with its length, in every run so far"},
    {"net/link/greeting.cpp", "co_await l.arrive(mac_size + message1_size);",
     "what follows the header has come by then, in every run so far"},
    {"net/link/greeting.cpp", "auto introduction = co_await read_frame();",
     "the introduction has come by then, in every run so far"},
    {"net/mesh/tool.cpp", "auto const taken = co_await tool.ask(part);", "no question here has more than 64 KiB"},
};
} // namespace

TEST(points, are_all_co_awaits_of_the_library_and_each_is_suspended_in_some_run) {
    auto found = instrumented();
    for (auto& line : in_the_sources()) {
        bool drives_the_simulator = line.starts_with("lib/sim/world.cpp") || line.starts_with("lib/sim/cluster.");
        bool is_of_another_library = line.starts_with("lib/gateway/"); // the separate library dunlin::gateway
        // These await calls to shards. The tests of the shards cancel them, and crash their nodes.
        bool awaits_one_call =
            line.starts_with("lib/shard") || line.starts_with("lib/service/") || line.starts_with("lib/tool/");
        // These wait only through lib/call/procedures.hpp. tests/sim/interruptions_test.cpp strikes at those waits.
        auto const procedures = {
            "lib/call/procedures.",   "lib/node",  "lib/backup/", "lib/purge/", "lib/repair/", "lib/decide/",
            "lib/space/own_objects.", "lib/leave/"};
        if (std::ranges::any_of(procedures, [&](auto const* path) { return line.starts_with(path); })) continue;
        // These do too, and tests/sim/archive/strikes_test.cpp strikes after each step.
        if (line.starts_with("lib/archive/")) continue;
        // tests/lib/threaded_calls_test.cpp stops the node while these run on its thread.
        if (line.starts_with("lib/threaded_watch.") || line.starts_with("lib/threads/")) continue;
        // tests/sim/rules_test.cpp cancels these at each step, and stops, destroys and kills their node.
        auto const struck = {"lib/transact", "lib/query"};
        if (std::ranges::any_of(struck, [&](auto const* path) { return line.starts_with(path); })) continue;
        // These only pass on the answers of other calls.
        auto const wrappers = {"lib/dynamic.cpp",      "lib/space.",         "lib/call/prompt_call.",
                               "lib/call/with_token.", "lib/threaded_node.", "lib/threaded_query.",
                               "lib/blocking.",        "lib/rules.",         "lib/call/awaited."};
        if (std::ranges::any_of(wrappers, [&](auto const* path) { return line.starts_with(path); })) continue;
        EXPECT_TRUE(found.contains(line) || drives_the_simulator || is_of_another_library || awaits_one_call)
            << line << " is not compiled with a point";
    }
    auto suspended = of_sockets(false);
    suspended.merge(of_sockets(true));
    for (auto& w : of_nodes())
        if (w.suspended) suspended.insert(w.where);
    for (auto e : endings)
        for (auto& w : of_meetings(e))
            if (w.suspended) suspended.insert(w.where);
    for (auto& line : found) {
        bool named = std::any_of(left_out.begin(), left_out.end(), [&](auto& x) { return x.is_at(line); });
        EXPECT_TRUE(suspended.contains(line) || named) << line << " is never suspended";
    }
    for (auto& x : left_out)
        EXPECT_TRUE(std::any_of(found.begin(), found.end(),
                                [&](auto& line) { return x.is_at(line) && !suspended.contains(line); }))
            << x.file << ", " << x.code << " is not there or always suspended, though: " << x.why;
    std::cout << found.size() << " lines, " << left_out.size() << " left out\n";
}

TEST(points, of_nodes_survive_kill_9) { strike_nodes(blow::kill, to_all); }
TEST(points, of_nodes_survive_a_power_cut) { strike_nodes(blow::power, to_all); }
TEST(points, of_nodes_survive_that_the_node_is_destroyed) {
    strike_nodes(blow::destroy, [](seen_wait const& w) { return w.whose != "t user"; });
}
TEST(points, of_nodes_survive_that_the_node_is_stopped) {
    strike_nodes(blow::stop, [](seen_wait const& w) { return w.whose != "t user"; });
}
TEST(points, of_nodes_survive_an_operation_that_is_aborted) { strike_nodes(blow::abort, to_all); }
TEST(points, of_nodes_survive_an_operation_that_fails) { strike_nodes(blow::fail, to_all); }
TEST(points, of_nodes_survive_that_memory_runs_out) { strike_nodes(blow::memory, to_all); }
TEST(points, of_users_survive_that_they_are_given_up) { strike_nodes(blow::cancel, to_a_users); }
TEST(points, of_meetings_survive_kill_9) { strike_meetings(blow::kill); }
TEST(points, of_meetings_survive_that_they_are_given_up) { strike_meetings(blow::cancel); }
TEST(points, of_meetings_survive_an_operation_that_is_aborted) { strike_meetings(blow::abort); }
TEST(points, of_meetings_survive_an_operation_that_fails) { strike_meetings(blow::fail); }
TEST(points, of_meetings_survive_that_memory_runs_out) { strike_meetings(blow::memory); }
TEST(points, of_sockets_survive_that_their_executor_is_destroyed) { strike_sockets(blow::destroy); }
TEST(points, of_sockets_survive_that_they_are_given_up) { strike_sockets(blow::cancel); }
TEST(points, of_sockets_survive_an_operation_that_is_aborted) { strike_sockets(blow::abort); }
TEST(points, of_sockets_survive_an_operation_that_fails) { strike_sockets(blow::fail); }
TEST(points, of_sockets_survive_that_memory_runs_out) { strike_sockets(blow::memory); }
