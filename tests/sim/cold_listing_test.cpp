// Listings after a start. A listing finds objects whose last changes are still in the log, without loading them.
#include "cluster_fixture.hpp"
#include <algorithm>
#include <set>

using namespace clusters;

namespace {
std::size_t resident(cluster& c) { return c.node(0).space("main").body()->objects().cache().size(); }
} // namespace

TEST(cold_listing, tells_what_rows_and_the_log_hold_together_without_loading_it) {
    cluster c(1, seed(86), [](std::size_t, dunlin::options& o) { o.memory(64 << 10); });
    std::set<std::string> keys;
    for (int k = 0; k < 300; ++k) { // memory is small, so most of these objects are written to rows
        change(
            c, 0, key_of(k), [](player& p) { p.score += 1; }, k % 50 == 49);
        keys.insert(key_of(k));
    }
    c.advance(5s);
    for (int k = 0; k < 300; k += 10) {
        erase(c, 0, key_of(k));
        keys.erase(key_of(k));
    }
    for (int k = 300; k < 340; ++k) { // these exist only in the log
        change(
            c, 0, key_of(k), [](player& p) { p.name = "N"; }, true);
        keys.insert(key_of(k));
    }
    auto digest = [&] {
        return c.run(0, [](dunlin::node& n) -> awaitable<std::string> {
            auto d = co_await n.digest();
            co_return d;
        });
    };
    auto before = digest();
    for (int round = 0; round < 2; ++round) {
        c.kill(0);
        c.restart(0);
        c.advance(1s); // the node writes rows for the objects that were only in the log
        auto loaded = resident(c);
        auto found = listed(c, 0);
        EXPECT_EQ(found.size(), keys.size());
        EXPECT_EQ(std::set<std::string>(found.begin(), found.end()), keys);
        EXPECT_EQ(digest(), before);
        EXPECT_LT(resident(c), loaded + keys.size() / 4)
            << "more than what waits beyond its share of memory was loaded";
    }
    for (auto& k : keys) ASSERT_TRUE(exists(c, 0, k)) << k;
}
