// What a restore keeps together although each space reaches the archive by itself, and what it keeps of lost spaces.
#include "fixture.hpp"
#include <dunlin/lib/archive/node_archive.hpp>
#include <dunlin/lib/jobs/ended_job.hpp>
#include <dunlin/lib/space/own_objects.hpp>
#include <random>

namespace archived::across {

struct author {
    dunlin::latest<std::string> name;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(author, name, life)

struct book {
    dunlin::reference<author, dunlin::cascade> by;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(book, by, life)

namespace {

/// Each job gives a point to the sharded player that it names.
struct billing : platform {
    std::map<std::string, int> runs;

    explicit billing(std::uint64_t of_seed, std::uint32_t copies)
        : platform(
              of_seed, [](std::size_t i, dunlin::options& o) { with_archive(i, o.expect(3)); }, shards(8, copies)) {
        declares_more = [this](std::size_t i, dunlin::node& n) {
            n.declare<author>();
            at.at(i).players.declare<book>();
            n.queue("bills").work([this, i](dunlin::queued_job const& job) { return bill(i, job.payload); });
        };
        start(3);
        EXPECT_EQ(come_to_rest(), "");
        EXPECT_FALSE(archive_points(*this, 0, 1, 1min));
    }
    awaitable<void> bill(std::size_t i, std::string key) {
        co_await at.at(i).add(key, 1, 1);
        ++runs[key];
    }
    /// Every other job has an id.
    void push(int count) {
        auto const queue = node(0).queue("bills");
        for (int k = 0; k < count; ++k) {
            auto const key = std::to_string(k);
            auto const delay = 3s + k * 50ms;
            k % 2 ? queue.push(key, delay) : queue.push(key, dunlin::unique_job_id(key), delay);
        }
        EXPECT_FALSE(archive_points(*this, 0, 1, 1min));
    }
    void lose_all_and_restore() {
        for (auto const i : numbers(live))
            if (running(i)) crash(i);
        live.clear();
        bucket().cut_off.clear();
        auto const fresh = boot(3);
        advance(65s);
        await_ready(fresh);
        advance(1min);
    }
    std::size_t notes(std::size_t i) {
        std::optional<std::size_t> count;
        dunlin::read_all<dunlin::ended_job_entry>(
            node(i).body()->spaces.at("main"), [](auto const&) { return true; },
            [&](error_code, auto const& all) { count = all.size(); });
        EXPECT_TRUE(time().run_until([&] { return count.has_value(); }, 5s));
        return count.value_or(0);
    }
};

/// The machines die one after the other while jobs run, and some cannot reach the archive before.
void lose_disks_under_jobs(std::uint64_t of_seed) {
    constexpr int jobs = 60;
    SCOPED_TRACE("seed " + std::to_string(of_seed));
    std::mt19937_64 dice(of_seed);
    billing c(of_seed, std::uint32_t(1 + dice() % 2));
    c.push(jobs);
    ASSERT_TRUE(c.time().run_until([&, due = 5 + dice() % 40] { return c.runs.size() >= due; }, 1min));
    auto order = c.live;
    std::ranges::shuffle(order, dice);
    if (dice() % 2) c.bucket().cut_off.insert(host(order[0]));
    c.advance(dice() % 1000 * 1ms);
    for (auto const i : order) {
        c.crash(i);
        c.advance(dice() % 3 ? dice() % 1500 * 1ms : dice() % 20'000 * 1ms);
    }
    c.lose_all_and_restore();
    for (int k = 0; k < jobs; ++k) EXPECT_GE(c.points(c.live.front(), std::to_string(k)), 1) << "job " << k;
    EXPECT_EQ(c.notes(c.live.front()), 0U);
}

TEST(a_restore, has_no_job_that_is_done_without_its_work) {
    for (std::uint64_t k = 0; k < 3 && !HasFailure(); ++k) lose_disks_under_jobs(seed(1 + k));
}

TEST(heavy_restores, have_no_job_that_is_done_without_its_work) {
    for (std::uint64_t k = 0; k < 40 && !HasFailure(); ++k) lose_disks_under_jobs(seed(100 + k));
}

TEST(a_restore, repeats_a_job_whose_work_is_only_at_a_crashed_member) {
    billing c(seed(5), 1);
    c.push(1);
    ASSERT_TRUE(c.time().run_until([&] { return !c.runs.empty(); }, 1min));
    c.advance(5s);
    auto const owns = [&](std::size_t i) { return c.node(i).stats().decisions->queues.at(0).done > 0; };
    auto const owner = *std::ranges::find_if(c.live, owns);
    std::string key = "late";
    while (c.holds(owner, key)) key += "r";
    auto const holder = c.find(key, true);
    c.bucket().cut_off.insert(host(holder));
    c.node(owner).queue("bills").push(key);
    ASSERT_TRUE(c.time().run_until([&] { return c.runs.contains(key); }, 1min));
    c.advance(100ms);
    c.crash(holder);
    c.advance(2min);
    EXPECT_EQ(c.notes(owner), 1U);
    c.lose_all_and_restore();
    EXPECT_EQ(c.points(c.live.front(), key), 1);
    EXPECT_EQ(c.runs.at("0"), 1);
}

TEST(a_restore, repeats_no_job_after_an_orderly_stop) {
    billing c(seed(6), 2);
    c.push(10);
    ASSERT_TRUE(c.time().run_until([&] { return c.runs.size() == 10; }, 1min));
    c.retire(numbers(c.live));
    c.lose_all_and_restore();
    for (auto const& [key, count] : c.runs) EXPECT_EQ(count, 1) << key;
}

awaitable<void> publish(dunlin::node& n, dunlin::sharded books, std::string key) {
    auto const name = [](author& a) { a.name = "Ada"; };
    auto const writer = co_await n.create<author>(name);
    auto const credit = [&](book& b) { b.by = writer; };
    co_await books.create<book>(key, credit);
}

awaitable<bool> has_book(dunlin::sharded books, std::string key) {
    auto const found = co_await books.find<book>(key);
    co_return bool(found);
}

TEST(a_restore, leaves_no_child_without_its_parent) {
    billing c(seed(7), 1);
    std::string key = "late";
    while (c.holds(0, key)) key += "r";
    c.await(0, publish(c.node(0), c.at.at(0).players, "early"));
    EXPECT_FALSE(archive_points(c, 0, 1, 1min));
    c.advance(2s);
    c.bucket().cut_off.insert(host(0));
    c.await(0, publish(c.node(0), c.at.at(0).players, key));
    c.advance(1500ms);
    c.lose_all_and_restore();
    auto const i = c.live.front();
    EXPECT_TRUE(c.await(i, has_book(c.at.at(i).players, "early")));
    EXPECT_FALSE(c.await(i, has_book(c.at.at(i).players, key)));
}

// ---- lost spaces

/// Returns the problem.
std::string make_base(cluster& c, std::size_t i, bool deletes_older = false) {
    auto& archive = *c.node(i).body()->archive;
    archive.begin_renewal(deletes_older);
    EXPECT_TRUE(c.time().run_until([&] { return archive.renewal().has_value(); }, 3min));
    return archive.renewal().value_or("it has not ended");
}

void give_up(platform& c, std::size_t lost) {
    auto const id = dunlin::hex_of(c.node(lost).id());
    c.lose(lost);
    c.advance(2min);
    value_of(call<bool>(c, c.live.front(), [&](dunlin::node& n, auto done) { n.force_remove(id, done); }));
    c.advance(20s);
}

long restored_points(cluster& c, std::string const& space) {
    auto const copy = restored(c);
    auto const points = matches::points(c, copy, space);
    c.crash(copy);
    return points;
}

TEST(a_lost_space, stays_in_the_archive_until_it_is_dropped) {
    billing c(seed(8), 3);
    c.node(2).space("t", dunlin::space_options().copies(1));
    matches::add_points(c, 2, "t", 20);
    EXPECT_FALSE(archive_points(c, 2, 1, 1min));
    give_up(c, 2);
    EXPECT_CONTAINS(failure_of([&] { matches::add_points(c, 0, "t", 1); }), "dunlin spaces restore");
    EXPECT_EQ(make_base(c, 0), "");
    EXPECT_EQ(restored_points(c, "t"), 20);

    EXPECT_EQ(answer_to(c, 1, {"spaces", "t", "begin"}), "{}");
    c.advance(2s);
    EXPECT_EQ(make_base(c, 0), "");
    EXPECT_EQ(restored_points(c, "t"), 20);
    c.stop(c.start(1).front()); // the next base keeps the earlier segments for this member
    EXPECT_EQ(answer_to(c, 1, {"spaces", "t", "replace"}), "{}");
    EXPECT_EQ(make_base(c, 1), "");
    EXPECT_EQ(restored_points(c, "t"), 0);
    EXPECT_EQ(answer_to(c, 1, {"spaces", "t", "drop"}), "{}");
    matches::add_points(c, 0, "t", 1);
    EXPECT_FALSE(archive_points(c, 0, 1, 1min));
    EXPECT_EQ(restored_points(c, "t"), 1);
}

TEST(a_lost_shard, stays_in_the_archive_when_it_is_founded_again) {
    billing c(seed(9), 1);
    std::string key = "p";
    while (!c.holds(2, key)) key += "p";
    c.points(0, key, 20, 1);
    EXPECT_FALSE(archive_points(c, 0, 1, 1min));
    EXPECT_EQ(make_base(c, 0), "");
    give_up(c, 2);
    EXPECT_NE(answer_to(c, 0, {"refound", "players"}), R"({"shards":0})");
    EXPECT_EQ(c.come_to_rest(), "");
    EXPECT_EQ(c.points(0, key, 1, 1), 1);
    EXPECT_CONTAINS(make_base(c, 0), "dunlin shards restore");
    EXPECT_EQ(make_base(c, 0, true), "") << "a purge gives the lost data up";
    EXPECT_EQ(make_base(c, 0), "");
}

} // namespace
} // namespace archived::across
