// A small, exhaustive test: three nodes, two writers, at most six changes. It tries every order of the changes, the
// deliveries of their entries, and the pieces of a state. In every order, a node must have the same state as a node
// that got the same entries and nothing else.
//
// The test is a depth-first search over situations. A situation is what each node knows, which messages are in flight,
// and which pieces were sent. The path to a situation is replayed from the beginning. The search stops at a situation
// that it has seen before, because the rest would be the same. So every order is covered, and the number of orders is
// counted on the graph.
#include "three_replicas.hpp"
#include <gtest/gtest.h>
#include <iostream>
#include <unordered_map>

using namespace small_world;

namespace {

/// Computes the expected state of a node: that of a new node that gets the same entries, but no state transfer. Results
/// are cached by heads, because equal heads mean equal entries.
struct entries_alone {
    std::unordered_map<std::uint64_t, std::string> known;

    std::string const& of(rig& r, member& m) {
        auto [it, fresh] = known.try_emplace(m.body->known().digest());
        if (!fresh) return it->second;
        member plain(r.process.get_executor(), 9);
        for (std::size_t i = 0; i < 3; ++i)
            plain.body->gossip().peer_up(dunlin::peer_number(i), r.nodes[i]->writer.node, false);
        for (auto [w, index] : r.order) {
            auto& s = r.made[w][index];
            if (s.last() <= m.number_of(s.writer))
                plain.body->receive(dunlin::peer_number(r.plan.writers[w]), word::push{s});
        }
        r.run();
        it->second = plain.state();
        plain.body->stop();
        return it->second;
    }
};

struct walk {
    scenario const& plan;
    entries_alone alone;
    std::unordered_map<std::string, std::uint32_t> seen;
    std::vector<std::vector<std::uint32_t>> after; // for each situation, its successors
    std::vector<std::vector<action>> todo;
    std::size_t replays = 0, joins = 0, steps = 0, ranges = 0;
    std::vector<action> way;
    std::string failure;

    explicit walk(scenario const& p) : plan(p) {}

