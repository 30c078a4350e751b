// A suspended machine or a stopped process resumes. It must not erase objects whose deadline other nodes have extended
// in the meantime.
#include "cluster_fixture.hpp"

namespace asleep {
using namespace clusters;

struct stay {
    dunlin::latest<std::string> user;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(stay, user, expires)
struct hotel {
    dunlin::map<std::string, stay> rooms;
};
DUNLIN_OBJECT(hotel, rooms)

void keep(cluster& c, std::size_t i, std::chrono::milliseconds time) {
    c.run(i, [time](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<stay> s = co_await n.open<stay>("s");
        dunlin::ref<hotel> h = co_await n.open<hotel>("h");
        if (!s.exists()) {
            s->user = "Ann";
            h->rooms["1"]->user = "Ann";
        }
        s->expires.keep(time);
        h->rooms["1"]->expires.keep(time);
        co_await n.seal().saved();
    });
}
std::string guests(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<std::string> {
        dunlin::ref<stay> s = co_await n.open<stay>("s");
        dunlin::ref<hotel> h = co_await n.open<hotel>("h");
        auto room = h->rooms.find("1");
        co_return s->user.value() + (room ? room->user.value() : "");
    });
}

/// Node 0 sets the deadline and is then away for `time`, while node 1 keeps extending the deadline. No message reaches
/// node 0 meanwhile. The other nodes have given up their links to it, but node 0 does not know that.
void is_away(cluster& c, bool asleep, std::chrono::seconds time) {
    keep(c, 0, 60s);
    ASSERT_SETTLES(c);
    c.advance(10s);
    asleep ? c.sleep(0) : c.hold(0);
    c.partition({0}, {1, 2});
    for (auto gone = 0s; gone < time; gone += 20s) {
        c.advance(20s);
        keep(c, 1, 60s);
    }
    c.heal();
    asleep ? c.wake(0) : c.release(0);
    for (int k = 0; k < 12; ++k) {
        c.advance(10s);
        keep(c, 1, 60s);
        EXPECT_EQ(guests(c, 1), "AnnAnn")
            << (asleep ? "asleep" : "stopped") << " for " << time.count() << " s, " << 10 * k << " s later";
        EXPECT_EQ(guests(c, 2), "AnnAnn");
    }
    EXPECT_EQ(guests(c, 0), "AnnAnn") << c.describe();
    c.advance(5min); // the data expires when nobody extends the deadline
    EXPECT_EQ(guests(c, 0) + guests(c, 1) + guests(c, 2), "");
}
} // namespace asleep

using namespace asleep;

TEST(asleep, a_machine_takes_nothing_away_that_was_put_off) {
    std::uint64_t s = 7600;
    for (auto time : {80s, 180s, 900s}) {
        cluster c(3, seed(++s));
        is_away(c, true, time);
    }
}

TEST(asleep, a_process_that_was_stopped_neither) {
    std::uint64_t s = 7700;
    for (auto time : {80s, 180s, 900s}) {
        cluster c(3, seed(++s));
        is_away(c, false, time);
    }
}

// After node 0 wakes up, it receives nothing from the others at first, because the links are slow to come back.
TEST(asleep, and_cut_off_when_it_wakes_it_waits) {
    for (bool sleeps : {true, false}) {
        cluster c(3, seed(7800 + sleeps));
        keep(c, 0, 60s);
        ASSERT_SETTLES(c);
        c.advance(10s);
        sleeps ? c.sleep(0) : c.hold(0);
        c.partition({0}, {1, 2});
        for (int k = 0; k < 10; ++k) {
            c.advance(20s);
            keep(c, 1, 60s);
        }
        sleeps ? c.wake(0) : c.release(0);
        for (int k = 0; k < 10; ++k) {
            c.advance(20s);
            keep(c, 1, 60s);
        }
        c.heal();
        c.advance(30s);
        keep(c, 1, 60s);
        ASSERT_SETTLES(c);
        for (std::size_t i : {0, 1, 2}) EXPECT_EQ(guests(c, i), "AnnAnn") << i;
    }
}

// No node has a file, so the cluster has no members. Then only its links can tell a node that another node may have
// extended the deadline. A node without links must therefore not erase the objects.
TEST(asleep, and_cut_off_where_no_node_has_a_file_it_waits) {
    for (bool sleeps : {true, false}) {
        cluster c(2, seed(7900 + sleeps), [](std::size_t, dunlin::options& o) { o.data(":memory:"); });
        keep(c, 0, 60s);
        ASSERT_SETTLES(c);
        c.advance(10s);
        if (sleeps) c.sleep(0);
        c.partition({0}, {1});
        for (int k = 0; k < 10; ++k) {
            c.advance(20s);
            keep(c, 1, 60s);
        }
        if (sleeps) c.wake(0);
        for (int k = 0; k < 10; ++k) {
            c.advance(20s);
            keep(c, 1, 60s);
        }
        c.heal();
        c.advance(20s);
        ASSERT_SETTLES(c);
        for (std::size_t i : {0, 1}) EXPECT_EQ(guests(c, i), "AnnAnn") << i;
        c.advance(5min); // the data expires when nobody extends the deadline
        EXPECT_EQ(guests(c, 0) + guests(c, 1), "");
    }
}
