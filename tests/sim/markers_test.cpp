// The markers of erased letters and elements are freed while all nodes type. Nodes that have freed them still agree
// with nodes that have not.
#include "cluster_fixture.hpp"
#include "papers.hpp"

using namespace clusters;

namespace {

struct desks : cluster {
    desks(std::size_t nodes, std::uint64_t s) : cluster(nodes, s, {}, false) {
        close_runs(4, 1s);
        for (std::size_t i = 0; i < nodes; ++i) restart(i);
        dunlin::sim::faults slow;
        slow.delay_min = 5ms;
        slow.delay_mean = 200ms;
        wire().set_faults(slow);
    }
    std::uint64_t closings(std::size_t i) { return node(i).space("main").body()->known().closed().closing(); }
    template <class F> void edit(std::size_t i, F f) {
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
    std::size_t bytes(std::size_t i) {
        return run(i, [](dunlin::node& n) -> awaitable<std::size_t> {
            dunlin::ref<papers> p = co_await n.open<papers>("desk");
            co_return dunlin::text::of().heap_bytes(&p->note);
        });
    }
};

/// All nodes type and erase at the same position, without a break.
struct typing : desks {
    bool resting = false;

    typing(std::size_t nodes, std::uint64_t s) : desks(nodes, s) {
        for (std::size_t i = 0; i < nodes; ++i)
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
    desks c(3, seed);
    c.wire().set_faults({}); // no delays, so all nodes learn of a closing long before the next one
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

} // namespace

TEST(markers, go_while_everybody_types) {
    for (auto s : {821, 822}) {
        typing c(3, seed(s));
        c.advance(61s); // if no run has ended, closings begin a minute after the start
        for (auto k = 0; k < 40; ++k) {
            c.resting = false;
            c.advance(1s + k * 10ms);
            c.resting = true;
            c.advance(50ms);
            ASSERT_SETTLES(c);
            auto first = c.note(0);
            for (std::size_t i = 1; i < c.size(); ++i) ASSERT_EQ(c.note(i), first) << k;
        }
        EXPECT_GT(c.closings(0), 20u);
        c.advance(5s);
        EXPECT_LT(c.bytes(0), 20'000u) << "a text of a few letters, after thousands of changes";
    }
}

TEST(markers, of_a_node_that_is_alone_go_after_many_changes) {
    desks c(1, seed(826));
    auto type_and_erase = [&](int times) {
        c.run(0, [times](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<papers> p = co_await n.open<papers>("desk");
            for (auto k = 0; k < times; ++k) {
                p->note.insert(0, "a");
                n.seal();
                p->note.erase(0);
                auto r = n.seal();
                if (k % 1000 == 0) co_await r.saved();
            }
        });
    };
    auto go_on = [&] {
        for (int minutes = 0; minutes < 8; ++minutes) {
            c.advance(61s);
            type_and_erase(1);
        }
    };
    type_and_erase(1000);
    go_on();
    EXPECT_EQ(c.closings(0), 0u) << "it can still join a cluster that has closed runs";
    type_and_erase(50'000);
    EXPECT_GT(c.bytes(0), 500'000u);
    go_on();
    EXPECT_LT(c.bytes(0), 50'000u);
}

// A node restarts from an old copy of its file, and types next to letters that the others have erased since. So the
// others must still have the markers of those letters.
TEST(markers, stay_for_an_old_copy_of_a_file_that_has_missed_one_closing) {
    put_old_copies_back(seed(823), [](papers& p, dunlin::sim::generator& c) { change_text(p.note, c); });
}

TEST(markers, of_lists_stay_for_an_old_copy_of_a_file_too) {
    for (auto s : {1, 2, 3, 4, 5, 615, 722, 1400}) put_old_copies_back(seed(s), change_papers);
}

TEST(markers, of_a_note_that_nobody_reads_go_when_it_is_loaded) {
    desks c(3, seed(825));
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<papers> p = co_await n.open<papers>("desk");
        for (auto k = 0; k < 500; ++k) {
            p->note.insert(p->note.size() / 2, "a");
            n.seal();
        }
        p->note.erase(1);
    });
    ASSERT_SETTLES(c);
    // The nodes stop cleanly. After a crash, the start would replay the log and so load the object "desk".
    for (std::size_t i = 0; i < c.size(); ++i) c.stop(i);
    for (std::size_t i = 0; i < c.size(); ++i) {
        c.restart(i);
        c.run(i, [](dunlin::node& n) -> awaitable<void> { co_await n.open<papers>("another"); });
    }
    c.advance(80s);
    EXPECT_GT(c.closings(0), 5u);
    for (std::size_t i = 0; i < c.size(); ++i) EXPECT_LT(c.bytes(i), 8000u) << "node " << i;
}
