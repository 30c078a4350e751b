// How a counter is replicated: its deltas and states, their join, and the folding of closed runs.
#include "counter.hpp"
#include "type/applying.hpp"
#include <boost/json/value.hpp>
#include <new>

namespace dunlin {

class counter_ops final : public type_ops {
    static counter& at(void* v) { return *static_cast<counter*>(v); }
    static counter const& at(void const* v) { return *static_cast<counter const*>(v); }

public:
    counter_ops() : type_ops("C", sizeof(counter)) {}

    void make(void* v) const override { new (v) counter; }
    void freeze(void const* from, void* to, owner&) const override {
        auto const& x = at(from);
        auto& copy = at(to);
        x.many_ ? void(copy.body_ = new counter::body(*x.body_)) : void(copy.one_ = x.one_);
        copy.many_ = x.many_;
        copy.wide_ = x.wide_;
        copy.total_ = x.total_;
    }
    void destroy(void* v) const override { at(v).~counter(); }
    void attach(void* v, header& h, unsigned member) const override { at(v).attach(h, member); }

    bool live(void const* v) const override {
        bool any = at(v).pending() != 0 || at(v).is_kept_;
        if (!at(v).erased_) at(v).each([&](counter::slot const& s) { any |= !s.cancelled(); });
        return any;
    }
    bool vacant(void const* v) const override {
        bool any = at(v).total_ != at(v).borrowed() || at(v).is_kept_;
        at(v).each([&](counter::slot const&) { any = true; });
        return !any;
    }

    bool flush(void* v, delta_writer& f) const override {
        auto& c = at(v);
        auto added = c.pending();
        bool const adds = added || c.is_kept_;
        std::vector<counter::slot> cancelled;
        if (c.erased_)
            c.each([&](counter::slot const& s) {
                if (!s.cancelled() && (!adds || s.at.slot() != f.self())) cancelled.push_back(s);
            });
        c.own(f.self());
        if (!adds && cancelled.empty()) {
            c.settle_turn();
            return false;
        }
        // The reset names too many writers for one entry. Write as many as fit; the next entry gets the rest.
        if (cancelled.size() > f.full_at_writers) {
            cancelled.resize(f.full_at_writers);
            f.out.u(cancelled.size() * 4);
            put_bases(c, cancelled, f);
            return f.more = true;
        }
        auto mine = c.find(f.self());
        bool fresh = adds && (!mine.at || mine.cancelled() || c.erased_);
        f.out.u(cancelled.size() * 4 + fresh * 2 + adds);
        if (adds) {
            mine = fresh ? counter::slot{f.at, f.at.number(), std::int64_t(added), 0, 0} : mine;
            if (!fresh) {
                mine.at = f.at;
                mine.sum = std::int64_t(mine.sum + added);
            }
            f.out.i(mine.sum);
            c.put(mine);
        }
        if (!cancelled.empty()) put_bases(c, cancelled, f);
        c.settle_turn();
        return true;
    }
    std::size_t weigh(void const* v) const override {
        std::size_t bytes = 48;
        if (at(v).erased_) at(v).each([&](counter::slot const&) { bytes += 48; });
        return bytes;
    }
    void rollback(void* v) const override { at(v).settle_turn(); }
    redo_step redo(void const* v) const override {
        return [resets = at(v).is_reset(), added = std::int64_t(at(v).pending())](void* to) {
            if (resets) at(to).reset();
            at(to) += added;
        };
    }
    void erase(void* v) const override { at(v).reset(); }
    void collect(void const*, removal&) const override {}

