// Tests the parser of request targets. It first splits the path into segments, and then percent-decodes each segment.
#include <dunlin/lib/gateway/target.hpp>
#include <gtest/gtest.h>

using dunlin::web::percent_encoded, dunlin::web::target;

TEST(gateway_target, a_key_may_contain_every_character) {
    std::string const key = "a/b \"c\"\n\xC3\xBC?&=#%+";
    std::string const text = "/v1/main/page/" + percent_encoded(key);
    target t(text);
    EXPECT_FALSE(t.why());
    ASSERT_EQ(t.size(), 4u);
    EXPECT_EQ(t[0], "v1");
    EXPECT_EQ(t[3], key);
}

TEST(gateway_target, parameters_are_taken_out_by_name) {
    target t("/v1/main/page?limit=7&name=a+b%26c&watch");
    EXPECT_EQ(t.take_number("limit", 1, 10), 7u);
    EXPECT_EQ(t.take("name"), "a b&c");
    EXPECT_TRUE(t.has("watch"));
    EXPECT_EQ(t.take("watch"), "");
    t.finish("limit, name, watch");
    EXPECT_FALSE(t.why());
}

TEST(gateway_target, what_is_not_understood_is_named) {
    target misspelt("/v1/main/page?limti=7");
    misspelt.take_number("limit", 1, 10);
    misspelt.finish("limit, cursor");
    EXPECT_NE(misspelt.why().detail.find("limti"), std::string::npos);
    target large("/v1/main/page?limit=99999999999999999999999");
    large.take_number("limit", 1, 10);
    EXPECT_EQ(large.why().status, 400u);
    for (char const* wrong :
         {"page", "", "/a%", "/a%2", "/%zz", "/%FF", "/%ED%A0%80", "/1/2/3/4/5/%6", "/a?%", "/a?x=%C3"})
        EXPECT_EQ(target(wrong).why().status, 400u) << wrong;
}
