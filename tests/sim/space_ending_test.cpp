// Closing and dropping spaces.
#include "match_fixture.hpp"

namespace matches {
namespace {

drop_options even_the_last() { return drop_options().copies_left(0); }

TEST(closed_space, keeps_its_objects_and_gets_what_it_has_missed) {
    cluster c(2, seed(1));
    for (int k = 0; k < 200; ++k) add_points(c, std::size_t(k % 2), "match", 1, key_of(k));
    ASSERT_FALSE(close(c, 1, "match"));
    EXPECT_FALSE(is_open(c, 1, "match"));
    EXPECT_EQ(c.node(1).stats().closed_spaces, 1U);
    add_points(c, 0, "match", 10, key_of(0));
    c.advance(1s);
    EXPECT_FALSE(is_open(c, 1, "match"));
    EXPECT_EQ(points(c, 1, "match", key_of(0)), 11);
    for (int k = 1; k < 200; ++k) ASSERT_EQ(points(c, 1, "match", key_of(k)), 1) << k;
    add_points(c, 1, "match", 100, key_of(1));
    c.advance(1s);
    EXPECT_EQ(points(c, 0, "match", key_of(1)), 101);
    EXPECT_EQ(c.alarms(0).size() + c.alarms(1).size(), 0U);
}

TEST(closed_space, can_be_listed_as_soon_as_it_is_named_again) {
    cluster c(1, seed(2));
    add_points(c, 0, "match", 1);
    ASSERT_FALSE(close(c, 0, "match"));
    auto const keys = c.run(0, [](dunlin::node& n) -> awaitable<std::vector<std::string>> {
        auto const s = n.space("match");
        auto page = co_await s.list<board>(dunlin::page_cursor(), 10);
        co_return page.first;
    });
    EXPECT_EQ(keys, std::vector<std::string>{"b"});
}

TEST(closed_space, fails_refs_and_waits_and_frees_its_objects) {
    cluster c(2, seed(3));
    for (int k = 0; k < 50; ++k) add_points(c, 0, "match", 1, key_of(k));
    error_code waited;
    c.run(0, [&](dunlin::node& n) -> awaitable<void> {
        auto const s = n.space("match");
        auto b = co_await s.open<board>("b");
        auto changes = s.watch<board>();
        b->points += 1;
        s.seal().copies(2, 1min, [&](error_code ec) { waited = ec; });
        co_await s.close();
        try {
            b->points += 1;
            ADD_FAILURE() << "a closed space has taken a change";
        } catch (boost::system::system_error const& e) { EXPECT_EQ(e.code(), node_errc::closed); }
        auto [ec, other] = co_await s.open<board>("other", no_throw);
        EXPECT_EQ(ec, node_errc::closed);
        EXPECT_FALSE(s.local<board>(key_of(0)));
        for (bool goes_on = true; goes_on;) {
            auto change = co_await changes.next();
            goes_on = change.has_value();
        }
    });
    EXPECT_EQ(waited, node_errc::closed);
    EXPECT_EQ(points(c, 0, "match"), 1);
}

TEST(closed_space, stays_closed_after_a_restart_and_lets_the_log_be_cut) {
    cluster c(1, seed(4), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); });
    change(c, 0, "p", [](player& p) { p.score += 1; });
    add_points(c, 0, "match", 7);
    ASSERT_FALSE(close(c, 0, "match"));
    c.crash(0);
    c.restart(0);
    EXPECT_FALSE(is_open(c, 0, "match"));
    cut_log(c, 0);
    add_points(c, 0, "match", 1);
    c.crash(0);
    c.restart(0);
    EXPECT_TRUE(is_open(c, 0, "match"));
    EXPECT_EQ(points(c, 0, "match"), 8);
}

TEST(closed_space, is_never_main) {
    cluster c(1, seed(5));
    EXPECT_THROW(close(c, 0, "main"), boost::system::system_error);
    EXPECT_THROW(drop(c, 0, "main", even_the_last()), boost::system::system_error);
}

