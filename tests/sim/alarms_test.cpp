// The log lines that a node without on_alarm writes, in virtual time. Each cause gets one line, which names the cause.
#include "cluster_fixture.hpp"
#include <dunlin/lib/node/node_body.hpp>

using namespace clusters;
namespace sim = dunlin::sim;

namespace {
using words = std::vector<std::string>;

void write_lines(dunlin::node& n, words& to) {
    n.on_alarm(nullptr);
    n.body()->context.alarms.write_line = [&to](std::string const& line) { to.push_back(line); };
}

void expect_one_line(words const& lines, words const& parts) {
    std::string all;
    for (auto& l : lines) all += "\n  " + l;
    ASSERT_EQ(lines.size(), 1u) << all;
    for (auto& p : parts) EXPECT_NE(lines[0].find(p), std::string::npos) << "no \"" << p << "\" in" << all;
}

/// An extra node without a file. It joins n0, with a different cluster key or without a key.
struct guest {
    sim::world& world;
    sim::node_clock clock{world, "guest"};
    sim::generator chance = world.chance("guest");
    sim::process& run = world.make_process("guest");
    words lines;
    std::optional<dunlin::node> node;

    guest(cluster& c, bool with_key) : world(c.time()) {
        auto key = with_key ? dunlin::cluster_key::make(chance).text() : std::string();
        dunlin::surroundings outside{{clock, chance, c.wire().attach("guest")}, {}, {}, {}, key};
        node.emplace(run.get_executor(), dunlin::options().join("n0:1"), outside);
        write_lines(*node, lines);
        node->start([](boost::system::error_code) {});
    }
    ~guest() {
        world.kill(run);
        node.reset();
    }
};
} // namespace

TEST(alarms, of_another_key_are_one_line_at_both_nodes) {
    cluster c(1, seed(1));
    words lines;
    write_lines(c.node(0), lines);
    guest g(c, true);
    c.advance(2s);
    expect_one_line(lines, {"wrong_key", "guest", "same key file"});
    expect_one_line(g.lines, {"wrong_key", "n0:1", "same key file"});
    c.advance(48s);
    EXPECT_EQ(lines.size() + g.lines.size(), 2u);
}

TEST(alarms, of_another_key_make_the_dialling_node_unready) {
    cluster c(1, seed(1));
    guest g(c, true);
    c.advance(1min);
    EXPECT_EQ(g.node->body()->parts.readiness(), dunlin::readiness::wrong_key);
    EXPECT_EQ(c.node(0).body()->parts.readiness(), dunlin::readiness::ready);
}

TEST(alarms, of_a_peer_that_was_away_end_when_it_returns) {
    cluster c(2, seed(1));
    auto const lasting = [&] {
        return std::ranges::count_if(c.node(1).body()->context.alarms.recent, [](auto const& a) { return !a.ended; });
    };
    c.advance(2s);
    c.kill(0);
    c.advance(5min);
    EXPECT_EQ(lasting(), 1);
    auto const raised = c.alarms(1).size();
    c.restart(0);
    c.advance(1min);
    EXPECT_EQ(lasting(), 0);
    EXPECT_EQ(c.alarms(1).size(), raised) << "on_alarm gets only alarms";
}

TEST(alarms, of_a_missing_key_are_one_line_at_both_nodes) {
    cluster c(1, seed(2));
    words lines;
    write_lines(c.node(0), lines);
    guest g(c, false);
    c.advance(2s);
    expect_one_line(lines, {"peer_without_key", "guest", "same key file"});
    expect_one_line(g.lines, {"key_missing", "n0:1", "same key file"});
    c.advance(48s);
    EXPECT_EQ(lines.size() + g.lines.size(), 2u);
}

TEST(alarms, of_a_peer_that_cannot_be_reached_wait_until_it_lasts) {
    cluster c(2, seed(3));
    c.advance(10s);
    words lines;
    write_lines(c.node(0), lines);
    c.kill(1);
    c.advance(2s);
    EXPECT_TRUE(lines.empty()) << lines[0];
    c.advance(50s);
    expect_one_line(lines, {"warning", "n1:1"});
    c.advance(1h);
    EXPECT_EQ(lines.size(), 1u) << "nothing has changed: " << lines.back();
    c.restart(1);
    c.advance(2min);
    c.kill(1);
    c.advance(1min);
    EXPECT_EQ(lines.size(), 2u) << "it was back, and is gone again";
}

TEST(alarms, of_members_that_are_gone_are_one_for_each) {
    cluster c(6, seed(7));
    ASSERT_SETTLES(c);
    c.advance(10s);
    for (std::size_t i = 3; i < 6; ++i) c.kill(i);
    c.advance(10min);
    for (std::size_t i = 0; i < 3; ++i) {
        auto& told = c.alarms(i);
        EXPECT_EQ(told.size(), 3u) << c.describe();
        for (auto& text : told) {
            EXPECT_NE(text.find("dunlin remove"), text.npos) << "what to do: " << text;
            EXPECT_EQ(text.find(".hpp"), text.npos) << "a place in the source: " << text;
        }
    }
}

TEST(alarms, do_not_come_of_a_node_without_a_file_that_stops) {
    cluster c(3, seed(8), [](std::size_t i, dunlin::options& o) {
        if (i == 2) o.data(":memory:");
    });
    c.advance(10s);
    change(c, 2, "alice", [](player& p) { p.score += 1; });
    c.stop(2);
    c.advance(10min);
    for (std::size_t i = 0; i < 2; ++i) EXPECT_TRUE(c.alarms(i).empty()) << c.describe();
}

TEST(alarms, all_go_to_the_handler_that_is_set) {
    cluster c(2, seed(4));
    c.advance(10s);
    words lines;
    c.node(0).body()->context.alarms.write_line = [&](std::string const& line) { lines.push_back(line); };
    c.kill(1);
    c.advance(5min);
    EXPECT_EQ(c.alarms(0).size(), 1u) << c.describe();
    EXPECT_TRUE(lines.empty()) << lines[0];
}

TEST(alarms, of_a_disk_that_fails_are_one_line) {
    cluster c(1, seed(5));
    words lines;
    write_lines(c.node(0), lines);
    c.disk(0).add(sim::disk_fault(sim::on_sync, 1).for_good());
    change(c, 0, "alice", [](player& p) { p.score += 1; });
    c.advance(30s);
    expect_one_line(lines, {"error", "node.db"});
}

TEST(alarms, of_a_clock_that_is_off_are_one_line_with_the_address) {
    cluster c(2, seed(6));
    ASSERT_SETTLES(c);
    words lines;
    write_lines(c.node(0), lines);
    c.clock(1).skew(1h);
    for (int k = 0; k < 5; ++k) {
        change(c, 1, "alice", [](player& p) { p.score += 1; });
        c.advance(10s);
    }
    expect_one_line(lines, {"clock", "n1", "NTP"});
}
