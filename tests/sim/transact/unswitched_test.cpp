// The unswitched commits that the files of 0.5 and 0.6 may have (lib/decide/commit.hpp).
#include "../decision_fixture.hpp"
#include <dunlin/lib/decide/commit_feed.hpp>

namespace unswitched_commits {
using namespace decided;
using dunlin::transaction;
namespace deciding = dunlin::deciding;

struct jar {
    dunlin::latest<std::int64_t> coins;
    dunlin::transactional rule;
};
DUNLIN_OBJECT_AS("unswitched_jar", jar, coins, rule)

namespace {

awaitable<std::int64_t> add_in(transaction t, std::int64_t amount) {
    auto one = co_await t.find<jar>("a");
    auto const as_it_is = [](jar&) {};
    if (!one) one = co_await t.create<jar>("a", as_it_is);
    if (amount) one->coins = one->coins.value() + amount;
    co_return one->coins.value();
}

/// Moves coins from `main` to the space `match`, and returns how many that has afterwards.
awaitable<std::int64_t> move_in(transaction t, dunlin::space match, std::int64_t amount) {
    auto const left = co_await add_in(t, -amount);
    auto const moved = co_await add_in(t.in(match), amount);
    EXPECT_EQ(left + moved, 0);
    co_return moved;
}
awaitable<std::int64_t> move_once(dunlin::node& n, std::string id, std::int64_t amount) {
    return n.transact_once(std::move(id),
                           [&n, amount](transaction const& t) { return move_in(t, n.space("match"), amount); });
}
std::int64_t move_at(cluster& c, std::size_t i, std::string const& id, std::int64_t amount) {
    return c.run(i, [&](dunlin::node& n) { return move_once(n, id, amount); });
}

/// It gets other names than those that readers use, as for an object that 0.5 has named by its shard.
std::string unswitched(deciding::commit_batch const& batch) {
    dunlin::encoder out;
    out.i(batch.wall_ms);
    out.u(batch.writes.size());
    for (auto const& one : batch.writes) {
        out.u64(one.id);
        out.u(one.names.size());
        for (auto const name : one.names) out.u64(name ^ 2U);
    }
    for (auto const& e : batch.entries) {
        out.bytes(e.space);
        dunlin::write_writer(out, e.writer);
        out.u(e.number);
        out.u(e.stamp);
        out.bytes(e.body);
    }
    return out.take();
}

std::string unswitched(deciding::window_head const& head) {
    dunlin::encoder out;
    out.u64(head.era);
    out.u(head.last);
    for (auto const& [first, end] : head.ranges) out.u(first), out.u(end - first);
    return out.take();
}

/// The writes of a proposal in the old form. Empty if they have no batch.
std::string unswitched_writes(dunlin::bytes_view writes) {
    dunlin::encoder out;
    bool has_batch = false;
    deciding::each_write(writes, [&](dunlin::bytes_view key, dunlin::bytes_view value) {
        auto const batch = key.starts_with("commits/") ? deciding::commit_batch::read(value) : std::nullopt;
        has_batch = has_batch || batch;
        std::string old = batch ? unswitched(*batch) : std::string(value);
        if (key == deciding::window_key) old = unswitched(deciding::window_head::read(value));
        out.bytes(key);
        out.bytes(old);
    });
    return has_batch ? out.take() : std::string();
}

/// Three voters. One coin has been moved.
struct old_cluster : voting_cluster {
    std::size_t leader = 0, near = 0, far = 0;
    bool is_confirmed = false;

    explicit old_cluster(std::uint64_t of_seed) : voting_cluster(3, of_seed) {
        discard_first_runs(false); // the tests count runs
        for (std::size_t i = 0; i < size(); ++i) node(i).space("match");
        advance(5s);
        move_at(*this, 0, "first", 1);
        advance(30s);
        leader = decider(*this);
        near = (leader + 1) % 3;
        far = (leader + 2) % 3;
    }

    /// The leader proposes to move 10 coins, in the old form. It is cut off before another voter has that.
    void propose_unswitched() {
        spawn(leader, [this](dunlin::node& n) -> awaitable<void> {
            auto const moved = co_await move_once(n, "old", 10);
            is_confirmed = moved == 11;
        });
        auto const space = node(leader).body()->spaces.at(deciding::space_name);
        auto* const group =
            space->objects().local(space->type_of(dunlin::struct_of<deciding::group_entry>(), true), "group");
        deciding::space_values values(space, dunlin::ref<deciding::group_entry>(space, group));
        auto const has_batch = [&] {
            values.changed();
            return !unswitched_writes(values.latest().writes).empty();
        };
        ASSERT_TRUE(time().run_until(has_batch, 5s));
        cut_off(leader);
        auto old = values.latest();
        ++old.index;
        old.writes = unswitched_writes(old.writes);
        values.write(old);
    }

