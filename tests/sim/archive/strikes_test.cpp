// A node is stopped or destroyed after each step of the simulator, while it founds or restores an archive and sends its
// first change there. Its caller gets one answer, and nothing that was confirmed is lost.
#include "fixture.hpp"

namespace archived {
namespace {

struct first_change {
    cluster c{1, seed(1), lone_with_archive};
    long const before;
    std::size_t node = 0;
    bool has_begun = false;
    std::vector<error_code> answers;

    explicit first_change(bool restores) : before(restores ? 7 : 0) {
        if (restores) { EXPECT_FALSE(archive_points(c, 0, before)); }
        c.crash(0);
        if (!restores) c.bucket().files.clear();
        node = add_lone(c);
        c.restart(node, 0s);
        c.spawn(node, [this](dunlin::node& n) { return change(n); });
        while (!has_begun) c.time().step();
    }
    awaitable<void> change(dunlin::node& n) {
        has_begun = true;
        try {
            auto const failed = co_await add_and_archive(n, 1, 1min);
            answers.push_back(failed);
        } catch (boost::system::system_error const& e) { answers.push_back(e.code()); }
    }
};

void strike_after(int steps, bool restores, bool destroys) {
    SCOPED_TRACE((destroys ? "destroyed after step " : "stopped after step ") + std::to_string(steps));
    first_change s(restores);
    auto& c = s.c;
    for (int k = 0; k < steps; ++k) c.time().step();
    bool has_stopped = destroys;
    if (destroys)
        dunlin::node const gone(std::move(c.node(s.node)));
    else
        c.node(s.node).stop([&](error_code) { has_stopped = true; });
    c.advance(1min);
    EXPECT_TRUE(has_stopped);
    ASSERT_EQ(s.answers.size(), 1U);
    EXPECT_TRUE(!s.answers[0] || s.answers[0] == dunlin::node_errc::stopped) << s.answers[0].message();

    c.kill(s.node);
    c.restart(s.node);
    EXPECT_FALSE(archive_points(c, s.node, 10, 1min));
    auto const points = score(c, s.node, "p");
    EXPECT_GE(points, s.before + (s.answers[0] ? 10 : 11));
    EXPECT_LE(points, s.before + 11);
    c.crash(s.node);
    EXPECT_EQ(score(c, restored(c), "p"), points);
}

void strike_each_step(bool restores) {
    int steps = 0;
    {
        first_change s(restores);
        for (; s.answers.empty() && steps < 10'000; ++steps) s.c.time().step();
        ASSERT_EQ(s.answers, std::vector{error_code()});
    }
    for (int k = 0; k <= steps; ++k)
        for (bool const destroys : {false, true}) strike_after(k, restores, destroys);
}

TEST(archive_strikes, while_it_is_founded) { strike_each_step(false); }
TEST(archive_strikes, while_it_is_restored) { strike_each_step(true); }

} // namespace
} // namespace archived