    void fail(std::string const& what) {
        if (!failure.empty()) return;
        failure = plan.name + ": " + what + "\n";
        for (auto& a : way) failure += "  " + a.text() + "\n";
    }
    void compare(rig& r) {
        for (std::size_t i = 0; i < 3; ++i) {
            auto digest = r.nodes[i]->body->known().digest();
            if (r.last_seen[i] == digest) continue;
            r.last_seen[i] = digest;
            if (r.nodes[i]->state() != alone.of(r, *r.nodes[i]))
                fail("node " + std::to_string(i) + " is not in the state that its entries alone make");
        }
    }
    void replay(std::vector<action> const& from) {
        ++replays;
        way.clear();
        rig r(plan);
        auto at = note(r);
        std::size_t done = 0;
        for (bool fresh = true; fresh && failure.empty(); ++done) {
            std::vector<action> can;
            if (done >= from.size()) can = r.enabled();
            if (done >= from.size() && can.empty()) break;
            auto a = done < from.size() ? from[done] : can.front();
            for (std::size_t k = 1; k < can.size(); ++k) {
                auto other = way;
                other.push_back(can[k]);
                todo.push_back(std::move(other));
            }
            way.push_back(a);
            auto was_joined = r.joined;
            r.step(a), ++steps;
            joins += r.joined && !was_joined && done + 1 >= from.size();
            if (done + 1 < from.size()) {
                at = seen.at(r.situation());
                continue;
            }
            compare(r);
            auto before = seen.size();
            auto now = note(r);
            after[at].push_back(now);
            at = now, fresh = seen.size() > before;
        }
        ranges += r.ranges;
        if (!failure.empty()) return;
        if (replays % 16 && !r.enabled().empty())
            return; // most replays that end early skip the convergence check below
        if (!r.settle()) fail("they do not meet");
        compare(r);
    }
    std::uint32_t note(rig& r) {
        auto [it, fresh] = seen.try_emplace(r.situation(), std::uint32_t(after.size()));
        if (fresh) after.emplace_back();
        return it->second;
    }
    void run(std::size_t most = ~std::size_t(0)) {
        todo.push_back({});
        while (!todo.empty() && failure.empty() && replays < most) {
            auto from = std::move(todo.back());
            todo.pop_back();
            try {
                replay(from);
            } catch (std::logic_error const& e) { fail(e.what()); }
        }
    }
    /// The number of complete orders, from the first situation to one in which nothing more can happen.
    double orders() {
        std::vector<double> ways(after.size(), -1);
        std::vector<std::uint32_t> stack{0};
        while (!stack.empty()) {
            auto at = stack.back();
            bool ready = true;
            for (auto n : after[at])
                if (ways[n] < 0) stack.push_back(n), ready = false;
            if (!ready) continue;
            stack.pop_back();
            double sum = after[at].empty() ? 1 : 0;
            for (auto n : after[at]) sum += ways[n];
            ways[at] = sum;
        }
        return ways[0];
    }
};

/// Tries every order of the scenario, and prints how many there were.
void every_order(scenario const& s) {
    walk w(s);
    w.run();
    EXPECT_EQ(w.failure, "");
    EXPECT_GT(w.joins, 0u) << s.name << ": no state was joined";
    EXPECT_EQ(w.ranges > 0, s.range) << s.name << ": no range was given";
    std::cout << s.name << ": " << w.orders() << " orders through " << w.seen.size() << " situations, " << w.replays
              << " replays, " << w.alone.known.size() << " sets of entries\n";
}
/// Parses a scenario such as "01 | xg yg | xs xe | xg". The parts are: the two nodes that write, the changes of the
/// first, the changes of the second, and the changes known at the start. A fifth part may list options: cuts, late,
/// ahead, again, range.
scenario read_scenario(std::string const& text) {
    scenario s;
    s.name = text, s.cuts = false;
    std::vector<std::string> parts(1);
    for (char c : text) {
        if (c == '|')
            parts.emplace_back();
        else
            parts.back() += c;
    }
    parts.resize(5);
    std::size_t n = 0;
    for (char c : parts[0])
        if (c >= '0' && c <= '2') s.writers[n++ % 2] = std::size_t(c - '0');
    s.scripts[0] = parts[1], s.scripts[1] = parts[2], s.before = parts[3];
    s.cuts = parts[4].find("cuts") != std::string::npos;
    s.late = parts[4].find("late") != std::string::npos;
    s.ahead = parts[4].find("ahead") != std::string::npos;
    s.again = parts[4].find("again") != std::string::npos;
    s.range = parts[4].find("range") != std::string::npos;
    return s;
}
void every_order_of(std::vector<std::string> const& all) {
    if (auto chosen = std::getenv("DUNLIN_SCENARIO")) return every_order(read_scenario(chosen));
    for (auto& text : all) every_order(read_scenario(text));
}
} // namespace

// To try another scenario, run one of these tests with DUNLIN_SCENARIO='01|xg xs|xe xg|xg|cuts ahead'.
TEST(heavy_exhaustive, orders_of_the_givers_and_another_nodes_changes) {
    every_order_of({"01|xg yg|xs", "01|xe|yg|xg yg xa ys"});
}
TEST(heavy_exhaustive, orders_in_which_the_taker_writes_too) { every_order_of({"20|xg|xs xg", "21|xg xs|xe"}); }
TEST(heavy_exhaustive, orders_in_which_the_transfer_is_cut_off_and_begun_again) {
    every_order_of({"01|xs|xg|xg ya xa|cuts", "02|xs|xg|xg|cuts"});
}
TEST(heavy_exhaustive, orders_in_which_a_piece_comes_after_its_transfer_was_given_up) {
    every_order_of({"01|xg||xa yg|late", "20|xg|xs|xg|late"});
}
TEST(heavy_exhaustive, orders_in_which_an_entry_overtakes_another) { every_order_of({"01|xg||xa yg|ahead cuts"}); }
TEST(heavy_exhaustive, orders_in_which_an_entry_comes_twice) {
    every_order_of({"01|xg xe|xs||again", "20|xg|xs|xg|again cuts"});
}
TEST(heavy_exhaustive, orders_in_which_entries_come_in_ranges) {
    every_order_of({"01|xg|xs|xg|range", "20|xg|xs|xg|range cuts"});
}
