// Random histories on an archive whose store fails. Random times are then restored, and compared with a model.
//
// Each change has a number. It adds that to the diary of its space, and creates a receipt, in one atomic. Its causes
// are the numbers that the diary had before. A transaction does the same in two spaces.
//
// Guests are named spaces that are created, dropped and created again. They change only while nothing fails, so their
// model is exact.
#include "../menu.hpp"
#include "fixture.hpp"

namespace archived::histories {

struct diary {
    dunlin::set<std::int64_t> changes;
};
DUNLIN_OBJECT(diary, changes)

struct slip {
    dunlin::latest<std::int64_t> number;
};
DUNLIN_OBJECT(slip, number)

namespace {
using ids = std::set<std::int64_t>;

struct change_record {
    std::vector<std::string> spaces;
    std::map<std::string, ids> causes{};
    milliseconds begun{}, ended = milliseconds::max();
    bool is_confirmed = false;
};
using records = std::deque<change_record>;

ids changes_of(diary const& d) { return {d.changes.begin(), d.changes.end()}; }

awaitable<void> write(dunlin::space s, std::int64_t id, change_record& record, dunlin::node& n) {
    auto const key = std::to_string(id);
    auto const d = co_await s.open<diary>("d");
    auto const paper = co_await s.open<slip>(key);
    record.causes[s.name()] = changes_of(*d);
    s.atomic([&] { d->changes.insert(id), paper->number = id; });
    auto const change = s.seal();
    record.ended = n.body()->context.seams.clock.wall_now();
    auto [failed] = co_await change.archived(20s, as_values);
    record.is_confirmed = !failed;
}

awaitable<void> write_both(dunlin::transaction t, dunlin::space other, std::int64_t id) {
    auto const fill = [id](slip& s) { s.number = id; };
    auto const key = std::to_string(id);
    co_await t.create<slip>(key, fill);
    co_await t.in(other).create<slip>(key, fill);
}

awaitable<void> transact(dunlin::node& n, std::int64_t id, change_record& record) {
    auto const other = n.space("tenant");
    auto running = n.transact([=](dunlin::transaction t) { return write_both(std::move(t), other, id); });
    co_await std::move(running);
    record.ended = n.body()->context.seams.clock.wall_now();
    auto const change = n.seal();
    auto [failed] = co_await change.archived(20s, as_values);
    record.is_confirmed = !failed;
}

awaitable<void> ignoring_errors(awaitable<void> work) {
    try {
        co_await std::move(work);
    } catch (boost::system::system_error const&) { co_return; } // the model allows both outcomes
}

struct contents {
    ids in_diary, slips;
};
awaitable<contents> read_space(dunlin::space s) {
    contents found;
    auto const d = co_await s.open<diary>("d");
    found.in_diary = changes_of(*d);
    for (dunlin::page_cursor cursor; !cursor.end;) {
        auto const page = co_await s.list<slip>(cursor, 1000);
        for (auto const& key : page.first) found.slips.insert(std::stoll(key));
        cursor = page.second;
    }
    co_return found;
}

struct guest {
    long points = 0;
    std::uint32_t copies = 0; // that it has asked for
};

class history {
public:
    explicit history(std::uint64_t of_seed)
        : chance_(of_seed, "archive history"), c_(of_seed, of_machines(), shards(4, 2)) {
        auto limits = draw_thresholds(chance_);
        limits.archive_file_bytes = std::size_t(300) << chance_.below(12);
        limits.archive_base_bytes = std::size_t(50'000) << chance_.below(8);
        limits.archive_outbox_bytes = std::size_t(1000) << chance_.below(12);
        limits.archive_log_bytes = std::size_t(1000) << chance_.below(12);
        c_.set_thresholds(limits);
        c_.discard_first_runs(false); // as in production; the history has real conflicts
        if (chance_.happens(0.5)) c_.close_runs(2, 10s);
        c_.bucket().page_names = std::size_t(2) << chance_.below(8);
        has_transactions_ = chance_.happens(0.6);
        c_.start(3);
        EXPECT_EQ(c_.come_to_rest(), "");
        for (auto const i : c_.live) c_.node(i).space("tenant");
        EXPECT_FALSE(archive_points(c_, 0, 1, 1min));
        change_guests();
        begun_ = now();
    }

    std::size_t warned = 0; // restores that may lack changes

    void play() {
        for (int k = 0; k < 150; ++k) {
            chance_.happens(0.85) ? make_change() : make_trouble();
            c_.advance(milliseconds(chance_.below(chance_.happens(0.1) ? 5000 : 200)));
        }
        bool const is_orderly = chance_.happens(0.5);
        if (is_orderly) end_in_order();
        auto const ended = now();
        for (auto const i : numbers(c_.live))
            if (c_.running(i)) c_.crash(i);
        c_.live.clear();
        calm_down();
        for (int k = 0; k < 4 && !testing::Test::HasFailure(); ++k) {
            auto const at = begun_ + milliseconds(chance_.below(std::uint64_t((ended - begun_).count())));
            SCOPED_TRACE("restored to " + std::to_string((at - begun_).count()) + " ms");
            std::vector<std::string> warnings;
            auto const copy = restored(c_, at, false, &warnings);
            warned += !warnings.empty();
            check(copy, at, is_orderly, warnings.empty());
            if (warnings.empty()) check_guests({copy});
            c_.crash(copy);
        }
        SCOPED_TRACE("the new cluster");
        auto const fresh = start_new_cluster();
        if (testing::Test::HasFailure()) return;
        check(fresh.back(), milliseconds::max(), is_orderly, true);
        for (auto const& [key, sum] : points_) {
            auto const found = c_.points(fresh.front(), key);
            EXPECT_GE(found, is_orderly ? sum.confirmed : 0) << key;
            EXPECT_LE(found, sum.tried) << key;
        }
        EXPECT_FALSE(archive_points(c_, fresh.front(), 1, 1min));
        check_copies_of_guests();
        check_guests(c_.live);
        if (!testing::Test::HasFailure()) restore_again();
    }
    std::size_t confirmed() const { return std::size_t(std::ranges::count_if(all_, &change_record::is_confirmed)); }

private:
    struct point_sum {
        std::int64_t tried = 0, confirmed = 0;
    };
    dunlin::sim::generator chance_;
    records all_;
    std::map<std::string, point_sum> points_;
    std::map<std::string, contents> at_the_end_;
    std::map<std::string, guest> guests_;
    platform c_;
    milliseconds begun_{};
    bool has_transactions_ = false;

    static cluster::adjuster of_machines() {
        return [](std::size_t i, dunlin::options& o) { with_archive(i, o.expect(3)); };
    }
    static std::vector<std::string> spaces() { return {"main", "tenant"}; }
    static std::vector<std::string> guest_names() { return {"guest 0", "guest 1", "guest 2"}; }
    milliseconds now() { return c_.clock(0).wall_now(); }
    std::size_t any_node() { return c_.live[chance_.below(c_.live.size())]; }

    awaitable<void> add_point(std::size_t i, std::string key) {
        ++points_[key].tried;
        co_await c_.at.at(i).add(key, 1, 1);
        ++points_[key].confirmed;
    }

    void make_change() {
        auto const i = any_node();
        if (!c_.running(i)) return;
        auto const id = std::int64_t(all_.size());
        if (chance_.happens(0.2))
            return c_.spawn(i, [=, this, key = key_of(int(chance_.below(8)))](dunlin::node&) {
                return ignoring_errors(add_point(i, key));
            });
        bool const is_transaction = has_transactions_ && chance_.happens(0.3);
        auto& record = all_.emplace_back(is_transaction ? spaces() : std::vector{spaces()[chance_.below(2)]});
        record.begun = now();
        c_.spawn(i, [=, &record](dunlin::node& n) {
            return ignoring_errors(is_transaction ? transact(n, id, record)
                                                  : write(n.space(record.spaces[0]), id, record, n));
        });
    }

    void revive(std::size_t i) {
        if (c_.running(i)) return;
        c_.restart(i);
        c_.node(i).space("tenant");
    }

    void calm_down() {
        c_.heal();
        c_.bucket().cut_off.clear();
        c_.bucket().is_down = false;
        c_.bucket().failure_rate = 0;
        for (auto const i : c_.live) revive(i);
    }

    void make_trouble() {
        auto const i = any_node();
        switch (chance_.below(12)) {
        case 0:
            return c_.running(i) ? c_.crash(i) : revive(i);
        case 1:
            return c_.running(i) ? c_.kill(i) : revive(i);
        case 2:
            return c_.running(i) ? c_.stop(i) : revive(i);
        case 3:
            return c_.partition({i}, {});
        case 4:
            c_.bucket().cut_off.insert(host(i));
            return;
        case 5:
            c_.bucket().is_down = true;
            return;
        case 6:
            c_.bucket().failure_rate = chance_.between(0, 0.4);
            return;
        case 7:
            c_.bucket().delay_max = milliseconds(10 << chance_.below(7));
            return;
        default:
            return calm_down();
        }
    }

    void end_in_order() {
        calm_down();
        EXPECT_EQ(c_.come_to_rest(), "");
        c_.advance(1min);
        await_archive();
        for (auto const& name : spaces()) at_the_end_[name] = read(c_.live.front(), name);
    }

    void await_archive() {
        auto const has_caught_up = [&] {
            return std::ranges::all_of(c_.live, [&](auto i) { return archive_of(c_, i).lag_seconds == 0; });
        };
        for (int k = 0; k < 400 && !has_caught_up(); ++k) c_.advance(1s);
        for (auto const i : c_.live) EXPECT_EQ(archive_of(c_, i).lag_seconds, 0) << archive_of(c_, i).problem;
    }

    numbers start_new_cluster() {
        auto const until = now() + 20min;
        auto fresh = c_.boot(3);
        for (c_.advance(65s); health_says(c_, fresh.back(), "is restoring the archive") && now() < until;)
            c_.advance(5s); // the store may be slow, and list two names at a time
        c_.await_ready(fresh);
        return fresh;
    }

    void restore_again() {
        SCOPED_TRACE("the second restore");
        change_guests();
        end_in_order();
        for (auto const i : numbers(c_.live)) c_.lose(i);
        auto const fresh = start_new_cluster();
        if (testing::Test::HasFailure()) return;
        for (auto const& name : spaces()) {
            auto const found = read(fresh.back(), name);
            EXPECT_EQ(found.in_diary, at_the_end_[name].in_diary) << name;
            EXPECT_EQ(found.slips, at_the_end_[name].slips) << name;
        }
        check_copies_of_guests();
        check_guests(c_.live);
    }

    dunlin::space_directory& directory_at(std::size_t i) {
        return c_.node(i).body()->members.links()->lines.directory();
    }
    /// It opens nothing.
    numbers holders_of(std::string const& name, numbers among) {
        std::erase_if(among, [&](std::size_t i) { return !c_.node(i).body()->spaces.holds(name); });
        return among;
    }

    void change_guests() {
        for (int k = 0; k < 8; ++k) {
            auto const name = guest_names()[chance_.below(guest_names().size())];
            auto const i = any_node();
            auto const [at, is_new] = guests_.try_emplace(name);
            if (is_new) at->second.copies = std::uint32_t(chance_.below(4));
            if (is_new && at->second.copies) c_.node(i).space(name, dunlin::space_options().copies(at->second.copies));
            c_.advance(1s);
            matches::add_points(c_, i, name, 1);
            ++at->second.points;
            c_.advance(2s);
            if (chance_.happens(0.4)) drop_guest(name);
        }
        await_archive();
    }

    void drop_guest(std::string const& name) {
        EXPECT_FALSE(matches::drop(c_, any_node(), name, dunlin::drop_options().everywhere())) << name;
        guests_.erase(name);
        c_.advance(10s);
    }

    void check_copies_of_guests() {
        for (auto const& [name, expected] : guests_) {
            for (int k = 0; k < 60 && holders_of(name, c_.live).size() < expected.copies; ++k) c_.advance(1s);
            EXPECT_GE(holders_of(name, c_.live).size(), expected.copies) << name;
            EXPECT_EQ(directory_at(c_.live.front()).terms_of(name).copies, expected.copies) << name;
        }
    }

    void check_guests(numbers const& nodes) {
        for (auto const& name : guest_names()) {
            auto const holders = holders_of(name, nodes);
            ASSERT_EQ(!holders.empty(), guests_.contains(name)) << name;
            if (!holders.empty()) { EXPECT_EQ(matches::points(c_, holders[0], name), guests_.at(name).points) << name; }
        }
    }

    contents read(std::size_t i, std::string const& name) {
        return c_.run(i, [&](dunlin::node& n) { return read_space(n.space(name)); });
    }

    void check(std::size_t i, milliseconds at, bool is_orderly, bool must_be_complete) {
        std::map<std::string, contents> found;
        for (auto const& name : spaces()) found[name] = read(i, name);
        for (std::int64_t id = 0; auto const& record : all_) {
            SCOPED_TRACE("change " + std::to_string(id) + " of " + record.spaces[0] + " at " +
                         std::to_string((record.begun - begun_).count()));
            auto const& first = record.spaces[0];
            bool const is_there = found[first].slips.contains(id);
            for (auto const& name : record.spaces) EXPECT_EQ(found[name].slips.contains(id), is_there) << "half of it";
            if (record.spaces.size() == 1) { EXPECT_EQ(found[first].in_diary.contains(id), is_there) << "half of it"; }
            for (auto const& [name, causes] : record.causes)
                EXPECT_TRUE(!is_there || std::ranges::includes(found[name].in_diary, causes)) << "without a cause";
            EXPECT_FALSE(is_there && record.begun > at) << "from a later time";
            bool const has_lasted = record.is_confirmed || (is_orderly && at_the_end_[first].slips.contains(id));
            bool const is_due = at == milliseconds::max() || record.ended < at - 100ms;
            EXPECT_TRUE(is_there || !has_lasted || !is_due || !must_be_complete)
                << "lost; confirmed: " << record.is_confirmed;
            if (testing::Test::HasFailure()) return;
            ++id;
        }
    }
};

void play_seeds(std::uint64_t first, std::uint64_t count) {
    std::size_t confirmed = 0, warned = 0;
    for (auto k = first; k < first + count && !testing::Test::HasFailure(); ++k) {
        SCOPED_TRACE("DUNLIN_SEED=" + std::to_string(k));
        history one(k);
        EXPECT_EQ(failure_of([&] { one.play(); }), "");
        confirmed += one.confirmed();
        warned += one.warned;
    }
    std::cout << confirmed << " confirmed changes, " << warned << " restores with a warning\n";
    if (testing::Test::HasFailure()) return;
    EXPECT_LE(warned, 1 + count / 2) << "of four for each history";
    EXPECT_GE(confirmed, 10 * (count - 1));
}

TEST(archive_histories, restore_each_time) { play_seeds(seed(1), 3); }

TEST(heavy_archive_histories, restore_each_time) {
    char const* const wanted = std::getenv("DUNLIN_ARCHIVE_HISTORIES");
    play_seeds(seed(100), wanted ? std::stoull(wanted) : 150);
    if (wanted) return;
    for (auto const* const path : {"a base lacks", "a mark has", "a space ends", "the log lacks"})
        expect_paths_reached(std::string("archive: ") + path);
}

} // namespace
} // namespace archived::histories
