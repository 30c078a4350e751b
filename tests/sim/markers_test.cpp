// The order and the digest of texts and lists depend only on the changes that a node has seen. It does not matter how
// many closings lie between these changes, or whether they reach an object in memory, in a row or in a whole state.
#include "cluster_fixture.hpp"
#include "papers.hpp"
#include <dunlin/lib/space/features/run_closer.hpp>

namespace markers_test {
using namespace clusters;

struct desks : cluster {
    /// Makes three nodes, and starts the first `started` of them. They close runs at the interval `every`.
    desks(std::uint64_t s, std::chrono::milliseconds every, std::size_t started = 3, adjuster const& adjust = {})
        : cluster(3, s, adjust, false) {
        close_runs(4, every);
        for (std::size_t i = 0; i < started; ++i) restart(i);
    }
    std::uint64_t closings(std::size_t i) { return node(i).space("main").body()->known().closed().closing(); }
    void await_closings(std::uint64_t count) {
        auto const end = closings(0) + count;
        for (int seconds = 0; seconds < 100'000 && closings(0) < end; ++seconds) advance(1s);
        ASSERT_EQ(closings(0), end);
        advance(1s);
    }
    /// Afterwards the objects of the node are only in its file.
    void reopen(std::size_t i) {
        stop(i);
        restart(i);
    }
    void edit(std::size_t i, std::function<void(papers&)> const& f) {
        run(i, [f](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<papers> p = co_await n.open<papers>("desk");
            f(*p);
            auto r = n.seal();
            co_await r.saved();
        });
    }
    std::string note(std::size_t i) {
        return run(i, [](dunlin::node& n) -> awaitable<std::string> {
            dunlin::ref<papers> p = co_await n.open<papers>("desk");
            co_return p->note.str();
        });
    }
    void type(std::size_t i, std::string const& what) {
        edit(i, [what](papers& p) {
            p.note.insert(0, what);
            p.stops.insert(0, what);
        });
        advance(1s);
    }
    void append(std::size_t i, std::string const& what) {
        edit(i, [what](papers& p) {
            p.note += what;
            p.stops.push_back(what);
        });
        advance(1s);
    }
    void erase(std::size_t i, std::size_t at, std::size_t count) {
        edit(i, [=](papers& p) {
            p.note.erase(at, count);
            p.stops.erase(at, count);
        });
        advance(1s);
    }
};

constexpr auto day = 2min;
void last_has_no_file(std::size_t i, dunlin::options& o) {
    if (i == 2) o.data(":memory:");
}

/// All nodes type and erase at the same position, without a break.
struct typing : desks {
    bool resting = false;

