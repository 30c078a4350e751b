// Random histories of claims, sequences, stock, owners, jobs and transactions on real nodes, with every fault that the
// guarantees cover. Each seed draws its faults and its thresholds. DUNLIN_SEED names the first seed.
#include "ledger.hpp"
#include "menu.hpp"
#include <dunlin/lib/node/node_body.hpp>

namespace decided {
namespace {

constexpr std::int64_t stock_at_first = 150;

struct history_counts {
    std::uint64_t claims = 0, owners = 0, sales = 0, jobs = 0, terms = 0, old_files = 0, joins = 0, leaves = 0,
                  commits = 0;
};

/// Only voters that distrust their files promise anything for an old copy.
enum class history_theme : std::uint8_t { changing_members, lost_files, old_files };

/// What the callers were told. It reports each answer that contradicts an earlier one.
struct witness {
    std::map<std::string, std::string> holders; // of claims whose release has not begun
    std::set<std::uint64_t> numbers;
    std::map<std::string, std::optional<std::int64_t>> orders; // what each has taken; nothing: unknown
    struct owned {
        std::vector<std::weak_ptr<dunlin::ownership>> owners;
        std::uint64_t token = 0;
        long stored = 0;
    };
    std::map<std::string, owned> names;
    std::set<std::string> confirmed_jobs, done_jobs;
    std::map<std::string, std::size_t> running_at;
    std::uint64_t ids = 0;

    std::string new_id() { return std::to_string(++ids); }
    void took_over(std::string const& name, std::shared_ptr<dunlin::ownership> const& o) {
        auto& n = names[name];
        for (auto const& other : n.owners) EXPECT_FALSE(!other.expired() && other.lock()->valid()) << "two owners";
        std::erase_if(n.owners, [](auto const& other) { return other.expired(); });
        n.owners.push_back(o);
        EXPECT_GT(o->token(), std::exchange(n.token, o->token()));
        EXPECT_GE(o->value().empty() ? 0 : std::stol(o->value()), n.stored) << "a stored value is lost";
    }
};

class decision_history {
    dunlin::sim::generator chance_;
    history_counts& counts_;
    witness seen_;
    std::vector<bool> was_paused_;
    std::map<std::size_t, dunlin::sim::image> backups_;
    std::optional<std::size_t> forgetful_; // has an old or empty file, and is not ready yet
    bool is_ending_ = false;
    history_theme const theme_;
    cluster::adjuster settings_;
    std::optional<std::size_t> leaver_; // only this host leaves, so most join addresses always know the cluster
    std::optional<ledger> ledger_;
    cluster c_; // last, because its coroutines use the members above

    nanoseconds some_time(nanoseconds most) { return nanoseconds(chance_.below(std::uint64_t(most.count()))); }
    nanoseconds deadline() { return 1ms + some_time(chance_.happens(0.2) ? 20ms : 8s); }

