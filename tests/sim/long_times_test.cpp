// The longest durations that a program can write. They must mean "for ever", not "no time".
#include "cluster_fixture.hpp"
#include <boost/asio/as_tuple.hpp>

namespace long_times {
using namespace clusters;
using boost::asio::as_tuple;
using boost::asio::deferred;

struct pass {
    dunlin::latest<std::string> who;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(pass, who, expires)
struct purse {
    dunlin::bounded_counter money;
};
DUNLIN_OBJECT(purse, money)
struct door {
    dunlin::map<std::string, dunlin::expiry> keys;
};
DUNLIN_OBJECT(door, keys)

/// Whether f(node) is still waiting after a day.
template <class F> bool waits(cluster& c, std::size_t i, F f) {
    auto ended = std::make_shared<bool>(false);
    c.spawn(i, [f, ended](dunlin::node& n) -> awaitable<void> {
        co_await f(n);
        *ended = true;
    });
    c.advance(24h);
    return !*ended;
}
} // namespace long_times

using namespace long_times;

TEST(long_times, of_copies_wait_for_ever) {
    cluster c(1, seed(7900));
    auto copies = [](auto time) {
        return [time](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<player> p = co_await n.open<player>("a");
            p->score += 1;
            auto r = n.seal();
            co_await r.copies(2, time, as_tuple(deferred));
        };
    };
    EXPECT_TRUE(waits(c, 0, copies(std::chrono::milliseconds::max())));
    EXPECT_TRUE(waits(c, 0, copies(std::chrono::hours::max())));
    EXPECT_TRUE(waits(c, 0, copies(std::chrono::nanoseconds::max())));
    EXPECT_TRUE(waits(c, 0, copies(std::chrono::nanoseconds::max() - 1ns)));
    EXPECT_FALSE(waits(c, 0, copies(1h)));
    EXPECT_FALSE(waits(c, 0, copies(std::chrono::hours::min())));
}

TEST(long_times, of_open_wait_for_the_cluster) {
    for (bool by_option : {true, false}) {
        cluster c(2, seed(7910), [by_option](std::size_t, dunlin::options& o) {
            if (by_option) o.sync_deadline(std::chrono::hours::max());
        });
        change(c, 0, "a", [](player& p) { p.score += 7; }, true);
        c.kill(1);
        c.disk(1).load({});
        c.skip_runs(1);
        c.partition({0}, {1});
        c.restart(1);
        long found = -1;
        c.spawn(1, [&, by_option](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<player> p;
            if (by_option)
                p = co_await n.open<player>("a");
            else
                p = co_await n.open<player>("a", std::chrono::seconds::max());
            found = p->score;
        });
        c.advance(1h);
        EXPECT_EQ(found, -1) << "it has not heard from anybody";
        c.heal();
        c.advance(2min);
        EXPECT_EQ(found, 7);
    }
}

TEST(long_times, of_deadlines_are_for_ever) {
    cluster c(2, seed(7920));
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        for (int k = 0; k < 4; ++k) {
            dunlin::ref<pass> p = co_await n.open<pass>(key_of(k));
            p->who = "Ann";
            if (k == 0) p->expires(std::chrono::seconds::max());
            if (k == 1) p->expires.keep(std::chrono::hours::max());
            if (k == 2) p->expires(std::chrono::milliseconds::max());
            if (k == 3) p->expires.keep(std::chrono::milliseconds::max());
        }
        dunlin::ref<door> d = co_await n.open<door>("d");
        d->keys["a"](std::chrono::hours::max());
        d->keys["b"](std::chrono::minutes::max());
        co_await n.seal().saved();
    });
    c.advance(3h);
    for (std::size_t i : {0, 1})
        c.run(i, [](dunlin::node& n) -> awaitable<void> {
            for (int k = 0; k < 4; ++k) {
                dunlin::ref<pass> p = co_await n.open<pass>(key_of(k));
                EXPECT_TRUE(p.exists()) << k;
                EXPECT_FALSE(p->expires.is_over()) << k;
                EXPECT_GT(p->expires.left(), 24h * 365 * 1000) << k;
            }
            dunlin::ref<door> d = co_await n.open<door>("d");
            EXPECT_EQ(d->keys.size(), 2u);
        });
}

TEST(long_times, of_a_spend_wait_for_its_rights) {
    cluster c(2, seed(7930));
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<purse> p = co_await n.open<purse>("a");
        p->money.deposit(10);
        co_await n.seal().saved();
    });
    ASSERT_SETTLES(c);
    c.advance(5s);
    c.partition({0}, {1});
    auto spend = [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<purse> p = co_await n.open<purse>("a");
        co_await p.spend(p->money, 9, std::chrono::hours::max(), as_tuple(deferred));
    };
    EXPECT_TRUE(waits(c, 1, spend));
    c.heal();
    c.advance(2min);
}

// With the longest possible remove_after, no member is ever removed.
TEST(long_times, of_silence_remove_nobody) {
    cluster c(3, seed(7940), [](std::size_t, dunlin::options& o) { o.remove_after(std::chrono::hours::max()); });
    change(c, 0, "a", [](player& p) { p.score += 1; }, true);
    ASSERT_SETTLES(c);
    c.kill(2);
    c.advance(3h);
    c.restart(2);
    c.advance(1min);
    EXPECT_EQ(score(c, 2, "a"), 1);
    for (auto& a : c.alarms(2)) EXPECT_EQ(a.find("removed"), a.npos) << a;
}
