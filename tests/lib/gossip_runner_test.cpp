// When the replication machine of a space is called, and how the actions that it requests are carried out.
#include "real_space.hpp"
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct run_gossip : testing::Test {
    struct events final : space_observer {
        int ticks = 0, copies = 0, syncs = 0;
        void tick() override { ++ticks; }
        void copies_changed() override { ++copies; }
        void synced() override { ++syncs; }
    };
    std::shared_ptr<events> seen = std::make_shared<events>();
    real::space space;

    run_gossip() { space->features().attach(seen); }
    void run_nothing() {
        space->gossip().run([](auto&, auto&) {});
    }
    void link() {
        space.meet();
        space.settle();
        space.sent.clear();
    }
    void expect_a_tick_for_each_digest() {
        for (int n = 0; n < 3; ++n) {
            auto before = seen->ticks;
            space.advance(std::chrono::milliseconds(1200));
            EXPECT_GT(seen->ticks, before);
        }
    }
};

TEST_F(run_gossip, ticks_while_there_is_a_link) {
    run_nothing();
    space.advance(std::chrono::seconds(1));
    EXPECT_EQ(seen->ticks, 0) << "there is nobody to talk to";
    link();
    expect_a_tick_for_each_digest();
    ASSERT_FALSE(space.sent.empty()) << "heads are compared";
    EXPECT_EQ(space.sent[0].to, space.peer);
}

TEST_F(run_gossip, waits_while_the_space_cannot_take_entries) {
    link();
    space.state().begin_join();
    expect_a_tick_for_each_digest();
    EXPECT_TRUE(space.sent.empty());
}

TEST_F(run_gossip, ends_its_ticks_with_the_space) {
    link();
    space->stop();
    space.settle();
    EXPECT_FALSE(space.world.step()) << "no timer is left";
    run_nothing();
    EXPECT_FALSE(space.world.step());
    EXPECT_EQ(seen->ticks, 0);
}

TEST_F(run_gossip, does_once_what_the_machine_asks_for) {
    space->gossip().run([](auto&, actions& out) {
        out.emplace_back(event::send{3, word::same{}});
        out.emplace_back(event::copies_changed{});
        out.emplace_back(event::copies_changed{});
        out.emplace_back(event::synced{});
        out.emplace_back(event::entry_refused{7, {{5}, 9}, 1});
    });
    run_nothing();
    ASSERT_EQ(space.sent.size(), 1u);
    EXPECT_EQ(space.sent[0].to, 3u);
    EXPECT_EQ(seen->copies, 1);
    EXPECT_EQ(seen->syncs, 1);
    ASSERT_EQ(space.alarms.size(), 1u);
    EXPECT_NE(space.alarms[0].find("run 9"), std::string::npos) << space.alarms[0];
}

} // namespace
} // namespace dunlin