    awaitable<void> claim_and_release(dunlin::node& n) {
        auto const name = std::to_string(chance_.below(8) + seen_.ids / 100), me = seen_.new_id();
        auto const [failed, won] = co_await n.claim("email", name, me, deadline(), as_values);
        if (!failed && won) {
            EXPECT_TRUE(seen_.holders.emplace(name, me).second) << "two winners of " << name;
            ++counts_.claims;
            co_await c_.time().sleep(some_time(2s));
            if (chance_.happens(0.1)) co_return;
            seen_.holders.erase(name);
        }
        co_await n.release_claim("email", name, me, deadline(), as_values);
    }
    awaitable<void> take_number(dunlin::node& n) {
        auto const [failed, number] = co_await n.sequence("orders").next(deadline(), as_values);
        EXPECT_TRUE(failed || seen_.numbers.insert(number).second) << number << " twice";
    }
    awaitable<void> buy(dunlin::node& n) {
        auto const stock = n.stock("tea");
        auto const order = seen_.new_id();
        seen_.orders[order].reset();
        co_await stock.add(stock_at_first, "first", deadline(), as_values);
        auto const [failed, taken] = co_await stock.take(2, order, deadline(), as_values);
        if (failed) co_return;
        counts_.sales += taken ? 1 : 0;
        if (chance_.happens(0.5)) co_return void(seen_.orders[order] = taken ? 2 : 0);
        auto const [not_returned] = co_await stock.give_back(order, deadline(), as_values);
        if (!not_returned) seen_.orders[order] = 0;
    }
    awaitable<void> own_and_store(dunlin::node& n) {
        auto const name = std::to_string(chance_.below(2));
        auto [failed, granted] = co_await n.own(name, deadline(), as_values);
        if (failed || !granted.valid()) co_return;
        auto const mine = std::make_shared<dunlin::ownership>(std::move(granted));
        seen_.took_over(name, mine);
        ++counts_.owners;
        for (auto left = chance_.below(4); left > 0; --left) {
            auto const value = long(++seen_.ids);
            auto const [refused] = co_await mine->store(std::to_string(value), deadline(), as_values);
            if (!refused) seen_.names[name].stored = value;
            co_await c_.time().sleep(some_time(4s));
        }
    }
    awaitable<void> push_job(dunlin::node& n) {
        auto const id = seen_.new_id();
        try {
            n.queue("mails").push(id, std::chrono::milliseconds(chance_.happens(0.2) ? 3000 : 0));
        } catch (boost::system::system_error const&) { co_return; }
        auto const [failed] = co_await n.seal().copies(c_.size(), 5s, as_values);
        if (!failed) seen_.confirmed_jobs.insert(id);
    }
    std::size_t spreading_ = 0; // so many nodes share the queue, and each other one wants all of it
    awaitable<void> run_job(std::size_t i, std::string id) {
        auto const [other, is_first] = seen_.running_at.try_emplace(id, i);
        EXPECT_TRUE(is_first || was_paused_[i] || was_paused_[other->second]) << "a job runs twice at once";
        std::shared_ptr<void> const leave(nullptr, [this, id](void*) { seen_.running_at.erase(id); });
        auto const takes = some_time(chance_.happens(0.1) ? 10s : 50ms);
        co_await c_.time().sleep(takes);
        if (!is_ending_ && chance_.happens(0.2)) throw std::runtime_error("no answer");
        seen_.done_jobs.insert(id);
        ++counts_.jobs;
    }
    awaitable<void> transact(dunlin::node& n) { return ledger_->transact(n, deadline()); }
    using action = awaitable<void> (decision_history::*)(dunlin::node&);
    awaitable<void> repeat(dunlin::node& n, action act) {
        while (!is_ending_) {
            auto work = (this->*act)(n);
            co_await std::move(work);
            co_await c_.time().sleep(some_time(1s));
        }
    }

