// How a bounded counter is replicated: its deltas and states, their join, and the folding of closed runs.
#include "bounded_counter.hpp"
#include "type/applying.hpp"
#include <boost/json/value.hpp>
#include <map>
#include <new>

namespace dunlin {

class bounded_counter_ops final : public type_ops {
    using share = bounded_counter::share;
    // The bits of `parts`, the first number of a delta. Each bit says that the delta contains that sum.
    static constexpr unsigned deposits = 1, spends = 2, pockets = 4, wants = 8, gifts = 16, all_parts = 31;

    static bounded_counter& at(void* v) { return *static_cast<bounded_counter*>(v); }
    static bounded_counter const& at(void const* v) { return *static_cast<bounded_counter const*>(v); }
    static bool is_sum(std::uint64_t n) { return n <= std::uint64_t(bounded_counter::sum_max); }

public:
    bounded_counter_ops() : type_ops("B", sizeof(bounded_counter)) {}

    void make(void* v) const override { new (v) bounded_counter; }
    void destroy(void* v) const override { at(v).~bounded_counter(); }
    void attach(void* v, header& h, unsigned member) const override { at(v).attach(h, member); }

    bool live(void const* v) const override { return at(v).total_ != 0; }
    bool vacant(void const* v) const override {
        auto& b = at(v);
        return !b.body_ || (b.body_->shares.empty() && is_quiet(b.body_->turn));
    }
    bool may_erase(void const* v) const override { return at(v).total_ == at(v).available_; }

    bool flush(void* v, delta_writer& f) const override {
        auto& b = at(v);
        b.self_ = f.self();
        if (!b.body_ || is_quiet(b.body_->turn)) {
            b.settle_turn();
            return false;
        }
        auto& turn = b.body_->turn;
        auto& mine = b.make(f.at);
        mine.at = f.at;
        unsigned parts = (turn.deposited ? deposits : 0) | (turn.spent ? spends : 0) | (turn.pocketed ? pockets : 0) |
                         (turn.wanted ? wants : 0) | (turn.gifts.empty() ? 0 : gifts);
        f.out.u(parts);
        auto sum = [&](unsigned which, std::int64_t& all, std::int64_t n) {
            all = std::max<std::int64_t>(
                0, bounded_counter::plus(all, n)); // below 0 only if another node has forged our share
            if (parts & which) f.out.u(std::uint64_t(all));
        };
        sum(deposits, mine.deposited, turn.deposited);
        sum(spends, mine.spent, turn.spent);
        sum(pockets, mine.pocketed, turn.pocketed);
        sum(wants, mine.wanted, turn.wanted);
        if (parts & gifts) f.out.u(turn.gifts.size());
        for (auto& g : turn.gifts) {
            mine.add_gift(g.to, g.sum);
            f.out.u(f.table.index(g.to));
            f.out.u(std::uint64_t(mine.given_to(g.to)));
        }
        b.settle_turn();
        return true;
    }
    std::size_t weigh(void const* v) const override {
        return 64 + (at(v).body_ ? 32 * at(v).body_->turn.gifts.size() : 0);
    }
    void rollback(void* v) const override {
        auto& b = at(v);
        if (b.body_) b.body_->held = std::max<std::int64_t>(0, b.body_->held - b.body_->held_in_turn);
        b.settle_turn();
    }
    redo_step redo(void const* v) const override {
        auto const* const body = at(v).body_;
        return [deposited = body ? body->turn.deposited : 0, spent = body ? body->turn.spent : 0](void* to) {
            at(to).deposit(deposited);
            if (!at(to).try_spend(spent)) throw boost::system::system_error(crdt_errc::too_few_rights);
        };
    }
    void erase(void* v) const override {
        auto& b = at(v);
        if (!b.available_) return b.report();
        b.touch();
        b.own_body().turn.spent += b.available_;
        b.total_ = saturated(wide_int(b.total_) - b.available_);
        b.available_ = 0;
    }
    void collect(void const*, removal&) const override {}

