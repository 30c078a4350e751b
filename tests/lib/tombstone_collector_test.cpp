// What a collection waits for, and which tombstones it frees then. The test plays the peer that is asked.
#include "real_space.hpp"
#include <dunlin/crdt/counter.hpp>
#include <dunlin/lib/space/features/run_closer.hpp>
#include <gtest/gtest.h>

namespace tombstone_collector_tests {

using namespace dunlin;
using namespace std::chrono_literals;

struct swept_tally {
    counter early, late;
};
DUNLIN_OBJECT(swept_tally, early, late)

struct swept_heap {
    latest<std::string> ballast;
    map<std::string, counter> counts;
};
DUNLIN_OBJECT(swept_heap, ballast, counts)

/// A space with about 100 kB of objects, in which `early` has a tombstone.
struct collected_tombstones : testing::Test {
    real::space s{{.file = true, .adjust = [](space_setup& setup) { setup.thresholds.collection_bytes = 0; }}};
    object& one = s.of<swept_tally>();
    swept_tally& tally = *static_cast<swept_tally*>(one.value());

    collected_tombstones() {
        s->features().closer.cluster_is({true, {s.writer.node}, {}, {}, {}});
        s.meet();
        s.change<swept_heap>("k", [](auto& heap) { heap.ballast = std::string(100'000, 'x'); });
        tally.early += 1;
        tally.late += 1;
        s.seal();
        tally.early.reset();
        s.seal();
    }
    void make_tombstones(int n) {
        s.change<swept_heap>("k", [&](auto& heap) {
            for (int k = 0; k < n; ++k) heap.counts[std::to_string(k)] += 1;
        });
        s.change<swept_heap>("k", [](auto& heap) { heap.counts.clear(); });
        s.settle();
    }
    bool was_peer_asked() { return !s.take_sent<word::progress>().empty(); }
    void confirm() {
        s.receive(word::progress{false, real::writer_of(s.peer), 0, 0, {{s.writer, s.number_of(s.writer)}}});
    }
    static bool is_freed(counter const& c) { return counter::of().vacant(&c); }
};

TEST_F(collected_tombstones, are_left_alone_while_they_are_few) {
    make_tombstones(30);
    s.advance(1min);
    EXPECT_FALSE(was_peer_asked());
    EXPECT_FALSE(is_freed(tally.early));
}

TEST_F(collected_tombstones, are_those_from_before_the_wait) {
    make_tombstones(300);
    ASSERT_TRUE(was_peer_asked());
    s.hold_disk();
    confirm();
    s.advance(1s);
    ASSERT_FALSE(is_freed(tally.early)) << "without a checkpoint, a start would replay the additions";
    tally.late.reset();
    s.release_disk();
    s.advance(5s);
    EXPECT_TRUE(is_freed(tally.early));
    EXPECT_FALSE(is_freed(tally.late));
    s.advance(1min);
    EXPECT_FALSE(was_peer_asked()) << "the collection has ended";
    s.restart();
    EXPECT_TRUE(is_freed(s.get<swept_tally>().early)) << "also in the file";
}

TEST_F(collected_tombstones, are_not_waited_for_without_end) {
    make_tombstones(300);
    s.advance(1min);
    EXPECT_TRUE(was_peer_asked());
    confirm();
    s.advance(1min);
    EXPECT_FALSE(was_peer_asked());
    EXPECT_FALSE(is_freed(tally.early));
}

} // namespace tombstone_collector_tests
