// Which rows each space receives from a file that several spaces share.
#include <dunlin/lib/node/file/file_content.hpp>
#include <gtest/gtest.h>

namespace dunlin {

TEST(file_content, gives_each_space_its_own_rows) {
    file_content found(false);
    found.on_name(name_kind::space, 1, "main");
    found.on_name(name_kind::space, 3, "dunlin.staged main");
    found.on_log_heads(7, {{1, 1, 1, 2}, {2, 1, 1, 1}, {1, 2, 5, 5}}, 0);
    found.on_log_heads(8, {{2, 1, 2, 2}}, 0);
    EXPECT_EQ(found.names.size(), 1u) << "a state that is being received is no space";
    auto first = found.take(1);
    ASSERT_EQ(first.rows.size(), 1u);
    EXPECT_EQ(first.rows[0].spans.size(), 2u);
    EXPECT_EQ(found.take(2).rows.size(), 2u);
}

TEST(file_content, has_a_hole_only_where_objects_may_lack_entries) {
    file_content found(false);
    found.checkpoint_row = 5;
    found.on_damage({store_damage::place::log_heads, 5, {}});
    found.on_damage({store_damage::place::log_bytes, 9, {{2, 1, 1, 1}}});
    EXPECT_EQ(found.take(1).last_hole, 0u);
    EXPECT_EQ(found.take(2).last_hole, 9u);
}

} // namespace dunlin
