// A platform on which releases fail, and machines do not go in order (docs/operating/disposable.md). Each machine
// writes all the time, to all kinds of spaces. A ledger has the objects that were confirmed, and each must stay.
#pragma once
#include "platform.hpp"
#include <dunlin/lib/sim/random.hpp>

namespace machines {

/// How a machine learns of its end.
enum class ending : std::uint8_t {
    stops,        // it calls stop() at SIGTERM
    drains,       // it calls prepare_stop(), and stop() some seconds later
    never_drains, // it calls prepare_stop(), and is killed after 30 s
};

class rollouts : public platform {
public:
    /// Only some releases have the sharded space `badges`.
    enum class home : std::uint8_t { main, tenant, players, badges };
    struct written {
        home in = home::main;
        std::string space, key;
    };
    std::size_t const machines;
    std::chrono::seconds const probation;
    bool has_badges = false; // the release of the next machines
    bool is_writing = false;
    std::vector<written> ledger;

    rollouts(std::uint64_t of_seed, std::size_t count, std::chrono::seconds of_probation = 5min,
             dunlin::shard_options o = shards(8, 3))
        : platform(
              of_seed, [count](std::size_t, dunlin::options& to) { to.expect(count).disposable(true); }, std::move(o)),
          machines(count), probation(of_probation), chance_(of_seed, "writes") {
        dunlin::thresholds t;
        t.probation = probation;
        set_thresholds(t);
        declares_more = [this](std::size_t i, dunlin::node& n) {
            if (!releases_.try_emplace(i, has_badges).first->second) return;
            badges_.insert_or_assign(i, n.sharded("badges", terms).function("add", add_points));
        };
    }
    rollouts(rollouts const&) = delete;
    rollouts& operator=(rollouts const&) = delete;
    rollouts(rollouts&&) = delete;
    rollouts& operator=(rollouts&&) = delete;
    ~rollouts() {
        for (std::size_t i = 0; i < size(); ++i)
            if (running(i)) crash(i);
    }

    void found() {
        start(machines);
        EXPECT_TRUE(claim(*this, 0, "first", "test"));
        EXPECT_EQ(come_to_rest(), "");
        for (auto const i : live) serve(i);
        work(10s);
    }
    numbers launch(std::size_t count) {
        auto fresh = boot(count);
        for (auto const i : fresh) serve(i);
        return fresh;
    }
    void work(nanoseconds time) {
        is_writing = true;
        advance(time);
    }
    /// The process restarts on its disk, as in a reload of the server.
    void reload(std::size_t i) {
        node(i).prepare_restart();
        stop(i);
        restart(i);
        serve(i);
    }

    /// Sends SIGTERM, and returns at once.
    void terminate(std::size_t i, ending how, nanoseconds drain_time = 5s) {
        auto const now = time().now();
        going_[i] = {how == ending::stops    ? now
                     : how == ending::drains ? now + drain_time
                                             : nanoseconds::max(),
                     now + 30s};
        if (how != ending::stops) node(i).prepare_stop();
        reap();
    }
    /// Lets time pass, and ends the terminated machines when they are due.
    template <class Done> void pass_until(Done done, nanoseconds most) {
        for (auto const until = time().now() + most; !done() && time().now() < until; reap()) advance(50ms);
    }
    void pass(nanoseconds length) {
        pass_until([] { return false; }, length);
    }
    void await_ends() {
        pass_until([this] { return going_.empty(); }, 1min);
    }
    void await_successors(numbers const& some) {
        auto const are_ready = [&] { return std::ranges::all_of(some, [this](std::size_t i) { return is_ready(i); }); };
        pass_until(are_ready, 2min);
        ASSERT_TRUE(are_ready()) << answer_to(*this, some.back(), {"health"});
    }
    /// Replaces all machines, `surge` at a time. It does not wait for the end of the old ones.
    void roll_out(std::size_t surge, std::function<ending()> const& how) {
        for (auto old = live; !old.empty() && !testing::Test::HasFailure();) {
            auto const fresh = launch(std::min(surge, old.size()));
            await_successors(fresh);
            for (std::size_t k = 0; k < fresh.size(); ++k) terminate(old[k], how());
            old.erase(old.begin(), old.begin() + std::ssize(fresh));
        }
        await_ends();
    }
    /// Until the probations are over, and the dead members are removed.
    void calm_down() {
        is_writing = false;
        auto const is_calm = [this](std::size_t i) {
            return roster_size(*this, i) == live.size() && node(i).body()->members.view().on_probation.empty();
        };
        for (auto const until = time().now() + 15min; !std::ranges::all_of(live, is_calm) && time().now() < until;)
            advance(5s);
        advance(10s);
        for (auto const i : live) ASSERT_TRUE(is_calm(i)) << answer_to(*this, i, {"health"});
    }

