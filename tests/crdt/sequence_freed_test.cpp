// Replicas whose markers are freed at random moments, as release 0.2 does it, equal a replica that frees nothing. Their
// changes travel as deltas and as whole states, and are replayed on older states.
#include "sequence_freeing.hpp"
#include "sequence_plain.hpp"
#include <gtest/gtest.h>
#include <map>

namespace sequence_freed_test {
using namespace sequence_rig;
using entries = std::map<dunlin::writer_id, std::uint64_t>;

/// The entries that all nodes had at each closing.
using closings = std::vector<entries>;

struct node final : replica<>, dunlin::settled_entries {
    closings const& closed;
    entries has;
    saved row = save(); // an earlier state, as in a file
    entries row_has;
    dunlin::version_vector answer;

    node(std::uint32_t k, closings const& c) : replica(k), closed(c) { settled = this; }
    dunlin::version_vector slots(entries const& all) {
        dunlin::version_vector v;
        for (auto& [w, n] : all) v.raise(table.intern(w), n);
        return v;
    }
    dunlin::version_vector const* before(dunlin::dot at) override {
        for (auto c = closed.rbegin(); c != closed.rend(); ++c)
            if (answer = slots(*c); !answer.covers(at)) return &answer;
        return nullptr;
    }
    void free(entries const& all) { seq::freeing_node::free(body, slots(all)); }
    void join_state(node const& from) {
        EXPECT_TRUE(join(from.save(), slots(has), slots(from.has)));
        for (auto& [w, n] : from.has) has[w] = std::max(has[w], n);
    }
    std::size_t units() const {
        std::size_t n = 0;
        for (auto l = body.units().first(); l; l = l->next)
            for (auto& s : l->spans) n += s.length;
        return n;
    }
};

struct history {
    chance c;
    closings closed;
    std::deque<node> nodes;
    node keeper{100, closed}; // gets every delta at once, and frees nothing
    std::vector<std::pair<message, entries>> log;

    history(unsigned seed, std::uint32_t count) : c(seed) {
        for (std::uint32_t k = 1; k <= count; ++k) nodes.emplace_back(k, closed);
    }
    void edit(node& n) {
        for (auto times = 1 + draw(c, 3); times; --times) {
            auto size = n.body.size();
            if (size && draw(c, 100) < 50) {
                auto at = draw(c, 8) ? draw(c, size) : 0;
                n.body.erase(at, at || draw(c, 2) ? 1 + draw(c, std::min(size - at, 3u)) : size);
            } else {
                n.insert(draw(c, size + 1), utf8(some_text(c, 3, false)));
            }
        }
        auto m = n.seal();
        if (!m) return;
        log.emplace_back(*m, n.has);
        n.has[m->writers[0]] = m->number;
        deliver(keeper, 1);
    }
    /// Gives the node up to `most` entries that it lacks. If `only` is given, it gets none beyond these.
    void deliver(node& n, std::size_t most, entries only = {}, bool skips = false) {
        for (auto& [m, needs] : log) {
            auto has = [&](auto& x) { return n.has[x.first] >= x.second; };
            auto& w = m.writers[0];
            if (n.has[w] + 1 != m.number || !std::all_of(needs.begin(), needs.end(), has)) continue;
            if ((!only.empty() && only[w] < m.number) || (skips && draw(c, 3) == 0)) continue;
            EXPECT_TRUE(n.take(m));
            n.has[w] = m.number;
            if (--most == 0) return;
        }
    }
    /// Loads the node's row, and replays the entries that it had since.
    void replay(node& n) {
        auto const had = std::exchange(n.has, n.row_has);
        auto const text = n.text();
        EXPECT_TRUE(n.load(n.row));
        if (!had.empty()) deliver(n, log.size(), had);
        EXPECT_EQ(n.text(), text);
    }
    void close() {
        for (auto& n : nodes) {
            deliver(n, log.size());
            EXPECT_EQ(n.text(), keeper.text());
        }
        closed.push_back(keeper.has);
    }
    void step() {
        auto& n = nodes[draw(c, nodes.size())];
        auto what = draw(c, 100);
        if (what < 40) return edit(n);
        if (what < 60) return deliver(n, 1 + draw(c, 4), {}, true);
        if (what < 68) return n.join_state(nodes[draw(c, nodes.size())]);
        if (what < 73) return replay(n);
        if (what < 78) return void((n.row = n.save(), n.row_has = n.has));
        if (what < 85) return close();
        if (!closed.empty()) n.free(draw(c, 2) ? closed.back() : closed[draw(c, closed.size())]);
    }
};

TEST(sequence_freed, replicas_that_free_at_random_equal_one_that_never_does) {
    std::size_t kept = 0, left = 0;
    for (unsigned seed = 0; seed < 250 && !HasFailure(); ++seed) {
        SCOPED_TRACE(seed);
        history h(seed, 2 + seed % 3);
        for (int steps = 0; steps < 150 && !HasFailure(); ++steps) h.step();
        h.close();
        for (auto& n : h.nodes) {
            n.body.check();
            EXPECT_EQ(n.digest(), h.keeper.digest());
            kept += h.keeper.units();
            left += n.units();
        }
    }
    EXPECT_LT(left * 3, kept * 2) << "many markers must have been freed, or the test proves little";
}

// The reader has missed erases whose markers are gone, and insertions whose neighbours are gone.
TEST(sequence_freed, a_reader_that_was_away_gets_the_text_from_a_state) {
    for (unsigned seed = 0; seed < 300 && !HasFailure(); ++seed) {
        SCOPED_TRACE(seed);
        history h(seed, 2);
        node reader(50, h.closed);
        for (int steps = 0; steps < 40; ++steps) h.step();
        reader.join_state(h.nodes[0]);
        for (int steps = 0; steps < 60; ++steps) h.step();
        h.close();
        h.nodes[1].free(h.closed.back());
        h.nodes[1].join_state(reader);
        reader.join_state(h.nodes[1]);
        reader.body.check();
        EXPECT_EQ(reader.digest(), h.keeper.digest());
        EXPECT_EQ(h.nodes[1].digest(), h.keeper.digest());
    }
}

TEST(sequence_freed, a_new_node_puts_its_units_where_a_node_without_the_neighbours_does) {
    for (unsigned seed = 0; seed < 300 && !HasFailure(); ++seed) {
        SCOPED_TRACE(seed);
        history h(seed, 3);
        for (int steps = 0; steps < 60; ++steps) h.step();
        h.close();
        auto& old = h.nodes[0];
        old.free(h.closed.back());
        for (auto times = draw(h.c, 3); times; --times) h.edit(old);
        node fresh(seed % 2 ? 0 : 50, h.closed);
        for (int times = 0; times < 3; ++times) h.edit(fresh);
        fresh.join_state(old);
        h.deliver(old, h.log.size());
        EXPECT_EQ(fresh.text(), old.text());
    }
}

TEST(sequence_freed, a_unit_goes_before_the_markers_that_its_delta_skips) {
    replica<> r(1);
    r.insert(0, "ab");
    r.seal();
    r.body.erase(0, 1);
    r.seal();
    // Release 0.2 inserts X between the start and b, and declares that it has skipped a (crdt/sequence/body.hpp).
    ASSERT_TRUE(r.take({1, {writer(9), writer(1)}, {15, 0, 1, 1, 1, 0, 25, 0, 2, '\x81', 1, 2, 0x7F, 'X'}}));
    EXPECT_EQ(r.text(), "Xb");
    EXPECT_TRUE(r.body.units().first()->spans[0].is_shown()) << "X is before the marker of a";
}

} // namespace sequence_freed_test