    void start(std::size_t i) {
        c_.disk(i).set_room(~std::uint64_t(0));
        c_.disk(i).clear_faults();
        c_.restart(i);
        using self = decision_history;
        for (auto const act :
             {&self::claim_and_release, &self::take_number, &self::buy, &self::own_and_store, &self::push_job})
            c_.spawn(i, [this, act](dunlin::node& n) { return repeat(n, act); });
        for (int k = 0; ledger_ && k < 3; ++k)
            c_.spawn(i, [this](dunlin::node& n) { return repeat(n, &self::transact); });
    }
    bool has_recovered(std::size_t i) { return c_.running(i) && figures(c_, i).is_ready; }
    /// A file from the time of a single voter has no other disk to recover from.
    void use_backup(std::size_t i) {
        if (forgetful_ && has_recovered(*forgetful_)) forgetful_.reset();
        if (c_.running(i)) {
            if (figures(c_, i).voters.size() > 1) backups_[i] = c_.disk(i).contents();
        } else if (backups_.contains(i) && forgetful_.value_or(i) == i) {
            c_.disk(i).load(chance_.happens(0.2) || theme_ == history_theme::lost_files ? dunlin::sim::image()
                                                                                        : backups_[i]);
            c_.advance(2s); // the clock gives the number of the next run
            forgetful_ = i;
            ++counts_.old_files;
            start(i);
        }
    }
    /// The new nodes may reach only each other at first.
    void grow() {
        if (c_.size() > 4) return;
        auto const one = c_.add(settings_), other = c_.add([&](std::size_t i, dunlin::options&o) {
            settings_(i, o.join(voting_cluster::name(one) + ":1"));
        });
        was_paused_.resize(c_.size());
        if (chance_.happens(0.5)) c_.partition({one, other}, {});
        start(one);
        start(other);
        ++counts_.joins;
    }
    void leave(std::size_t some) {
        auto const i = *(leaver_ = leaver_.value_or(some));
        if (c_.running(i) && !c_.held(i))
            c_.node(i).leave(20s, [this](error_code failed) { counts_.leaves += !failed; });
    }
    std::size_t victim() {
        auto const i = chance_.below(c_.size());
        auto const leader = c_.running(i) ? decider(c_, i) : i;
        return leader < c_.size() && chance_.happens(0.4) ? leader : i;
    }
    void end_process(std::size_t i) {
        if (!c_.running(i)) return;
        auto const how = chance_.below(c_.held(i) ? 2 : 3);
        how == 0 ? c_.crash(i) : how == 1 ? c_.kill(i) : c_.stop(i);
    }
    void pause(std::size_t i) {
        if (!c_.running(i) || c_.held(i)) return;
        was_paused_[i] = true;
        chance_.happens(0.5) ? c_.hold(i) : c_.sleep(i);
    }
    void spoil_disk(std::size_t i) {
        auto const how = chance_.below(3);
        if (how == 0) c_.disk(i).timing.sync = some_time(chance_.happens(0.2) ? 3s : 50ms);
        if (how == 1) c_.disk(i).set_room(c_.disk(i).used_bytes());
        if (how == 2) c_.disk(i).add(dunlin::sim::disk_fault(dunlin::sim::on_sync, 1 + chance_.below(5)).dropping());
    }
    void mend(std::size_t i) {
        c_.disk(i).timing = {};
        c_.disk(i).set_room(~std::uint64_t(0));
        if (c_.held(i)) c_.release(i);
        if (c_.running(i) && c_.node(i).readiness() == dunlin::readiness::left)
            c_.stop(i); // it returns as a new member
        if (!c_.running(i)) start(i);
    }
    void strike(std::uint64_t fault) {
        auto const i = victim(), other = chance_.below(c_.size());
        if (fault == 0) end_process(i);
        if (fault == 1) c_.partition({i}, {});
        if (fault == 2) c_.wire().block(voting_cluster::name(i), voting_cluster::name(other));
        if (fault == 3) pause(i);
        if (fault == 4) c_.wire().set_faults(dunlin::sim::faults::harsh(chance_));
        if (fault == 5) spoil_disk(i);
        // A sleeping machine has only its wall clock, and run numbers need it too. So it jumps only forward.
        if (fault == 6) c_.clock(i).jump(some_time(chance_.happens(0.5) ? 3s : 100s));
        if (fault == 7 && theme_ == history_theme::changing_members) return chance_.happens(0.4) ? grow() : leave(i);
        if (fault == 7) use_backup(i), end_process(other), use_backup(other);
        if (fault == 8)
            for (std::size_t k = 0; k < c_.size(); ++k) end_process(k);
    }
    void mend_all() {
        c_.heal();
        c_.wire().set_faults({});
        for (std::size_t i = 0; i < c_.size(); ++i) mend(i);
    }

    std::string reports() {
        std::string all;
        for (std::size_t i = 0; i < c_.size(); ++i) {
            all += "\n" + c_.node(i).status();
            for (auto const& alarm : c_.alarms(i)) all += "\n  " + alarm;
        }
        return all;
    }
    void check_the_end() {
        auto const [failed, won] = try_claim(c_, 0, "last", "test", 5min);
        ASSERT_FALSE(failed) << failed.message() << reports();
        auto& n = c_.node(0);
        for (auto const& [name, me] : seen_.holders) EXPECT_FALSE(claim(c_, 0, name, "test")) << name << " is lost";
        value_of(call<bool>(c_, 0, [&](auto&, auto done) { n.stock("tea").add(stock_at_first, "first", 1min, done); }));
        std::int64_t sold = 0;
        for (auto const& [order, taken] : seen_.orders) {
            if (taken)
                sold += *taken;
            else
                value_of(
                    call<bool>(c_, 0, [&, id = order](auto&, auto done) { n.stock("tea").give_back(id, 1min, done); }));
        }
        auto const left =
            value_of(call<std::int64_t>(c_, 0, [&](auto&, auto done) { n.stock("tea").left(1min, done); }));
        EXPECT_EQ(sold + left, stock_at_first);
        auto const all_done = [&] { return std::ranges::includes(seen_.done_jobs, seen_.confirmed_jobs); };
        for (int k = 0; k < 200 && !all_done(); ++k) c_.advance(10s);
        EXPECT_TRUE(all_done()) << "a job has never run";
        if (ledger_) counts_.commits += ledger_->check();
        counts_.terms += figures(c_, 0).term;
    }

public:
    decision_history(std::uint64_t of_seed, history_counts& counts)
        : chance_(of_seed, "decisions"), counts_(counts), theme_(history_theme(of_seed % 3)), c_(0, of_seed) {
        spreading_ = std::array{0U, 2U, 99U, 99U}.at(of_seed % 4);
    }

