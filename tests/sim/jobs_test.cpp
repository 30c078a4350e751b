// Jobs, reminders and periodic work (docs/guides/jobs.md).
#include "decision_fixture.hpp"
#include <dunlin/lib/jobs/schedule.hpp>

namespace decided {
namespace {

using dunlin::queued_job;

struct run_of_job {
    std::size_t node;
    queued_job job;
    nanoseconds at;
};

/// Each node works on the queue "mails".
struct mailers : cluster {
    std::vector<run_of_job> runs;
    int running = 0, most_running = 0;
    nanoseconds takes = 0s;
    bool fails = false;

    mailers(std::size_t nodes, std::uint64_t of_seed, dunlin::job_options const& o = {}, adjuster const& adjust = {})
        : cluster(nodes, of_seed, adjust, false) {
        before_start([this, o](std::size_t i, dunlin::node& n) {
            n.queue("mails").work([this, i](queued_job job) { return send(i, std::move(job)); }, o);
        });
        restart_all();
        advance(5s);
    }
    mailers(mailers const&) = delete;
    mailers& operator=(mailers const&) = delete;
    ~mailers() { crash_all(); }
    void restart_all() {
        for (std::size_t i = 0; i < size(); ++i) restart(i);
    }
    void crash_all() {
        for (std::size_t i = 0; i < size(); ++i)
            if (cluster::running(i)) crash(i);
    }
    awaitable<void> send(std::size_t i, queued_job job) {
        runs.push_back({i, std::move(job), time().now()});
        most_running = std::max(most_running, ++running);
        std::shared_ptr<void> const leave(nullptr, [this](void*) { --running; });
        if (runs.back().job.payload == "stubborn") {
            co_await boost::asio::this_coro::reset_cancellation_state(boost::asio::disable_cancellation());
            co_await time().sleep(3min);
        }
        if (takes > 0s) co_await time().sleep(takes);
        if (fails) throw std::runtime_error("no answer");
    }
    dunlin::job_queue mails(std::size_t i) { return node(i).queue("mails"); }
    std::size_t worker() {
        std::size_t i = 0;
        while (i < size() && !(cluster::running(i) && figures(*this, i).queues.at(0).runs_here)) ++i;
        return i;
    }
    dunlin::job_queue::time_point in(nanoseconds wait) {
        return dunlin::job_queue::time_point(clock(0).wall_now() + wait);
    }
    void remind(std::size_t i, std::string const& id, nanoseconds wait, std::string const& payload,
                std::chrono::milliseconds period = 0s) {
        remind(i, id, dunlin::due_time(in(wait)), payload, period);
    }
    void remind(std::size_t i, std::string const& id, dunlin::due_time const& due, std::string const& payload,
                std::chrono::milliseconds period = 0s) {
        EXPECT_TRUE(value_of(call<dunlin::receipt>(
            *this, i, [&](dunlin::node&, auto done) { mails(i).remind(id, due, payload, period, done); })));
    }
    bool cancel(std::size_t i, std::string const& id) {
        return bool(
            value_of(call<dunlin::receipt>(*this, i, [&](dunlin::node&, auto done) { mails(i).cancel(id, done); })));
    }
    std::vector<queued_job> failed(std::size_t i) {
        return value_of(
            call<std::vector<queued_job>>(*this, i, [&](dunlin::node&, auto done) { mails(i).failed(10, done); }));
    }
    std::multiset<std::string> payloads() const {
        std::multiset<std::string> all;
        for (auto const& r : runs) all.insert(r.job.payload);
        return all;
    }
};

TEST(jobs, run_once_without_faults_and_leave_nothing) {
    mailers c(3, seed(1));
    std::multiset<std::string> pushed;
    for (std::size_t k = 0; k < 3000; ++k) c.mails(k % 3).push(*pushed.insert(std::to_string(k)));
    c.advance(5s);
    EXPECT_EQ(c.payloads(), pushed);
    c.crash_all();
    c.restart_all();
    c.advance(1min);
    EXPECT_EQ(c.runs.size(), 3000U);
    EXPECT_EQ(figures(c, c.worker()).queues.at(0).waiting, 0U);
    EXPECT_SETTLES(c);
}

TEST(jobs, outlive_a_suspension_of_a_coroutine_that_takes_them_by_reference) {
    std::vector<std::string> const pushed{std::string(100, 'p')}; // too long to be stored inside of a string
    std::vector<std::string> seen;
    cluster c(1, seed(93), make_lone);
    auto const parcels = c.node(0).queue("parcels");
    parcels.work([&](queued_job const& job) -> awaitable<void> {
        co_await c.time().sleep(1s);
        seen.push_back(job.payload);
    });
    parcels.push(pushed[0]);
    c.advance(10s);
    EXPECT_EQ(seen, pushed);
}

TEST(spread_jobs, use_all_nodes_and_run_once_while_nodes_stop_and_come) {
    mailers c(3, seed(91), dunlin::job_options().spread(true).concurrency(2));
    c.takes = 50ms;
    std::multiset<std::string> pushed;
    auto const push = [&] {
        for (int k = 0; k < 600; ++k) c.mails(0).push(*pushed.insert(std::to_string(pushed.size())));
    };
    push();
    c.advance(20s);
    for (std::size_t i = 0; i < 3; ++i) EXPECT_NEAR(double(std::ranges::count(c.runs, i, &run_of_job::node)), 200, 70);
    EXPECT_EQ(c.most_running, 6);
    push();
    c.advance(1s);
    c.stop(2);
    c.advance(1s);
    c.restart(2);
    c.advance(30s);
    EXPECT_EQ(c.payloads(), pushed);
    EXPECT_GT(std::ranges::count(c.runs.end() - 300, c.runs.end(), 2U, &run_of_job::node), 0);
    expect_paths_reached("jobs:");
}

TEST(spread_jobs, outlast_a_crash_and_can_be_cancelled_anywhere) {
    mailers c(3, seed(92), dunlin::job_options().spread(true));
    std::multiset<std::string> kept;
    for (int k = 0; k < 40; ++k) {
        auto const id = std::to_string(k);
        c.remind(0, id, 5s, id);
        c.advance(50ms);
        EXPECT_TRUE(k % 2 ? c.cancel(1, id) : kept.insert(id) != kept.end());
    }
    c.crash(2);
    c.advance(30s);
    EXPECT_EQ(c.payloads(), kept);
}

TEST(jobs, go_on_when_their_worker_leaves) {
    mailers c(3, seed(90), dunlin::job_options().concurrency(1));
    c.takes = 100ms;
    auto const leaver = c.worker();
    for (int k = 0; k < 100; ++k) c.mails(leaver).push(std::to_string(k));
    c.advance(1s);
    value_of(call<bool>(c, leaver, [](dunlin::node& n, auto done) { n.leave(1min, done); }));
    c.crash(leaver);
    c.advance(20s);
    for (int k = 0; k < 100; ++k) ASSERT_TRUE(c.payloads().contains(std::to_string(k))) << k;
    EXPECT_LE(c.runs.size(), 101U);
    EXPECT_NE(c.runs.back().node, leaver);
    EXPECT_EQ(c.most_running, 1);
}

TEST(jobs, run_in_the_order_of_their_pushes_on_a_lone_node) {
    mailers c(1, seed(2), dunlin::job_options().concurrency(1),
              [](std::size_t, dunlin::options& o) { o.listen("").data(":memory:"); });
    for (int k = 0; k < 50; ++k) c.mails(0).push(std::to_string(k));
    c.advance(1s);
    ASSERT_EQ(c.runs.size(), 50U);
    for (std::size_t k = 0; k < 50; ++k) EXPECT_EQ(c.runs[k].job.payload, std::to_string(k));
}

TEST(jobs, are_undone_with_their_atomic) {
    mailers c(3, seed(3));
    auto const mails = c.mails(1);
    for (bool const commits : {false, true})
        c.node(1).atomic([&] {
            mails.push(commits ? "kept" : "undone");
            return commits;
        });
    c.advance(5s);
    EXPECT_EQ(c.payloads(), std::multiset<std::string>{"kept"});
}

TEST(jobs, can_be_pushed_during_a_partition) {
    mailers c(3, seed(4));
    auto const i = c.worker();
    c.partition({i}, {});
    c.advance(10s);
    c.mails(i).push("late");
    c.advance(10s);
    EXPECT_TRUE(c.runs.empty());
    c.heal();
    c.advance(1min);
    EXPECT_EQ(c.runs.size(), 1U);
}

TEST(jobs, run_only_after_they_are_saved) {
    mailers c(1, seed(5), {}, make_lone);
    c.disk(0).timing.sync = 300ms;
    c.mails(0).push("mail");
    c.takes = 1h;
    ASSERT_TRUE(c.time().run_until([&] { return !c.runs.empty(); }, 1min));
    EXPECT_TRUE(c.node(0).space("main").body()->log().all_saved());
    c.crash(0);
    c.restart(0);
    c.advance(20s);
    ASSERT_EQ(c.runs.size(), 2U);
    EXPECT_EQ(c.runs[0].job.id, c.runs[1].job.id);
}

TEST(periodic_work, is_done_only_when_its_changes_are_saved) {
    cluster c(3, seed(5));
    claim(c, 0, "a name", "somebody");
    c.advance(30s); // all three are voters
    std::vector<std::size_t> ran_at;
    auto const count = [&](std::size_t i) -> awaitable<void> {
        dunlin::ref<player> p = co_await c.node(i).open<player>("a");
        c.disk(i).hangs = ran_at.empty();
        ran_at.push_back(i);
        p->score += 1;
    };
    for (std::size_t i = 0; i < 3; ++i) c.node(i).every("count", 1h, [&count, i] { return count(i); });
    ASSERT_TRUE(c.time().run_until([&] { return !ran_at.empty(); }, 1min));
    c.advance(500ms);
    c.crash(ran_at.front());
    c.advance(1min);
    EXPECT_EQ(ran_at.size(), 2U) << "the first run may be lost, so another node repeats it";
    for (std::size_t i = 0; i < 3; ++i)
        if (c.running(i)) c.crash(i);
}

TEST(jobs, are_cancelled_before_another_node_runs_them) {
    mailers c(3, seed(6));
    c.takes = 30s;
    c.mails(0).push("slow");
    c.advance(1s);
    auto const first = c.worker();
    c.partition({first}, {});
    c.advance(1min);
    ASSERT_EQ(c.runs.size(), 2U);
    EXPECT_NE(c.runs[1].node, first);
    EXPECT_EQ(c.runs[1].job.attempt, 1U) << "the cancellation is no failure";
    EXPECT_EQ(c.most_running, 1);
}

TEST(jobs, wait_a_second_for_the_old_owner_after_its_clock_has_jumped) {
    mailers c(3, seed(20));
    c.takes = 1h;
    c.mails(0).push("slow");
    c.advance(1s);
    c.clock(c.worker()).jump(10s);
    ASSERT_TRUE(c.time().run_until([&] { return c.running == 0; }, 1min));
    c.advance(1s);
    EXPECT_EQ(c.runs.size(), 1U);
    c.advance(10s);
    EXPECT_EQ(c.runs.size(), 2U);
}

TEST(jobs, may_end_when_their_node_stops) {
    mailers c(3, seed(7));
    c.takes = 700ms;
    c.mails(0).push("mail");
    c.advance(100ms);
    c.stop(c.worker());
    c.advance(500ms);
    EXPECT_LT(c.worker(), 3U);
    c.advance(10s);
    EXPECT_EQ(c.runs.size(), 1U);
}

TEST(jobs, keep_their_concurrency_and_time_limit) {
    mailers c(1, seed(8), dunlin::job_options().concurrency(4).time_limit(2s).attempts(1), make_lone);
    c.takes = 1h;
    for (int k = 0; k < 10; ++k) c.mails(0).push("stuck");
    c.advance(10s);
    EXPECT_EQ(c.most_running, 4);
    auto const failed = c.failed(0);
    ASSERT_EQ(failed.size(), 10U);
    EXPECT_NE(failed[0].error.find("time limit"), std::string::npos);
}

TEST(jobs, that_keep_failing_are_listed_and_can_be_started_again) {
    mailers c(3, seed(9), dunlin::job_options().attempts(5).pauses(1s, 5s));
    c.fails = true;
    auto const id = c.mails(0).push("mail");
    c.advance(5min);
    ASSERT_EQ(c.runs.size(), 5U);
    std::vector<long> pauses;
    for (std::size_t k = 1; k < 5; ++k)
        pauses.push_back(std::chrono::round<std::chrono::seconds>(c.runs[k].at - c.runs[k - 1].at).count());
    EXPECT_EQ(pauses, (std::vector<long>{1, 2, 4, 5}));
    EXPECT_EQ(c.runs[4].job.attempt, 5U);
    EXPECT_TRUE(has_alarm(c, c.worker(), "set aside after attempt 5"));
    c.stop(c.worker());
    c.advance(1min);
    auto const worker = c.worker();
    EXPECT_EQ(figures(c, worker).queues.at(0).set_aside, 1U);
    auto const other = c.cluster::running((worker + 1) % 3) ? (worker + 1) % 3 : (worker + 2) % 3;
    auto const failed = c.failed(other);
    ASSERT_EQ(failed.size(), 1U);
    EXPECT_EQ(failed[0].id + " " + failed[0].payload + " " + failed[0].error, id + " mail no answer");
    c.fails = false;
    EXPECT_TRUE(
        value_of(call<dunlin::receipt>(c, other, [&](dunlin::node&, auto done) { c.mails(other).retry(id, done); })));
    c.advance(1s);
    EXPECT_EQ(c.runs.size(), 6U);
    EXPECT_TRUE(c.failed(other).empty());
}

TEST(jobs, run_at_once_even_if_the_clock_of_their_node_is_ahead) {
    mailers c(3, seed(10));
    auto const i = (c.worker() + 1) % 3;
    c.clock(i).jump(1h);
    c.mails(i).push("now");
    c.advance(1s);
    EXPECT_EQ(c.runs.size(), 1U);
}

TEST(jobs, arrive_with_a_whole_state) {
    mailers c(3, seed(11), {}, [](std::size_t, dunlin::options& o) { o.log_budget(32 << 10); });
    auto const i = (c.worker() + 1) % 3;
    c.partition({i}, {});
    c.mails(i).push("old");
    cut_log(c, i);
    c.heal();
    c.advance(2min);
    EXPECT_EQ(c.payloads(), std::multiset<std::string>{"old"});
}

TEST(jobs, refuse_wrong_calls) {
    mailers c(2, seed(12));
    using boost::system::system_error;
    auto const idle = [](queued_job) -> awaitable<void> { co_return; };
    EXPECT_THROW(c.node(0).queue("a/b"), system_error);
    EXPECT_THROW(c.node(0).queue(""), system_error);
    EXPECT_THROW(c.mails(0).push(std::string(600'000, 'x')), system_error);
    EXPECT_THROW(c.mails(0).push("x", std::chrono::hours::max()), system_error);
    EXPECT_THROW(c.mails(0).work(idle), system_error);
    EXPECT_THROW(c.node(0).queue("b").work(idle, dunlin::job_options().concurrency(0)), system_error);
    EXPECT_THROW(c.node(0).every("b", 0s, []() -> awaitable<void> { co_return; }), system_error);
    c.advance(5s);
    EXPECT_TRUE(c.runs.empty());
}

/// Kills each node that runs the job "fatal", and starts it again. Returns the numbers of those attempts.
std::vector<std::uint64_t> supervise(mailers& c) {
    std::vector<std::uint64_t> attempts;
    for (std::size_t k = 0; attempts.size() < 10 && c.time().run_until([&] { return k < c.runs.size(); }, 1min); ++k) {
        auto const run = c.runs[k];
        if (run.job.payload != "fatal") continue;
        attempts.push_back(run.job.attempt);
        c.crash(run.node);
        c.restart(run.node);
    }
    return attempts;
}

TEST(jobs, that_kill_their_process_are_set_aside_and_no_others) {
    for (std::size_t const nodes : {1U, 3U})
        for (std::size_t const attempts : {1U, 2U, 5U}) {
            SCOPED_TRACE(std::to_string(nodes) + " nodes, attempts: " + std::to_string(attempts));
            mailers c(nodes, seed(21), dunlin::job_options().attempts(attempts),
                      nodes == 1 ? make_lone : cluster::adjuster());
            c.takes = 2s;
            for (auto const* payload : {"a", "b", "fatal", "c"}) c.mails(0).push(payload);
            std::vector<std::uint64_t> expected{1, 2, 3, 4, 5};
            expected.resize(std::max<std::size_t>(attempts, 2));
            EXPECT_EQ(supervise(c), expected);
            auto const failed = c.failed(0);
            ASSERT_EQ(failed.size(), 1U);
            EXPECT_EQ(failed[0].payload + ": " + failed[0].error, "fatal: the process ended while the job was running");
            EXPECT_TRUE(has_alarm(c, c.worker(), "set aside"));
            EXPECT_EQ(figures(c, c.worker()).queues.at(0).waiting, 0U);
        }
}

TEST(jobs, are_not_set_aside_for_a_crash_in_another_queue) {
    mailers c(1, seed(22), {}, make_lone);
    c.before_start([&](std::size_t i, dunlin::node& n) {
        auto const send = [&c, i](queued_job job) { return c.send(i, std::move(job)); };
        n.queue("mails").work(send, dunlin::job_options().attempts(1));
        n.queue("pictures").work(send, dunlin::job_options().attempts(4));
    });
    c.stop(0);
    c.restart(0);
    c.takes = 20s;
    c.advance(5s);
    c.mails(0).push("slow");
    c.node(0).queue("pictures").push("fatal", 1s);
    EXPECT_EQ(supervise(c).size(), 4U);
    EXPECT_TRUE(c.failed(0).empty());
    EXPECT_EQ(figures(c, 0).queues.at(0).waiting, 0U);
}

TEST(jobs, lose_no_attempt_by_stops_and_cuts) {
    mailers c(3, seed(23), dunlin::job_options().attempts(1).time_limit(1h));
    c.takes = 1h;
    c.mails(0).push("slow");
    for (int round = 0; round < 6; ++round) {
        c.advance(20s);
        auto const i = c.worker();
        if (round % 2) {
            c.partition({i}, {});
            c.advance(15s);
        }
        c.stop(i);
        c.heal();
        c.restart(i);
    }
    EXPECT_GE(c.runs.size(), 7U);
    for (auto const& run : c.runs) EXPECT_EQ(run.job.attempt, 1U);
}

TEST(jobs, that_are_short_share_their_saves) {
    mailers c(1, seed(24), dunlin::job_options().concurrency(1), make_lone);
    c.disk(0).timing.sync = 20ms;
    for (int k = 0; k < 1000; ++k) c.mails(0).push(std::to_string(k));
    c.advance(1s);
    ASSERT_EQ(c.runs.size(), 1000U);
    for (std::size_t k = 0; k < 1000; ++k) ASSERT_EQ(c.runs[k].job.payload, std::to_string(k));
}

TEST(jobs, get_the_grace_of_a_stop) {
    mailers c(3, seed(25), {}, [](std::size_t, dunlin::options& o) { o.stop_grace(1h); });
    c.takes = 150s;
    c.mails(0).push("slow");
    c.advance(1s);
    auto const stopped = call<bool>(c, c.worker(), [](dunlin::node& n, auto done) { n.stop(done); });
    EXPECT_FALSE(stopped.first);
    EXPECT_LT(c.time().now() - c.runs.at(0).at, 155s);
    c.advance(10s);
    EXPECT_EQ(c.runs.size(), 1U);
}

TEST(jobs, with_one_id_run_once_in_its_time) {
    mailers c(3, seed(26));
    dunlin::unique_job_id const id(std::string(250, 'i'), 3min);
    auto const apart = (c.worker() + 1) % 3, other = (apart + 1) % 3;
    c.partition({apart}, {});
    c.mails(apart).push("earlier, but cut off", id);
    c.advance(15s);
    for (int k = 0; k < 9; ++k) EXPECT_EQ(c.mails(other).push(std::to_string(k), id), id.text);
    c.advance(5s);
    c.heal();
    c.crash_all();
    c.restart_all();
    c.advance(30s);
    c.mails(0).push("after the job", id);
    c.advance(3min);
    c.mails(0).push("new", id);
    c.mails(0).push("repeat of the new", id);
    c.advance(5s);
    ASSERT_EQ(c.payloads(), (std::multiset<std::string>{"0", "new"}));
    EXPECT_EQ(c.runs[0].job.id, id.text);
    EXPECT_THROW(c.mails(0).push("", dunlin::unique_job_id("")), boost::system::system_error);
    EXPECT_THROW(c.mails(0).push("", dunlin::unique_job_id("a", 0s)), boost::system::system_error);
}

TEST(jobs, are_cancelled_and_retried_by_their_own_id) {
    mailers c(3, seed(27), dunlin::job_options().attempts(1));
    c.fails = true;
    for (auto const* id : {"a", "a", "a#"}) c.mails(1).push(id, dunlin::unique_job_id(id), 5s);
    EXPECT_TRUE(c.cancel(1, "a"));
    c.advance(10s);
    EXPECT_EQ(c.failed(2).at(0).id, "a#");
    EXPECT_TRUE(value_of(call<dunlin::receipt>(c, 2, [&](dunlin::node&, auto done) { c.mails(2).retry("a#", done); })));
    c.advance(1s);
    EXPECT_EQ(c.payloads(), (std::multiset<std::string>{"a#", "a#"}));
}

TEST(jobs, go_on_beside_a_long_one_after_a_short_stall_of_the_disk) {
    mailers c(3, seed(29));
    auto const worker = c.worker();
    c.mails(worker).push("stubborn");
    c.advance(5s);
    auto const usual = std::exchange(c.disk(worker).timing.sync, 3500ms);
    c.mails(worker).push("during");
    c.advance(500ms);
    c.disk(worker).timing.sync = usual;
    c.advance(10s);
    c.mails(worker).push("after");
    c.advance(10s);
    EXPECT_TRUE(c.payloads().contains("during"));
    EXPECT_TRUE(c.payloads().contains("after"));
    c.advance(3min);
}

TEST(jobs, that_ignore_a_cancel_do_not_keep_the_queue_on_a_full_disk) {
    mailers c(3, seed(30));
    auto const worker = c.worker();
    c.mails(worker).push("stubborn");
    c.advance(5s);
    c.disk(worker).set_room(c.disk(worker).used_bytes());
    for (int k = 0; k < 8; ++k) c.mails((worker + 1) % 3).push(std::string(500'000, 'x'), 1h);
    c.advance(5s);
    c.mails((worker + 1) % 3).push("after");
    c.advance(20s);
    EXPECT_NE(c.worker(), worker);
    EXPECT_TRUE(c.payloads().contains("after"));
    c.advance(3min);
}

TEST(jobs, pass_a_last_attempt_that_waits_for_a_long_job) {
    mailers c(1, seed(31), dunlin::job_options().attempts(4).pauses(30s, 30s).time_limit(1min), make_lone);
    c.takes = 2s;
    c.mails(0).push("fatal");
    for (std::size_t n = 1; n <= 3; ++n) {
        ASSERT_TRUE(c.time().run_until([&] { return c.runs.size() == n; }, 1min));
        c.crash(0);
        c.restart(0);
    }
    c.mails(0).push("stubborn");
    ASSERT_TRUE(c.time().run_until([&] { return c.runs.size() == 4; }, 1min));
    c.advance(40s);
    c.mails(0).push("short");
    c.advance(5s);
    EXPECT_EQ(c.runs.back().job.payload, "short");
    c.advance(20s);
    EXPECT_EQ(c.runs.back().job.payload, "fatal") << "a job beyond its time limit does not hold it up";
    c.advance(3min);
}

TEST(jobs, with_one_id_have_the_time_of_the_first_push) {
    mailers c(1, seed(32), {}, make_lone);
    c.mails(0).push("long", dunlin::unique_job_id("a", 1h));
    c.mails(0).push("short", dunlin::unique_job_id("b", 1s));
    c.advance(10s);
    c.mails(0).push("repeat", dunlin::unique_job_id("a", 1s));
    c.mails(0).push("new", dunlin::unique_job_id("b", 1h));
    c.advance(10s);
    EXPECT_EQ(c.payloads(), (std::multiset<std::string>{"long", "short", "new"}));
}

TEST(jobs, with_an_id_that_is_used_anew_outlast_a_late_repeat) {
    mailers c(3, seed(33));
    dunlin::unique_job_id const id("a", 1min);
    auto const worker = c.worker(), apart = (worker + 1) % 3;
    c.mails(worker).push("first", id);
    c.advance(50s);
    c.partition({apart}, {});
    c.mails(apart).push("late repeat", id);
    c.advance(20s);
    c.mails(worker).push("new", id, 1min);
    c.advance(1s);
    c.heal();
    c.advance(90s);
    EXPECT_EQ(c.payloads(), (std::multiset<std::string>{"first", "new"}));
}

TEST(jobs, have_a_free_id_after_a_cancel_or_a_dead_letter) {
    mailers c(3, seed(34), dunlin::job_options().attempts(1));
    dunlin::unique_job_id const id("order 17");
    auto const other = (c.worker() + 1) % 3, apart = (other + 1) % 3;
    c.partition({apart}, {});
    c.mails(other).push("cancelled", id, 1min);
    c.advance(1ms);
    c.mails(apart).push("cancelled", id, 1min);
    c.advance(2ms); // the owner notes the push while it is cancelled
    EXPECT_TRUE(c.cancel(other, id.text));
    c.advance(1s);
    c.heal();
    c.advance(2min);
    c.fails = true;
    c.mails(other).push("wrong address", id);
    c.advance(5s);
    c.fails = false;
    for (int k = 0; k < 2; ++k) c.mails(apart).push("right address", id);
    c.advance(5s);
    EXPECT_EQ(c.payloads(), (std::multiset<std::string>{"wrong address", "right address"}));
    ASSERT_EQ(c.failed(0).size(), 1U);
    EXPECT_EQ(c.failed(0)[0].payload, "wrong address");
}

TEST(jobs, stay_when_a_dead_letter_with_their_id_is_cancelled) {
    mailers c(3, seed(41), dunlin::job_options().attempts(1));
    dunlin::unique_job_id const id(std::string(250, 'i'));
    c.fails = true;
    c.mails(0).push("fails", id);
    c.advance(5s);
    c.fails = false;
    for (auto const* payload : {"corrected", "another"}) {
        c.mails(0).push(payload, id, 1min);
        c.advance(5s);
    }
    ASSERT_EQ(c.failed(0).size(), 2U);
    for (auto const& dead : c.failed(0)) EXPECT_TRUE(c.cancel(0, dead.id));
    c.advance(2min);
    EXPECT_EQ(c.payloads(), (std::multiset<std::string>{"fails", "corrected"}));
    EXPECT_TRUE(c.failed(0).empty());
}

TEST(jobs, with_a_used_id_and_another_payload_become_dead_letters) {
    mailers c(3, seed(35));
    for (auto const* payload : {"first", "first", "second", "second"})
        c.mails(1).push(payload, dunlin::unique_job_id("a"));
    c.advance(5s);
    EXPECT_EQ(c.payloads(), std::multiset<std::string>{"first"});
    auto const dead = c.failed(0);
    ASSERT_EQ(dead.size(), 1U);
    EXPECT_EQ(dead[0].payload, "second");
    EXPECT_TRUE(has_alarm(c, c.worker(), "another payload"));
    EXPECT_TRUE(
        value_of(call<dunlin::receipt>(c, 2, [&](dunlin::node&, auto done) { c.mails(2).retry(dead[0].id, done); })));
    c.mails(1).push("first", dunlin::unique_job_id("a"));
    c.advance(5s);
    ASSERT_EQ(c.payloads(), (std::multiset<std::string>{"first", "second"}));
    EXPECT_EQ(c.runs[1].job.id, "a");
}

TEST(reminders, come_although_the_run_that_they_replace_becomes_a_dead_letter) {
    for (auto const set_after : {1s, 4s}) { // within the time limit, and beyond it
        mailers c(1, seed(42), dunlin::job_options().attempts(2).time_limit(3s), make_lone);
        c.fails = true;
        c.remind(0, "bill", 0s, "stubborn");
        c.advance(set_after);
        c.remind(0, "bill", 1min, "February");
        c.advance(10min);
        EXPECT_EQ(c.payloads(), (std::multiset<std::string>{"stubborn", "stubborn", "February", "February"}));
        EXPECT_EQ(c.failed(0).size(), 2U);
    }
}

TEST(reminders, can_begin_a_period_earlier) {
    mailers c(1, seed(43), {}, make_lone);
    auto const first = std::chrono::ceil<std::chrono::seconds>(c.in(10s));
    c.remind(0, "report", first + 1min, "", 1min);
    c.remind(0, "report", first, "", 1min);
    c.advance(20s);
    EXPECT_EQ(c.runs.size(), 1U);
}

TEST(reminders, do_not_run_again_for_a_node_that_has_missed_their_first_declaration) {
    mailers c(3, seed(44));
    auto const worker = c.worker(), apart = (worker + 1) % 3;
    auto const first = std::chrono::floor<std::chrono::seconds>(c.in(0s));
    c.partition({apart}, {});
    c.remind(worker, "report", first, "", 1h);
    c.advance(20s);
    c.remind(apart, "report", first - 1h, "", 1h);
    c.heal();
    c.advance(1min);
    EXPECT_EQ(c.runs.size(), 1U);
}

TEST(reminders, that_are_declared_at_each_start_run_once_in_each_period) {
    for (int const ahead : {-100, 0, 1, 2, 1440}) { // -100: always the same first time
        mailers c(3, seed(36));
        auto const first = std::chrono::ceil<std::chrono::minutes>(c.in(0s));
        auto const declare = [&](int periods) {
            auto const due = std::chrono::floor<std::chrono::minutes>(c.in(0s)) + periods * 1min;
            for (std::size_t i = 0; i < 3; ++i) c.remind(i, "report", periods < 0 ? first : due, "", 1min);
        };
        declare(-100);
        for (int k = 0; k < 12; ++k) {
            c.advance(23s);
            for (std::size_t i = 0; i < 3; ++i) c.stop(i);
            c.advance(14s);
            c.restart_all();
            declare(ahead);
        }
        c.advance(20s);
        ASSERT_GE(c.runs.size(), 6U) << ahead;
        for (std::size_t k = 0; k < c.runs.size(); ++k) EXPECT_EQ(c.runs[k].job.due, first + int(k) * 1min) << ahead;
    }
}

TEST(reminders, with_a_period_can_be_moved_and_keep_a_run_that_is_overdue) {
    mailers c(1, seed(37), {}, make_lone);
    auto const first = std::chrono::ceil<std::chrono::seconds>(c.in(10s));
    c.remind(0, "report", first + 1s, "", 1min);
    c.remind(0, "report", first + 5min, "", 1min);
    c.remind(0, "paused", first, "", 1min);
    c.remind(0, "paused", first + 72h, "", 1min);
    c.advance(5min);
    c.stop(0);
    c.advance(20s);
    c.before_start([](std::size_t, dunlin::node&) {});
    c.restart(0);
    c.remind(0, "report", first + 5min + 40s, "", 1min);
    c.mails(0).work([&](queued_job job) { return c.send(0, std::move(job)); });
    c.advance(1min);
    ASSERT_EQ(c.runs.size(), 2U);
    EXPECT_EQ(c.runs[0].job.due, first + 5min);
    EXPECT_EQ(c.runs[1].job.due, first + 5min + 40s);
}

TEST(reminders, that_are_replaced_during_a_run_that_fails_or_crashes_repeat_it) {
    for (bool const crashes : {false, true}) {
        mailers c(3, seed(38));
        c.takes = 2s;
        c.fails = true;
        c.remind(0, "bill", 0s, "January");
        ASSERT_TRUE(c.time().run_until([&] { return !c.runs.empty(); }, 10s));
        c.remind(c.worker(), "bill", 1min, "February");
        c.advance(1s);
        if (crashes) c.crash_all(), c.restart_all();
        c.advance(1500ms);
        c.fails = false;
        c.advance(2min);
        ASSERT_EQ(c.payloads(), (std::multiset<std::string>{"January", "January", "February"}));
        EXPECT_EQ(c.runs[1].job.due, c.runs[0].job.due);
        EXPECT_EQ(c.runs[1].job.attempt, 2U);
        EXPECT_EQ(c.runs[2].job.attempt, 1U);
    }
}

TEST(reminders, that_fail_can_be_replaced_between_their_attempts) {
    mailers c(1, seed(39), dunlin::job_options().pauses(1min, 1min), make_lone);
    c.fails = true;
    c.remind(0, "bill", 0s, "wrong");
    c.advance(10s);
    c.fails = false;
    c.remind(0, "bill", 0s, "right");
    c.advance(5min);
    EXPECT_EQ(c.payloads(), (std::multiset<std::string>{"wrong", "right"}));
}

TEST(reminders, of_whole_days_keep_their_local_time) {
    using namespace std::chrono;
    auto const ms = [](auto time) { return duration_cast<milliseconds>(time.time_since_epoch()).count(); };
    dunlin::job_schedule const nightly{ms(local_days(2027y / January / 1) + 150min), 86'400'000,
                                       dunlin::time_zone("Europe/Berlin")};
    auto const runs_after = [&](sys_days day) {
        std::vector<long> minutes_of_day;
        for (auto at = ms(day); minutes_of_day.size() < 3;)
            minutes_of_day.push_back(((at = nightly.after(at)) - ms(day)) / 60'000 - 1440 * std::ssize(minutes_of_day));
        return minutes_of_day;
    };
    EXPECT_EQ(runs_after(2027y / March / 27), (std::vector<long>{90, 90, 30}));   // 2:30 is skipped on the second day
    EXPECT_EQ(runs_after(2050y / October / 29), (std::vector<long>{30, 30, 90})); // and here it comes twice
    EXPECT_THROW(dunlin::time_zone("Berlin"), boost::system::system_error);
    EXPECT_THROW(dunlin::time_zone("/etc/localtime"), boost::system::system_error);

    mailers c(1, seed(40), {}, make_lone);
    auto const today = floor<seconds>(nightly.zone->local(c.in(1min)));
    auto first = today - days(1);
    while (nightly.zone->at(today) - nightly.zone->at(first) == today - first) first -= days(1);
    c.remind(0, "report", dunlin::due_time(*nightly.zone, first), "", 24h);
    c.advance(2min);
    ASSERT_EQ(c.runs.size(), 2U);
    EXPECT_EQ(c.runs[1].job.due, nightly.zone->at(today));
}

TEST(reminders, stay_cancelled_if_most_voters_knew_it_in_time) {
    mailers c(3, seed(28));
    auto const worker = c.worker(), other = (worker + 1) % 3;
    for (auto const* id : {"cancelled", "kept"}) c.remind(other, id, 2s, id);
    c.advance(1s);
    c.partition({worker}, {});
    EXPECT_TRUE(c.cancel(other, "cancelled"));
    c.advance(1500ms); // the ownership outlasts this
    c.heal();
    c.advance(30s);
    EXPECT_EQ(c.payloads(), std::multiset<std::string>{"kept"});
}

TEST(reminders, come_at_their_time_after_a_restart_of_all_nodes) {
    mailers c(3, seed(13));
    auto const began = c.time().now();
    c.remind(0, "invoice 9", 1min, "replaced");
    c.remind(0, "invoice 9", 2min, "pay");
    c.remind(1, "invoice 10", 1min, "cancelled");
    c.mails(2).push("delayed", 3min);
    c.advance(1s);
    EXPECT_TRUE(c.cancel(2, "invoice 10"));
    EXPECT_FALSE(c.cancel(2, "invoice 10"));
    c.advance(1s);
    c.crash_all();
    c.restart_all();
    c.advance(5min);
    ASSERT_EQ(c.payloads(), (std::multiset<std::string>{"pay", "delayed"}));
    EXPECT_EQ(c.runs[0].job.id, "invoice 9");
    EXPECT_EQ((c.runs[0].at - began) / 1s, 120);
    EXPECT_EQ((c.runs[1].at - began) / 1s, 180);
}

TEST(reminders, with_a_period_make_one_run_of_missed_periods) {
    mailers c(3, seed(14));
    c.remind(0, "report", 10s, "", 10s);
    c.advance(35s);
    EXPECT_EQ(c.runs.size(), 3U);
    c.crash_all();
    c.advance(1h);
    c.restart_all();
    ASSERT_TRUE(c.time().run_until([&] { return c.runs.size() == 5; }, 1min));
    EXPECT_EQ(c.runs[3].job.due - c.runs[2].job.due, 10s);
    EXPECT_GT(c.runs[4].job.due - c.runs[3].job.due, 59min);
    EXPECT_EQ((c.runs[4].job.due - c.runs[3].job.due) % 10s, 0s);
}

TEST(reminders, stay_cancelled_although_the_worker_has_noted_a_run) {
    mailers c(3, seed(15));
    auto const i = (c.worker() + 1) % 3;
    c.remind(i, "report", 10s, "", 10s);
    c.advance(1s);
    c.partition({i}, {});
    EXPECT_TRUE(c.cancel(i, "report"));
    c.advance(15s);
    c.heal();
    c.advance(1min);
    auto const runs = c.runs.size();
    EXPECT_GT(runs, 0U);
    c.advance(1min);
    EXPECT_EQ(c.runs.size(), runs);
}

TEST(reminders, that_are_set_again_during_their_run_come_again) {
    mailers c(3, seed(16));
    c.takes = 5s;
    c.remind(0, "a", 0s, "first");
    c.advance(1s);
    c.remind(1, "a", 1min, "second");
    c.advance(2min);
    EXPECT_EQ(c.payloads(), (std::multiset<std::string>{"first", "second"}));
}

struct tickers : cluster {
    std::vector<std::pair<std::size_t, nanoseconds>> runs;
    bool fails = false;

    explicit tickers(std::uint64_t of_seed) : cluster(3, of_seed, {}, false) {
        before_start([this](std::size_t i, dunlin::node& n) { n.every("tidy", 1min, [this, i] { return tidy(i); }); });
        for (std::size_t i = 0; i < 3; ++i) restart(i);
    }
    awaitable<void> tidy(std::size_t i) {
        runs.emplace_back(i, time().now());
        if (fails) throw std::runtime_error("no answer");
        co_return;
    }
};

TEST(periodic_work, runs_on_one_node_and_keeps_its_rhythm_when_that_node_dies) {
    tickers c(seed(17));
    c.advance(150s);
    ASSERT_EQ(c.runs.size(), 3U);
    c.kill(c.runs.back().first);
    c.advance(2min);
    ASSERT_EQ(c.runs.size(), 5U);
    for (std::size_t k = 1; k < 5; ++k)
        EXPECT_LT(std::chrono::abs(c.runs[k].second - c.runs[k - 1].second - 1min), 50ms);
}

TEST(periodic_work, makes_one_run_of_missed_periods) {
    tickers c(seed(18));
    c.advance(10s);
    for (std::size_t i = 0; i < 3; ++i) c.crash(i);
    c.advance(1h);
    for (std::size_t i = 0; i < 3; ++i) c.restart(i);
    c.advance(30s);
    EXPECT_EQ(c.runs.size(), 2U);
}

TEST(periodic_work, is_tried_again_with_an_alarm) {
    tickers c(seed(19));
    c.fails = true;
    c.advance(10s);
    EXPECT_EQ(c.runs.size(), 4U) << "after 0, 1, 3 and 7 s";
    EXPECT_TRUE(has_alarm(c, c.runs.at(0).first, "'tidy' has failed"));
}

} // namespace
} // namespace decided