    void check(delta_validator& c) const override {
        auto head = c.in.u();
        if ((head & 3) == 2 || head == 0 || head / 4 > c.writers) return c.in.fail();
        if (head & 1) c.in.i();
        for (auto n = head / 4; n && c.in.ok(); --n) {
            auto index = c.in.u(), number = c.in.u(), age = c.in.u();
            c.in.i();
            if (!c.may_name(index, number) || age >= number) c.in.fail();
        }
    }
    void join_delta(void* v, delta_reader& a) const override {
        auto& c = at(v);
        auto head = a.in.u();
        auto const before = c.find(a.at.slot());
        bool const had_many = c.many_;
        if (head & 1) {
            auto mine = before;
            // If the author's slot already has this entry's number or a later one, the slot was forged. Replace it.
            bool lied = mine.at.number() >= a.at.number();
            if ((head & 2) || !mine.at || lied) mine = {a.at, a.at.number(), 0, 0, 0};
            mine.at = a.at;
            mine.sum = a.in.i();
            c.put(mine);
        }
        for (auto n = head / 4; n; --n) {
            counter::slot s;
            s.at = a.pair();
            s.epoch = s.at.number() - a.in.u();
            s.sum = a.in.i();
            s.base_number = s.at.number();
            s.base_sum = s.sum;
            a.table ? cancel(c, s, *a.table) : cancel_run(c, s);
            if (a.tombstones) ++*a.tombstones;
        }
        c.own(a.self);
        bool one_changed = head < 4 && had_many;
        one_changed ? c.recount(before, c.find(a.at.slot())) : c.recount();
    }
    void drop(void*, removal const&) const override {}
    void join(void* v, void const* other, join_context const& j) const override {
        auto& c = at(v);
        auto is_theirs = [&](counter::slot const& s) { return other && at(other).find(s.at.slot()).at; };
        if (other)
            at(other).each([&](counter::slot const& s) {
                if (c.find(s.at.slot()).at || !j.mine.covers(s.at)) raise_in(c, s);
            });
        remove_if(c, [&](counter::slot const& s) { return j.theirs.covers(s.at) && !is_theirs(s); });
        c.own(j.self);
        c.recount();
    }

    void sweep(void* v, tombstone_walk& w) const override {
        auto& c = at(v);
        if (!w.seen_by) {
            c.marked_ = 1;
            c.each([&](counter::slot const& s) { w.found += s.cancelled(); });
        } else {
            if (c.marked_)
                w.found += remove_if(c, [&](auto& s) { return s.cancelled() && w.seen_by->has(s.at.slot()); });
            c.each([&](counter::slot const& s) { w.kept += s.cancelled(); });
        }
    }

    /// Replaces the slots of each node's closed runs by one slot with their sum. Adds the runs from oldest to newest,
    /// and stops at the first one that would bring the sum near the 64-bit limits. Because of this fixed order, the
    /// result is the same whether the runs are folded at once or in several steps.
    void fold(void* v, folded_runs const& d) const override {
        auto& c = at(v);
        // Remove the cancelled slots of these runs first. Other nodes may have freed them already, and all nodes must
        // get the same sum.
        remove_if(c, [&](auto& s) { return s.cancelled() && d.runs.has(s.at.slot()); });
        std::vector<counter::slot> ended;
        c.each([&](counter::slot const& s) {
            if (d.runs.has(s.at.slot())) ended.push_back(s);
        });
        if (ended.size() < 2) return;
        auto id = [&](counter::slot const& s) -> auto& { return d.table.id(s.at.slot()); };
        std::sort(ended.begin(), ended.end(), [&](auto& x, auto& y) { return id(x) < id(y); });
        c.own_body();
        for (std::size_t first = 0, next; first < ended.size(); first = next) {
            auto sum = ended[first];
            for (next = first + 1; next < ended.size() && id(ended[next]).node == id(sum).node; ++next)
                if (!add_run(sum, ended[next])) break;
            if (next - first > 1) replace(c, {ended.data() + first, next - first}, sum);
            while (next < ended.size() && id(ended[next]).node == id(sum).node) ++next;
        }
        c.recount();
        make_small(c);
    }