    explicit typing(std::uint64_t s) : desks(s, 1s) {
        dunlin::sim::faults slow;
        slow.delay_min = 5ms;
        slow.delay_mean = 200ms;
        wire().set_faults(slow);
        for (std::size_t i = 0; i < size(); ++i)
            spawn(i, [this, i](dunlin::node& n) { return types(n, i, time().chance("typist " + std::to_string(i))); });
    }
    awaitable<void> types(dunlin::node& n, std::size_t i, dunlin::sim::generator chance) {
        dunlin::ref<papers> p = co_await n.open<papers>("desk");
        for (;;) {
            while (resting) co_await time().sleep(10ms);
            auto& t = p->note;
            auto at = std::min<std::size_t>(t.size(), 2 + chance.below(3));
            if (at < t.size() && chance.happens(t.size() > 8 ? 0.7 : 0.4))
                t.erase(at, 1);
            else
                t.insert(at, std::string(1, char('a' + i)));
            co_await time().sleep(std::chrono::milliseconds(1 + chance.below(20)));
        }
    }
};

/// Restores an old copy of node 1's file 20 times. Each copy has missed one closing. `change` makes a random change.
template <class F> void put_old_copies_back(std::uint64_t seed, F change) {
    desks c(seed, 1s);
    auto chance = c.time().chance("editor");
    auto changes = [&](papers& p) {
        for (auto n = 0; n < 3; ++n) change(p, chance);
    };
    c.edit(0, changes);
    c.advance(61s);
    for (auto k = 0; k < 20; ++k) {
        c.edit(chance.below(3), changes);
        ASSERT_SETTLES(c);
        auto const old = c.disk(1).contents();
        auto const closed = c.closings(1);
        c.edit(chance.below(3), changes);
        c.edit(chance.below(3), changes);
        while (c.closings(0) == closed || c.closings(1) == closed || c.closings(2) == closed) c.advance(10ms);
        ASSERT_EQ(c.closings(0), closed + 1);
        c.kill(1);
        c.disk(1).load(old);
        c.partition({1}, {0, 2});
        c.restart(1);
        c.edit(1, changes);
        c.edit(0, changes);
        c.heal();
        ASSERT_SETTLES(c);
    }
}

TEST(markers, nodes_agree_while_all_type_and_runs_are_closed) {
    for (auto s : {821, 822}) {
        typing c(seed(s));
        c.advance(61s); // if no run has ended, closings begin one or two minutes after the start
        c.resting = true;
        c.await_closings(1);
        for (auto k = 0; k < 20; ++k) {
            c.resting = false;
            c.advance(1s + k * 10ms);
            c.resting = true;
            c.advance(50ms);
            ASSERT_SETTLES(c);
            auto first = c.note(0);
            for (std::size_t i = 1; i < c.size(); ++i) ASSERT_EQ(c.note(i), first) << k;
        }
        EXPECT_GT(c.closings(0), 10u);
    }
}

// A node restarts from an old copy of its file, and types next to letters that the others have erased since. So the
// others must still have the markers of those letters.
TEST(markers, stay_for_an_old_copy_of_a_file_that_has_missed_one_closing) {
    put_old_copies_back(seed(823), [](papers& p, dunlin::sim::generator& c) { change_text(p.note, c); });
}

TEST(markers, of_lists_stay_for_an_old_copy_of_a_file_too) {
    for (auto s : {1, 2, 3, 4, 5, 615, 722, 1400}) put_old_copies_back(seed(s), change_papers);
}

// Node 1 types between letters that node 0 has erased. Only their markers in the row of node 0 tell where that is.
TEST(markers, stay_in_the_row_of_a_text) {
    desks c(seed(824), day, 2);
    c.edit(0, [](papers& p) { p.note = "abcdefghi"; });
    ASSERT_SETTLES(c);
    c.partition({0}, {1});
    c.edit(0, [](papers& p) { p.note.erase(5, 3), p.note.erase(1, 3); });
    c.reopen(0);
    ASSERT_EQ(c.note(0), "aei");
    c.edit(1, [](papers& p) { p.note.insert(7, "Z"), p.note.insert(6, "Y"), p.note.insert(2, "X"); });
    c.heal();
    ASSERT_SETTLES(c);
    EXPECT_EQ(c.note(0), "aXeYZi");
}

// In the next tests, the ids of the nodes decide where a unit goes. So each test tries several seeds.

TEST(markers, a_new_node_appends_while_it_is_cut_off) {
    for (auto s : {1, 2, 3, 4}) {
        desks c(seed(s), day, 2);
        c.append(0, "3"), c.append(1, "4"), c.type(1, "2"), c.append(0, "5"), c.type(0, "1"), c.append(1, "6");
        c.reopen(0), c.reopen(1);
        c.append(0, "7"), c.append(1, "8");
        c.await_closings(3);
        c.append(0, "9"), c.append(1, "0");
        c.partition({2}, {0, 1});
        c.restart(2);
        c.append(2, "N");
        c.heal();
        ASSERT_SETTLES(c);
        EXPECT_TRUE(c.note(2) == "N1234567890" || c.note(2) == "1234567890N") << c.note(2);
    }
}

TEST(markers, a_node_without_a_file_joins_and_gets_an_old_row) {
    for (auto s : {1, 2, 3, 4}) {
        desks c(seed(s), day, 2, last_has_no_file);
        c.append(0, "a"), c.append(0, "b"), c.erase(0, 0, 1);
        c.reopen(0), c.reopen(1);
        c.await_closings(5);
        c.restart(2);
        ASSERT_EQ(c.note(2), "b");
        c.type(0, "X"), c.type(2, "Y");
        ASSERT_SETTLES(c);
        EXPECT_EQ(c.note(0), "YXb");
    }
}

TEST(markers, a_delta_waits_for_an_old_row_or_is_replayed) {
    for (auto s : {1, 3, 9})
        for (bool crashes : {false, true}) {
            desks c(seed(s), day);
            c.type(0, "b"), c.erase(1, 0, 1), c.type(2, "d"), c.erase(1, 0, 1);
            if (!crashes) c.reopen(0);
            c.await_closings(3);
            c.partition({1}, {0, 2});
            c.type(2, "f");
            if (crashes) c.crash(2), c.restart(2);
            ASSERT_EQ(c.note(crashes ? 2 : 0), "f");
            c.type(1, "g");
            c.heal();
            ASSERT_SETTLES(c);
        }
}

void cut_off_a_reader(bool writes) {
    desks c(seed(1), 10min, 3, last_has_no_file);
    for (auto letter : {"a", "b", "c", "d"}) c.append(0, letter);
    ASSERT_EQ(c.note(2), "abcd");
    c.partition({2}, {0, 1});
    c.erase(0, 1, 2), c.append(0, "e");
    c.advance(25h); // the others strike the reader from their roster
    c.await_closings(4);
    c.append(0, "f");
    if (writes) c.edit(2, [](papers& p) { p.note.insert(2, "X"), p.stops.insert(2, "X"); });
    c.heal();
    ASSERT_SETTLES(c);
    EXPECT_EQ(c.note(2), writes ? "aXdef" : "adef");
}
TEST(heavy_markers, a_reader_without_a_file_is_cut_off_for_many_closings) { cut_off_a_reader(false); }
TEST(heavy_markers, such_a_reader_inserts_among_units_that_the_others_have_erased) { cut_off_a_reader(true); }

/// Frees an empty text or list at one node, as release 0.2 does.
template <class Field> void free_field(desks& c, std::size_t i, Field& f) {
    auto& known = c.node(i).space("main").body()->known();
    auto const all = known.seen();
    Field::of().join(&f, nullptr, {all, all, 0, &known.table()});
    EXPECT_TRUE(Field::of().vacant(&f));
}

struct board {
    dunlin::list<dunlin::text> notes;
    dunlin::list<dunlin::counter> votes;
    dunlin::list<dunlin::list<std::string>> rows;
    dunlin::list<dunlin::map<std::string, dunlin::counter>> sums;
    dunlin::list<player> players;
};
DUNLIN_OBJECT_AS("markers_board", board, notes, votes, rows, sums, players)

void change_board(desks& c, std::size_t i, std::function<void(board&)> const& f) {
    c.run(i, [f](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<board> b = co_await n.open<board>("b");
        f(*b);
    });
    c.advance(1s);
}

// Node 0 has the board in memory, and frees its tombstones and markers. Node 1 has it only in a row.
TEST(markers, and_tombstones_in_the_elements_of_a_list_are_not_in_its_digest) {
    desks c(seed(1), day, 2);
    change_board(c, 0, [](board& b) {
        b.notes.push_back() = "hello";
        b.votes.push_back() += 3;
        b.rows.push_back().push_back("cell");
        b.sums.push_back()["key"] += 1;
        b.players.push_back().score += 1;
    });
    change_board(c, 0, [](board& b) {
        b.notes[0].clear();
        b.votes[0].reset();
        b.rows[0].clear();
        b.sums[0].erase("key");
        b.players[0].score.reset();
    });
    c.reopen(1);
    for (int days = 0; days < 6; ++days) {
        if (days == 3)
            change_board(c, 0, [&c](board& b) { free_field(c, 0, b.notes[0]), free_field(c, 0, b.rows[0]); });
        c.await_closings(1);
        ASSERT_EQ(c.vector(0), c.vector(1));
        ASSERT_EQ(c.digest(0), c.digest(1)) << days;
    }
}

/// Does what release 0.2 does with a desk whose note and stops were erased: its latest closing names the entries that
/// all nodes have, and node i frees the markers. The other nodes keep them.
void free_as_release_0_2(desks& c, std::size_t i) {
    c.edit(i, [&c, i](papers& p) {
        auto space = c.node(i).space("main").body();
        auto& known = space->known();
        auto& closings = const_cast<dunlin::closing_object*>(space->features().closer.closings())->closings;
        auto const number = std::to_string(known.closed().closing());
        dunlin::closing_call call;
        ASSERT_TRUE(call.read(closings.find(number)->value()));
        for (std::uint32_t s = 0; s < known.size(); ++s)
            if (known[s].number) call.others.push_back({known.table().id(s), known[s].number});
        std::sort(call.others.begin(), call.others.end());
        closings[number] = call.write();
        free_field(c, i, p.note), free_field(c, i, p.stops);
    });
}

// By the ids of the nodes alone, X would go behind the marker of a, and then Y behind X at the node that has no marker.
TEST(markers, that_release_0_2_has_freed_at_one_node_do_not_change_the_order) {
    for (bool is_cold : {false, true}) {
        desks c(seed(1), day);
        std::array<std::size_t, 3> by_id{0, 1, 2};
        std::sort(by_id.begin(), by_id.end(), [&](auto x, auto y) { return c.node(x).id() < c.node(y).id(); });
        auto const [first, second, third] = by_id;
        c.type(first, "a"), c.erase(first, 0, 1);
        c.await_closings(3);
        free_as_release_0_2(c, second);
        c.await_closings(5);
        c.reopen(third);
        if (!is_cold) c.note(third);
        c.type(second, "X"), c.type(third, "Y");
        ASSERT_SETTLES(c);
        EXPECT_EQ(c.note(second), "YX");
    }
}

} // namespace markers_test
