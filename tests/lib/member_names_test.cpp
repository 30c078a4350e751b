// Node ids in hex, and finding a member by a prefix of its id.
#include <dunlin/lib/space/core/members/member_names.hpp>
#include <gtest/gtest.h>

TEST(member_names, only_a_whole_id_in_hex_is_read) {
    dunlin::node_id id{0xAB, 0x09}, back{};
    EXPECT_TRUE(dunlin::read_hex(dunlin::hex_of(id), back));
    EXPECT_EQ(back, id);
    EXPECT_FALSE(dunlin::read_hex("ab09", back));
    EXPECT_FALSE(dunlin::read_hex(std::string(32, 'g'), back));
}

TEST(member_names, a_beginning_must_name_one_present_member) {
    dunlin::node_id a{0xA1}, b{0xA2}, gone{0xC0};
    auto match = [&](char const* text) { return dunlin::match_member(text, {a, b}, {gone}); };
    EXPECT_EQ(match("a2").node, b);
    EXPECT_EQ(match("a2").problem, "");
    EXPECT_TRUE(match("a").problem.starts_with("may be any of a100"));
    EXPECT_EQ(match("c").problem, "was removed before");
    for (auto text : {"", "1", "A1", "x"}) EXPECT_TRUE(match(text).problem.starts_with("is not known")) << text;
}