    void check(delta_validator& c) const override {
        auto parts = c.in.u();
        if (parts == 0 || parts > all_parts) return c.in.fail();
        for (unsigned which = deposits; which <= wants; which *= 2)
            if (parts & which && !is_sum(c.in.u())) return c.in.fail();
        if (!(parts & gifts)) return;
        auto n = c.in.u();
        if (n == 0 || n >= c.writers) return c.in.fail(); // at most one gift for each writer except the author
        for (; n && c.in.ok(); --n) {
            auto index = c.in.u(), sum = c.in.u();
            if (index == 0 || index >= c.writers || sum == 0 || !is_sum(sum)) c.in.fail();
        }
    }
    void join_delta(void* v, delta_reader& a) const override {
        auto& b = at(v);
        auto& s = b.make(a.at);
        s.at = a.at;
        auto parts = a.in.u();
        if (parts & deposits) s.deposited = std::int64_t(a.in.u());
        if (parts & spends) s.spent = std::int64_t(a.in.u());
        if (parts & pockets) s.pocketed = std::int64_t(a.in.u());
        if (parts & wants) s.wanted = std::int64_t(a.in.u());
        for (auto n = parts & gifts ? a.in.u() : 0; n; --n) {
            auto to = a.slots[a.in.u()];
            auto sum = std::int64_t(a.in.u());
            // Ignore a gift from the author to itself. check() refuses the author's index 0, but a forged entry may
            // list the author again under another index.
            if (to == a.at.slot()) continue;
            s.add_gift(to, sum - s.given_to(to));
        }
        b.self_ = a.self;
        b.recount();
    }
    void drop(void*, removal const&) const override {}
    void join(void* v, void const* other, join_context const& j) const override {
        if (!other) return;
        for (auto& s : at(other).shares())
            if (auto mine = at(v).find(s.at.slot()); !mine || !has_more_pockets(*mine, s)) at(v).put(s);
        at(v).self_ = j.self;
        at(v).recount();
    }

    /// Merges the shares of a node's retired runs into one. It keeps the pockets that none of these runs has released.
    void fold(void* v, folded_runs const& d) const override {
        auto& b = at(v);
        auto ended = [&](share const& s) { return d.runs.has(s.at.slot()); };
        if (std::none_of(b.shares().begin(), b.shares().end(), ended)) return;
        auto last = last_named(v, d);
        auto kept = pockets_of(b, d);
        auto old = std::exchange(b.body_->shares, {});
        std::sort(old.begin(), old.end(),
                  [&](auto& x, auto& y) { return d.table.id(x.at.slot()) < d.table.id(y.at.slot()); });
        share* sum = nullptr;
        std::vector<share> all;
        all.reserve(old.size());
        for (auto& s : old) {
            auto node = d.table.id(s.at.slot()).node;
            bool joins = ended(s) && sum && d.table.id(sum->at.slot()).node == node &&
                         bounded_counter::sum_max - sum->deposited >= s.deposited;
            if (!joins)
                sum = &all.emplace_back(share{s.at, s.deposited, s.spent, s.pocketed, s.wanted, {}});
            else {
                sum->deposited += s.deposited;
                sum->spent = bounded_counter::plus(sum->spent, s.spent);
            }
            for (auto& g : s.gifts)
                if (!ended(s) || d.table.id(g.to).node != node)
                    sum->add_gift(ended(s) && d.runs.has(g.to) ? last[d.table.id(g.to).node] : g.to, g.sum);
            if (!ended(s)) {
                sum = nullptr;
                continue;
            }
            sum->at = dot(s.at.slot(), dot::number_max);
            sum->wanted = 0;
            // Move the pockets of the runs up to this one into the sum.
            auto end = kept.upper_bound(d.table.id(s.at.slot()));
            for (auto it = kept.lower_bound({node, 0, 0}); it != end; it = kept.erase(it))
                sum->add_gift(it->second.to, it->second.sum);
        }
        for (auto& s : all) {
            if (ended(s)) {
                s.pocketed = saturated(wide_int(s.spent) + s.given());
                std::erase_if(s.gifts, [&](auto& g) { return g.to == s.at.slot(); }); // this is its own pocket
            }
            b.put(s);
        }
        b.recount();
    }

    void each_slot(void const* v, slot_set& all) const override {
        for (auto& s : at(v).shares()) {
            all.add(s.at.slot());
            for (auto& g : s.gifts) all.add(g.to);
        }
    }
    void encode(void const* v, state_writer& s) const override {
        std::vector<std::pair<std::uint32_t, share const*>> sorted;
        for (auto& x : at(v).shares()) sorted.emplace_back(s.index(x.at.slot()), &x);
        std::sort(sorted.begin(), sorted.end());
        s.out.u(sorted.size());
        for (auto [index, x] : sorted) {
            share shown;
            if (s.live_only() && x->is_folded()) x = &(shown = without_pockets(*x, *s.full));
            if (s.live_only())
                s.name(x->at.slot());
            else
                s.out.u(index);
            s.out.u(x->at.number());
            for (auto n : {x->deposited, x->spent, x->pocketed, x->wanted}) s.out.u(std::uint64_t(n));
            encode_gifts(x->gifts, s);
        }
    }
    void decode(void* v, state_reader& l) const override {
        auto& b = at(v);
        std::uint64_t after = 0;
        for (auto n = l.in.count(7); n && l.in.ok(); --n) {
            auto index = l.in.u(), number = l.in.u();
            if (index >= l.slots.size() || index < after || !number || number > dot::number_max) return l.in.fail();
            after = index + 1;
            share s;
            s.at = dot(l.slots[index], number);
            for (auto sum : {&s.deposited, &s.spent, &s.pocketed, &s.wanted}) {
                auto all = l.in.u();
                if (!is_sum(all)) return l.in.fail();
                *sum = std::int64_t(all);
            }
            std::uint64_t next = 0;
            for (auto m = l.in.count(2); m && l.in.ok(); --m) {
                auto to = l.in.u(), sum = l.in.u();
                if (to >= l.slots.size() || to < next || to == index || sum == 0 || !is_sum(sum)) return l.in.fail();
                next = to + 1;
                s.add_gift(l.slots[to], std::int64_t(sum));
            }
            b.put(s);
        }
        b.self_ = l.self;
        b.recount();
    }