TEST(dropped_space, is_gone_here_and_can_be_taken_again) {
    closing_cluster c(3, seed(6));
    for (int round = 1; round <= 5; ++round) {
        add_points(c, 1, "match", 1);
        add_points(c, 0, "match", 10);
        ASSERT_FALSE(drop(c, 0, "match"));
        EXPECT_FALSE(is_open(c, 0, "match"));
        EXPECT_EQ(points(c, 1, "match"), 11 * round);
        add_points(c, 2, "match", 0);
        c.advance(30s);
        EXPECT_EQ(members(c, 1, "match"), 2U);
    }
    EXPECT_GT(closings(c, 1, "match"), 0);
    c.crash(0);
    c.restart(0);
    c.advance(5s);
    EXPECT_FALSE(is_open(c, 0, "match"));
    EXPECT_EQ(points(c, 0, "match"), 55);
    EXPECT_EQ(c.alarms(0).size(), 0U) << c.alarms(0).front();
}

TEST(dropped_space, begins_empty_after_its_last_copy) {
    cluster c(1, seed(7));
    for (int k = 0; k < 600; ++k) add_points(c, 0, "match", 1, key_of(k));
    c.stop(0);
    c.restart(0);
    EXPECT_EQ(drop(c, 0, "match"), node_errc::last_copy);
    EXPECT_EQ(points(c, 0, "match", key_of(0)), 1);
    ASSERT_FALSE(drop(c, 0, "match", even_the_last()));
    add_points(c, 0, "match", 5, key_of(1));
    c.crash(0);
    c.restart(0);
    EXPECT_EQ(points(c, 0, "match", key_of(0)), 0);
    EXPECT_EQ(points(c, 0, "match", key_of(1)), 5);
}

TEST(dropped_space, leaves_nothing_that_makes_the_file_grow) {
    cluster c(1, seed(8), [](std::size_t, dunlin::options& o) { o.log_budget(32 << 10); });
    auto const play = [&](int from, int to) {
        for (int k = from; k < to; ++k) {
            auto const name = "match " + std::to_string(k);
            ASSERT_EQ(points(c, 0, name), 0) << "a number that is used again brings no old rows";
            edit(c, 0, name, [k](board& b) {
                b.points += 1;
                for (int n = 0; b.notes.value().size() < 4000; ++n) b.notes = b.notes.value() + std::to_string(n * k);
            });
            ASSERT_FALSE(close(c, 0, name));
            ASSERT_FALSE(drop(c, 0, name, even_the_last()));
        }
        c.stop(0);
        c.restart(0);
    };
    play(1, 60);
    auto const before = c.node(0).stats().file_bytes;
    play(60, 240);
    EXPECT_LT(c.node(0).stats().file_bytes, before * 3 / 2);
}

TEST(dropped_space, goes_on_if_nobody_confirms) {
    cluster c(2, seed(9));
    for (std::size_t const i : {0, 1}) add_points(c, i, "match", 1);
    c.advance(1s);
    c.hold(1);
    add_points(c, 0, "match", 1);
    EXPECT_EQ(drop(c, 0, "match", drop_options().deadline(2s)), node_errc::last_copy);
    add_points(c, 0, "match", 1);
    c.release(1);
    add_points(c, 1, "match", 1);
    c.advance(1s);
    EXPECT_EQ(points(c, 0, "match"), 5);
}

TEST(dropped_space, is_on_the_disk_of_another_node) {
    cluster c(2, seed(10), [](std::size_t, dunlin::options& o) { o.save_delay(10s); });
    for (std::size_t const i : {1, 0}) add_points(c, i, "match", 1);
    auto const result = begin_drop(c, 0, "match");
    while (!*result && is_open(c, 0, "match")) c.advance(100us);
    c.crash(1);
    c.advance(1s);
    EXPECT_EQ(*result, error_code());
    c.restart(1);
    EXPECT_EQ(points(c, 1, "match"), 2);
}

TEST(dropped_space, does_not_count_on_a_node_without_a_file) {
    cluster c(2, seed(11), [](std::size_t i, dunlin::options& o) {
        if (i == 1) o.data({});
    });
    for (std::size_t const i : {0, 1}) add_points(c, i, "match", 1);
    c.advance(1s);
    EXPECT_EQ(drop(c, 0, "match", drop_options().deadline(1s)), node_errc::last_copy);
    add_points(c, 1, "match", 1);
    EXPECT_FALSE(close(c, 1, "match"));
    EXPECT_EQ(points(c, 0, "match"), 3);
}