    void each_slot(void const* v, slot_set& s) const override {
        at(v).each([&](counter::slot const& x) { s.add(x.at.slot()); });
    }
    void encode(void const* v, state_writer& s) const override {
        std::vector<std::pair<std::uint32_t, counter::slot>> sorted;
        at(v).each([&](counter::slot const& x) {
            if (!s.live_only() || !x.cancelled()) sorted.emplace_back(s.index(x.at.slot()), x);
        });
        std::sort(sorted.begin(), sorted.end(), [](auto& x, auto& y) { return x.first < y.first; });
        s.out.u(sorted.size());
        for (auto& [index, x] : sorted) {
            if (s.live_only()) {
                s.name(x.at.slot());
                s.out.u(x.at.number());
                s.out.i(std::int64_t(std::uint64_t(x.sum) - std::uint64_t(x.base_sum)));
                continue;
            }
            bool based = x.base_number;
            s.out.u(std::uint64_t(index) * 2 + based);
            s.out.u(x.at.number());
            s.out.u(x.at.number() - x.epoch);
            s.out.i(x.sum);
            if (based) {
                s.out.u(x.at.number() - x.base_number);
                s.out.i(x.base_sum);
            }
        }
    }
    void decode(void* v, state_reader& l) const override {
        auto& c = at(v);
        std::uint64_t after = 0;
        for (auto n = l.in.count(4); n && l.in.ok(); --n) {
            auto head = l.in.u();
            auto number = l.in.u(), age = l.in.u();
            counter::slot s;
            s.sum = l.in.i();
            if (head / 2 >= l.slots.size() || head / 2 < after || !number || number > dot::number_max || age >= number)
                return l.in.fail();
            after = head / 2 + 1;
            s.at = dot(l.slots[head / 2], number);
            s.epoch = number - age;
            if (head & 1) {
                auto behind = l.in.u();
                s.base_sum = l.in.i();
                if (behind >= number) return l.in.fail();
                s.base_number = number - behind;
            }
            c.put(s);
        }
        c.own(l.self);
        c.recount();
    }

    void to_json(void const* v, boost::json::value& out) const override { out = at(v).value(); }
    void apply(applying& a) const override {
        if (a.choose("a counter", {"add", "reset"}) == 0) {
            auto n = a.integer();
            auto& c = at(a.reach()) += n;
            if (a.keeps_zero()) c.is_kept_ = 1;
        } else {
            a.no_argument();
            at(a.reach()).reset();
        }
    }
    std::size_t heap_bytes(void const* v) const override {
        return at(v).many_ ? sizeof(counter::body) + at(v).body_->slots.capacity() * sizeof(counter::slot) + 32 : 0;
    }

private:
    static void put_bases(counter& c, std::vector<counter::slot>& cancelled, delta_writer& f) {
        f.tombstones += cancelled.size();
        for (auto& s : cancelled) {
            f.out.u(f.table.index(s.at.slot()));
            f.out.u(s.at.number());
            f.out.u(s.at.number() - s.epoch);
            f.out.i(s.sum);
            s.base_number = s.at.number();
            s.base_sum = s.sum;
            c.put(s);
        }
    }

    /// The entry number that marks a folded slot. Such a slot holds the sum of its own run and all earlier runs of its
    /// node. Its base number is folded_number if the whole sum is cancelled, and one less if only a part is.
    static constexpr std::uint64_t folded_number = dot::number_max;
    static bool is_folded(counter::slot const& s) { return s.at.number() == folded_number; }

