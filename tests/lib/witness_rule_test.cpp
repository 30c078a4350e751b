// A model of moves of rights. Runs of one node start from any earlier state of its file, and may be alive at once.
// Entries reach the members late and in any order of runs, and one more member joins at some time. The promise: if the
// moves of two runs both count, one of them has seen the other.
#include <dunlin/lib/space/features/witness_rule.hpp>
#include <gtest/gtest.h>
#include <map>
#include <random>
#include <set>

namespace witness_rule_tests {

using namespace dunlin;

enum class bug : std::uint8_t { none, half_at_once, greeting_by_half, stays_confirmed, no_lists, lists_end_early };

class model {
public:
    model(std::uint32_t seed, bug planted) : random_(seed), bug_(planted), members_(1 + pick(4)) {
        stores_.resize(members_ + 1);
        start_run();
    }
    /// Returns false if the promise is broken.
    bool walk() {
        for (int k = 0; k < 200 && is_kept_; ++k) step();
        return is_kept_;
    }
    int moves_by_half = 0;

private:
    using entry_counts = std::map<std::uint32_t, std::uint64_t>; // how many entries of each run
    using entry_id = std::pair<std::uint32_t, std::uint64_t>;
    struct entry {
        entry_counts after;
        node_list list;           // what it stores
        std::set<entry_id> ended; // the greetings whose lists it erases
    };
    struct attempt {
        std::uint64_t number;
        own_past then;
        bool is_greeting;
        node_list members;
        std::set<node_id> witnesses{};
    };
    struct run {
        entry_counts has;
        std::size_t members; // how many it knows
        witness_rule rule{};
        std::vector<entry> entries{};
        std::optional<attempt> pending{};
        std::optional<own_past> confirmed{};
    };

    std::mt19937 random_;
    bug bug_;
    std::size_t members_;
    bool has_joined_ = false, is_kept_ = true;
    std::vector<entry_counts> stores_;
    std::vector<run> runs_;
    std::vector<std::pair<entry_counts, std::size_t>> backups_{{{}, members_}};
    std::vector<entry_id> counted_;

    std::size_t pick(std::size_t n) { return random_() % n; }
    static node_id id_of(std::size_t member) { return {std::uint8_t(member + 1)}; }
    static node_list first(std::size_t n) {
        node_list list;
        for (std::size_t i = 0; i < n; ++i) list.push_back(id_of(i));
        return list;
    }
    static void join(entry_counts& into, entry_counts const& from) {
        for (auto [r, n] : from) into[r] = std::max(into[r], n);
    }
    entry const& at(entry_id e) const { return runs_[e.first].entries[e.second - 1]; }
    bool has_seen(entry_id a, entry_id b) const {
        return at(a).after.contains(b.first) && at(a).after.at(b.first) >= b.second;
    }

    std::set<entry_id> stored_lists(entry_counts const& has) const {
        std::set<entry_id> all, ended;
        for (auto [r, n] : has)
            for (std::uint64_t k = 1; k <= n; ++k) {
                if (!at({r, k}).list.empty()) all.emplace(r, k);
                ended.insert(at({r, k}).ended.begin(), at({r, k}).ended.end());
            }
        std::erase_if(all, [&](auto e) { return ended.contains(e); });
        return all;
    }
    own_past past_of(std::uint32_t r) const {
        own_past past;
        for (auto one : runs_[r].has)
            if (one.first != r) past.seen.emplace_back(one);
        if (bug_ != bug::no_lists)
            for (auto e : stored_lists(runs_[r].has)) past.lists.push_back(at(e).list);
        return past;
    }
    std::uint64_t write(std::uint32_t r, node_list list, std::set<entry_id> ended) {
        runs_[r].entries.push_back({runs_[r].has, std::move(list), std::move(ended)});
        return runs_[r].has[r] = runs_[r].entries.size();
    }

