// Nodes that free the markers of erased units must end with the same text as plain lists that keep all markers.
#include "sequence_plain.hpp"
#include <gtest/gtest.h>

namespace sequence_collect_test {
using namespace sequence_rig;

/// Nodes that tell each other which entries they have. Each link delivers in order, but with any delay. For comparison,
/// each node also has a plain list that keeps every marker and every neighbour.
class nodes {
    struct sent {
        std::optional<message> m;
        plain::change c;
        std::vector<std::uint64_t> has, stable; // the sender's vectors; `has` does not include `m`
    };
    struct node {
        explicit node(std::uint32_t k) : r(k + 1), p{k} {}
        replica<> r;
        plain p;
        std::vector<std::uint64_t> has, stable;
        std::vector<std::vector<std::uint64_t>> known, known_stable; // the vectors last received from each node
        bool collects = true;
    };
    using vector = std::vector<std::uint64_t>;
    unsigned count_;
    std::deque<node> all_;
    std::vector<std::vector<std::deque<sent>>> links_;

    static vector least(std::vector<vector> const& all) {
        auto out = all[0];
        for (auto& v : all)
            for (std::size_t k = 0; k < v.size(); ++k) out[k] = std::min(out[k], v[k]);
        return out;
    }
    dunlin::version_vector slots(node& n, vector const& v) {
        dunlin::version_vector out;
        for (std::uint32_t k = 0; k < count_; ++k) out.raise(n.r.table.intern(writer(k + 1)), v[k]);
        return out;
    }
    void learn(unsigned to, unsigned from, vector const& has, vector const& stable) {
        auto& n = all_[to];
        n.known[from] = has;
        n.known_stable[from] = stable;
        n.known[to] = n.has;
        n.stable = least(n.known);
        n.known_stable[to] = n.stable;
        auto settled = n.collects ? slots(n, least(n.known_stable)) : dunlin::version_vector();
        n.r.body.collect(slots(n, n.stable), settled);
    }
    void send(unsigned from, sent const& s) {
        for (unsigned to = 0; to < count_; ++to)
            if (to != from) links_[from][to].push_back(s);
    }

public:
    nodes(unsigned count, chance& c) : count_(count), links_(count, std::vector<std::deque<sent>>(count)) {
        for (unsigned k = 0; k < count; ++k) {
            auto& n = all_.emplace_back(k);
            n.has.assign(count, 0);
            n.stable = n.has;
            n.known.assign(count, n.has);
            n.known_stable = n.known;
            n.collects = k == 0 || draw(c, 4) != 0;
        }
    }
    void edit(unsigned k, chance& c) {
        auto& n = all_[k];
        auto const plain_before = n.p;
        plain::change done;
        for (auto times = 1 + draw(c, 3); times; --times) {
            auto size = n.r.body.size();
            if (size && draw(c, 100) < 48) {
                auto at = draw(c, size);
                auto units = 1 + draw(c, std::min(size - at, 3u));
                n.r.body.erase(at, units);
                n.p.erase(at, units, done);
            } else {
                auto at = draw(c, size + 1);
                auto text = some_text(c, 3, true);
                n.r.insert(at, utf8(text));
                n.p.insert(at, text, done);
            }
        }
        auto before = n.has;
        auto m = n.r.seal();
        if (!m) return void(n.p = plain_before); // the turn erased all that it had inserted
        n.has[k] = m->number;
        send(k, {m, done, before, n.stable});
        learn(k, k, n.has, n.stable);
    }
    void tell(unsigned k) { send(k, {{}, {}, all_[k].has, all_[k].stable}); }
    bool deliver(unsigned to, unsigned from) {
        auto& link = links_[from][to];
        if (link.empty()) return false;
        auto s = link.front();
        auto& n = all_[to];
        if (s.m) {
            for (unsigned k = 0; k < count_; ++k)
                if (s.has[k] > n.has[k]) return false;
            EXPECT_TRUE(n.r.take(*s.m));
            n.p.take(s.c);
            s.has[from] = n.has[from] = s.m->number;
        }
        link.pop_front();
        learn(to, from, s.has, s.stable);
        return true;
    }
    void deliver_all(chance& c) {
        for (unsigned idle = 0; idle < 60 * count_ * count_;)
            idle = deliver(draw(c, count_), draw(c, count_)) ? 0 : idle + 1;
    }
    std::size_t count() const { return all_.size(); }
    replica<>& operator[](std::size_t k) { return all_[k].r; }
    plain& beside(std::size_t k) { return all_[k].p; }
};

std::size_t units(replica<> const& r) {
    std::size_t n = 0;
    for (auto l = r.body.units().first(); l; l = l->next)
        for (auto& s : l->spans) n += s.length;
    return n;
}

TEST(sequence_collect, nodes_end_like_one_that_never_collects) {
    std::size_t kept = 0, collected = 0;
    for (unsigned seed = 0; seed < 1500; ++seed) {
        chance c(seed);
        auto n = 2 + seed % 4;
        nodes all(n, c);
        for (auto steps = 60 + draw(c, 200); steps; --steps) {
            auto k = draw(c, n);
            auto what = draw(c, 100);
            if (what < 35)
                all.edit(k, c);
            else if (what < 50)
                all.tell(k);
            else
                for (auto times = draw(c, 7) ? 1 + draw(c, 3) : 20; times; --times) all.deliver(k, draw(c, n));
            ASSERT_EQ(all[k].text(), all.beside(k).text()) << "seed " << seed << " node " << k;
        }
        all.deliver_all(c);
        for (std::size_t k = 0; k < all.count(); ++k) {
            all[k].body.check();
            ASSERT_EQ(all[k].text(), all.beside(0).text()) << "seed " << seed << " node " << k;
        }
        for (int round = 0; round < 4; ++round) {
            for (unsigned k = 0; k < n; ++k) all.tell(k);
            all.deliver_all(c);
        }
        kept += all.beside(0).units.size();
        collected += units(all[0]);
    }
    EXPECT_LT(collected * 2, kept); // more than half of the units must have been freed, or the test proves little
}

} // namespace sequence_collect_test
