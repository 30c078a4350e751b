// The first start of a whole cluster, in which nobody has a file yet and all nodes join each other.
#include "cluster_fixture.hpp"

using namespace clusters;

namespace {

/// Starts `nodes` nodes at once. Returns how long it takes until the last one shows a change that the first one makes
/// immediately. The others wait for the cluster for at most `sync` before they look.
std::chrono::nanoseconds first_change(std::size_t nodes, std::uint64_t s, std::chrono::nanoseconds sync) {
    auto join_all = [nodes](std::size_t i, dunlin::options& o) {
        std::string others;
        for (std::size_t k = 0; k < nodes; ++k)
            if (k != i) others += (others.empty() ? "n" : ",n") + std::to_string(k) + ":1";
        o.join(others);
    };
    cluster c(nodes, s, join_all, false);
    auto begun = c.time().now();
    for (std::size_t i = 0; i < nodes; ++i) c.restart(i);
    std::size_t seen = 0;
    c.spawn(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<player> p = co_await n.open<player>("first", 0s);
        p->score += 1;
    });
    for (std::size_t i = 1; i < nodes; ++i)
        c.spawn(i, [&seen, sync](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<player> p = co_await n.open<player>("first", sync);
            auto changes = p.watch();
            while (p->score == 0) co_await changes.next();
            ++seen;
        });
    for (int k = 0; k < 30'000 && seen + 1 < nodes; ++k) c.advance(1ms);
    EXPECT_EQ(seen + 1, nodes);
    return c.time().now() - begun;
}

} // namespace

TEST(new_cluster, shares_its_first_change_at_once) {
    auto const s = seed(340);
    for (std::size_t nodes : {2, 3, 5, 20}) EXPECT_LT(first_change(nodes, s, 0s), 100ms) << nodes << " nodes";
}

// In its first second, a node cannot know whether other nodes have data. So open() waits for at least that long.
TEST(new_cluster, is_synced_soon_after_the_first_second) {
    auto const s = seed(341);
    for (std::size_t nodes : {2, 3, 5, 20}) EXPECT_LT(first_change(nodes, s, 10s), 2500ms) << nodes << " nodes";
}
