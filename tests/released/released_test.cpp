// The data that each release has stored opens whole with the current library, and can be changed.
#include "release.hpp"

namespace released {
namespace {

std::vector<std::string> releases() {
    std::vector<std::string> all;
    for (auto& entry : fs::directory_iterator(sources()))
        if (entry.is_directory()) all.push_back(entry.path().filename());
    std::sort(all.begin(), all.end());
    return all;
}

class files_of_releases : public testing::TestWithParam<std::string> {};

/// The node declares the structs that the file was written with.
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
    fs::path const script = GetParam(), node = built() / "released" / script.parent_path() / "node";
    program one({"/bin/bash", sources() / script, built() / "dunlin", node, folder.path}, {}, folder.file("log"));
    EXPECT_EQ(one.line(), "ok");
}
INSTANTIATE_TEST_SUITE_P(all, scripts_of_releases, testing::ValuesIn(scripts()));

} // namespace
} // namespace released
