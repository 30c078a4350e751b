// A token of a change lets any node wait for that change, and never for ever.
#include "cluster_fixture.hpp"

namespace reach_test {
using namespace clusters;
using boost::system::error_code;

std::string score_once(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<std::string> {
        dunlin::ref<player> p = co_await n.open<player>("ada");
        p->score += 1;
        co_return n.seal().token();
    });
}

error_code reach(cluster& c, std::size_t i, std::string const& token, std::string const& space = "main") {
    std::optional<error_code> result;
    c.node(i).space(space).reach(token, 20s, [&](error_code ec) { result = ec; });
    c.time().run_until([&] { return result.has_value(); }, 21s);
    return result.value();
}

TEST(reach, returns_when_the_change_is_there) {
    cluster c(3, seed(3401));
    ASSERT_SETTLES(c);
    for (std::size_t n = 1; n <= 6; ++n) {
        EXPECT_EQ(reach(c, (n + 1) % 3, score_once(c, n % 3)), error_code());
        EXPECT_EQ(score(c, (n + 1) % 3, "ada"), long(n));
    }
}

TEST(reach, fails_while_the_change_is_cut_off_and_works_when_a_state_brings_it) {
    cluster c(2, seed(3402), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); });
    ASSERT_SETTLES(c);
    c.partition({0}, {1});
    auto token = score_once(c, 0);
    EXPECT_EQ(reach(c, 1, token), dunlin::node_errc::timed_out);
    c.advance(2min);
    while (!cut_entries(c, 0)) fill_log(c, 0, 50);
    c.heal();
    EXPECT_EQ(reach(c, 1, token), error_code());
    EXPECT_EQ(score(c, 1, "ada"), 1);
}

TEST(reach, refuses_what_is_no_token_of_the_space) {
    cluster c(1, seed(3403));
    auto token = score_once(c, 0);
    EXPECT_EQ(reach(c, 0, ""), error_code());
    EXPECT_EQ(reach(c, 0, token, "other"), dunlin::node_errc::bad_token);
    for (std::size_t n = 1; n < token.size(); ++n)
        EXPECT_EQ(reach(c, 0, token.substr(0, n)), dunlin::node_errc::bad_token) << n;
}
} // namespace reach_test