    void run(bool with_transactions) {
        if (with_transactions) ledger_.emplace(c_, chance_, chance_.happens(0.5));
        auto const nodes = chance_.happens(0.6) ? 3 : 2 + chance_.below(4);
        auto const voters = chance_.happens(0.7) ? 3U : 5U;
        bool const is_small = chance_.happens(0.4);
        auto limits = chance_.happens(0.5) ? draw_thresholds(chance_) : dunlin::thresholds();
        if (chance_.happens(0.5)) limits.decision_bytes = 1 + chance_.below(200);
        if (ledger_ && chance_.happens(0.5))
            limits.commit_retention = std::chrono::milliseconds(100 + chance_.below(2000));
        c_.set_thresholds(limits);
        c_.discard_first_runs(false); // as in production; the history has real conflicts
        if (chance_.happens(0.3)) c_.close_runs(1, 5s);
        settings_ = [=](std::size_t, dunlin::options& o) {
            o.voters(voters);
            for (std::size_t k = 0; k < nodes; ++k) o.founders(voting_cluster::name(k) + ":1");
            if (is_small) o.memory(32 << 10).log_budget(8 << 10);
        };
        for (std::size_t i = 0; i < nodes; ++i) c_.add(settings_);
        if (theme_ == history_theme::changing_members && chance_.happens(0.5)) c_.partition({chance_.below(nodes)}, {});
        was_paused_.resize(nodes);
        c_.before_start([this](std::size_t i, dunlin::node& n) {
            if (ledger_) ledger_->prepare(n);
            n.queue("mails").work([this, i](dunlin::queued_job job) { return run_job(i, std::move(job.payload)); },
                                  dunlin::job_options().attempts(0).pauses(100ms, 2s).spread(i < spreading_));
        });
        for (std::size_t i = 0; i < nodes; ++i) {
            start(i);
            c_.advance(some_time(2s));
        }
        if (theme_ == history_theme::old_files) distrust_files(c_);
        std::vector<std::uint64_t> faults{0, 7};
        for (std::uint64_t fault = 0; fault < 9; ++fault)
            faults.insert(faults.end(), chance_.below(fault == 8 ? 2 : 3), fault);
        for (int k = 0; k < 25; ++k) {
            strike(faults[chance_.below(faults.size())]);
            c_.advance(some_time(chance_.happens(0.03) ? 100s : chance_.happens(0.5) ? 8s : 300ms));
            if (chance_.happens(0.3)) mend(chance_.below(c_.size()));
            if (chance_.happens(0.4)) mend_all(), c_.advance(some_time(5s));
        }
        mend_all();
        is_ending_ = true;
        for (int k = 0; k < 3; ++k) { // a leave may still end
            c_.advance(20s);
            mend_all();
        }
        for (std::size_t i = 0; i < c_.size(); ++i)
            if (c_.node(i).readiness() == dunlin::readiness::needs_restart) c_.stop(i), start(i);
        check_the_end();
    }
};

void run_histories(std::uint64_t count, bool with_transactions = false) {
    auto const first = dunlin::sim::world::seed_from_env(1);
    history_counts counts;
    for (auto s = first; s < first + count && !testing::Test::HasFailure(); ++s) {
        SCOPED_TRACE("DUNLIN_SEED=" + std::to_string(s));
        decision_history(s, counts).run(with_transactions);
    }
    if (with_transactions) {
        EXPECT_GT(counts.commits, 20 * count);
        return;
    }
    for (auto const total : {counts.claims, counts.owners, counts.sales, counts.jobs}) EXPECT_GT(total, 5 * count);
    EXPECT_GT(counts.terms, 2 * count);
    for (auto const total : {counts.old_files, counts.joins, counts.leaves}) EXPECT_GT(total, 0U);
}

TEST(decision_histories, break_no_promise) { run_histories(6); }
// A restored voter is outdated only in the space `main`. It must not seem ready, or the other voter is restored too.
TEST(a_voter, that_is_about_to_lose_its_file_is_not_ready) {
    voting_cluster c(3, seed(1));
    ASSERT_TRUE(figures(c, 1).is_ready);
    c.node(1).body()->context.state.worsen(dunlin::node_health::needs_restart);
    EXPECT_FALSE(figures(c, 1).is_ready);
}
TEST(heavy_decision_histories, break_no_promise) { run_histories(200); }
TEST(transaction_histories, are_strictly_serializable) { run_histories(3, true); }
TEST(heavy_transaction_histories, are_strictly_serializable) {
    run_histories(40, true);
    for (auto const* const path : {"commit: it", "commit: a call"}) expect_paths_reached(path);
}

} // namespace
} // namespace decided