    void expect_decisions(std::size_t i) {
        auto const [failed, has_won] = try_claim(*this, i, "first", "other", 20s);
        EXPECT_FALSE(failed) << failed.message();
        EXPECT_FALSE(has_won);
    }
    /// Reads the ledger at that machine, except for the badges if its release has none.
    void expect_ledger(std::size_t i) {
        is_writing = false;
        advance(5s);
        std::vector<std::string> lost;
        for (auto const& one : std::vector(ledger)) {
            if (lost.size() == 5 || (one.in == home::badges && !releases_.at(i))) continue;
            try {
                if (await(i, score_of(i, one, 0)) != 1) lost.push_back(one.space + "/" + one.key);
            } catch (boost::system::system_error const& e) {
                lost.push_back(one.space + "/" + one.key + ": " + e.what());
            }
        }
        EXPECT_EQ(lost, std::vector<std::string>()) << answer_to(*this, i, {"health"});
    }
    std::size_t confirmed(home in) const { return std::size_t(std::ranges::count(ledger, in, &written::in)); }
    /// Writes a new object, and adds it to the ledger when copies(2) has confirmed it. Returns false if it has not.
    bool write_now(std::size_t i, home in) { return await(i, write(i, in)); }

private:
    struct deadlines {
        nanoseconds stop, kill;
        std::shared_ptr<bool> has_stopped = std::make_shared<bool>();
    };
    dunlin::sim::generator chance_;
    std::map<std::size_t, bool> releases_;
    std::map<std::size_t, dunlin::shard_function<std::int64_t, std::int64_t, std::uint32_t>> badges_;
    std::map<std::size_t, deadlines> going_;
    std::size_t writes_ = 0;

    void reap() {
        for (auto& [i, due] : going_)
            if (time().now() >= due.stop) {
                due.stop = nanoseconds::max();
                node(i).stop([has_stopped = due.has_stopped](error_code) { *has_stopped = true; });
            }
        std::erase_if(going_, [this](auto const& one) {
            if (!*one.second.has_stopped && time().now() < one.second.kill) return false;
            kill(one.first);
            std::erase(live, one.first);
            publish(live);
            return true;
        });
    }

    awaitable<std::int64_t> score_of(std::size_t i, written const& one, std::int64_t more) {
        std::uint32_t const copies = more ? 2 : 0;
        if (one.in == home::players) return at.at(i).add(one.key, more, copies);
        if (one.in == home::badges) return badges_.at(i)(one.key, more, copies);
        return add_points(node(i).space(one.space), one.key, more, copies);
    }
    awaitable<bool> write(std::size_t i, home in) {
        // New tenants come all the time, so that some begin on a new machine.
        auto const tenant = "tenant " + std::to_string(chance_.below(2 + writes_ / 40));
        constexpr std::array names{"main", "", "players", "badges"};
        written one{in, names.at(std::size_t(in)), "w" + std::to_string(++writes_)};
        if (in == home::tenant) one.space = tenant;
        try {
            auto writing = score_of(i, one, 1);
            co_await std::move(writing);
        } catch (boost::system::system_error const&) { co_return false; }
        ledger.push_back(one);
        co_return true;
    }
    awaitable<void> write_on(std::size_t i) {
        for (auto const homes = std::uint64_t(releases_.at(i) ? 4 : 3);;) {
            co_await time().sleep(std::chrono::milliseconds(chance_.below(2000)));
            auto const in = home(chance_.below(homes));
            if (is_writing && is_ready(i)) co_await write(i, in);
        }
    }
    void serve(std::size_t i) {
        spawn(i, [this, i](dunlin::node&) { return write_on(i); });
    }
};

} // namespace machines
