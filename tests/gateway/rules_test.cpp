// The gateway obeys the rules of a type (docs/guides/rules.md).
#include "fixture.hpp"

namespace gateway_rules {
namespace {
using namespace gateway_test;

struct member {
    dunlin::unique<std::string> email;
    dunlin::counter logins;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(member, email, logins, life)

struct badge {
    dunlin::reference<member, dunlin::cascade> of;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(badge, of, life)

dunlin::awaitable<void> declare(running& g) {
    g.node().declare<member, badge>();
    co_return;
}

constexpr char const *creates = "If-None-Match: *\r\n", *login = R"({"op":"add","path":"/logins","value":1})";

std::string sets(std::string const& field, std::string const& value) {
    return R"({"op":"set","path":"/)" + field + R"(","value":")" + value + "\"}";
}

TEST(gateway_rules, only_a_request_that_asks_for_it_creates_an_object) {
    running g;
    g.run(declare(g));
    EXPECT_EQ(g.patch("/v1/main/member/a", login).status(), 404);
    EXPECT_EQ(g.patch("/v1/main/member/a", sets("email", "a@x")).status(), 404);
    EXPECT_EQ(g.patch("/v1/main/member/a", sets("email", "a@x"), creates).status(), 200);
    EXPECT_EQ(g.patch("/v1/main/member/a", sets("email", "b@x"), creates).status(), 412);
    EXPECT_EQ(g.patch("/v1/main/member/a", login).json(), boost::json::parse(R"({"email":"a@x","logins":1})"));
    EXPECT_LT(g.ask("DELETE", "/v1/main/member/a").status(), 300);
    EXPECT_EQ(g.patch("/v1/main/member/a", login).status(), 404);
    EXPECT_EQ(g.get("/v1/main/member/a").status(), 404);
}

TEST(gateway_rules, a_name_that_is_in_use_changes_nothing) {
    running g;
    g.run(declare(g));
    ASSERT_EQ(g.patch("/v1/main/member/a", sets("email", "a@x"), creates).status(), 200);
    auto const refused = g.patch("/v1/main/member/b", sets("email", "a@x"), creates);
    EXPECT_EQ(refused.status(), 409);
    EXPECT_TRUE(refused.has("member.email")) << refused.text;
    ASSERT_EQ(g.patch("/v1/main/member/b", sets("email", "b@x"), creates).status(), 200);
    auto const both = "[" + std::string(login) + "," + sets("email", "a@x") + "]";
    EXPECT_EQ(g.patch("/v1/main/member/b", both).status(), 409);
    EXPECT_EQ(g.get("/v1/main/member/b").json(), boost::json::parse(R"({"email":"b@x","logins":0})"));
    ASSERT_EQ(g.patch("/v1/main/member/a", sets("email", "c@x")).status(), 200);
    for (int again = 0; again < 2; ++again)
        EXPECT_EQ(g.patch("/v1/main/member/b", both, "Idempotency-Key: 1\r\n").json(),
                  boost::json::parse(R"({"email":"a@x","logins":1})"));
}

TEST(gateway_rules, a_cascade_needs_its_target) {
    running g;
    g.run(declare(g));
    EXPECT_EQ(g.patch("/v1/main/badge/gold", sets("of", "a"), creates).status(), 404);
    EXPECT_TRUE(g.patch("/v1/main/member/a", login, creates).has("member.email needs a value"));
    ASSERT_EQ(g.patch("/v1/main/member/a", sets("email", "a@x"), creates).status(), 200);
    EXPECT_EQ(g.patch("/v1/main/badge/gold", sets("of", "a"), creates).json(), boost::json::parse(R"({"of":"a"})"));
    EXPECT_EQ(g.patch("/v1/main/badge/gold", sets("of", "b")).status(), 404);
}

} // namespace
} // namespace gateway_rules
