// A model of freeing markers. It shows that each part of the rule in crdt/sequence/collect.hpp is needed.
//
// The model is a plain list of units with one character each. Nodes make random edits, exchange their version vectors
// at random times, and free markers. Each node has a reference node that keeps all markers. A seed fails if their texts
// differ, or if a change names a freed unit. The full rule never fails. Each weaker rule sometimes fails.
#include <algorithm>
#include <gtest/gtest.h>
#include <optional>
#include <random>
#include <stdexcept>

namespace sequence_model_test {

enum class rule {
    none, // collects nothing
    full,
    removes_when_stable, // does not wait until every node knows that an erase is stable
    ignores_neighbours,  // frees markers that an unstable unit still names as its neighbour
    names_obsolete,      // new units name an obsolete marker as their right neighbour
    trusts_delta,        // takes the right neighbour from the delta, instead of finding the next unit its author knew
};

using vector = std::vector<unsigned>; // a version vector: the number of changes of each node
struct name {
    unsigned node, number;
    bool operator==(name const&) const = default;
};
bool covers(vector const& v, name x) { return x.number <= v[x.node]; }
vector least(std::vector<vector> const& all) {
    auto out = all[0];
    for (auto& v : all)
        for (std::size_t k = 0; k < v.size(); ++k) out[k] = std::min(out[k], v[k]);
    return out;
}

struct unit {
    name id;
    std::optional<name> left, right;
    bool under_right = false, is_stable = false;
    char what = 0;
    std::vector<name> erased{};
};
struct change {
    unit inserted;
    std::optional<name> erased; // if set, the change is an erase and `inserted` is unused
    vector has{}, stable{};     // the author's vectors before the change
    name id{};
};

class node {
    rule rule_;
    unsigned self_;
    std::vector<unit> units_;
    vector stable_;
    std::vector<vector> known_, known_stable_;

    std::size_t end() const { return units_.size(); }
    std::size_t find(std::optional<name> const& x, std::size_t missing) const {
        if (!x) return missing;
        for (std::size_t n = 0; n < units_.size(); ++n)
            if (units_[n].id == *x) return n;
        throw std::logic_error("a change names a unit that is gone");
    }
    bool is_obsolete(unit const& u) const {
        return rule_ != rule::names_obsolete &&
               std::any_of(u.erased.begin(), u.erased.end(), [&](name x) { return covers(stable_, x); });
    }
    void integrate(unit u, vector const& known) {
        constexpr auto start = ~std::size_t(0);
        auto left = find(u.left, start), right = find(u.right, end());
        if (rule_ != rule::trusts_delta) {
            auto first = left + 1;
            while (first < end() && !covers(known, units_[first].id)) ++first;
            if (first != right) u.under_right = false;
            right = first;
            u.right = first < end() ? std::optional(units_[first].id) : std::nullopt;
        }
        auto to = left + 1;
        bool is_passing = false;
        for (auto at = to;; ++at) {
            if (!is_passing) to = at;
            if (at == right || at == end()) break;
            auto& o = units_[at];
            auto l = find(o.left, start);
            if (l + 1 < left + 1) break;
            if (l != left) continue;
            bool on_same = o.right == u.right || (!o.under_right && !u.under_right);
            if (on_same && u.id.node < o.id.node) break;
            is_passing = !on_same && o.under_right && (!u.under_right || find(o.right, end()) < right);
        }
        units_.insert(units_.begin() + std::ptrdiff_t(to), u);
    }
    bool is_named(name x) const {
        return std::any_of(units_.begin(), units_.end(),
                           [&](unit const& u) { return !u.is_stable && (u.left == x || u.right == x); });
    }
    void collect() {
        stable_ = least(known_);
        known_stable_[self_] = stable_;
        if (rule_ == rule::none) return;
        for (auto& u : units_) u.is_stable |= covers(stable_, u.id);
        auto settled = rule_ == rule::removes_when_stable ? stable_ : least(known_stable_);
        auto can_go = [&](unit const& u) {
            return std::any_of(u.erased.begin(), u.erased.end(), [&](name x) { return covers(settled, x); }) &&
                   (rule_ == rule::ignores_neighbours || !is_named(u.id));
        };
        for (std::size_t n = 0; n < units_.size();)
            if (can_go(units_[n]))
                units_.erase(units_.begin() + std::ptrdiff_t(n));
            else
                ++n;
    }

public:
    vector has;
    node(rule r, unsigned self, unsigned count)
        : rule_(r), self_(self), stable_(count), known_(count, stable_), known_stable_(known_), has(stable_) {}

    std::string text() const {
        std::string out;
        for (auto& u : units_)
            if (u.erased.empty()) out += u.what;
        return out;
    }
    vector const& stable() const { return stable_; }

