// Statistics of a node: the durations of saves, and the figures of a space that has its own executor.
#include "two_executors.hpp"
#include <dunlin/lib/figures/figures.hpp>
#include <dunlin/lib/space/core/entries/entry_log.hpp>
#include <gtest/gtest.h>

using namespace std::chrono_literals;

namespace {
struct tally {
    dunlin::counter sum;
};
DUNLIN_OBJECT_AS("figures.tally", tally, sum)
} // namespace

TEST(figures, have_each_save_in_the_bucket_of_its_time) {
    dunlin::save_times times;
    times.made(1, 10s);
    times.made(2, 10s + 1ms);
    times.made(5, 10s + 1ms);
    times.saved(3, 10s + 1ms);
    EXPECT_EQ(times.taken().count(), 2u);
    times.saved(6, 31s);
    auto& h = times.taken();
    EXPECT_EQ(h.counts[0], 1u) << "0 ms";
    EXPECT_EQ(h.counts[3], 1u) << "1 ms: a bound belongs to its bucket";
    EXPECT_EQ(h.counts.back(), 1u) << "21 s";
    EXPECT_NEAR(h.sum_seconds, 21, 0.01);
}

TEST(figures, find_the_oldest_change_that_a_peer_lacks) {
    dunlin::entry_log log;
    // The log keeps only 256 KiB of saved entries in memory. So most of these ten entries will be only on disk.
    std::string body(100 << 10, 'x');
    for (std::uint64_t n = 1; n <= 10; ++n) {
        auto position = log.append(dunlin::dot(0, n), 1000 + n, 0, body);
        log.saved(position, n);
    }
    dunlin::version_vector has;
    EXPECT_EQ(log.oldest_stamp_above(has, 10), 1001u) << "only on disk";
    has.raise(0, 9);
    EXPECT_EQ(log.oldest_stamp_above(has, 1), 1010u) << "still in memory";
    log.rows_were_cut(5);
    EXPECT_EQ(log.oldest_stamp_above({}, 10), 1005u) << "the first that is left";
}

TEST(threads_figures, of_a_space_on_another_executor_come_to_the_node) {
    dunlin::test::on_thread home, elsewhere;
    std::optional<dunlin::node> node;
    std::optional<dunlin::space> space;
    home.call([&] {
        node.emplace(home.io.get_executor(), dunlin::options().data(":memory:"));
        space.emplace(node->space("far", elsewhere.io.get_executor()));
    });
    elsewhere.run([&]() -> boost::asio::awaitable<void> {
        for (int k = 0; k < 2; ++k) {
            dunlin::ref<tally> t = co_await space->open<tally>("one");
            t->sum += 1;
            space->seal();
        }
    });
    dunlin::space_stats far;
    while (far.changes_made < 2)
        home.call([&] {
            for (auto& s : node->stats().spaces)
                if (s.name == "far") far = s;
        });
    EXPECT_EQ(far.opens, 2u);
    EXPECT_GT(far.memory_bytes, 0u);
    home.run([&]() -> boost::asio::awaitable<void> { co_await node->stop(); });
    elsewhere.call([&] { space.reset(); });
    home.call([&] { node.reset(); });
}
