// Checks the project's rules on all sources and pages. tidy_rules_test.cpp shows that each rule can fail.
#include "source_dir.hpp"
#include "tidy/boundary.hpp"
#include "tidy/folders.hpp"
#include "tidy/pages.hpp"
#include "tidy/rules.hpp"
#include <gtest/gtest.h>

namespace {
using namespace tidy;

std::vector<source> const& tree() {
    static std::vector<source> const all = sources_below(source_dir());
    return all;
}

void expect_clean(rule r) {
    ASSERT_FALSE(tree().empty());
    for (auto const& s : tree())
        for (auto const& complaint : r(s)) ADD_FAILURE() << complaint;
}

TEST(tidy, includes_follow_the_arrow) { expect_clean(arrow); }
TEST(tidy, crdt_includes_values_only) { expect_clean(pure_values); }
TEST(tidy, one_file_includes_sodium_one_sqlite_and_one_zstd) { expect_clean(one_door); }
TEST(tidy, clock_and_chance_come_through_the_seams) { expect_clean(seams); }
TEST(tidy, lines_are_not_too_long) { expect_clean(width); }
TEST(tidy, headers_open_with_what_they_are) { expect_clean(headers); }
TEST(tidy, every_coroutine_has_an_owner) { expect_clean(owners); }
TEST(tidy, tests_neither_sleep_nor_fix_a_port) { expect_clean(patient_tests); }
TEST(tidy, no_co_await_is_compiled_wrongly_by_gcc_12) { expect_clean(awaits); }
TEST(tidy, nothing_is_left_for_later) { expect_clean(finished); }

TEST(tidy, every_type_has_its_test_its_benchmark_and_its_row) {
    std::ifstream file(std::filesystem::path(source_dir()) / "docs/reference/types.md");
    std::string page{std::istreambuf_iterator<char>(file), {}};
    for (auto const& complaint : types_complete(tree(), page)) ADD_FAILURE() << complaint;
}

TEST(tidy, folders_are_as_the_architecture_page_shows_them) {
    std::ifstream file(std::filesystem::path(source_dir()) / "docs/architecture.md");
    std::string page{std::istreambuf_iterator<char>(file), {}};
    for (auto const& complaint : folders_follow_page(page, tree())) ADD_FAILURE() << complaint;
}

TEST(tidy, no_public_header_reaches_the_inside_of_a_space_or_of_the_store) {
    std::ifstream file(std::filesystem::path(source_dir()) / "cmake/public_headers.txt");
    std::string list{std::istreambuf_iterator<char>(file), {}};
    for (auto const& complaint : stays_outside(list, tree())) ADD_FAILURE() << complaint;
}

TEST(tidy, the_life_of_a_change_names_functions_that_are_there) {
    std::ifstream file(std::filesystem::path(source_dir()) / "docs/internals/life_of_a_change.md");
    std::string page{std::istreambuf_iterator<char>(file), {}};
    ASSERT_NE(page.find("| `"), page.npos);
    for (auto const& complaint : names_of_page(page, tree())) ADD_FAILURE() << complaint;
}

TEST(tidy, comments_name_files_that_are_there) {
    for (auto const& complaint : names_in_comments(tree())) ADD_FAILURE() << complaint;
}

TEST(tidy, links_of_the_manual_lead_somewhere) {
    std::filesystem::path const root = source_dir();
    std::vector<std::filesystem::path> found{root / "README.md", root / "CONTRIBUTING.md"};
    for (auto const& entry : std::filesystem::recursive_directory_iterator(root / "docs"))
        if (entry.path().extension() == ".md") found.push_back(entry.path());
    std::map<std::string, std::string> pages;
    for (auto const& path : found) {
        std::ifstream file(path);
        pages[path.lexically_relative(root).generic_string()] = {std::istreambuf_iterator<char>(file), {}};
    }
    EXPECT_GT(pages.size(), 10u);
    for (auto const& complaint : dead_links(pages, root)) ADD_FAILURE() << complaint;
}

} // namespace
