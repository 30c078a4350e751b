// When the replication machine of a space is called, and how the actions that it requests are carried out.
#include "../net/pipe.hpp"
#include <boost/asio/io_context.hpp>
#include <dunlin/lib/space/gossip_runner.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

/// A clock with one timer. Its time advances only in pass().
struct one_timer final : clock {
    std::chrono::nanoseconds time = std::chrono::hours(1);
    std::function<void()> due;

    struct bell final : timer {
        one_timer& of;
        explicit bell(one_timer& c) : of(c) {}
        void expires_after(std::chrono::nanoseconds delay, std::function<void()> handler) override {
            EXPECT_LE(delay, std::chrono::milliseconds(100));
            of.due = std::move(handler);
        }
        void cancel() override { of.due = nullptr; }
    };
    std::chrono::nanoseconds steady_now() const override { return time; }
    std::chrono::milliseconds wall_now() const override { return std::chrono::hours(1); }
    std::unique_ptr<timer> make_timer(any_io_executor) override { return std::make_unique<bell>(*this); }
    /// Advances the time by t and fires the timer. Returns false if the timer was not set.
    bool pass(std::chrono::nanoseconds t) {
        time += t;
        auto f = std::exchange(due, nullptr);
        if (f) f();
        return bool(f);
    }
};

/// A space without any entry.
struct empty_space final : replica {
    writers table;
    heads all{table};
    version_vector none;
    heads const& known() const override { return all; }
    version_vector const& durable() const override { return none; }
    version_vector const& last_dropped() const override { return none; }
    bool absorb(entry const&, entry_body const&) override { return false; }
    bool full() const override { return false; }
    void read_log(std::uint64_t, id_vector const&, std::size_t) override {}
    void read_state(std::uint64_t, std::uint64_t, std::string const&) override {}
    void stage_state(std::string) override {}
    void finish_state() override {}
    void abandon_state() override {}
};

struct run_gossip : testing::Test {
    boost::asio::io_context io;
    one_timer time;
    test::counting_chance chance;
    empty_space space;
    std::vector<peer_number> sent; // the receivers of the sent messages
    std::vector<std::string> alarms;
    space_setup setup = made();
    cluster_contact contact{space.all};
    figure_sender figures{time, io.get_executor(), nullptr};
    int ticks = 0, copies = 0, syncs = 0;
    bool may_tick = true;
    gossip_runner gossip{setup,
                         contact,
                         figures,
                         {[this] {
                              ++ticks;
                              return may_tick;
                          },
                          [this] { ++copies; }, [this] { ++syncs; }}};

    space_setup made() {
        space_setup s;
        s.executor = io.get_executor();
        s.clock = &time;
        s.chance = &chance;
        s.send = [this](peer_number to, space_message&&) { sent.push_back(to); };
        s.alarm = [this](node_alarm const& a) { alarms.push_back(a.text); };
        return s;
    }
    run_gossip() {
        EXPECT_FALSE(gossip);
        gossip.own(space, {{1}, 1});
    }
    void link() {
        contact.link_opened();
        gossip->peer_up(7, {2}, true, time.time, gossip.out());
        gossip.act();
    }
};

TEST_F(run_gossip, ticks_while_there_is_a_link) {
    gossip.act();
    EXPECT_FALSE(time.pass({})) << "there is nobody to talk to";
    link();
    sent.clear();
    for (int n = 0; n < 20; ++n) EXPECT_TRUE(time.pass(std::chrono::milliseconds(100)));
    EXPECT_EQ(ticks, 20);
    ASSERT_FALSE(sent.empty()) << "in two seconds heads are compared";
    EXPECT_EQ(sent[0], 7u);
}

TEST_F(run_gossip, waits_while_the_space_cannot_take_entries) {
    link();
    sent.clear();
    may_tick = false;
    for (int n = 0; n < 20; ++n) EXPECT_TRUE(time.pass(std::chrono::milliseconds(100)));
    EXPECT_EQ(ticks, 20);
    EXPECT_TRUE(sent.empty());
}

TEST_F(run_gossip, ends_its_ticks_with_the_space) {
    link();
    gossip.stop();
    EXPECT_FALSE(time.pass({}));
    gossip.act();
    EXPECT_FALSE(time.pass({}));
    EXPECT_EQ(ticks, 0);
}

TEST_F(run_gossip, does_once_what_the_machine_asks_for) {
    gossip.out().emplace_back(event::send{3, word::same{}});
    gossip.out().emplace_back(event::copies_changed{});
    gossip.out().emplace_back(event::copies_changed{});
    gossip.out().emplace_back(event::synced{});
    gossip.out().emplace_back(event::entry_refused{7, {{5}, 9}, 1});
    gossip.act();
    gossip.act();
    EXPECT_EQ(sent, std::vector<peer_number>{3});
    EXPECT_EQ(copies, 1);
    EXPECT_EQ(syncs, 1);
    ASSERT_EQ(alarms.size(), 1u);
    EXPECT_NE(alarms[0].find("run 9"), std::string::npos) << alarms[0];
}

} // namespace
} // namespace dunlin
