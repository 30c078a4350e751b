// What users have goes on working: programs written for each release are compiled and run with the library of today,
// and files that its nodes wrote are opened.
#include "release.hpp"

namespace released {
namespace {

struct written {
    std::string release, program;
    friend void PrintTo(written const& w, std::ostream* out) { *out << w.release << "/" << w.program; }
};

std::vector<std::string> releases() {
    std::vector<std::string> all;
    for (auto& entry : fs::directory_iterator(sources()))
        if (entry.is_directory()) all.push_back(entry.path().filename());
    std::sort(all.begin(), all.end());
    return all;
}

/// All but the node, which has a test of its own.
std::vector<written> programs() {
    std::vector<written> all;
    for (auto& release : releases())
        for (auto& entry : fs::directory_iterator(sources() / release))
            if (entry.path().extension() == ".cpp" && entry.path().stem() != "node")
                all.push_back({release, entry.path().stem()});
    return all;
}

class programs_of_releases : public testing::TestWithParam<written> {};
TEST_P(programs_of_releases, run) {
    dunlin::test::temporary_folder folder;
    auto& [release, name] = GetParam();
    program one({built() / "released" / release / name, folder.path}, {}, folder.file("log"));
    EXPECT_EQ(one.line(), "ok");
}
INSTANTIATE_TEST_SUITE_P(all, programs_of_releases, testing::ValuesIn(programs()));

class files_of_releases : public testing::TestWithParam<std::string> {};

/// The node is of that release and built today: its structs are those that the file was written with.
TEST_P(files_of_releases, open_without_loss) {
    dunlin::test::temporary_folder folder;
    copy_data(GetParam(), folder.path / "data.db");
    auto expected = in_order(boost::json::parse(text_of(sources() / GetParam() / "data.json")));

    environment const set{{"DUNLIN_DATA", folder.path / "data.db"}, {"DUNLIN_SYNC_DEADLINE", "0"}};
    for (int start : {1, 2}) { // what the first start wrote is read by the second
        program node({built() / "released" / GetParam() / "node"}, set, folder.file("log"));
        node.line();
        auto found = node.report();
        ASSERT_TRUE(found.is_object());
        for (auto& [name, value] : expected.as_object()) {
            auto there = found.as_object().if_contains(name);
            EXPECT_EQ(there ? serialize(*there) : "nothing", serialize(value)) << name << ", start " << start;
        }
        EXPECT_EQ(found.as_object().size(), expected.as_object().size());
        node.quit();
    }
    EXPECT_EQ(text_of(folder.file("log")), ""); // no alarm
}
INSTANTIATE_TEST_SUITE_P(all, files_of_releases, testing::ValuesIn(releases()));

TEST_P(files_of_releases, answer_the_commands) {
    dunlin::test::temporary_folder folder;
    auto script = sources() / GetParam() / "commands.sh", node = built() / "released" / GetParam() / "node";
    program one({"/bin/bash", script, built() / "dunlin", node, folder.path}, {}, folder.file("log"));
    EXPECT_EQ(one.line(), "ok");
}

} // namespace
} // namespace released