    void to_json(void const* v, boost::json::value& out) const override { out = at(v).value(); }
    void apply(applying& a) const override {
        bool is_spend = a.choose("a bounded counter", {"deposit", "spend"});
        auto n = a.integer();
        if (n < 0) a.fail(std::to_string(n) + " is negative: use " + (is_spend ? "deposit" : "spend"));
        auto& x = at(a.reach());
        if (!is_spend) return x.deposit(n);
        if (x.try_spend(n)) return;
        auto text = "the counter is " + std::to_string(x.value()) + ", and this node can spend " +
                    std::to_string(x.available()) + " of it, not " + std::to_string(n);
        throw boost::system::system_error(crdt_errc::too_few_rights, text);
    }
    std::size_t heap_bytes(void const* v) const override {
        auto body = at(v).body_;
        if (!body) return 0;
        auto bytes = sizeof(*body) + 32 + body->shares.capacity() * sizeof(share);
        for (auto& s : body->shares) bytes += s.gifts.capacity() * sizeof(bounded_counter::gift);
        return bytes;
    }

private:
    /// Returns, for each node, its last closed run that a share or a gift of this counter refers to.
    std::map<node_id, std::uint32_t> last_named(void const* v, folded_runs const& d) const {
        std::map<node_id, std::uint32_t> last;
        slot_set named;
        each_slot(v, named);
        named.each([&](std::uint32_t slot) {
            if (!d.runs.has(slot)) return;
            auto& s = last.try_emplace(d.table.id(slot).node, slot).first->second;
            if (d.table.id(s) < d.table.id(slot)) s = slot;
        });
        return last;
    }
    /// The pockets of the runs to fold, sorted by run. Releases by later runs do not count yet, because the result must
    /// be the same on nodes that have not seen them.
    static std::map<writer_id, bounded_counter::gift> pockets_of(bounded_counter const& b, folded_runs const& d) {
        std::map<writer_id, bounded_counter::gift> all;
        std::vector<std::uint32_t> released;
        for (auto& s : b.shares()) {
            if (!d.runs.has(s.at.slot())) continue;
            auto& id = d.table.id(s.at.slot());
            if (s.pocket() > 0) all[id] = {s.at.slot(), saturated(s.pocket())};
            for (auto& g : s.gifts) {
                if (d.table.id(g.to).node != id.node) continue;
                if (s.is_folded())
                    all[d.table.id(g.to)] = g;
                else
                    released.push_back(g.to);
            }
        }
        for (auto run : released) all.erase(d.table.id(run));
        return all;
    }
    /// A folded share as release 0.2 has stored it.
    static share without_pockets(share s, writers const& table) {
        std::erase_if(s.gifts, [&](auto& g) { return table.id(g.to).node == table.id(s.at.slot()).node; });
        s.pocketed = saturated(wide_int(s.spent) + s.given());
        return s;
    }
    /// True if both are the same folded share, but `theirs` has lost pockets on its way through a node of version 0.2.
    static bool has_more_pockets(share const& mine, share const& theirs) {
        return mine.is_folded() && theirs.is_folded() && mine.deposited == theirs.deposited &&
               mine.spent == theirs.spent && mine.pocketed > theirs.pocketed &&
               std::all_of(theirs.gifts.begin(), theirs.gifts.end(),
                           [&](auto& g) { return mine.given_to(g.to) == g.sum; });
    }
    static bool is_quiet(share const& turn) {
        return !turn.deposited && !turn.spent && !turn.pocketed && !turn.wanted && turn.gifts.empty();
    }
    static void encode_gifts(std::vector<bounded_counter::gift> const& all, state_writer& s) {
        std::vector<std::pair<std::uint32_t, bounded_counter::gift>> sorted;
        for (auto& g : all) sorted.emplace_back(s.index(g.to), g);
        std::sort(sorted.begin(), sorted.end(), [](auto& x, auto& y) { return x.first < y.first; });
        s.out.u(sorted.size());
        for (auto& [index, g] : sorted) {
            if (s.live_only())
                s.name(g.to);
            else
                s.out.u(index);
            s.out.u(std::uint64_t(g.sum));
        }
    }
};

type_ops const& bounded_counter::of() {
    static auto const& one = *new bounded_counter_ops;
    return one;
}

} // namespace dunlin