    /// Adds the run s to `all`. Returns false if the result might not fit.
    static bool add_run(counter::slot& all, counter::slot const& s) {
        wide_int sum = wide_int(all.sum) + s.sum, base = wide_int(all.base_sum) + s.base_sum;
        auto fits = [](wide_int n) { return n < counter::near_max && n > -counter::near_max; };
        if (!fits(sum) || !fits(base)) return false;
        bool based = all.base_number || s.base_number;
        all.at = dot(s.at.slot(), folded_number);
        all.epoch = folded_number;
        all.sum = std::int64_t(sum);
        all.base_sum = std::int64_t(base);
        all.base_number = based ? folded_number - 1 : 0;
        return true;
    }
    static void replace(counter& c, std::span<counter::slot const> runs, counter::slot const& sum) {
        std::erase_if(c.body_->slots, [&](auto& x) {
            return std::any_of(runs.begin(), runs.end(), [&](auto& s) { return s.at.slot() == x.at.slot(); });
        });
        c.put(sum);
    }
    /// Returns how many slots it has removed.
    template <class F> static std::size_t remove_if(counter& c, F goes) {
        std::size_t n = 0;
        c.each([&](counter::slot const& s) { n += goes(s); });
        if (!n) return 0;
        c.own_body();
        std::erase_if(c.body_->slots, goes);
        c.recount();
        make_small(c);
        return n;
    }
    /// Frees body_ and stores the slot inline, if there is at most one slot and no reset has cancelled any of it.
    static void make_small(counter& c) {
        auto& all = c.body_->slots;
        all.shrink_to_fit();
        if (all.size() > 1 || (!all.empty() && all[0].base_number) || c.wide_ || c.borrowed()) return;
        auto one = all.empty() ? counter::single{} : counter::single{all[0].at, all[0].epoch, all[0].sum};
        delete c.body_;
        c.many_ = 0;
        c.one_ = one;
    }
    /// Applies a reset to one run; `s` is the run's slot as the reset saw it. If `s` is folded (a sum of several runs),
    /// the earlier runs of its node are cancelled too. If `s` is not folded but our slot is, the author of the reset
    /// did not know of the folding. Our whole slot is still cancelled: the author had seen all entries of the folded
    /// runs, and any of these runs that its reset does not name was already cancelled.
    static void cancel(counter& c, counter::slot const& s, writers const& table) {
        auto here = c.find(s.at.slot());
        if (here.at && !is_folded(here) && !is_folded(s)) return cancel_run(c, s);
        auto& named = table.id(s.at.slot());
        c.marked_ = 0;
        c.own_body();
        for (auto& x : c.body_->slots) {
            auto& id = table.id(x.at.slot());
            bool covers = is_folded(x) ? id.run >= named.run || is_folded(s) : is_folded(s) && id.run <= named.run;
            if (id.node != named.node || !covers) continue;
            x.base_number = x.at.number();
            x.base_sum = x.sum;
        }
    }
    /// Applies a reset to one run that is not folded; `s` is the run's slot as the reset saw it. If the run has no slot
    /// here, another reset has cancelled it and the tombstone was freed, so nothing is left to do. If `s` and our slot
    /// have the same entry number, `s` replaces ours even if the epochs differ. Our epoch can be wrong, because a log
    /// that is replayed on an erased object may begin in the middle of an epoch.
    static void cancel_run(counter& c, counter::slot const& s) {
        auto here = c.find(s.at.slot());
        if (here.at) here.at == s.at ? c.put(s) : raise_in(c, s);
    }
    /// The join of two slots of one writer.
    static void raise(counter::slot& mine, counter::slot const& theirs) {
        if (mine.epoch != theirs.epoch) {
            if (mine.epoch < theirs.epoch) mine = theirs;
            return;
        }
        if (theirs.at.number() > mine.at.number()) {
            mine.at = theirs.at;
            mine.sum = theirs.sum;
        }
        if (theirs.base_number > mine.base_number) {
            mine.base_number = theirs.base_number;
            mine.base_sum = theirs.base_sum;
        }
    }
    static void raise_in(counter& c, counter::slot const& s) {
        auto mine = c.find(s.at.slot());
        if (!mine.at) return c.put(s);
        raise(mine, s);
        c.put(mine);
    }
};

type_ops const& counter::of() {
    static auto const& one = *new counter_ops;
    return one;
}

} // namespace dunlin
