// Transactions, atomics, queries, watches and jobs of a threaded_node. These tests also run under ThreadSanitizer.
#include "folder.hpp"
#include "satchel.hpp"
#include <csignal>
#include <future>
#include <gtest/gtest.h>
#include <latch>
#include <semaphore>
#include <thread>

namespace threaded_calls {
using namespace std::chrono_literals;
using dunlin::node_errc, dunlin::the, dunlin::threaded_node, satchels::error_from;

struct wallet {
    dunlin::indexed<dunlin::latest<std::int64_t>> coins;
    dunlin::text notes;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(wallet, coins, notes, rule)

struct gamer {
    dunlin::unique<std::string> nick;
    dunlin::indexed<dunlin::counter> score;
    dunlin::indexed<dunlin::latest<std::string>> team;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(gamer, nick, score, team, life)

struct hall {
    dunlin::indexed<dunlin::counter> guests;
    dunlin::flag is_open;
};
DUNLIN_OBJECT(hall, guests, is_open)

struct tour {
    dunlin::latest<std::vector<std::string>> halls;
    dunlin::reference<tour> next;
};
DUNLIN_OBJECT(tour, halls, next)

struct ticket {
    dunlin::unique<int> number;
    dunlin::latest<std::string> note;
    dunlin::indexed<dunlin::latest<std::string>> label;
    dunlin::siblings<std::string> remark;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(ticket, number, note, label, remark, rule)

struct probe {
    static constexpr dunlin::sharded_in home{"probes"};
    dunlin::latest<int> level;
};
DUNLIN_OBJECT(probe, level)

namespace {

/// Values that other threads report.
template <class T> class inbox {
    std::mutex mutex_;
    std::condition_variable changed_;
    std::deque<T> values_;

public:
    void put(T value) {
        std::lock_guard const locked(mutex_);
        values_.push_back(std::move(value));
        changed_.notify_all();
    }
    T take() {
        std::unique_lock locked(mutex_);
        if (!changed_.wait_for(locked, 2min, [&] { return !values_.empty(); })) throw std::runtime_error("no value");
        auto first = std::move(values_.front());
        values_.pop_front();
        return first;
    }
    bool empty() {
        std::lock_guard const locked(mutex_);
        return values_.empty();
    }
};

auto with_coins(std::int64_t coins) {
    return [coins](wallet& w) { w.coins = coins; };
}
void add_guest(hall& h) { h.guests += 1; }
auto alarms_to(inbox<std::string>& alarms) {
    return [&alarms](dunlin::node& n) { n.on_alarm([&alarms](std::string const& text) { alarms.put(text); }); };
}
dunlin::options listening(dunlin::test::temporary_folder const& folder, char const* file) {
    return dunlin::options().data(folder.file(file)).listen("127.0.0.1:0");
}

// ---- transactions

TEST(a_plain_transaction, keeps_the_sum_and_pushes_one_job_for_each_commit) {
    dunlin::test::temporary_folder const folder;
    inbox<std::string> sent;
    threaded_node const first(listening(folder, "a.db"));
    for (int k = 0; k < 3; ++k) first.create<wallet>(k, with_coins(100));
    threaded_node const second(listening(folder, "b.db").join(first.address()));
    first.queue("mails").work([&](dunlin::queued_job const& job) { sent.put(job.payload); });
    std::atomic<int> paid = 0;
    auto const pay = [&](threaded_node const& db, int from_key) {
        auto const mails = db.queue("mails");
        for (int k = 0; k < 15; ++k) try {
                db.transact(
                    [&] {
                        auto const from = db.get<wallet>(from_key), to = db.get<wallet>((from_key + 1 + k % 2) % 3);
                        mails.push("paid");
                        to->coins += 70;
                        to->notes.append("x");
                        EXPECT_NE(to.json(), "");
                        if (from->coins < 70) throw std::range_error("too little");
                        from->coins -= 70;
                    },
                    2min);
                ++paid;
            } catch (std::range_error const&) { continue; }
    };
    { std::jthread const a(pay, std::cref(first), 0), b(pay, std::cref(first), 1), c(pay, std::cref(second), 2); }
    first.transact_read_only([&] {
        std::int64_t sum = 0;
        std::size_t notes = 0;
        for (auto const& one : first.all<wallet>()) {
            EXPECT_GE(one->coins, 0);
            sum += one->coins, notes += one->notes.size();
        }
        EXPECT_EQ(sum, 300);
        EXPECT_EQ(notes, std::size_t(paid));
    });
    EXPECT_GT(paid, 0);
    for (int k = 0; k < paid; ++k) EXPECT_EQ(sent.take(), "paid");
    first.queue("mails").push("last");
    EXPECT_EQ(sent.take(), "last");
}

TEST(a_plain_transaction, runs_without_the_lock_and_again_after_a_conflict) {
    threaded_node const db(dunlin::test::in_memory());
    db.create<wallet>(7, with_coins(1));
    std::vector<std::string> runs;
    auto const result = db.transact([&, note = std::string("a note that it moves away")]() mutable {
        auto own = db.get<wallet>(7);
        runs.push_back(std::move(note));
        if (runs.size() == 1) std::thread([&] { db.update<wallet>(7, with_coins(10)); }).join();
        own->coins += 1;
        return own;
    });
    EXPECT_EQ(runs, std::vector<std::string>(2, "a note that it moves away"));
    EXPECT_EQ(result->coins, 11);
    EXPECT_EQ(error_from([&] { result->coins = 0; }), node_errc::bad_call);
    EXPECT_EQ(db.get<wallet>(7)->coins, 11);
}

TEST(a_plain_transaction, stores_what_its_first_run_has_moved) {
    inbox<std::string> sent;
    threaded_node const db(dunlin::test::in_memory());
    auto const mails = db.queue("mails");
    mails.work([&](dunlin::queued_job const& job) { sent.put(job.payload); });
    db.create<ticket>("a", [](ticket& t) { t.number = 1; });
    std::vector<std::string> texts(4, "a text that is too long for the string itself");
    auto const text = texts[0];
    int runs = 0;
    db.transact([&] {
        auto const own = db.get<ticket>("a");
        // NOLINTBEGIN(performance-move-const-arg): programs write that
        own->note = std::move(texts[0]);
        own->label = std::move(texts[1]);
        own->remark = std::move(texts[2]);
        mails.push(std::move(texts[3]), -5ms);
        // NOLINTEND(performance-move-const-arg)
        if (++runs == 1) std::thread([&] { db.update<ticket>("a", [](ticket& t) { t.note = "rival"; }); }).join();
    });
    EXPECT_EQ(runs, 2);
    EXPECT_EQ(texts, std::vector(4, text));
    EXPECT_EQ(db.get<ticket>("a")->note, text);
    EXPECT_EQ(sent.take(), text);
}

TEST(a_plain_transaction, creates_the_rows_that_its_first_run_has_moved) {
    threaded_node const db(dunlin::test::in_memory());
    db.create<ticket>("a", [](ticket& t) { t.number = 1; });
    std::vector<int> numbers{2, 3};
    int runs = 0;
    db.transact([&] {
        db.get<ticket>("a")->note = "own";
        db.all<ticket>().create_many(std::move(numbers), [](ticket& t, int number) { t.number = number; });
        if (++runs == 1) std::thread([&] { db.update<ticket>("a", [](ticket& t) { t.note = "rival"; }); }).join();
    });
    EXPECT_EQ(runs, 2);
    EXPECT_EQ(db.all<ticket>().count(), 3U);
}

TEST(a_lookup, does_not_cut_a_number_to_its_field) {
    threaded_node const db(dunlin::test::in_memory());
    db.create<ticket>("a", [](ticket& t) { t.number = 1; });
    auto const too_large = (std::int64_t(1) << 32) + 1;
    EXPECT_TRUE(db.find(&ticket::number, std::int64_t(1)));
    EXPECT_TRUE(db.find(&ticket::number, 1.0));
    EXPECT_FALSE(db.find(&ticket::number, 1.5));
    EXPECT_FALSE(db.find(&ticket::number, too_large));
    EXPECT_FALSE(db.run([&](dunlin::node& n) { return n.find(&ticket::number, too_large); }));
    EXPECT_EQ(error_from([&] { db.get(&ticket::number, 1e300); }), node_errc::not_found);
    EXPECT_EQ(error_from([&] { db.all<ticket>().get_or_create(&ticket::number, too_large, [](ticket&) {}); }),
              dunlin::crdt_errc::out_of_bound);
}

TEST(a_second_bound, narrows_a_query_and_never_widens_it) {
    threaded_node const db(dunlin::test::in_memory());
    for (int k = -2; k < 10; ++k) db.create<wallet>(k + 5, with_coins(k));
    auto const by_coins = db.all<wallet>().order_by(&wallet::coins);
    EXPECT_EQ(by_coins.at_least(8).at_least(-1).count(), 2U);
    EXPECT_EQ(by_coins.at_least(-1).at_least(8).count(), 2U);
    EXPECT_EQ(by_coins.at_most(-1).at_most(8).count(), 2U);
}

TEST(a_plain_transaction, is_joined_by_each_call) {
    threaded_node const db(dunlin::test::in_memory());
    auto const rich = db.all<wallet>().where(the(&wallet::coins) > 5).order_by(&wallet::coins);
    db.create<wallet>("gone", with_coins(9));
    for (bool const commits : {false, true}) {
        db.transact([&] {
            db.create<wallet>("a", with_coins(1));
            EXPECT_EQ(db.change<wallet>("a", [](wallet& w) { return (w.coins += 1).value(); }), 2);
            db.update<wallet>("a", [](wallet& w) { w.coins += 4; });
            db.transact([&] { db.all<wallet>().get_or_create("b", with_coins(7)); });
            EXPECT_TRUE(db.erase<wallet>("gone"));
            for (auto const& one : rich) one->coins += 10;
            rich.update([](wallet& w) { w.coins += 100; });
            db.create<hall>(add_guest);
            EXPECT_EQ(rich.count(), 2U);
            EXPECT_EQ(db.all<wallet>().count(), 2U);
            EXPECT_EQ(db.all<wallet>().keys().read().keys, std::vector<std::string>({"a", "b"}));
            EXPECT_EQ(rich.first()->coins, 116);
            EXPECT_EQ(rich.page().back()->coins, 117);
            EXPECT_EQ(db.load<wallet>({"b"})[0]->coins, 117);
            return commits;
        });
        EXPECT_EQ(rich.aggregate(&wallet::coins).sum(), commits ? 233 : 9);
        EXPECT_EQ(db.all<hall>().count(), std::size_t(commits));
    }
}

TEST(a_plain_transaction, refuses_what_it_could_not_undo) {
    threaded_node const db(dunlin::test::in_memory()), other(dunlin::test::in_memory());
    auto const mails = db.queue("mails");
    db.change<hall>("h", add_guest);
    auto const before = db.create<wallet>(1, with_coins(5));
    std::vector<std::function<void()>> const calls{
        [&] { db.change<hall>("h", add_guest); },
        [&] { db.get<hall>("h")->guests += 1; },
        [&] { db.erase<hall>("h"); },
        [&] { db.all<hall>().erase(); },
        [&] { db.atomic([] {}); },
        [&] { db.run([](dunlin::node&) {}); },
        [&] { db.watch<hall>(); },
        [&] { db.saved(); },
        [&] { db.transact_once("id", [] {}); },
        [&] { before->coins.value(); },
        [&] { db.update<wallet>(1, [&](wallet& w) { w.coins = before->coins; }); },
        [&] { db.transact_read_only([&] { db.create<wallet>(with_coins(1)); }); },
        [&] { mails.cancel("id"); },
        [&] { other.change<hall>("h", add_guest); }};
    for (int k = 0; auto const& one : calls)
        EXPECT_EQ(error_from([&] { db.transact(one); }), node_errc::bad_call) << k++;
    EXPECT_EQ(db.get<hall>("h")->guests, 1);
    EXPECT_EQ(db.all<wallet>().count(), 1U);
    EXPECT_EQ(db.transact([&, old = dunlin::snapshot<wallet>(before)] { return old->coins.value(); }), 5);
}

TEST(a_plain_transaction, is_joined_by_the_functions_of_its_calls_and_by_coroutines) {
    threaded_node const db(dunlin::test::in_memory());
    db.create<wallet>(1, with_coins(5));
    for (bool const commits : {false, true}) {
        std::vector<dunlin::snapshot<wallet>> steps;
        db.transact([&] {
            auto const copy = [&](wallet& w) { w.coins = db.update<wallet>(1, with_coins(6))->coins, w.notes = "new"; };
            steps.emplace_back(db.create<wallet>(2, copy));
            EXPECT_THROW(db.update<wallet>(2, [](wallet& w) { w.coins = 0, throw std::range_error(""); }),
                         std::range_error);
            db.transact([](dunlin::transaction t) -> dunlin::awaitable<void> {
                auto const add = [](wallet& w) { w.coins += 10; };
                co_await t.all<wallet>().update(add);
            });
            steps.emplace_back(db.get<wallet>(1));
            return commits;
        });
        EXPECT_EQ(steps.at(0).json(), R"({"coins":6,"notes":"new"})");
        EXPECT_EQ(steps.at(1)->coins, 16);
        EXPECT_EQ(db.all<wallet>().aggregate(&wallet::coins).sum(), commits ? 32 : 5);
    }
}

TEST(a_plain_transaction, fails_if_its_node_is_destroyed_meanwhile) {
    auto owned = std::make_unique<threaded_node>(dunlin::test::in_memory());
    auto const& db = *owned;
    auto const stops = db.watch<hall>();
    std::latch has_begun(1);
    auto const slow = [&] {
        db.create<wallet>(1, with_coins(1));
        has_begun.count_down();
        std::thread([&] { stops.next(); }).join();
        db.create<wallet>(2, with_coins(1));
    };
    auto failure = std::async(std::launch::async, [&] { return error_from([&] { db.transact(slow); }); });
    has_begun.wait();
    owned.reset();
    EXPECT_EQ(failure.get(), node_errc::stopped);
}

TEST(a_plain_transaction, with_an_id_takes_effect_once) {
    threaded_node const db(dunlin::test::in_memory());
    db.create<wallet>(1, with_coins(0));
    for (int k = 0; k < 2; ++k)
        EXPECT_EQ(db.transact_once("order 5", [&] { return (db.get<wallet>(1)->coins += 5).value(); }), 5);
    EXPECT_EQ(db.get<wallet>("1")->coins, 5);
    EXPECT_EQ(error_from([&] { db.transact_once("order 5", [] { return dunlin::keep_changes(false); }); }),
              node_errc::bad_call);
}

// ---- atomics

TEST(a_threaded_atomic, makes_all_its_changes_and_jobs_or_none) {
    inbox<std::string> sent;
    threaded_node const db(dunlin::test::in_memory());
    auto const mails = db.queue("mails");
    mails.work([&](dunlin::queued_job const& job) { sent.put(job.payload); }, dunlin::job_options().concurrency(1));
    db.change<hall>("a", add_guest), db.change<hall>("gone", add_guest);
    for (bool const commits : {false, true}) {
        db.atomic([&] {
            db.get<hall>("a")->guests += 1;
            db.update<hall>("a", add_guest);
            db.change<hall>("b", add_guest);
            db.get_or_create_now<hall>("c", add_guest);
            db.get_or_create_now<hall>("a", add_guest);
            EXPECT_TRUE(db.erase<hall>("gone"));
            EXPECT_FALSE(db.find<hall>("gone"));
            EXPECT_EQ(error_from([&] { db.all<hall>().count(); }), node_errc::bad_call);
            mails.push(commits ? "kept" : "undone");
            return commits;
        });
        EXPECT_EQ(db.all<hall>().aggregate(&hall::guests).sum(), commits ? 5 : 2);
    }
    EXPECT_EQ(sent.take(), "kept");
    auto const result = db.atomic([&] { return db.update<hall>("a", add_guest); });
    db.change<hall>("a", add_guest);
    EXPECT_EQ(result->guests, 4);
}

TEST(a_threaded_atomic, of_a_new_node_sees_the_data_of_its_cluster) {
    for (int const way : {0, 1, 2}) {
        dunlin::test::temporary_folder const folder;
        threaded_node const old(listening(folder, "a.db"));
        old.change<hall>("h", [](hall& h) { h.guests += 1000; });
        threaded_node const added(listening(folder, "b.db").join(old.address()));
        std::int64_t seen = 0;
        auto const look = [&](dunlin::node& n) { return n.atomic([&] { seen = n.open_now<hall>("h")->guests; }); };
        if (way == 0) added.atomic([&] { seen = added.get<hall>("h")->guests; });
        if (way == 1) added.run(look);
        if (way == 2) added.run([&](dunlin::node& n) { return look(n).saved(); });
        EXPECT_EQ(seen, 1000) << way;
    }
}

TEST(a_threaded_atomic, of_a_restarted_node_sees_what_it_has_missed) {
    dunlin::test::temporary_folder const folder;
    threaded_node const other(listening(folder, "a.db"));
    auto own = listening(folder, "b.db");
    own.join(other.address()).sync_deadline(2min);
    threaded_node{own}.change<hall>("h", add_guest);
    other.change<hall>("missed", add_guest);
    threaded_node const again(own);
    std::int64_t seen = 0;
    again.run([&](dunlin::node& n) { n.atomic([&] { seen = n.open_now<hall>("missed")->guests; }); });
    EXPECT_EQ(seen, 1);
}

TEST(a_threaded_atomic, works_offline_on_a_node_that_has_data) {
    dunlin::test::temporary_folder const folder;
    auto own = listening(folder, "b.db");
    {
        threaded_node const old(listening(folder, "a.db"));
        old.change<hall>("h", add_guest);
        threaded_node const added(own.join(old.address()));
        added.change<hall>("h", add_guest);
    }
    threaded_node const alone(own.sync_deadline(1ms));
    alone.atomic([&] { alone.get<hall>("h")->guests += 1; });
    alone.run([](dunlin::node& n) { n.atomic([&] { n.open_now<hall>("h")->guests += 1; }); });
    EXPECT_EQ(alone.get<hall>("h")->guests, 4);
}

TEST(a_threaded_change, that_returns_false_after_a_change_fails_unless_it_keeps_that) {
    threaded_node const db(dunlin::test::in_memory());
    db.change<hall>("h", [](hall& h) { h.guests += 1, h.is_open = true; });
    auto const close = [](hall& h) { return h.is_open = false, h.is_open.value(); };
    EXPECT_EQ(error_from([&] { db.change<hall>("h", close); }), node_errc::bad_call);
    EXPECT_EQ(error_from([&] { db.atomic([&] { db.change<hall>("h", close); }); }), node_errc::bad_call);
    EXPECT_TRUE(db.get<hall>("h")->is_open);
    EXPECT_FALSE(db.change<hall>("h", [](hall& h) { return h.guests.value() > 5; }));
    EXPECT_FALSE(db.change<hall>("h", [](hall& h) { return h.is_open = false, dunlin::keep_changes(h.is_open); }));
    EXPECT_FALSE(db.get<hall>("h")->is_open);

    db.create<wallet>(1, with_coins(1));
    db.transact([&] {
        db.change<wallet>(1, with_coins(2));
        EXPECT_FALSE(db.change<wallet>(1, [](wallet& w) { return w.coins.value() > 5; }));
        EXPECT_EQ(error_from([&] { db.change<wallet>(1, [](wallet& w) { return w.coins = 3, false; }); }),
                  node_errc::bad_call);
    });
    EXPECT_EQ(db.get<wallet>(1)->coins, 2);
}

// ---- queries

TEST(a_threaded_query, gives_snapshots_of_any_number_of_objects) {
    threaded_node const db(dunlin::test::in_memory());
    std::vector<int> numbers(1200);
    std::iota(numbers.begin(), numbers.end(), 0);
    auto const fill = [](gamer& g, int k) {
        g.nick = "n" + std::to_string(k), g.score += k, g.team = k % 3 ? "a" : "b";
    };
    EXPECT_EQ(db.all<gamer>().create_many(numbers, fill), 1200U);
    auto const best = db.all<gamer>().order_by(&gamer::score, dunlin::descending);
    std::vector<dunlin::snapshot<gamer>> const all(best.begin(), best.end());
    best.where(&gamer::team, "b").update([](gamer& g) { g.score += 5000; });
    ASSERT_EQ(all.size(), 1200U);
    for (int k = 1199; auto const& one : all) EXPECT_EQ(one->score, k--);

    EXPECT_EQ(std::ranges::distance(db.all<gamer>()), 1200);
    EXPECT_EQ(std::ranges::distance(best.limit(10)), 10);
    EXPECT_EQ(best.first()->nick, "n1197");
    EXPECT_EQ(best.after(best.limit(2).read()[1]).limit(1).page().at(0)->nick, "n1191");
    EXPECT_EQ(best.rank(db.get(&gamer::nick, "n1194").key()), 1U);
    EXPECT_EQ(db.all<gamer>().where_any(&gamer::nick, {"n1", "n2", "x"}).count(), 2U);
    EXPECT_EQ(db.all<gamer>().count_by(&gamer::team).at(0).count, 800U);
    EXPECT_EQ(db.all<gamer>().where(the(&gamer::score) >= 5000).erase(), 400U);
    EXPECT_FALSE(db.all<gamer>().where(&gamer::team, "b").exists());
    EXPECT_EQ(error_from([&] { db.get(&gamer::nick, "n0"); }), node_errc::not_found);
    EXPECT_EQ(error_from([&] { db.get<gamer>("nobody"); }), node_errc::not_found);
}

TEST(a_threaded_loop, gives_each_object_once_also_if_it_moves_them_ahead) {
    threaded_node const db(dunlin::test::in_memory());
    for (int k = 0; k < 1500; ++k) db.change<hall>(k, add_guest);
    for (int steps = 0; auto const& one : db.all<hall>().order_by(&hall::guests)) {
        db.change<hall>(one.key(), add_guest);
        ASSERT_LE(++steps, 1500);
    }
    EXPECT_EQ(db.all<hall>().where(&hall::guests, 2).count(), 1500U);
}

TEST(a_temporary_snapshot, lasts_for_a_loop_over_its_vector) {
    threaded_node const db(dunlin::test::in_memory());
    std::vector<std::string> const keys(20, "a key that is too long to be stored inline");
    db.change<hall>(keys[0], add_guest);
    db.create<tour>(1, [&](tour& t) { t.halls = keys, t.next = 1; });
    std::int64_t sum = 0;
    for (auto const& key : db.get<tour>(1)->halls.value()) {
        db.change<tour>(1, [](tour& t) { t.halls = std::vector<std::string>(); });
        sum += db.get<hall>(key)->guests + std::ssize(db.get<tour>(db.get<tour>(1)->next)->halls.value());
    }
    EXPECT_EQ(sum, 20);
    EXPECT_EQ(db.all<tour>().where(&tour::next, 1).count(), 1U);
}

// ---- watches and jobs

TEST(a_threaded_query, leaves_out_what_its_loop_creates_and_needs_a_limit_for_a_watch) {
    threaded_node const db(dunlin::test::in_memory());
    auto const welcome = [](hall& h) { h.guests += 1; };
    for (int k = 0; k < 1200; ++k) db.change<hall>(std::to_string(k), welcome);
    for (auto const& one : db.all<hall>()) db.change<hall>("copy of " + one.key(), welcome);
    EXPECT_EQ(db.all<hall>().order_by(&hall::guests).read().size(), 2400U);
    EXPECT_EQ(error_from([&] { db.all<hall>().order_by(&hall::guests).watch(); }), node_errc::bad_call);
}

TEST(a_threaded_watch, waits_until_a_change_a_limit_a_request_or_the_stop) {
    threaded_node const db(dunlin::test::in_memory());
    auto const one = db.watch<hall>("h"), all = db.watch<hall>();
    auto const rows = db.all<hall>().order_by(&hall::guests).limit(100).watch();
    EXPECT_EQ(one.next().value().key(), "h");
    EXPECT_TRUE(rows.next().value().empty());
    EXPECT_FALSE(all.next(0s));
    std::jthread([&](std::stop_token const& stop) { EXPECT_FALSE(all.next(stop)); }).request_stop();
    auto waiting = std::async(std::launch::async, [&] { return all.next().value().key(); });
    db.change<hall>("h", add_guest);
    EXPECT_EQ(waiting.get(), "h");
    EXPECT_TRUE(one.next(2min).value().touched(&hall::guests));
    EXPECT_EQ(rows.next().value()[0].value, 1);
    auto ending = std::async(std::launch::async, [&] { return all.next().has_value(); });
    db.stop();
    EXPECT_FALSE(ending.get());
    EXPECT_EQ(error_from([&] { one.next(1s); }), node_errc::stopped);
}

TEST(a_threaded_watch, loses_no_change_to_a_limit) {
    threaded_node const db(dunlin::test::in_memory());
    auto const all = db.watch<hall>();
    std::jthread const writer([&] {
        for (int k = 0; k < 200; ++k) db.change<hall>(k, add_guest), db.saved();
    });
    std::set<std::string> seen;
    for (auto const end = std::chrono::steady_clock::now() + 2min; seen.size() < 200;) {
        ASSERT_LT(std::chrono::steady_clock::now(), end) << seen.size();
        if (auto const change = all.next(0s)) seen.insert(change->key());
    }
}

TEST(a_subscription, may_call_the_node_goes_on_after_an_exception_and_ends_with_its_handle) {
    inbox<std::string> seen, alarms;
    threaded_node const db(dunlin::test::in_memory(), alarms_to(alarms));
    auto shown = db.watch<hall>([&](dunlin::snapshot<hall> const& now) {
        if (now.key() == "bad") throw std::runtime_error("of the program");
        db.saved();
        seen.put(now.key() + (now ? std::to_string(now->guests) : " is gone"));
    });
    db.change<hall>("bad", add_guest);
    EXPECT_NE(alarms.take().find("of the program"), std::string::npos);
    db.change<hall>("h", add_guest);
    EXPECT_EQ(seen.take(), "h1");
    db.erase<hall>("h");
    EXPECT_EQ(seen.take(), "h is gone");

    shown = db.all<hall>().limit(5).watch([&](auto const& rows) { seen.put(std::to_string(rows.size())); });
    EXPECT_EQ(seen.take(), "1");
    db.change<hall>("h", add_guest);
    EXPECT_EQ(seen.take(), "2");
    shown.end();
    EXPECT_TRUE(seen.empty());
}

TEST(a_subscription, reports_each_object_also_if_too_many_have_changed_and_its_function_throws) {
    constexpr std::size_t many = 20'000; // more than a watch remembers of erased objects
    inbox<std::pair<std::string, bool>> seen;
    std::mutex is_slow;
    threaded_node const db(dunlin::test::in_memory(), [](dunlin::node& n) { n.on_alarm([](std::string const&) {}); });
    auto const shown = db.watch<hall>([&](dunlin::snapshot<hall> const& now) {
        std::lock_guard const locked(is_slow);
        seen.put({now.key(), now.exists()});
        if (now.key() == "5") throw std::runtime_error("of the program");
    });
    std::set<std::string> cache;
    auto const follow_until = [&](std::size_t size, auto const& change) {
        {
            std::lock_guard const locked(is_slow);
            change();
        }
        while (cache.size() != size) {
            auto const [key, exists] = seen.take();
            cache.erase(key);
            if (exists) cache.insert(key);
        }
    };
    follow_until(many, [&] {
        for (std::size_t k = 0; k < many; ++k) db.change<hall>(k, add_guest);
    });
    follow_until(0, [&] { db.all<hall>().erase(); });
}

TEST(a_subscription, can_end_itself_amid_many_changes) {
    std::atomic<int> calls = 0;
    std::latch is_set(1), has_ended(1);
    {
        threaded_node const db(dunlin::test::in_memory());
        dunlin::subscription own;
        own = db.watch<hall>([&](dunlin::snapshot<hall> const&) {
            is_set.wait();
            if (++calls == 5) own.end(), has_ended.count_down();
        });
        is_set.count_down();
        db.atomic([&] {
            for (int k = 0; k < 1500; ++k) db.change<hall>(k, add_guest);
        });
        has_ended.wait();
        db.stop();
    }
    EXPECT_EQ(calls, 5);
}

TEST(the_captures_of_a_function, may_call_the_node_when_they_are_destroyed) {
    inbox<bool> erased;
    threaded_node const db(dunlin::test::in_memory());
    auto const session = [&] {
        db.change<hall>("session", add_guest);
        return std::shared_ptr<void>(nullptr, [&](void*) { erased.put(db.erase<hall>("session")); });
    };
    db.create<gamer>("a", [own = session()](gamer& g) { g.nick = "ada"; });
    EXPECT_TRUE(erased.take());
    db.update<gamer>("a", [own = session()](gamer& g) { g.score += 1; });
    EXPECT_TRUE(erased.take());

    auto watching = db.watch<gamer>([own = session()](dunlin::snapshot<gamer> const&) {});
    db.atomic([&] { watching.end(); });
    EXPECT_TRUE(erased.take());
    watching = db.watch<gamer>([&, own = session()](dunlin::snapshot<gamer> const&) { watching.end(); });
    db.erase<gamer>("a");
    EXPECT_TRUE(erased.take());
}

TEST(two_subscriptions, can_end_each_other) {
    std::latch are_called(2), have_ended(2);
    threaded_node const db(dunlin::test::in_memory());
    std::array<dunlin::subscription, 2> both;
    for (std::size_t const k : {0U, 1U})
        both.at(k) = db.watch<hall>([&, k](dunlin::snapshot<hall> const&) {
            are_called.arrive_and_wait();
            both.at(1 - k).end();
            have_ended.count_down();
        });
    db.change<hall>("a", add_guest);
    have_ended.wait();
    db.stop();
    EXPECT_TRUE(have_ended.try_wait());
}

TEST(a_subscription, follows_a_sharded_object) {
    inbox<int> levels;
    threaded_node const db(dunlin::test::in_memory(), [](dunlin::node& n) { n.sharded("probes").declare<probe>(); });
    db.create<probe>("p", [](probe& p) { p.level = 1; });
    auto const shown = db.watch<probe>("p", [&](dunlin::snapshot<probe> const& now) { levels.put(now->level); });
    EXPECT_EQ(levels.take(), 1);
    db.update<probe>("p", [](probe& p) { p.level = 2; });
    while (levels.take() != 2) {}
    EXPECT_EQ(db.all<probe>().first()->level, 2);
}

TEST(a_threaded_job, may_block_beside_others_and_the_destructor_waits_for_it) {
    std::latch all_run(4);
    std::atomic<int> ended = 0;
    {
        threaded_node const db(dunlin::test::in_memory());
        auto const jobs = db.queue("jobs");
        auto const stops = db.watch<gamer>("nobody");
        stops.next();
        jobs.work([&, stops](dunlin::queued_job const& job) {
            db.change<hall>("h", add_guest);
            all_run.arrive_and_wait();
            if (job.payload == "last") stops.next();
            ++ended;
        });
        for (auto const* const payload : {"a", "b", "last"}) jobs.push(payload);
        all_run.arrive_and_wait();
        EXPECT_EQ(db.get<hall>("h")->guests, 3);
    }
    EXPECT_EQ(ended, 3);
}

TEST(heavy_threaded_job, is_awaited_by_each_thread_that_stops_the_node) {
    std::latch runs(1), may_end(1);
    std::counting_semaphore<2> has_returned(0);
    threaded_node const db(dunlin::options().data(":memory:").stop_grace(1ms));
    auto const jobs = db.queue("jobs");
    jobs.work([&](dunlin::queued_job const&) {
        runs.count_down();
        may_end.wait();
    });
    jobs.push("long");
    runs.wait();
    auto const stop = [&] {
        db.stop();
        has_returned.release();
    };
    std::jthread const first(stop), second(stop);
    EXPECT_FALSE(has_returned.try_acquire_for(3s)); // the node gives a job up after about a second
    may_end.count_down();
}

TEST(a_threaded_job, that_throws_is_set_aside_and_can_be_retried) {
    inbox<std::string> alarms;
    std::binary_semaphore is_done(0);
    std::atomic<int> runs = 0;
    threaded_node const db(dunlin::test::in_memory(), alarms_to(alarms));
    auto const jobs = db.queue("jobs");
    auto const fail_once = [&](dunlin::queued_job const&) {
        if (!runs++) throw std::runtime_error("no printer");
        is_done.release();
    };
    jobs.work(fail_once, dunlin::job_options().attempts(1));
    auto const id = jobs.push("print");
    alarms.take();
    EXPECT_EQ(jobs.failed().at(0).error, "no printer");
    EXPECT_TRUE(jobs.retry(id));
    EXPECT_TRUE(is_done.try_acquire_for(2min));
    jobs.remind("later", dunlin::job_queue::time_point::max(), "");
    EXPECT_TRUE(jobs.cancel("later"));
    EXPECT_FALSE(jobs.cancel("later"));
}

TEST(the_code_of_a_program, has_its_signals_on_each_thread) {
    auto const blocked = [] {
        sigset_t now;
        pthread_sigmask(SIG_SETMASK, nullptr, &now);
        return std::string(sigismember(&now, SIGSEGV) ? "S" : "") + (sigismember(&now, SIGTERM) ? "T" : "") +
               (sigismember(&now, SIGUSR1) ? "U" : "");
    };
    inbox<std::string> masks;
    std::thread([&] {
        threaded_node const db(dunlin::test::in_memory());
        sigset_t later;
        sigemptyset(&later), sigaddset(&later, SIGUSR1);
        pthread_sigmask(SIG_BLOCK, &later, nullptr);
        auto const report = [&](auto const&...) { masks.put(blocked()); };
        auto const executor = db.run([&](dunlin::node& n) {
            n.queue("old").work([&](dunlin::queued_job) -> dunlin::awaitable<void> { co_return report(); });
            return n.executor();
        });
        db.queue("new").work(report);
        db.queue("old").push(""), db.queue("new").push("");
        db.every("hour", 1h, report);
        auto const shown = db.watch<hall>("h", report);
        db.create<gamer>([&](gamer& g) { g.nick = "a", report(); });
        db.transact([&](dunlin::transaction t) -> dunlin::awaitable<void> {
            co_await t.find<wallet>("a");
            report();
        });
        for (int k = 0; k < 6; ++k) EXPECT_EQ(masks.take(), "U");
        boost::asio::post(executor, report); // the node's own work takes no signal away from the program
        EXPECT_EQ(masks.take(), "TU");
    }).join();
}

// ---- misuse

TEST(a_live_handle, throws_outside_of_the_lock_and_can_be_destroyed_anywhere) {
    struct handles {
        dunlin::ref<hall> live;
        hall* fields;
        dunlin::space main;
        dunlin::job_queue jobs;
        std::shared_ptr<dunlin::watch<hall>> changes;
    };
    std::optional<threaded_node> db(std::in_place, dunlin::test::in_memory());
    db->change<hall>("h", add_guest);
    auto const escaped = db->run([](dunlin::node& n) {
        auto const live = n.open_now<hall>("h");
        return handles{live, &*live, n.space("main"), n.queue("jobs"),
                       std::make_shared<dunlin::watch<hall>>(live.watch())};
    });
    std::vector<std::function<void()>> const uses{[&] { escaped.live->guests.value(); },
                                                  [&] { escaped.live.exists(); },
                                                  [&] { escaped.live.json(); },
                                                  [&] { escaped.live.frozen(); },
                                                  [&] { escaped.live.erase(); },
                                                  [&] { escaped.fields->guests += 1; },
                                                  [&] { escaped.main.local<hall>("h"); },
                                                  [&] { escaped.main.atomic([] {}); },
                                                  [&] { escaped.main.seal(); },
                                                  [&] { escaped.jobs.push(""); },
                                                  [&] { escaped.changes->next([](auto, auto) {}); }};
    {
        std::jthread const busy([&](std::stop_token const& stop) {
            while (!stop.stop_requested()) db->change<hall>("other", add_guest), db->find<hall>("h");
        });
        for (int k = 0; auto const& one : uses) EXPECT_EQ(error_from(one), node_errc::bad_call) << k++;
        for (int k = 0; k < 100; ++k) EXPECT_EQ(handles(escaped).live.key(), "h");
    }
    EXPECT_EQ(db->run([&](dunlin::node&) { return escaped.live->guests.value(); }), 1);

    auto const query = db->all<hall>();
    auto const jobs = db->queue("jobs");
    auto const shown = db->watch<hall>([](dunlin::change<hall> const&) {});
    db.reset();
    EXPECT_EQ(error_from([&] { query.count(); }), node_errc::stopped);
    EXPECT_EQ(error_from([&] { jobs.push(""); }), node_errc::stopped);
}

TEST(a_watch_in_run, lives_as_long_as_its_call) {
    threaded_node const db(dunlin::test::in_memory());
    std::jthread const writer([&](std::stop_token const& stop) {
        while (!stop.stop_requested()) db.change<hall>("h", add_guest), db.saved();
    });
    EXPECT_EQ(db.run([](dunlin::node& n) { return n.watch<hall>().next(); }).value().key(), "h");
    auto const named = [](dunlin::node& n) {
        auto changes = n.watch<hall>();
        return changes.next();
    };
    EXPECT_EQ(db.run(named).value().key(), "h");
}

} // namespace
} // namespace threaded_calls
