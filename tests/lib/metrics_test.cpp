// Metrics for Prometheus and Grafana: the text of a real node, the manual page, and the dashboard. Tests that need
// promtool are skipped if it is not installed. `./run tests long` fetches it.
#include "../source_dir.hpp"
#include "folder.hpp"
#include <boost/asio/io_context.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <dunlin/crdt/bytes/value.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/metrics.hpp>
#include <fstream>
#include <gtest/gtest.h>
#include <regex>

namespace {
using names = std::set<std::string>;

std::string read(std::string const& file) {
    std::ifstream in(std::filesystem::path(source_dir()) / file);
    return {std::istreambuf_iterator<char>(in), {}};
}

struct shelf {
    dunlin::counter books;
};
DUNLIN_OBJECT_AS("metrics.shelf", shelf, books)

/// The metrics text of a node with a file, a peer and a queue, after one saved change.
std::string const& text_of_a_node() {
    static std::string const text = [] {
        dunlin::test::temporary_folder folder;
        boost::asio::io_context io;
        auto stop = [&](dunlin::node& n) {
            bool ended = false;
            n.stop([&](boost::system::error_code) { ended = true; });
            while (!ended) io.run_one();
        };
        dunlin::node a{io.get_executor(), dunlin::options().data(folder.file()).listen("127.0.0.1:0")};
        bool started = false;
        a.start([&](boost::system::error_code) { started = true; });
        while (!started) io.run_one();
        dunlin::node b{io.get_executor(), dunlin::options().name("a \"guest\"").join(a.address())};
        b.start([](boost::system::error_code) {});
        bool saved = false;
        a.open<shelf>("one", [&](boost::system::error_code, dunlin::ref<shelf> s) {
            s->books += 1;
            a.seal().saved([&](boost::system::error_code) { saved = true; });
        });
        while (!saved || a.stats().peers.empty()) io.run_one();
        auto figures = a.stats();
        figures.decisions.emplace().queues.emplace_back().name = "mails";
        figures.sharded.emplace_back().name = "devices";
        figures.archive.emplace();
        auto shown = dunlin::metrics_text(figures);
        stop(b);
        stop(a);
        return shown;
    }();
    return text;
}

names matches(std::string const& text, char const* pattern) {
    names found;
    std::regex const expression(pattern);
    for (std::sregex_iterator it(text.begin(), text.end(), expression), end; it != end; ++it) found.insert((*it)[1]);
    return found;
}

bool has_promtool() { return std::system("command -v promtool >/dev/null") == 0; }
#define NEEDS_PROMTOOL()                                                                                               \
    if (!has_promtool()) GTEST_SKIP() << "skipped metrics: promtool is not installed"

/// Runs `promtool ARGUMENTS` with this text as a file, or as its input. Returns its complaints, or "" if it has none.
std::string promtool(std::string const& arguments, std::string const& text) {
    dunlin::test::temporary_folder folder;
    auto file = folder.file("text.yml"), said = folder.file("said");
    std::ofstream(file) << text;
    auto command = "promtool " + arguments + " '" + file + "' >'" + said + "' 2>&1";
    if (std::system(command.c_str()) == 0) return {};
    std::ifstream in(said);
    return "refused: " + std::string{std::istreambuf_iterator<char>(in), {}};
}

void find_strings(boost::json::value const& v, std::string const& name, std::vector<std::string>& found) {
    if (auto list = v.if_array())
        for (auto& one : *list) find_strings(one, name, found);
    if (auto o = v.if_object())
        for (auto& [key, one] : *o) {
            if (key == name && one.is_string()) found.emplace_back(one.get_string());
            find_strings(one, name, found);
        }
}

/// All queries of the dashboard, with values in place of Grafana's variables.
std::vector<std::string> queries() {
    std::vector<std::string> all;
    find_strings(boost::json::parse(read("docs/grafana.json")), "expr", all);
    for (auto& q : all) q = std::regex_replace(q, std::regex(R"(\$__(rate_interval|range)\b)"), "5m");
    return all;
}

/// A space in which each figure is `n`.
dunlin::space_stats space_with(std::string name, std::uint64_t n) {
    dunlin::space_stats s{std::move(name), true, n, n, n, n, n, n, n, {}, n, n, n, n};
    for (std::uint64_t k = 0; k < n; ++k) s.saves.add(std::chrono::seconds(1));
    return s;
}

/// A node with `main` and so many other spaces. It has an id of its own, because the metrics remember a node.
dunlin::node_stats node_with(std::size_t count, std::string const& prefix = "match ") {
    static std::uint8_t nodes = 0;
    dunlin::node_stats s;
    s.node[0] = ++nodes;
    for (std::size_t k = 0; k < count; ++k) s.spaces.push_back(space_with(prefix + std::to_string(k), 1));
    s.spaces.push_back(space_with("main", 1));
    return s;
}

names spaces_in(std::string const& text) { return matches(text, R"re(dunlin_synced\{space="([^"]*)")re"); }

/// Expects `counted` in each counter of the summed spaces, and `held` in each of their gauges that is a sum.
void expect_others(dunlin::node_stats const& s, std::uint64_t counted, std::uint64_t held) {
    auto const text = dunlin::metrics_text(s);
    auto const values = [&](std::string const& of) {
        return matches(text, ("(?:" + of + R"re()\{space="dunlin.others".*\} (\S+))re").c_str());
    };
    EXPECT_EQ(values("_total|_count|_sum"), names{std::to_string(counted)});
    EXPECT_EQ(values("_bytes|_objects|_rights"), names{std::to_string(held)});
}
} // namespace

TEST(metrics, label_each_of_a_hundred_spaces) {
    auto const labelled = spaces_in(dunlin::metrics_text(node_with(99)));
    EXPECT_EQ(labelled.size(), 100u);
    EXPECT_FALSE(labelled.contains("dunlin.others"));
}

TEST(metrics, stay_small_with_4000_spaces) {
    auto const s = node_with(4000);
    auto const text = dunlin::metrics_text(s);
    EXPECT_LT(text.size(), 50'000u);
    EXPECT_EQ(spaces_in(text).size(), 21u);
    expect_others(s, 4001 - 20, 4001 - 20);
    NEEDS_PROMTOOL();
    EXPECT_EQ(promtool("check metrics <", text), "");
}

TEST(metrics, label_main_and_named_spaces_before_shards) {
    auto s = node_with(4096, "devices#");
    s.sharded.emplace_back().name = "devices";
    s.spaces.push_back(space_with("room#1", 1));
    EXPECT_TRUE(std::ranges::includes(spaces_in(dunlin::metrics_text(s)), names{"main", "room#1"}));
    EXPECT_TRUE(spaces_in(dunlin::metrics_text(node_with(200))).contains("main"));
}

TEST(metrics, show_one_of_the_summed_spaces_that_has_not_caught_up) {
    auto s = node_with(200);
    for (bool const synced : {true, false, true}) {
        s.spaces[150].synced = synced;
        auto const line = "dunlin_synced{space=\"dunlin.others\"} " + std::to_string(int(synced));
        EXPECT_NE(dunlin::metrics_text(s).find(line), std::string::npos) << line;
    }
}

TEST(metrics, of_the_summed_spaces_never_count_less_or_twice) {
    auto s = node_with(119);
    expect_others(s, 100, 100);
    s.spaces[50] = space_with("match 50", 5);
    expect_others(s, 104, 104);
    s.spaces[50] = space_with("match 50", 2); // closed, and opened again
    expect_others(s, 106, 101);
    s.spaces.erase(s.spaces.begin() + 50);
    expect_others(s, 106, 99);

    s.spaces.erase(s.spaces.begin()); // its label is free, but not for a space that is in the sum
    expect_others(s, 106, 99);
    s.spaces.push_back(space_with("new", 7));
    s.spaces.push_back(space_with("newer", 3));
    expect_others(s, 109, 102);
    EXPECT_TRUE(spaces_in(dunlin::metrics_text(s)).contains("new"));

    expect_others(node_with(129), 110, 110); // another node of the process
    s.spaces = {space_with("main", 1)};
    expect_others(s, 109, 0);
}

TEST(metrics, have_names_from_users_as_they_are_and_escaped) {
    dunlin::node_stats s;
    s.spaces.emplace_back().name = "a \"b\" \\ c\nd}";
    s.peers.emplace_back().name = "Zoë\xff";
    auto text = dunlin::metrics_text(s);
    EXPECT_NE(text.find(R"(dunlin_memory_bytes{space="a \"b\" \\ c\nd}"} 0)"), text.npos) << text;
    EXPECT_TRUE(dunlin::is_utf8(text)) << "Prometheus refuses everything else";
    NEEDS_PROMTOOL();
    EXPECT_EQ(promtool("check metrics <", text), "");
}

TEST(metrics, tell_stranded_rights_from_withheld_ones) {
    dunlin::node_stats s;
    auto& space = s.spaces.emplace_back();
    space.name = "main";
    space.rights_stranded = 25;
    space.rights_withheld = 7;
    auto text = dunlin::metrics_text(s);
    for (auto line : {"dunlin_stranded_rights{space=\"main\",until=\"closing\"} 25\n",
                      "dunlin_stranded_rights{space=\"main\",until=\"release\"} 7\n"})
        EXPECT_NE(text.find(line), text.npos) << line << "is missing in\n" << text;
}

TEST(metrics, of_a_node_are_accepted_by_promtool) {
    NEEDS_PROMTOOL();
    EXPECT_EQ(promtool("check metrics <", text_of_a_node()), "");
    EXPECT_NE(promtool("check metrics <", "# TYPE a counter\na 1\n"), "") << "this check cannot fail";
}

TEST(metrics, show_what_the_node_did) {
    auto& text = text_of_a_node();
    for (auto line : {"dunlin_ready 1\n", "dunlin_operations_total{space=\"main\",operation=\"change\"} 1\n",
                      "dunlin_save_duration_seconds_count{space=\"main\"} 1\n",
                      "dunlin_save_duration_seconds_bucket{space=\"main\",le=\"+Inf\"} 1\n",
                      "peer_name=\"a \\\"guest\\\"\"} 1\n", "dunlin_alarms_total{kind=\"file\"} 0\n"})
        EXPECT_NE(text.find(line), text.npos) << line << "is missing in\n" << text;
}

TEST(metrics, are_those_of_the_page_about_monitoring) {
    auto shown = matches(text_of_a_node(), "# TYPE (\\w+) ");
    EXPECT_GT(shown.size(), 10u);
    EXPECT_EQ(matches(read("docs/operating/monitoring.md"), "\n\\| `(dunlin_\\w+)`"), shown);
}

TEST(metrics, of_the_alerts_exist_and_are_in_rules_that_promtool_accepts) {
    auto const rules = read("deploy/alerts.yaml");
    auto const used = matches(rules, R"(\b(dunlin_\w+))");
    EXPECT_TRUE(used.contains("dunlin_can_save"));
    EXPECT_TRUE(std::ranges::includes(matches(text_of_a_node(), "# TYPE (\\w+) "), used));
    NEEDS_PROMTOOL();
    EXPECT_EQ(promtool("check rules", rules), "");
}

TEST(metrics, of_the_dashboard_are_those_of_a_node) {
    auto& text = text_of_a_node();
    auto all = queries();
    EXPECT_GT(all.size(), 10u);
    find_strings(boost::json::parse(read("docs/grafana.json")), "definition", all);
    for (auto& q : all) {
        auto used = matches(q, R"(\b(dunlin_\w+))");
        EXPECT_FALSE(used.empty()) << q;
        for (auto& name : used)
            EXPECT_TRUE(text.find("\n" + name + "{") != text.npos || text.find("\n" + name + " ") != text.npos)
                << "no " << name << ", which the dashboard uses in " << q;
    }
}

TEST(metrics, of_the_dashboard_are_in_queries_that_promtool_accepts) {
    NEEDS_PROMTOOL();
    auto rules = [](std::vector<std::string> const& all) {
        std::string text = "groups: [{name: one, rules: [";
        for (std::size_t k = 0; k < all.size(); ++k) {
            auto query = boost::json::serialize(boost::json::value(all[k]));
            text += "{record: query_" + std::to_string(k) + ", expr: " + query + "}, ";
        }
        return text + "]}]";
    };
    EXPECT_EQ(promtool("check rules", rules(queries())), "");
    EXPECT_NE(promtool("check rules", rules({"sum(dunlin_ready"})), "") << "this check cannot fail";
}
