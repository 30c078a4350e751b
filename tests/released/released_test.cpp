// The data that each release has stored opens whole with the current library, and can be changed.
#include "release.hpp"
#include <list>

namespace released {
namespace {

std::vector<std::string> releases() {
    std::vector<std::string> all;
    for (auto& entry : fs::directory_iterator(sources()))
        if (entry.is_directory()) all.push_back(entry.path().filename());
    std::sort(all.begin(), all.end());
    return all;
}

fs::path node_of(fs::path const& release) { return built() / "released" / release / "node"; }

boost::json::value shown_by(std::string const& release, char const* file) {
    return in_order(boost::json::parse(text_of(sources() / release / file)));
}

void expect_same(boost::json::value const& found, boost::json::value const& expected, int start) {
    ASSERT_TRUE(found.is_object());
    for (auto& [name, value] : expected.as_object()) {
        auto there = found.as_object().if_contains(name);
        EXPECT_EQ(there ? serialize(*there) : "nothing", serialize(value)) << name << ", start " << start;
    }
    EXPECT_EQ(found.as_object().size(), expected.as_object().size());
}

/// Digests change when the nodes close runs, or add descriptions of fields to the schema.
boost::json::value without_digests(boost::json::value report) {
    if (auto* const all = report.if_object()) {
        for (auto const* const name : {"digest", "main digest", "second digest"}) all->erase(name);
        for (auto& one : *all) one.value() = without_digests(one.value());
    }
    return report;
}

class files_of_releases : public testing::TestWithParam<std::string> {};

/// The node declares the structs that the file was written with.
TEST_P(files_of_releases, open_without_loss) {
    dunlin::test::temporary_folder folder;
    copy_data(GetParam(), folder.path / "data.db");
    auto const expected = shown_by(GetParam(), "data.json");

    environment const set{{"DUNLIN_DATA", folder.path / "data.db"}, {"DUNLIN_SYNC_DEADLINE", "0"}};
    for (int start : {1, 2}) { // what the first start wrote is read by the second
        program node({node_of(GetParam())}, set, folder.file("log"));
        node.line();
        start == 1 ? expect_same(node.report(), expected, start)
                   : expect_same(without_digests(node.report()), without_digests(expected), start);
        node.quit();
    }
    EXPECT_EQ(text_of(folder.file("log")), ""); // no alarm
}
INSTANTIATE_TEST_SUITE_P(all, files_of_releases, testing::ValuesIn(releases()));

/// Each of the three files has changes that another lacks. The scripts start the clusters of later releases.
class early_clusters : public testing::TestWithParam<std::string> {};

TEST_P(early_clusters, merge_without_loss) {
    dunlin::test::temporary_folder folder;
    for (auto& file : fs::directory_iterator(sources() / GetParam() / "cluster"))
        copy_privately(file, folder.path / file.path().filename());
    auto const expected = without_digests(shown_by(GetParam(), "cluster.json"));

    for (int start : {1, 2}) {
        std::list<program> nodes;
        std::string first;
        for (char const* file : {"a.db", "b.db", "c.db"}) {
            environment const set{{"DUNLIN_DATA", folder.path / file},
                                  {"DUNLIN_LISTEN", "127.0.0.1:0"},
                                  {"DUNLIN_JOIN", first},
                                  {"DUNLIN_PRESENCE_TIMEOUT", "5"}};
            auto const said =
                nodes.emplace_back(std::vector<std::string>{node_of(GetParam())}, set, folder.file("log")).line();
            if (first.empty()) first = said.substr(said.find(' ') + 1);
        }
        auto const end = crash::now() + std::chrono::minutes(2);
        for (auto& node : nodes) {
            auto found = without_digests(node.report());
            while (found.is_object() && found != expected && crash::now() < end) found = without_digests(node.report());
            expect_same(found, expected, start);
        }
        if (start == 2) { EXPECT_EQ(nodes.back().ask("change later 1 3"), "changed later"); }
        for (auto& node : nodes) node.quit();
    }
}
INSTANTIATE_TEST_SUITE_P(all, early_clusters, testing::Values("2026-12", "0.2"));

/// Each is RELEASE/NAME.sh.
std::vector<std::string> scripts() {
    std::vector<std::string> all;
    for (auto& release : releases())
        for (auto& entry : fs::directory_iterator(sources() / release))
            if (entry.path().extension() == ".sh") all.push_back(release / entry.path().filename());
    std::sort(all.begin(), all.end());
    return all;
}

class scripts_of_releases : public testing::TestWithParam<std::string> {};

TEST_P(scripts_of_releases, pass) {
    dunlin::test::temporary_folder folder;
    fs::path const script = GetParam(), node = node_of(script.parent_path());
    environment const upgraded{{"DUNLIN_DATA", ":memory:"}}; // 0.3 has a server without a file
    program one({"/bin/bash", sources() / script, built() / "dunlin", node, folder.path}, upgraded, folder.file("log"));
    EXPECT_EQ(one.line(), "ok");
}
INSTANTIATE_TEST_SUITE_P(all, scripts_of_releases, testing::ValuesIn(scripts()));

} // namespace
} // namespace released
