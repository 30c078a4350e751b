// How the store opens its file. store_damage_test.cpp has the tests with damaged files.
#include "store_folder.hpp"
#include <dunlin/lib/store/store_opener.hpp>

namespace dunlin {
namespace {

struct store_opening : testing::Test {
    store_folder folder;
    store_options options = folder.options();
    store_file file;
    store_opener opener{file};
    seen_at_start seen;
    store_summary summary;

    boost::system::error_code open() {
        file.close();
        seen = {};
        summary = {};
        return opener.open(options, seen, summary);
    }
};

TEST_F(store_opening, gives_the_contents_to_the_sink) {
    EXPECT_FALSE(open());
    EXPECT_TRUE(summary.fresh);
    std::vector<store_write> const writes{name_write{name_kind::space, 1, "main"}, logged(1, "aa")};
    EXPECT_EQ(file.write_batch(1000, writes).outcome, commit_outcome::ok);
    EXPECT_FALSE(open());
    EXPECT_FALSE(summary.fresh);
    EXPECT_EQ(seen.names, std::vector<std::string>{"1:1:main"});
    EXPECT_EQ(seen.bytes, "aa");
}

TEST_F(store_opening, checks_a_file_that_had_a_damaged_page_and_uses_it_if_it_is_sound) {
    EXPECT_FALSE(open());
    std::vector<store_write> const writes{logged(1, "aa")};
    EXPECT_EQ(file.write_batch(1000, writes).outcome, commit_outcome::ok);
    opener.failed(store_errc::damaged_file);
    EXPECT_FALSE(open());
    EXPECT_EQ(seen.bytes, "aa");
    EXPECT_EQ(summary.moved_to, "");
}

TEST_F(store_opening, moves_a_marked_file_aside) {
    EXPECT_FALSE(open());
    std::vector<store_write> const writes{meta_write{16, "gone"}};
    EXPECT_EQ(file.write_batch(1000, writes).outcome, commit_outcome::ok);
    options.moves_as = [&] { return summary.fresh ? nullptr : "removed"; };
    EXPECT_EQ(open(), store_errc::reopen_needed);
    EXPECT_EQ(summary.moved_to, options.path + ".removed-1");
    EXPECT_FALSE(open());
    EXPECT_TRUE(summary.fresh);
}

} // namespace
} // namespace dunlin
