// When a node takes the steps that close runs, and how it applies a closing. The test takes the steps of the caller.
#include "real_space.hpp"
#include <dunlin/crdt/counter.hpp>
#include <dunlin/lib/space/features/run_closer.hpp>
#include <gtest/gtest.h>

namespace run_closer_tests {

using namespace dunlin;
using namespace std::chrono_literals;

struct closed_tally {
    counter count;
};
DUNLIN_OBJECT(closed_tally, count)

struct closings_seen final : space_observer {
    int count = 0;
    void runs_closed() override { ++count; }
};

/// The run_closer of node 2. Node 1 has had two runs, and will propose to close the first, which has five entries.
struct closer_of_node_2 : testing::Test {
    static constexpr closing_pace pace{1, 24h, 1024};
    static constexpr peer_number link = 1;
    std::uint32_t later = 0;
    real::space caller{{.node = 1, .file = true}};
    real::space us{{.node = 2, .file = true, .adjust = [this](space_setup& setup) {
                        setup.closing = pace;
                        setup.run_has_ended = [this](std::uint32_t run, bool) { later = run; };
                    }}};
    run_closer& closer = us->features().closer;
    writer_id const over = caller.writer;
    cluster_view const cluster{true, {caller.writer.node, us.writer.node}, {}, {}, {}};
    std::shared_ptr<closings_seen> closed = std::make_shared<closings_seen>();
    std::vector<series> runs; // the entries of node 1 before its proposal

    closer_of_node_2() {
        runs.push_back(count(caller, 5));
        caller.settle();
        caller.restart();
        runs.push_back(count(caller, 1));
        us->features().attach(closed);
        us->gossip().peer_up(link, caller.writer.node, true);
        us->receive(link, word::heads{true, false, true, {}, {}});
        closer.cluster_is(cluster);
    }
    static series count(real::space& at, int entries) {
        for (int k = 0; k < entries; ++k) {
            at.get<closed_tally>().count += 1;
            at->seal();
        }
        return at.seal();
    }
    static closing_object& said(real::space& at) { return at.get<closing_object>(run_closer::key); }
    std::uint64_t entries() const { return us.number_of(us.writer); }
    void hear(series const& made) {
        us->receive(link, word::push{made});
        ASSERT_EQ(us.number_of(made.writer), made.last());
    }
    void hear_step(closing::step what) {
        auto nobody = [](writer_id const&, std::uint64_t) { return false; };
        closing_view view{caller->known(), nullptr, caller.writer, {us.writer.node}, cluster, caller.clock.wall_now(),
                          false,           true,    nobody};
        closing(pace).take(what, view, said(caller), 7);
        hear(caller.seal());
    }
    void hear_call() {
        for (auto& run : runs) hear(run);
        us.settle();
        hear_step(closing::step::call);
        us.settle();
        closer.look();
    }
};

TEST_F(closer_of_node_2, answers_a_call_and_takes_no_more_entries_of_its_runs) {
    hear_call();
    EXPECT_EQ(entries(), 1u) << "the answer";
    EXPECT_EQ(said(us).answers.size(), 1u);
    EXPECT_EQ(closer.last_of(over), 5u);
    EXPECT_FALSE(closer.last_of(caller.writer));
    EXPECT_TRUE(closer.waits_for().empty()) << "the caller is linked, and has time for its step";
    us.advance(2min);
    EXPECT_EQ(closer.waits_for(), std::set{caller.writer.node});
    EXPECT_EQ(closed->count, 0);
}

TEST_F(closer_of_node_2, closes_the_runs_when_it_hears_the_closing) {
    hear_call();
    auto& known = us->known();
    EXPECT_FALSE(known.closed().contains(over));
    hear_step(closing::step::close);
    EXPECT_TRUE(known.closed().contains(over));
    EXPECT_FALSE(known.closed().contains(caller.writer));
    EXPECT_EQ(closed->count, 1);
    EXPECT_FALSE(closer.last_of(over)) << "the promise is kept";
    said(us).begins_ms = 1;
    us.seal();
    EXPECT_EQ(closed->count, 1);
}

TEST_F(closer_of_node_2, shows_that_its_run_goes_on_if_a_caller_wants_to_close_it) {
    auto propose = [&](std::uint64_t id, std::uint64_t own_last) {
        said(caller).call =
            closing_call{id, 1, caller.clock.wall_now(), caller.writer.node, cluster.members, {{us.writer, own_last}},
                         {}}
                .write();
        hear(caller.seal());
        closer.look();
    };
    hear_call();
    EXPECT_EQ(later, 0u);
    real::space ahead{{.node = 2, .starts = false}};
    ahead.writer.run = 8;
    ahead.start();
    hear(count(ahead, 2));
    propose(1, 1);
    EXPECT_EQ(later, 9u);
    EXPECT_EQ(entries(), 2u) << "it shows that it goes on";
}

TEST_F(closer_of_node_2, looks_once_a_second) {
    us.hold_disk();
    hear_call();
    EXPECT_EQ(entries(), 0u) << "the entries of the call are not on disk";
    us.release_disk();
    us.advance(900ms);
    EXPECT_EQ(entries(), 0u);
    us.state().begin_join();
    us.advance(1s);
    EXPECT_EQ(entries(), 0u) << "no change can be made";
    us.state().end_join();
    us.advance(100ms);
    EXPECT_EQ(entries(), 1u);
}

} // namespace run_closer_tests