    bool has_unswitched_batch(std::size_t i) {
        auto const is_old = [](auto const& kept) { return !kept.second.content->has_usual_names; };
        return std::ranges::any_of(node(i).body()->decisions.feed()->window().batches(), is_old);
    }

    void expect_moved_everywhere(std::int64_t coins) {
        advance(1min);
        for (std::size_t i = 0; i < size(); ++i) {
            if (!running(i)) continue;
            EXPECT_EQ(node(i).open_now<jar>("a")->coins.value(), -coins) << i;
            EXPECT_EQ(node(i).space("match").open_now<jar>("a")->coins.value(), coins) << i;
            EXPECT_EQ(figures(*this, i).commit_bytes, 0U) << i;
            EXPECT_FALSE(has_alarm(*this, i, "commit")) << i;
        }
    }
};

enum class reach : std::uint8_t { leader, two_voters, caller };

void kill_all_and_start_one_late(reach got_to, std::size_t late_after_leader) {
    old_cluster c(seed(1 + late_after_leader));
    auto const late = (c.leader + late_after_leader) % 3, one = (late + 1) % 3, other = (late + 2) % 3;
    c.propose_unswitched();
    if (got_to >= reach::two_voters) c.wire().unblock(old_cluster::name(c.leader), old_cluster::name(c.near));
    if (got_to == reach::caller) c.wire().unblock(old_cluster::name(c.near), old_cluster::name(c.leader));
    c.time().run_until([&] { return c.is_confirmed; }, 500ms);
    ASSERT_EQ(c.is_confirmed, got_to == reach::caller);
    for (std::size_t i = 0; i < c.size(); ++i) c.kill(i);
    c.heal();

    for (auto const i : {one, other}) c.restart(i), c.node(i).space("match");
    bool const survives = got_to != reach::leader || late != c.leader;
    if (survives) {
        EXPECT_TRUE(c.time().run_until([&] { return c.node(one).body()->decisions.hears_decider(); }, 20s));
        EXPECT_TRUE(c.time().run_until([&] { return c.has_unswitched_batch(one); }, 5s)) << "no call is needed";
    }
    EXPECT_EQ(move_at(c, one, "new", 100), survives ? 111 : 101);
    EXPECT_EQ(move_at(c, other, "old", 10), survives ? 11 : 111);
    c.expect_moved_everywhere(111);

    c.restart(late);
    c.node(late).space("match");
    EXPECT_EQ(move_at(c, late, "late", 1000), 1111);
    c.expect_moved_everywhere(1111);
}

TEST(an_unswitched_commit, takes_effect_once_and_whole_after_all_voters_were_killed) {
    for (auto const got_to : {reach::leader, reach::two_voters, reach::caller})
        for (std::size_t late = 0; late < 3; ++late) {
            SCOPED_TRACE("reach " + std::to_string(int(got_to)) + ", late " + std::to_string(late));
            kill_all_and_start_one_late(got_to, late);
        }
}

TEST(an_unswitched_commit, makes_a_transaction_that_has_read_before_it_run_again) {
    old_cluster c(seed(4));
    int runs = 0;
    std::int64_t result = 0;
    auto const slow = [&](transaction t) -> awaitable<std::int64_t> {
        auto const moved = co_await move_in(t, c.node(c.far).space("match"), 100);
        ++runs;
        auto const feed = c.node(c.far).body()->decisions.feed();
        while (!c.is_confirmed) co_await feed->sleep(10ms);
        co_return moved;
    };
    c.spawn(c.far, [&](dunlin::node& n) -> awaitable<void> {
        auto const moved = co_await n.transact(slow);
        result = moved;
    });
    ASSERT_TRUE(c.time().run_until([&] { return runs == 1; }, 5s));
    c.propose_unswitched();
    c.heal();
    ASSERT_TRUE(c.time().run_until([&] { return result != 0; }, 20s));
    EXPECT_TRUE(c.has_unswitched_batch(c.far));
    EXPECT_EQ(result, 111);
    c.expect_moved_everywhere(111);
}

} // namespace
} // namespace unswitched_commits