    void start_run() {
        auto const& [has, members] = backups_[pick(backups_.size())];
        runs_.push_back({has, members});
    }
    void begin(std::uint32_t r, bool wants_greeting) {
        auto const past = past_of(r);
        auto const members = first(runs_[r].members);
        bool const greets = wants_greeting && runs_[r].rule.needs_greeting(past, members);
        auto ended = greets && bug_ == bug::lists_end_early ? stored_lists(runs_[r].has) : std::set<entry_id>();
        auto const number = write(r, greets ? witness_rule::list_for(members) : node_list(), std::move(ended));
        runs_[r].pending = attempt{number, past, greets, members};
    }
    /// The member gets all that the run has, and tells it what it has on disk.
    void send(std::uint32_t r, std::size_t member) {
        join(stores_[member], runs_[r].has);
        auto& a = runs_[r].pending;
        if (!a || member >= runs_[r].members) return;
        entry_counts seen(a->then.seen.begin(), a->then.seen.end());
        if (std::ranges::all_of(stores_[member],
                                [&](auto one) { return one.first == r || one.second <= seen[one.first]; }))
            a->witnesses.insert(id_of(member));
        if (has_enough(runs_[r], *a)) count(r, *std::exchange(a, std::nullopt));
    }
    bool has_enough(run const& of, attempt const& a) const {
        auto const members = first(of.members);
        bool const is_half = 2 * a.witnesses.size() >= members.size();
        if (bug_ == (a.is_greeting ? bug::greeting_by_half : bug::half_at_once)) return is_half;
        auto const& then = bug_ == bug::stays_confirmed && of.confirmed ? *of.confirmed : a.then;
        return of.rule.are_enough({a.witnesses.begin(), a.witnesses.end()}, then, members, [](auto&) { return false; });
    }
    void count(std::uint32_t r, attempt const& a) {
        entry_id const id{r, a.number};
        if (!a.is_greeting) {
            moves_by_half += 2 * a.witnesses.size() == runs_[r].members;
            for (auto other : counted_) is_kept_ = is_kept_ && (has_seen(id, other) || has_seen(other, id));
            return counted_.push_back(id);
        }
        if (a.then.seen != past_of(r).seen || a.members != first(runs_[r].members)) return;
        runs_[r].rule.confirm(a.then, witness_rule::list_for(a.members));
        runs_[r].confirmed = a.then;
        auto older = stored_lists(runs_[r].has);
        older.erase(id);
        if (!older.empty()) write(r, {}, older);
    }

    void step() {
        auto const r = std::uint32_t(pick(runs_.size()));
        auto const choice = pick(100);
        if (choice < 3 && runs_.size() < 3) return start_run();
        if (choice < 5) return backups_.emplace_back(runs_[r].has, runs_[r].members), void();
        if (choice < 7) return void(members_ += !std::exchange(has_joined_, true));
        if (choice < 10) return void(runs_[r].members = members_);
        if (choice < 20) return join(runs_[r].has, stores_[pick(members_)]);
        if (choice < 35) return begin(r, pick(2) == 0);
        send(r, pick(members_));
    }
};

TEST(witness_rule, lets_no_two_runs_move_without_one_having_seen_the_other) {
    int moves_by_half = 0;
    for (std::uint32_t seed = 0; seed < 20'000; ++seed) {
        model m(seed, bug::none);
        ASSERT_TRUE(m.walk()) << "seed " << seed;
        moves_by_half += m.moves_by_half;
    }
    EXPECT_GT(moves_by_half, 10'000);
}

TEST(witness_rule, needs_each_of_its_points) {
    for (auto planted :
         {bug::half_at_once, bug::greeting_by_half, bug::stays_confirmed, bug::no_lists, bug::lists_end_early}) {
        std::uint32_t seed = 0;
        while (seed < 100'000 && model(seed, planted).walk()) ++seed;
        EXPECT_LT(seed, 100'000U) << "bug " << int(planted);
    }
}

} // namespace witness_rule_tests