TEST(dropped_space, keeps_one_copy_when_all_nodes_drop_at_once) {
    for (std::uint64_t s = 1; s <= 8; ++s) {
        auto const nodes = std::size_t(2 + s % 3);
        cluster c(nodes, s);
        for (std::size_t i = 0; i < nodes; ++i) add_points(c, i, "match", 1);
        c.advance(1s);
        std::vector<std::shared_ptr<std::optional<error_code>>> results;
        results.reserve(nodes);
        for (std::size_t i = 0; i < nodes; ++i) results.push_back(begin_drop(c, i, "match"));
        c.advance(11s);
        std::size_t kept = 0;
        for (std::size_t i = 0; i < nodes; ++i) {
            if (*results[i] == error_code()) continue;
            ++kept;
            EXPECT_EQ(*results[i], make_error_code(node_errc::last_copy));
            EXPECT_EQ(points(c, i, "match"), long(nodes));
        }
        EXPECT_EQ(kept, 1U) << "seed " << s;
    }
}

// ---- random histories

/// Nodes open, change, close and drop two spaces, while they crash and are cut off. No saved change may get lost.
class comings_and_goings {
    static constexpr std::array<char const*, 2> names{"red", "blue"};
    closing_cluster c_;
    dunlin::sim::generator luck_;
    std::map<std::string, std::set<std::string>> saved_, tried_; // the keys of each space

    static awaitable<void> write(dunlin::space s, std::string key, std::set<std::string>& saved) {
        auto [ec, b] = co_await s.open<board>(key, 200ms, no_throw);
        if (ec) co_return;
        try {
            b->points += 1;
        } catch (boost::system::system_error const&) { co_return; } // the space is ending
        auto const r = s.seal();
        auto [failed] = co_await r.saved(no_throw);
        if (!failed) saved.insert(key);
    }
    static awaitable<void> end(dunlin::space s, bool drops) {
        auto const how = drop_options().deadline(3s);
        if (drops)
            co_await s.drop(how, no_throw);
        else
            co_await s.close(no_throw);
    }

    void step() {
        auto const i = std::size_t(luck_.below(c_.size()));
        std::string const name = names.at(luck_.below(names.size()));
        auto const what = luck_.below(100);
        if (!c_.running(i)) {
            c_.restart(i);
        } else if (what < 45) {
            auto const key = key_of(int(tried_[name].size()));
            tried_[name].insert(key);
            c_.spawn(i, [this, name, key](dunlin::node& n) { return write(n.space(name), key, saved_[name]); });
        } else if (what < 80) {
            c_.spawn(i, [name, what](dunlin::node& n) { return end(n.space(name), what >= 57); });
        } else if (what < 88) {
            what % 2 ? c_.crash(i) : c_.stop(i);
        } else if (what < 91) {
            c_.partition({i}, {});
        } else {
            c_.heal();
        }
        c_.advance(luck_.happens(0.1) ? nanoseconds(15s) : nanoseconds(1us * (1 << luck_.below(19))));
    }

public:
    explicit comings_and_goings(std::uint64_t s) : c_(2 + s % 3, s), luck_(s, "spaces") {}

    void run(int steps) {
        for (int k = 0; k < steps; ++k) step();
        c_.heal();
        for (std::size_t i = 0; i < c_.size(); ++i)
            if (!c_.running(i)) c_.restart(i);
        c_.advance(2min);
        for (std::size_t i = 0; i < c_.size(); ++i)
            for (auto const* name : names) c_.node(i).space(name);
        c_.advance(2min);
        for (auto const* name : names)
            for (auto& key : tried_[name]) {
                auto const first = points(c_, 0, name, key);
                ASSERT_TRUE(first == 1 || (first == 0 && !saved_[name].contains(key))) << name << " " << key;
                for (std::size_t i = 1; i < c_.size(); ++i) ASSERT_EQ(points(c_, i, name, key), first) << name << key;
            }
        for (std::size_t i = 0; i < c_.size(); ++i)
            for (auto& text : c_.alarms(i))
                EXPECT_TRUE(text.starts_with("link ") || text.starts_with("the node stops, and no member"))
                    << "n" << i << ": " << text;
    }
};

void run_histories(std::uint64_t from, std::uint64_t to) {
    if (std::getenv("DUNLIN_SEED")) from = to = seed(0);
    for (auto s = from; s <= to && !testing::Test::HasFailure(); ++s) {
        SCOPED_TRACE("DUNLIN_SEED=" + std::to_string(s));
        comings_and_goings(s).run(120);
    }
}

TEST(spaces_that_come_and_go, lose_no_saved_change) { run_histories(1, 6); }
TEST(heavy_spaces_that_come_and_go, lose_no_saved_change) { run_histories(7, 200); }

} // namespace
} // namespace matches
