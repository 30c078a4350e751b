// The page docs/reference/commands.md is what the program `dunlin` makes of its table of commands.
#include "../source_dir.hpp"
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <sstream>

namespace reference_test {

/// The program is beside this one. Only Linux says where that is; elsewhere the test must run in that folder.
std::filesystem::path program() {
    std::error_code unknown;
    auto const self = std::filesystem::read_symlink("/proc/self/exe", unknown);
    return (unknown ? "." : self.parent_path()) / "dunlin";
}

TEST(reference, of_the_commands_is_up_to_date) {
    if (!std::filesystem::exists(program())) GTEST_SKIP() << "the target dunlin was not built";
    auto const command = "'" + program().string() + "' help --markdown";
    auto* const pipe = ::popen(command.c_str(), "r");
    ASSERT_TRUE(pipe);
    std::string made;
    for (int c = std::fgetc(pipe); c != EOF; c = std::fgetc(pipe)) made += char(c);
    ASSERT_EQ(::pclose(pipe), 0);
    auto const path = source_dir() + "/docs/reference/commands.md";
    std::ostringstream page;
    page << std::ifstream(path).rdbuf();
    EXPECT_TRUE(page.str() == made) << "The page is outdated. Write it again with:\n" << command << " > " << path;
}

} // namespace reference_test
