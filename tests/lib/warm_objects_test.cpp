// Kept snapshots, and indexes that point at objects (docs/guides/threads.md, docs/guides/queries.md). These tests also
// run under ThreadSanitizer. DUNLIN_SEED replays the random one.
#include "folder.hpp"
#include <dunlin/dunlin.hpp>
#include <dunlin/net/system/rare_path.hpp>
#include <gtest/gtest.h>
#include <random>
#include <thread>

namespace warm_objects {
using namespace std::chrono_literals;
using dunlin::the, dunlin::threaded_node;

struct crew {
    dunlin::indexed<dunlin::latest<int>> size;
};
DUNLIN_OBJECT(crew, size)

struct chore {
    dunlin::indexed<dunlin::latest<int>> urgency;
    dunlin::indexed<dunlin::latest<int>> day;
    dunlin::latest<int> hours;
    dunlin::latest<std::string> notes; // 100 letters for each hour
    dunlin::reference<crew> by;
};
DUNLIN_OBJECT(chore, urgency, day, hours, notes, by)

struct passing_chore : chore {
    dunlin::expiry ends;
};
DUNLIN_OBJECT(passing_chore, urgency, day, hours, notes, by, ends)

namespace {

TEST(kept_snapshots, serve_each_read_until_their_object_changes) {
    threaded_node const db(dunlin::test::in_memory());
    db.change<crew>("a", [](crew& c) { c.size = 1; });
    auto const first = db.get<crew>("a");
    EXPECT_EQ(&*db.get<crew>("a"), &*first);
    EXPECT_EQ(&*db.all<crew>().limit(1).page().at(0), &*first);

    db.update<crew>("a", [](crew& c) { return c.size = 2, false; });
    EXPECT_EQ(db.get<crew>("a")->size, 1);
    db.change<crew>("a", [](crew& c) { c.size = 3; });
    EXPECT_EQ(db.get<crew>("a")->size, 3);
    db.erase<crew>("a");
    EXPECT_FALSE(db.find<crew>("a"));
    db.stop();
    EXPECT_EQ(first->size, 1);
}

TEST(kept_snapshots, count_as_memory) {
    threaded_node const db(dunlin::test::in_memory());
    auto const memory = [&] { return db.run([](dunlin::node& n) { return n.stats().spaces.at(0).memory_bytes; }); };
    db.change<chore>("a", [](chore& c) { c.notes = std::string(100'000, 'x'); });
    auto const alone = memory();
    db.get<chore>("a");
    EXPECT_GT(memory(), alone + 100'000);
}

/// Chores in a node, and in a plain map.
template <class Chore> class chores {
public:
    chores(threaded_node const& db, unsigned seed) : db_(db), dice_(seed) {
        for (int size = 0; size < crews; ++size) db.change<crew>(std::to_string(size), [&](crew& c) { c.size = size; });
    }

    void change() {
        auto const key = "c" + std::to_string(below(300));
        plain const now{key, below(5), below(40), below(9), below(crews)};
        if (below(12) == 0) return end(key);
        db_.change<Chore>(key, [&](Chore& c) {
            c.urgency = now.urgency;
            c.day = now.day;
            c.hours = now.hours;
            c.notes = std::string(100 * std::size_t(now.hours), 'n');
            c.by = std::to_string(now.crew_size);
            if constexpr (expires) c.ends(1h);
        });
        right_[key] = now;
    }

    void compare() {
        auto const [condition, holds] = any_condition();
        std::vector<plain> rows;
        for (auto const& [key, one] : right_)
            if (holds(one)) rows.push_back(one);
        std::ranges::sort(rows, {}, [](plain const& r) { return std::tuple(r.urgency, -r.day, r.key); });
        auto const all = db_.all<Chore>().order_by(&Chore::urgency).then_by(&Chore::day, dunlin::descending);
        auto const query = all.where(condition);
        auto const skipped = std::min(std::size_t(below(4)), rows.size()), limit = std::size_t(below(15));
        bool const counts = below(2) == 0;
        auto const page = (counts ? query : query.without_total()).skip(skipped).limit(limit).page();
        ASSERT_EQ(page.size(), std::min(limit, rows.size() - skipped));
        for (std::size_t k = 0; k < page.size(); ++k)
            EXPECT_EQ(std::pair(std::string(page[k].key()), page[k]->hours.value()),
                      std::pair(rows[skipped + k].key, rows[skipped + k].hours));
        EXPECT_EQ(page.rows.has_more(), skipped + limit < rows.size());
        EXPECT_TRUE(!counts || page.rows.total() == rows.size());

        auto const latest = std::ranges::max_element(rows, {}, &plain::day);
        EXPECT_EQ(query.maximum(&Chore::day), rows.empty() ? std::nullopt : std::optional(latest->day));
        std::int64_t hours = 0;
        for (auto const& [key, one] : right_) hours += one.urgency == 2 ? one.hours : 0;
        EXPECT_EQ(db_.all<Chore>().where(&Chore::urgency, 2).aggregate(&Chore::hours).sum(), hours);
    }

private:
    struct plain {
        std::string key;
        int urgency = 0, day = 0, hours = 0, crew_size = 0;
    };
    static constexpr int crews = 150;
    static constexpr bool expires = std::same_as<Chore, passing_chore>;
    threaded_node const& db_;
    std::mt19937 dice_;
    std::map<std::string, plain> right_;

    int below(int n) { return int(dice_() % unsigned(n)); }

    void end(std::string const& key) {
        if (!right_.erase(key)) return;
        if constexpr (expires)
            db_.change<Chore>(key, [](Chore& c) { c.ends(0s); });
        else
            db_.erase<Chore>(key);
    }

    std::pair<dunlin::query_condition<Chore>, std::function<bool(plain const&)>> any_condition() {
        auto const n = below(5);
        auto const day = the<Chore>(&Chore::day);
        auto const hours = the<Chore>(&Chore::hours);
        switch (below(5)) {
        case 0:
            return {!(day == n), [n](plain const& c) { return c.day != n; }};
        case 1:
            return {day >= n && hours < 6, [n](plain const& c) { return c.day >= n && c.hours < 6; }};
        case 2:
            return {day == n && hours > 2, [n](plain const& c) { return c.day == n && c.hours > 2; }};
        case 3:
            return {the<Chore>(&Chore::urgency) >= n, [n](plain const& c) { return c.urgency >= n; }};
        default:
            return {the<Chore>(&Chore::by).has(the(&crew::size) >= 30 * n),
                    [n](plain const& c) { return c.crew_size >= 30 * n; }};
        }
    }
};

/// It keeps each page while it reads the next, so that it often is the last to have a snapshot.
template <class Chore> void read_until(std::stop_token const& stop, threaded_node const& db) {
    dunlin::snapshot_page<Chore, int> before;
    for (int day = 0; !stop.stop_requested(); day = (day + 1) % 40) {
        auto now = db.all<Chore>().where(&Chore::day, day).limit(20).page();
        for (auto const& one : before) EXPECT_EQ(one->notes.value().size(), 100 * std::size_t(one->hours.value()));
        before = std::move(now);
    }
}

template <class Chore> void compare_beside_readers(std::size_t memory) {
    auto const* const replayed = std::getenv("DUNLIN_SEED"); // NOLINT(concurrency-mt-unsafe): no thread runs yet
    dunlin::test::temporary_folder const folder;
    threaded_node const db(dunlin::options().data(folder.file()).memory(memory));
    chores<Chore> all(db, replayed ? unsigned(std::stoul(replayed)) : 1);
    for (int k = 0; k < 400; ++k) all.change();
    std::jthread const one(read_until<Chore>, std::cref(db)), other(read_until<Chore>, std::cref(db));
    for (int round = 0; round < 120 && !testing::Test::HasFailure(); ++round) {
        for (int k = 0; k < 4; ++k) all.change();
        if (round % 16 == 0) db.saved();
        all.compare();
    }
}

TEST(warm_queries, equal_a_plain_evaluation_while_objects_are_evicted_expire_and_change) {
    for (std::size_t const memory : {256U << 10, 16U << 20}) {
        compare_beside_readers<chore>(memory);
        compare_beside_readers<passing_chore>(memory);
    }
    for (auto const* m = dunlin::path_mark::first; m; m = m->next)
        EXPECT_TRUE(m->count || !std::string_view(m->name).starts_with("query:")) << m->name;
}

} // namespace
} // namespace warm_objects
