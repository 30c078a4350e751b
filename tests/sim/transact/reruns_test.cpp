// When the function of a transaction runs again, and what it gets then.
#include "../decision_fixture.hpp"

namespace reruns {
using namespace decided;
using dunlin::transaction;

struct task {
    dunlin::indexed<dunlin::latest<std::string>> queue;
    dunlin::indexed<dunlin::latest<std::int64_t>> rank;
    dunlin::latest<std::string> note;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(task, queue, rank, note, rule)

namespace {

void put(cluster& c, std::size_t i, std::string const& key, std::string const& queue, std::int64_t rank) {
    c.run(i, [&](dunlin::node& n) { return n.create<task>(key, [&](task& t) { t.queue = queue, t.rank = rank; }); });
}

/// Runs `read` and a change at node 0. During the first run, `meanwhile` happens. Returns the number of runs.
template <class Read> int runs_beside(cluster& c, Read read, std::function<void()> const& meanwhile) {
    c.discard_first_runs(false);
    int runs = 0;
    bool has_ended = false;
    auto const note = [](task& t) { t.queue = "elsewhere", t.rank = 1000; };
    auto const f = [&](transaction t) -> awaitable<void> {
        auto reading = read(t);
        co_await std::move(reading);
        co_await t.create<task>(note);
        if (++runs == 1) co_await c.time().sleep(1s);
    };
    c.spawn(0, [&](dunlin::node& n) -> awaitable<void> {
        co_await n.transact(f);
        has_ended = true;
    });
    c.advance(200ms);
    meanwhile();
    EXPECT_TRUE(c.time().run_until([&] { return has_ended; }, 1min));
    return runs;
}

TEST(a_query, conflicts_only_with_the_objects_that_it_could_select) {
    voting_cluster c(3, seed(1));
    std::string const mail = "a name that is longer than a term: mail",
                      print = "a name that is longer than a term: print";
    put(c, 0, "a", mail, 10);
    put(c, 0, "b", mail, 20);
    auto const low_ranks = [&](transaction const& t) {
        return t.all<task>()
            .where(&task::queue, mail)
            .order_by(&task::rank)
            .at_most(5)
            .count(boost::asio::use_awaitable);
    };
    auto const oldest = [&](transaction const& t) {
        return t.all<task>().where(&task::queue, mail).order_by(&task::rank).first();
    };
    EXPECT_EQ(runs_beside(c, low_ranks, [&] { put(c, 1, "c", print, 1); }), 1);
    EXPECT_EQ(runs_beside(c, low_ranks, [&] { put(c, 1, "d", mail, 6); }), 1);
    EXPECT_EQ(runs_beside(c, low_ranks, [&] { put(c, 1, "e", mail, 5); }), 2);
    EXPECT_EQ(runs_beside(c, oldest, [&] { put(c, 1, "f", mail, 30); }), 1);
    EXPECT_EQ(runs_beside(c, oldest, [&] { put(c, 1, "g", mail, 4); }), 2);
}

TEST(a_simulated_cluster, throws_the_first_run_away) {
    voting_cluster c(3, seed(1));
    put(c, 0, "a", "mail", 0);
    int runs = 0;
    auto const count = [&](task& t) { t.note = t.note.value() + std::to_string(++runs); };
    auto const whole = [&](transaction t) -> awaitable<void> {
        auto const own = co_await t.get<task>("a");
        count(*own);
    };
    auto const one = c.run(0, [](dunlin::node& n) { return n.get<task>("a"); });
    c.run(0, [&](dunlin::node& n) { return n.transact(whole); });
    c.run(0, [&](dunlin::node& n) { return n.update(one, count); });
    for (int k = 0; k < 2; ++k) c.run(0, [&](dunlin::node& n) { return n.transact_once("id", whole); });
    EXPECT_EQ(one->note.value(), "246");
    EXPECT_EQ(runs, 6);
    EXPECT_TRUE(figures(c, 0).conflicts.empty());
}

TEST(an_update, that_runs_again_sees_the_change_that_has_won) {
    voting_cluster c(3, seed(1));
    put(c, 0, "a", "mail", 0);
    c.advance(1s);
    for (std::size_t i = 0; i < 3; ++i)
        c.spawn(i, [&](dunlin::node& n) -> awaitable<void> {
            auto const change = [](task& t) {
                t.queue = t.rank == 0 ? "first" : "";
                t.rank += 1;
            };
            auto const one = co_await n.get<task>("a");
            co_await n.update(one, change);
        });
    c.advance(10s);
    EXPECT_EQ(c.node(0).local<task>("a")->rank, 3);
    EXPECT_EQ(c.node(0).local<task>("a")->queue.value(), "");
}

awaitable<void> keep_moving(cluster& c, std::size_t i, bool const& ends, nanoseconds& longest) {
    for (int k = 0; !ends; ++k) {
        auto const move = [k](transaction t) -> awaitable<void> {
            auto const from = co_await t.get<task>(key_of(k % 10));
            auto const to = co_await t.get<task>(key_of((k + 3) % 10));
            from->rank = from->rank.value() - k;
            to->rank = to->rank.value() + k;
        };
        auto const began = c.time().now();
        co_await c.node(i).transact(move);
        longest = std::max<nanoseconds>(longest, c.time().now() - began);
        co_await c.time().sleep(100ms);
    }
}

TEST(a_report, of_a_minute_sees_one_moment_and_delays_no_writer) {
    for (bool const is_declared : {false, true}) {
        bool ends = false;
        nanoseconds longest{};
        voting_cluster c(3, seed(2));
        c.discard_first_runs(false);
        for (int k = 0; k < 10; ++k) put(c, 0, key_of(k), "mail", 100);
        c.spawn(1, [&](dunlin::node&) { return keep_moving(c, 1, ends, longest); });
        int runs = 0;
        auto const sum_slowly = [&](transaction t) -> awaitable<std::int64_t> {
            ++runs;
            std::int64_t sum = 0;
            for (int k = 0; k < 10; ++k) {
                auto const one = co_await t.get<task>(key_of(k));
                sum += one->rank.value();
                co_await c.time().sleep(6s);
            }
            auto const all = t.all<task>();
            auto const ranks = co_await all.aggregate(&task::rank);
            co_return sum + ranks.sum();
        };
        EXPECT_EQ(c.run(0,
                        [&](dunlin::node& n) {
                            return is_declared ? n.transact_read_only(sum_slowly) : n.transact(sum_slowly);
                        }),
                  2000);
        EXPECT_EQ(runs, is_declared ? 1 : 2);
        EXPECT_LT(longest, 100ms);
        ends = true;
        c.advance(1s);
    }
}

TEST(a_report, fails_with_a_clear_error_if_too_much_changes_or_if_it_writes) {
    cluster c(1, seed(3), {}, false);
    c.set_thresholds({.report_bytes = 1000});
    c.discard_first_runs(false);
    c.restart(0);
    std::string failure;
    auto const read = [&](bool writes) {
        c.spawn(0, [&, writes](dunlin::node& n) -> awaitable<void> {
            auto const f = [&](transaction t) -> awaitable<void> {
                auto const one = co_await t.get<task>("a");
                if (writes) one->note = "changed";
                co_await c.time().sleep(10s);
                co_await t.get<task>("a");
            };
            try {
                co_await n.transact_read_only(f);
            } catch (boost::system::system_error const& e) { failure = e.what(); }
        });
        c.advance(1s);
    };
    put(c, 0, "a", "mail", 1);
    read(true);
    EXPECT_NE(failure.find("read-only, so it cannot change task 'a'"), std::string::npos) << failure;
    read(false);
    for (int k = 0; k < 20; ++k) put(c, 0, key_of(k), "mail", 1);
    c.advance(20s);
    EXPECT_NE(failure.find("have changed during this transaction"), std::string::npos) << failure;
}

/// Runs f(i) at all nodes at once, so that some of their transactions must run again.
void at_all_nodes(cluster& c, std::function<awaitable<void>(dunlin::node&, std::size_t)> const& f) {
    for (std::size_t i = 0; i < c.size(); ++i) c.spawn(i, [&, i](dunlin::node& n) { return f(n, i); });
    c.advance(10s);
}

TEST(a_retry, gets_what_the_first_run_has_moved_away) {
    voting_cluster c(3, seed(4));
    put(c, 0, "a", "mail", 0);
    c.advance(1s);
    std::string const text(40, 'x');
    at_all_nodes(c, [&](dunlin::node& n, std::size_t) -> awaitable<void> {
        auto append = [own = text](task& t) mutable { t.note = t.note.value() + std::string(std::move(own)); };
        auto const one = co_await n.get<task>("a");
        co_await n.update(one, append);
        auto whole = [own = text](transaction t) mutable -> awaitable<void> {
            auto const taken = std::move(own);
            auto const same = co_await t.get<task>("a");
            same->note = same->note.value() + taken;
        };
        co_await n.transact(whole);
    });
    EXPECT_EQ(c.node(0).open_now<task>("a")->note.value().size(), 6 * text.size());
    EXPECT_FALSE(figures(c, 0).conflicts.empty() && figures(c, 1).conflicts.empty());
}

TEST(a_bulk_update, tests_each_object_in_the_transaction_that_changes_it) {
    voting_cluster c(3, seed(5));
    for (int k = 0; k < 5; ++k) put(c, 0, key_of(k), "new", 0);
    std::size_t taken = 0;
    at_all_nodes(c, [&](dunlin::node& n, std::size_t) -> awaitable<void> {
        auto const take = [](task& t) { t.queue = "taken"; };
        auto const fresh = n.all<task>().where(&task::queue, "new");
        auto const count = co_await fresh.update(take);
        taken += count;
    });
    EXPECT_EQ(taken, 5U);
}

} // namespace
} // namespace reruns
