// Folding merges runs that have ended. Counters keep the sum, and forget which run added what (crdt/counter.hpp).
#include "rig.hpp"
#include "spec.hpp"
#include <dunlin/lib/sim/random.hpp>
#include <gtest/gtest.h>

namespace {
using namespace rig;
using chance = dunlin::sim::generator;

struct shop {
    dunlin::counter sold;
    dunlin::map<std::string, dunlin::counter> of;
};
DUNLIN_OBJECT(shop, sold, of)

std::vector<dunlin::struct_ops const*> const shops = {&dunlin::struct_of<shop>()};

writer_id run_of(unsigned node, unsigned run) {
    writer_id w;
    w.node[0] = std::uint8_t(200 - 40 * node);
    w.run = run;
    return w;
}

/// Simulates nodes that restart, each time as a new writer. Sometimes ended runs are closed, if every node has all
/// their entries. Each node folds them at a different time, but only after it has all entries written before the
/// closing.
class years {
    struct node {
        std::unique_ptr<replica> self;
        moment seen;
        unsigned run = 1;
        std::size_t folds = 0;
    };
    struct sealed {
        entry e;
        moment operations;
        std::size_t folds; // how many folds its author had done; a receiver must have done as many
    };
    struct closed {
        std::vector<writer_id> runs;
        ids before; // the entries that a node must have before it folds these runs
    };
    chance random_;
    std::vector<node> nodes_;
    std::vector<sealed> log_;
    std::vector<closed> folds_;
    std::vector<writer_id> over_;
    spec::history history_;

    node& any() { return nodes_[random_.below(nodes_.size())]; }

