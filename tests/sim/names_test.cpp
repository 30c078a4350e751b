// Host names that resolve to several addresses, which change later. Examples are a headless service in Kubernetes and a
// service in Compose.
#include "cluster_fixture.hpp"

using namespace clusters;

namespace {

/// All nodes join "all:1". The test decides which addresses this name resolves to.
struct named : cluster {
    explicit named(std::size_t nodes, std::uint64_t s)
        : cluster(nodes, s, [](std::size_t, dunlin::options& o) { o.join("all:1"); }, false) {}
    bool has_links(std::size_t i, std::size_t n) {
        auto status = node(i).status();
        std::size_t links = 0;
        status = status.substr(status.find("\"links\""));
        for (auto at = status.find("\"tool\":false"); at != status.npos; at = status.find("\"tool\":false", at + 1))
            ++links;
        return links >= n;
    }
    bool meshed_within(std::chrono::nanoseconds limit) {
        auto end = time().now() + limit;
        auto all = [&] {
            for (std::size_t i = 0; i < size(); ++i)
                if (!has_links(i, size() - 1)) return false;
            return true;
        };
        for (; time().now() < end && !all();) advance(50ms);
        return all();
    }
    std::string all_alarms() {
        std::string text;
        for (std::size_t i = 0; i < size(); ++i)
            for (auto& a : alarms(i)) text += "\n  n" + std::to_string(i) + ": " + a;
        return text;
    }
};

} // namespace

TEST(names, that_lead_to_every_node_link_all_and_alarm_nobody) {
    named c(4, seed(1));
    c.wire().set_name("all", {"n0", "n1", "n2", "n3"});
    for (std::size_t i = 0; i < 4; ++i) c.restart(i);
    EXPECT_TRUE(c.meshed_within(5s)) << c.describe();
    c.advance(5min);
    EXPECT_EQ(c.all_alarms(), "");
}

TEST(names, that_led_to_the_node_itself_are_looked_up_again) {
    named c(2, seed(2));
    c.wire().set_name("all", {"n0"});
    c.restart(0);
    c.advance(10min);
    c.wire().set_name("all", {"n1"});
    c.restart(1);
    EXPECT_TRUE(c.meshed_within(40s)) << c.describe();
}

TEST(names, whose_first_address_is_silent_lead_to_the_next_one_soon) {
    named c(3, seed(3));
    c.wire().set_name("all", {"n2", "n0"});
    c.restart(0);
    c.restart(2);
    c.advance(5s);
    c.partition({0, 1}, {2});
    c.restart(1);
    auto end = c.time().now() + 1s;
    while (c.time().now() < end && !c.has_links(1, 1)) c.advance(10ms);
    EXPECT_TRUE(c.has_links(1, 1)) << c.describe();
}

TEST(names, that_take_longer_to_look_up_than_a_handshake_may_are_still_joined) {
    named c(2, seed(4));
    c.wire().set_name("all", {"n0", "n1"});
    c.wire().set_lookup_time(12s);
    c.restart(0);
    c.restart(1);
    EXPECT_TRUE(c.meshed_within(15s)) << c.describe();
}

TEST(names, that_lead_each_pair_to_itself_at_first_join_both_pairs_later) {
    named c(4, seed(5));
    c.wire().set_name("all", {"n0", "n1"});
    c.restart(0);
    c.restart(1);
    c.advance(2s);
    c.wire().set_name("all", {"n2", "n3"});
    c.restart(2);
    c.restart(3);
    c.advance(20s);
    c.wire().set_name("all", {"n0", "n1", "n2", "n3"});
    EXPECT_TRUE(c.meshed_within(40s)) << c.describe();
}

// Like a service address in Kubernetes or Swarm: each connection goes to one of the nodes.
TEST(names, that_lead_to_one_node_at_a_time_join_all_of_them) {
    named c(4, seed(8));
    c.wire().set_front("all", {"n1", "n0"});
    c.restart(0);
    c.restart(1);
    c.advance(2s);
    c.wire().set_front("all", {"n3", "n2"});
    c.restart(2);
    c.restart(3);
    c.advance(2s);
    ASSERT_TRUE(c.has_links(0, 1) && c.has_links(2, 1)) << c.describe();
    c.wire().set_front("all", {"n0", "n1", "n2", "n3"});
    EXPECT_TRUE(c.meshed_within(2min)) << c.describe();
    c.advance(1h);
    EXPECT_EQ(c.all_alarms(), "");
}

std::size_t alarms_of_links(named& c, std::size_t i) {
    auto& all = c.alarms(i);
    return std::size_t(std::count_if(all.begin(), all.end(), [](auto& a) { return a.starts_with("link "); }));
}

// The host name does not resolve at first, which raises an alarm. When the peer fails later, the node must raise a
// second alarm, because that is a different fault.
TEST(names, that_were_unknown_at_first_hide_no_outage) {
    named c(2, seed(9));
    c.restart(0);
    c.advance(30s);
    EXPECT_EQ(alarms_of_links(c, 0), 1u) << c.all_alarms();
    c.wire().set_name("all", {"n0", "n1"});
    c.restart(1);
    ASSERT_TRUE(c.meshed_within(40s)) << c.describe();
    c.advance(1min);
    c.kill(1);
    c.advance(1min);
    EXPECT_EQ(alarms_of_links(c, 0), 2u) << c.all_alarms();
}

TEST(names, of_which_one_address_is_dead_do_not_hide_it) {
    named c(3, seed(10));
    c.wire().set_name("all", {"n0", "n1", "n2"});
    for (std::size_t i = 0; i < 3; ++i) c.restart(i);
    ASSERT_TRUE(c.meshed_within(5s)) << c.describe();
    c.kill(2);
    c.advance(2min);
    for (std::size_t i : {0, 1}) EXPECT_EQ(alarms_of_links(c, i), 1u) << c.all_alarms();
}

TEST(names, that_follow_a_node_to_another_address_find_it_there) {
    named c(2, seed(6));
    c.wire().set_name("all", {"n0"});
    c.restart(0);
    c.restart(1);
    ASSERT_TRUE(c.meshed_within(5s));
    c.crash(0);
    c.advance(3min);
    auto moved = c.twin(0, c.disk(0).contents());
    c.wire().set_name("all", {"n" + std::to_string(moved)});
    c.restart(moved);
    auto end = c.time().now() + 40s;
    while (c.time().now() < end && !c.has_links(1, 1)) c.advance(50ms);
    EXPECT_TRUE(c.has_links(1, 1)) << c.describe();
}

// A node that listens on 0.0.0.0 does not know its address; only its peers see it. The roster keeps that address, also
// after the node restarts.
TEST(names, of_nodes_that_listen_everywhere_are_where_their_peers_see_them) {
    cluster c(3, seed(912), [](std::size_t i, dunlin::options& o) {
        o.listen("0.0.0.0:1");
        if (i) o.join("n0:1");
    });
    ASSERT_SETTLES(c);
    c.advance(10s);
    for (std::size_t i = 1; i < 3; ++i) {
        c.stop(i);
        c.restart(i);
        c.advance(10s);
    }
    c.stop(0);
    for (std::size_t i = 1; i < 3; ++i) c.stop(i);
    for (std::size_t i = 1; i < 3; ++i) c.restart(i);
    change(c, 1, "ada", [](player& p) { p.score += 1; });
    c.advance(60s);
    EXPECT_EQ(score(c, 2, "ada"), 1) << c.node(1).status() << c.node(2).status();
}