    /// `position` is the position of the unit to erase, or the position at which to insert.
    change edit(std::size_t position, bool erases, char what) {
        change c;
        c.has = has;
        c.stable = stable_;
        c.id = {self_, has[self_] + 1};
        std::size_t at = 0;
        // With a weaker rule, this node may have lost units. Then at() throws, and run() counts that as a failure.
        for (auto left = position + erases; left; ++at) left -= units_.at(at).erased.empty();
        if (erases) {
            c.erased = units_[at - 1].id;
            return c;
        }
        c.inserted = {c.id, {}, {}, false, false, what};
        if (at) c.inserted.left = units_[at - 1].id;
        auto next = at;
        while (next < end() && is_obsolete(units_[next])) ++next;
        if (next < end()) c.inserted.right = units_[next].id;
        c.inserted.under_right =
            next == at && at < end() && !units_[at].is_stable && units_[at].left == c.inserted.left;
        return c;
    }
    void take(change const& c) {
        if (c.erased) {
            for (auto& u : units_)
                if (u.id == *c.erased) u.erased.push_back(c.id);
        } else {
            integrate(c.inserted, c.has);
        }
        has[c.id.node] = c.id.number;
        auto now = c.has;
        now[c.id.node] = c.id.number;
        hear(c.id.node, now, c.stable);
    }
    void hear(unsigned from, vector const& what, vector const& stable) {
        known_[from] = what;
        known_stable_[from] = stable;
        known_[self_] = has;
        collect();
    }
};

struct sent {
    std::optional<std::pair<change, change>> changes; // the change of the node, and of its reference node
    vector has, stable;
};

namespace {
/// The nodes, the reference node beside each, and a link in each direction between any two nodes.
class network {
    unsigned count_;
    std::vector<node> all_, beside_;
    std::vector<std::vector<std::vector<sent>>> links_;

    void send(unsigned from, sent const& s) {
        for (unsigned to = 0; to < count_; ++to)
            if (to != from) links_[from][to].push_back(s);
    }

public:
    network(rule r, unsigned count) : count_(count), links_(count, std::vector<std::vector<sent>>(count)) {
        for (unsigned k = 0; k < count; ++k) {
            all_.emplace_back(r, k, count);
            beside_.emplace_back(rule::none, k, count);
        }
    }
    std::size_t text_size(unsigned k) const { return all_[k].text().size(); }
    bool agrees() const {
        return std::all_of(all_.begin(), all_.end(), [&](node const& n) { return n.text() == beside_[0].text(); });
    }

    void edit(unsigned k, std::size_t at, bool erases, char letter) {
        sent s{std::pair(all_[k].edit(at, erases, letter), beside_[k].edit(at, erases, letter)), {}, {}};
        all_[k].take(s.changes->first);
        beside_[k].take(s.changes->second);
        send(k, s);
    }
    void send_vectors(unsigned k) { send(k, {{}, all_[k].has, all_[k].stable()}); }
    /// Returns false if the link is empty, or if its first change depends on one that has not arrived.
    bool deliver(unsigned to, unsigned from) {
        auto& link = links_[from][to];
        if (link.empty()) return false;
        auto s = link.front();
        if (s.changes) {
            for (unsigned k = 0; k < count_; ++k)
                if (s.changes->first.has[k] > all_[to].has[k]) return false;
            all_[to].take(s.changes->first);
            beside_[to].take(s.changes->second);
        } else {
            all_[to].hear(from, s.has, s.stable);
        }
        link.erase(link.begin());
        return true;
    }
};
} // namespace

/// Returns false if the nodes end with another text than the reference nodes, or if a change names a freed unit.
bool run(rule r, unsigned seed) {
    std::mt19937 c(seed);
    auto draw = [&](std::size_t n) { return unsigned(c() % n); };
    auto count = 3 + seed % 2;
    network net(r, count);
    try {
        for (auto steps = 80 + draw(240); steps; --steps) {
            auto k = draw(count);
            auto what = draw(100);
            if (what < 35) {
                auto size = net.text_size(k);
                bool erases = size && draw(100) < 45;
                auto at = draw(size + !erases);
                auto letter = char('a' + draw(26));
                net.edit(k, at, erases, letter);
            } else if (what < 50) {
                net.send_vectors(k);
            } else {
                auto from = draw(count);
                for (auto times = draw(7) ? 1 + draw(3) : 20; times && net.deliver(k, from); --times) {}
            }
        }
        for (unsigned idle = 0; idle < 60 * count * count;) idle = net.deliver(draw(count), draw(count)) ? 0 : idle + 1;
    } catch (std::logic_error const&) { return false; }
    return net.agrees();
}

unsigned failures(rule r, unsigned runs) {
    unsigned failed = 0;
    for (unsigned seed = 0; seed < runs; ++seed) failed += !run(r, seed);
    return failed;
}

TEST(sequence_model, the_full_rule_never_fails) { EXPECT_EQ(failures(rule::full, 1500), 0u); }
TEST(sequence_model, an_erase_must_be_known_to_be_stable) { EXPECT_GT(failures(rule::removes_when_stable, 500), 0u); }
TEST(sequence_model, a_unit_keeps_its_neighbours) { EXPECT_GT(failures(rule::ignores_neighbours, 1000), 0u); }
TEST(sequence_model, a_new_unit_does_not_name_an_obsolete_marker) {
    EXPECT_GT(failures(rule::names_obsolete, 1000), 0u);
}
TEST(sequence_model, the_right_neighbour_is_what_the_author_knew) { EXPECT_GT(failures(rule::trusts_delta, 1000), 0u); }

} // namespace sequence_model_test
