// Random histories of a platform. DUNLIN_SEED is the first seed, and DUNLIN_ROLLOUT_HISTORIES is their number.
#include "rollouts.hpp"

namespace machines::rollout_histories {
namespace {

class history {
public:
    explicit history(std::uint64_t of_seed)
        : chance_(of_seed, "platform"), c_(of_seed, draw_machines(), std::chrono::seconds(90 + chance_.below(210)),
                                           shards(8, std::uint32_t(2 + chance_.below(2)))) {}

    void play(int episodes) {
        c_.has_badges = chance_.happens(0.5);
        c_.found();
        for (int k = 0; k < episodes && !testing::Test::HasFailure(); ++k) {
            play_episode();
            if (testing::Test::HasFailure()) return;
            c_.expect_decisions(any_machine());
            if (chance_.happens(0.5)) c_.expect_ledger(any_machine());
        }
        if (testing::Test::HasFailure()) return;
        note("a last release, with all classes");
        c_.has_badges = true;
        c_.roll_out(c_.machines, [] { return ending::stops; });
        c_.expect_ledger(any_machine());
    }
    std::string const& story() const { return story_; }
    std::size_t confirmed() const { return c_.ledger.size(); }

private:
    dunlin::sim::generator chance_;
    rollouts c_;
    std::string story_;

    std::size_t draw_machines() { return std::array<std::size_t, 6>{1, 2, 3, 3, 3, 5}.at(chance_.below(6)); }
    std::size_t any_machine() { return c_.live.at(chance_.below(c_.live.size())); }
    ending any_ending() { return ending(chance_.below(3)); }
    nanoseconds up_to(nanoseconds most) { return nanoseconds(chance_.below(std::uint64_t(most.count()))); }
    void note(std::string const& what) {
        story_ +=
            "\n" + std::to_string(c_.time().now() / 1s) + " s, " + std::to_string(c_.size()) + " hosts so far: " + what;
    }

    void play_episode() {
        auto const kind = chance_.below(10);
        if (kind < 4) return fail_release();
        if (kind < 7) return release();
        if (kind < 9 && c_.machines >= 3) return lose_machine();
        evict();
    }

    void release() {
        c_.has_badges = chance_.happens(0.5);
        auto const surge = 1 + chance_.below(c_.machines);
        note("a rollout, " + std::to_string(surge) + " at a time" + (c_.has_badges ? ", with badges" : ""));
        c_.is_writing = true;
        c_.roll_out(surge, [this] { return any_ending(); });
    }

    /// The old machines keep running. All newcomers end within their probation.
    void fail_release() {
        c_.calm_down();
        bool const had_badges = std::exchange(c_.has_badges, chance_.happens(0.5));
        auto const old = c_.live;
        for (auto attempts = 1 + chance_.below(2); attempts--;) {
            c_.is_writing = true;
            auto fresh = c_.launch(1 + chance_.below(c_.machines + 1));
            note(std::to_string(fresh.size()) + " newcomers that fail" + (c_.has_badges ? ", with badges" : ""));
            if (chance_.happens(0.2)) c_.disk(fresh.back()).hangs = true; // it never becomes ready
            c_.pass(up_to(chance_.happens(0.3) ? 2s : 30s));
            if (c_.machines >= 3 && chance_.happens(0.2)) {
                note("a reload");
                c_.reload(old.at(chance_.below(old.size())));
            }
            bool const is_at_once = chance_.happens(0.5);
            for (auto const i : fresh) {
                if (chance_.happens(0.2))
                    c_.terminate(i, any_ending());
                else
                    c_.lose(i);
                if (!is_at_once) c_.pass(up_to(3s));
            }
            c_.await_ends();
        }
        c_.has_badges = had_badges;
        if (c_.machines < 3 || !chance_.happens(0.25)) return;
        note("an old machine is lost too");
        c_.pass(15s + up_to(1min));
        c_.lose(old.at(chance_.below(old.size())));
        c_.pass(15s);
        c_.await_successors(c_.launch(1));
    }

    /// The platform starts the successor only after it has sent SIGTERM.
    void evict() {
        bool const is_all = c_.machines > 1 && chance_.happens(0.3);
        auto const old = is_all ? c_.live : numbers{any_machine()};
        note(is_all ? "all machines are evicted" : "an eviction");
        c_.is_writing = true;
        for (auto const i : old) c_.terminate(i, any_ending());
        c_.pass(up_to(10s));
        c_.await_successors(c_.launch(old.size()));
        c_.await_ends();
    }

    /// A crash, or a SIGTERM that the node never sees. A rollout may be under way.
    void lose_machine() {
        c_.calm_down();
        for (auto const i : c_.live) EXPECT_EQ(c_.node(i).stats().one_loss_away, "");
        auto const lost = any_machine();
        c_.work(up_to(5s));
        bool const has_successor = chance_.happens(0.5);
        note(has_successor ? "a machine is lost beside a newcomer" : "a machine is lost");
        if (has_successor) c_.launch(1);
        c_.pass(up_to(5s));
        c_.lose(lost);
        c_.pass(15s);
        c_.expect_decisions(c_.live.front());
        if (!has_successor && c_.machines == 3) {
            EXPECT_TRUE(health_says(c_, c_.live.front(), "loss of another machine"));
        }
        if (!has_successor) c_.launch(1);
        c_.await_successors(c_.live);
    }
};

void play_seeds(std::uint64_t first, std::uint64_t count) {
    std::size_t confirmed = 0;
    for (auto k = first; k < first + count && !testing::Test::HasFailure(); ++k) {
        history one(k);
        one.play(4);
        confirmed += one.confirmed();
        EXPECT_FALSE(testing::Test::HasFailure()) << "DUNLIN_SEED=" << k << one.story();
    }
    std::cout << confirmed << " confirmed objects\n";
    EXPECT_GT(confirmed, 10 * (count - 1)); // a single history may have few writes
}

TEST(rollout_histories, lose_nothing) { play_seeds(seed(1), 2); }

/// In this history, the first sync of a space at its only running holder waits for a dead newcomer.
TEST(rollout_histories, remove_a_member_for_which_a_first_sync_waits) { play_seeds(239, 1); }

TEST(heavy_rollout_histories, lose_nothing) {
    char const* const wanted = std::getenv("DUNLIN_ROLLOUT_HISTORIES");
    play_seeds(seed(100), wanted ? std::stoull(wanted) : 30);
}

} // namespace
} // namespace machines::rollout_histories