    void change(node& x) {
        moment done;
        auto e = x.self->turn([&] {
            for (auto n = 1 + random_.below(3); n; --n) operate(x, done);
        });
        if (e) log_.push_back({*e, done, x.folds});
    }
    void operate(node& x, moment& done) {
        auto& s = x.self->get<shop>();
        auto what = random_.below(9);
        bool in_map = what % 3, resets = random_.below(4) == 0;
        std::string key(1, char('a' + what % 2));
        auto by = std::int64_t(random_.below(9)) - 3;
        if (in_map)
            resets ? void(s.of.erase(key)) : void(s.of[key] += by);
        else
            resets ? s.sold.reset() : void(s.sold += by);
        auto at = in_map ? spec::path{"of", key} : spec::path{"sold"};
        history_.all.push_back({resets ? spec::operation::erase : spec::operation::add, at, by});
        history_.past.push_back(x.seen);
        x.seen.add(history_.all.size() - 1);
        done.add(history_.all.size() - 1);
    }
    void hear(node& x, std::size_t most) {
        for (auto& s : log_) {
            if (!most) return;
            if (s.folds > x.folds) continue;
            if (x.self->absorb(s.e) == absorbed::yes) {
                x.seen.add(s.operations);
                --most;
            }
        }
    }
    void restart(node& x) {
        auto id = unsigned(&x - nodes_.data());
        over_.push_back(run_of(id, x.run));
        auto next = std::make_unique<replica>(run_of(id, ++x.run), shops, unsigned(random_.below(4)));
        for (std::size_t n = 0; n < x.folds; ++n) next->fold(folds_[n].runs);
        next->join(x.self->save());
        x.self = std::move(next);
    }
    ids all_written() const {
        ids all;
        for (auto& s : log_) all[s.e.author] = std::max(all[s.e.author], s.e.number);
        return all;
    }
    /// Closes the ended runs of which every node has all entries. All nodes agree on this at once.
    void close() {
        if (std::any_of(nodes_.begin(), nodes_.end(), [&](auto& x) { return x.folds < folds_.size(); })) return;
        closed c{{}, all_written()};
        std::erase_if(over_, [&](writer_id const& w) {
            auto last = c.before[w];
            bool whole = std::all_of(nodes_.begin(), nodes_.end(), [&](auto& x) { return x.self->seen()[w] == last; });
            if (whole) c.runs.push_back(w);
            return whole;
        });
        folds_.push_back(std::move(c));
    }
    void fold(node& x) {
        if (x.folds == folds_.size()) return;
        auto& next = folds_[x.folds];
        auto seen = x.self->seen();
        for (auto& [w, n] : next.before)
            if (seen[w] < n) return;
        x.self->fold(next.runs);
        ++x.folds;
    }
    std::int64_t should_be(node const& x, spec::path const& at) const {
        std::int64_t sum = 0;
        for (auto o : spec::standing(history_, x.seen))
            if (history_.all[o].at == at) sum += history_.all[o].amount;
        return sum;
    }
    void check(node& x) {
        auto& s = x.self->get<shop>();
        must(s.sold == should_be(x, {"sold"}), "sold is " + std::to_string(s.sold));
        for (std::string key : {"a", "b"}) {
            auto of = s.of.find(key);
            must((of ? of->value() : 0) == should_be(x, {"of", key}), "of " + key + " is another sum");
        }
    }

public:
    explicit years(std::uint64_t seed) : random_(seed), nodes_(2 + seed % 3) {
        for (unsigned n = 0; n < nodes_.size(); ++n) nodes_[n].self = std::make_unique<replica>(run_of(n, 1), shops, n);
    }
    void pass(unsigned steps) {
        for (; steps; --steps) {
            auto& x = any();
            auto what = random_.below(20);
            if (what < 6)
                change(x);
            else if (what < 12)
                hear(x, 1 + random_.below(8));
            else if (what < 14)
                restart(x);
            else if (what < 15)
                close();
            else if (what < 18)
                fold(x);
            else if (auto& y = any(); y.folds == x.folds) {
                x.self->join(y.self->save());
                x.seen.add(y.seen);
            }
            check(x);
        }
    }
    /// Delivers all entries to all nodes, and folds all runs that have ended.
    void rest() {
        for (int round = 0; round < 4; ++round) {
            for (auto& x : nodes_)
                for (auto before = x.self->seen(); hear(x, log_.size()), before != x.self->seen();)
                    before = x.self->seen();
            for (auto& x : nodes_) {
                fold(x);
                check(x);
            }
            if (round == 1) close();
        }
        for (auto& x : nodes_) {
            must(x.self->save() == nodes_[0].self->save(), "not the same everywhere in the end");
            must(x.self->save().table.size() <= 4 * nodes_.size(),
                 "more writers than live runs, and a sum of each node in each of three counters");
        }
    }
    std::size_t folds() const { return folds_.size(); }
};

std::string live(std::uint64_t first, std::uint64_t count) {
    std::size_t folds = 0;
    for (auto seed = first; seed < first + count; ++seed) try {
            years y(seed);
            y.pass(200);
            y.rest();
            folds += y.folds();
        } catch (std::logic_error const& e) { return "seed " + std::to_string(seed) + ": " + e.what(); }
    return folds > count ? "" : "hardly anything was folded";
}

TEST(folded_runs, leave_a_counter_what_its_specification_says) { EXPECT_EQ(live(1, 60), ""); }
TEST(heavy_folded_runs, leave_a_counter_what_its_specification_says) { EXPECT_EQ(live(1000, 3000), ""); }

TEST(folded_runs, a_counter_of_ten_thousand_runs_is_small) {
    replica here(run_of(0, 1), shops);
    for (unsigned run = 2; run <= 10'000; run += 100) {
        std::vector<writer_id> over;
        for (unsigned k = run; k < run + 100; ++k) {
            replica other(run_of(1, k), shops);
            here.absorb(*other.turn([&] { other.get<shop>().sold += 1; }));
            over.push_back(run_of(1, k));
        }
        here.fold(over);
    }
    EXPECT_EQ(here.get<shop>().sold, 10'000);
    EXPECT_LT(here.save().object_bytes(), 40u);
    EXPECT_EQ(here.heap_bytes(), 0u);
}

// b has not folded the old run yet, so its reset names that run. a has folded the run and keeps only a sum for it. The
// reset must still cancel that sum.
TEST(folded_runs, a_reset_on_its_way_cancels_the_sum) {
    replica a(run_of(0, 2), shops), b(run_of(1, 1), shops), old(run_of(0, 1), shops);
    auto seven = *old.turn([&] { old.get<shop>().sold += 7; });
    a.absorb(seven);
    b.absorb(seven);
    a.fold({run_of(0, 1)});
    EXPECT_EQ(a.get<shop>().sold, 7);
    auto reset = *b.turn([&] { b.get<shop>().sold.reset(); });
    a.absorb(reset);
    EXPECT_EQ(a.get<shop>().sold, 0);
    EXPECT_FALSE(a.live());
    // Folding again frees the tombstone that the reset has left. A replica also does this before each join.
    a.fold({});
    b.fold({run_of(0, 1)});
    EXPECT_EQ(a.save(), b.save());
}

// Sums near the 64-bit limits are not folded, because their total might overflow.
TEST(folded_runs, great_sums_stay_as_they_are) {
    replica a(run_of(0, 9), shops);
    std::vector<writer_id> over;
    for (unsigned run = 1; run < 4; ++run) {
        replica other(run_of(1, run), shops);
        a.absorb(*other.turn([&] { other.get<shop>().sold += std::int64_t(1) << 62; }));
        over.push_back(run_of(1, run));
    }
    a.fold(over);
    EXPECT_EQ(a.get<shop>().sold, std::numeric_limits<std::int64_t>::max());
}

struct till {
    dunlin::bounded_counter money;
};
DUNLIN_OBJECT(till, money)

std::int64_t reserve_of(replica& r, unsigned node) {
    return std::int64_t(
        r.get<till>().money.reserve([&](auto slot) { return r.id_of(slot).node == run_of(node, 1).node; }));
}

// No node can use the rights in the pockets of ended runs. A fold does not change that, but a release does.
TEST(folded_runs, of_a_bounded_counter_keep_their_pockets_until_they_are_released) {
    std::vector<dunlin::struct_ops const*> const tills = {&dunlin::struct_of<till>()};
    replica here(run_of(1, 9), tills), there(run_of(2, 9), tills, 3);
    std::vector<writer_id> over;
    for (unsigned run = 1; run < 9; ++run) {
        replica old(run_of(0, run), tills);
        over.push_back(run_of(0, run));
        for (int k = 0; k < 2; ++k) {
            auto e = *old.turn([&] {
                auto& m = old.get<till>().money;
                m.deposit(10);
                m.try_spend(3);
                if (k) m.put_back(4);
            });
            here.absorb(e);
            there.absorb(e);
        }
    }
    EXPECT_EQ(here.get<till>().money.value(), 112);
    EXPECT_EQ(reserve_of(here, 0), 32);
    here.fold(over);
    EXPECT_EQ(here.get<till>().money.value(), 112);
    EXPECT_EQ(here.get<till>().money.spent(), 48);
    EXPECT_EQ(here.get<till>().money.shares().size(), 1u);
    EXPECT_EQ(reserve_of(here, 0), 32);
    there.fold({over.begin(), over.begin() + 3});
    there.fold(over);
    EXPECT_EQ(here.save(), there.save()) << "in one step or in two";
    here.join(there.save());
    EXPECT_EQ(here.get<till>().money.value(), 112);

    replica later(run_of(0, 9), tills);
    later.join(here.save());
    auto& money = later.get<till>().money;
    auto release = *later.turn([&] {
        money.each_pocket([](auto) { return true; },
                          [&](auto slot, auto) { later.id_of(slot).run % 2 == 0 && money.release(slot); });
    });
    here.absorb(release);
    EXPECT_EQ(reserve_of(here, 0), 72);
    over.push_back(run_of(0, 9));
    here.fold(over);
    EXPECT_EQ(reserve_of(here, 0), 72);
    EXPECT_EQ(here.get<till>().money.shares()[0].gifts.size(), 4u) << "only the pockets that are left";
}

// Version 0.2 folds a share that has the pocket 7 into {deposited 10, spent 3, pocketed 3}.
TEST(folded_runs, of_a_bounded_counter_have_the_digest_of_version_0_2_and_keep_their_pockets_in_a_join_with_it) {
    dunlin::writers table;
    auto slot = table.intern(run_of(0, 1));
    auto& ops = dunlin::bounded_counter::of();
    auto read = [&](dunlin::bounded_counter& c, std::uint64_t number, std::uint64_t pocketed) {
        dunlin::encoder state;
        for (auto n : std::vector<std::uint64_t>{1, 0, number, 10, 3, pocketed, 0, 0}) state.u(n);
        dunlin::decoder in(state.view());
        dunlin::state_reader reader{in, {&slot, 1}, dunlin::writers::none};
        ops.decode(&c, reader);
    };
    auto digest = [&](dunlin::bounded_counter const& c) {
        dunlin::encoder out;
        boost::unordered_flat_map<std::uint32_t, std::uint32_t> indices{{slot, 0}};
        dunlin::state_writer writer{out, indices, &table};
        ops.encode(&c, writer);
        return out.take();
    };
    dunlin::bounded_counter ours, old;
    read(ours, 5, 10);
    read(old, dunlin::dot::number_max, 3);
    dunlin::folded_runs retired{{}, table};
    retired.runs.add(slot);
    ops.fold(&ours, retired);
    EXPECT_EQ(digest(ours), digest(old));
    dunlin::version_vector none;
    ops.join(&ours, &old, {none, none, dunlin::writers::none});
    ops.join(&old, &ours, {none, none, dunlin::writers::none});
    for (auto c : {&ours, &old}) EXPECT_EQ(std::int64_t(c->shares()[0].pocket()), 7);
}

} // namespace
