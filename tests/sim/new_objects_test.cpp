// An object that never existed is opened without reading the disk, which may be busy with a commit.
#include "cluster_fixture.hpp"

using namespace clusters;

namespace {
std::chrono::nanoseconds time_to_open(cluster& c, std::string const& key) {
    auto begun = c.time().now();
    c.run(0, [key](dunlin::node& n) -> awaitable<void> { auto p = co_await n.open<player>(key); });
    return c.time().now() - begun;
}
} // namespace

TEST(new_objects, do_not_wait_for_the_disk) {
    cluster c(1, seed(821));
    for (int k = 0; k < 20; ++k) change(c, 0, "p" + std::to_string(k), [](player& p) { p.score += 1; }, true);
    c.stop(0);
    c.restart(0);
    c.advance(1s); // the node learns which objects exist
    c.disk(0).timing.sync = 500ms;
    change(c, 0, "filler", [](player& p) { p.score += 1; });
    c.advance(1ms);
    EXPECT_LT(time_to_open(c, "nobody"), 1ms);
    EXPECT_GT(time_to_open(c, "p7"), 100ms) << "the disk was not busy, and the other did not show anything";
    EXPECT_EQ(score(c, 0, "p7"), 1);
}
