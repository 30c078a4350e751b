// Specification of lists: computes what a list shows from the operations that a replica has seen.
//
// It uses no code from crdt/. Each insert and each move creates a unit (a place in the list). Units are ordered as in
// sequence_plain.hpp. An element is identified by the number of its insert operation.
#pragma once
#include <algorithm>
#include <dunlin/lib/sim/play.hpp>
#include <optional>
#include <string>
#include <vector>

namespace list_spec {
using dunlin::sim::rig::moment;

struct operation {
    enum kind_of { insert, move, set, add, erase };
    kind_of kind;
    std::size_t list;
    std::vector<std::size_t> elements{}; // the affected element; an erase can affect any number
    std::string value{};
    std::int64_t amount = 0;
    unsigned turn = 0;
    std::uint64_t clock = 0;
    dunlin::writer_id author{};
    // The neighbours of the unit that an insert or a move creates, as in plain::unit (sequence_plain.hpp).
    std::optional<std::size_t> left{}, right{}, end{};
    moment past{};

    bool is_of(std::size_t e) const { return std::find(elements.begin(), elements.end(), e) != elements.end(); }
};

struct version {
    std::uint64_t stamp = 0, count = 0;
    auto operator<=>(version const&) const = default;
};

struct history {
    std::vector<operation> all;

    /// True if the turn that made the operation `of` erased all elements that it inserted, and moved or erased no
    /// others. Such a turn sends none of its units to other replicas.
    bool sends_nothing(operation const& of) const {
        auto is_same = [&](operation const& o) {
            return o.turn == of.turn && o.author == of.author && o.list == of.list;
        };
        for (std::size_t n = 0; n < all.size(); ++n) {
            if (!is_same(all[n])) continue;
            bool is_erased = false;
            for (auto x = n + 1; x < all.size(); ++x)
                is_erased |= is_same(all[x]) && all[x].kind == operation::erase && all[x].is_of(n);
            if (all[n].kind == operation::insert && !is_erased) return false;
            if (all[n].kind == operation::move || all[n].kind == operation::erase)
                for (auto e : all[n].elements)
                    if (!is_same(all[e])) return false;
        }
        return true;
    }
    /// All units that were seen, in list order, including those that show no element. `turn` is the running turn.
    std::vector<std::size_t> units(std::size_t list, moment const& seen, unsigned turn = 0) const {
        std::vector<std::size_t> order;
        auto find = [&](std::optional<std::size_t> x, std::ptrdiff_t missing) {
            return x ? std::find(order.begin(), order.end(), *x) - order.begin() : missing;
        };
        for (std::size_t n = 0; n < all.size(); ++n) {
            auto& u = all[n];
            if (!seen.has(n) || u.list != list || u.kind > operation::move) continue;
            if (u.turn != turn && sends_nothing(u)) continue;
            auto size = std::ptrdiff_t(order.size());
            auto left = find(u.left, -1), right = find(u.right, size), to = left + 1;
            bool passing = false;
            for (auto at = to;; ++at) {
                if (!passing) to = at;
                if (at == find(u.end, size)) break;
                auto& o = all[order[std::size_t(at)]];
                auto l = find(o.left, -1), r = find(o.right, size);
                if (l < left || (l == left && r == right && u.author < o.author)) break;
                if (l == left) passing = r < right;
            }
            order.insert(order.begin() + to, n);
        }
        return order;
    }
    /// Returns the winning move or write of element e. Within one turn only the last one counts, and none counts if
    /// that turn erased the element.
    std::optional<std::size_t> latest(std::size_t e, operation::kind_of kind, moment const& seen,
                                      std::vector<std::size_t> const& order) const {
        std::optional<std::size_t> best;
        for (std::size_t n = 0; n < all.size(); ++n) {
            if (!seen.has(n) || all[n].kind != kind || !all[n].is_of(e) || is_undone(n, e, seen)) continue;
            auto x = version_of(n, e), y = best ? version_of(*best, e) : version();
            auto place = [&](std::size_t unit) { return std::find(order.begin(), order.end(), unit); };
            bool wins_tie =
                best && (kind == operation::move ? place(n) < place(*best) : all[n].value > all[*best].value);
            if (!best || x > y || (x == y && wins_tie)) best = n;
        }
        return best;
    }
    bool is_undone(std::size_t n, std::size_t e, moment const& seen) const {
        for (auto later = n + 1; later < all.size() && all[later].turn == all[n].turn; ++later)
            if (seen.has(later) && all[later].is_of(e) &&
                (all[later].kind == all[n].kind || all[later].kind == operation::erase))
                return true;
        return false;
    }
    version version_of(std::size_t n, std::size_t e) const {
        version before;
        for (std::size_t o = 0; o < n; ++o)
            if (all[n].past.has(o) && all[o].turn != all[n].turn && all[o].kind == all[n].kind && all[o].is_of(e) &&
                !is_undone(o, e, all[n].past))
                before = std::max(before, version_of(o, e));
        auto now = all[n].clock;
        return now > before.stamp ? version{now, 0} : version{before.stamp, before.count + 1};
    }
    /// True if the element has an operation that no erase of the element has seen.
    bool is_there(std::size_t e, moment const& seen) const {
        for (std::size_t n = e; n < all.size(); ++n) {
            if (!seen.has(n) || !all[n].is_of(e) || all[n].kind == operation::erase) continue;
            bool stands = true;
            for (auto x = n + 1; x < all.size(); ++x)
                stands &= !(seen.has(x) && all[x].kind == operation::erase && all[x].is_of(e) && all[x].past.has(n));
            if (stands) return true;
        }
        return false;
    }

    struct item {
        std::size_t element, unit;
        std::string value;
        std::int64_t sum = 0;
    };
    std::vector<item> shown(std::size_t list, moment const& seen, unsigned turn = 0) const {
        std::vector<item> items;
        auto order = units(list, seen, turn);
        for (auto unit : order) {
            auto e = all[unit].elements[0];
            if (!is_there(e, seen) || latest(e, operation::move, seen, order).value_or(e) != unit) continue;
            items.push_back({e, unit, all[latest(e, operation::set, seen, order).value_or(e)].value});
            for (std::size_t n = 0; n < all.size(); ++n)
                if (seen.has(n) && all[n].kind == operation::add && all[n].is_of(e)) items.back().sum += all[n].amount;
        }
        return items;
    }
    /// Records an operation. If it has a position, its unit is placed before the element that is shown there.
    std::size_t note(operation o, moment& seen, std::optional<std::size_t> position) {
        if (position) {
            auto order = units(o.list, seen, o.turn);
            auto items = shown(o.list, seen, o.turn);
            std::erase_if(items, [&](auto& i) { return o.kind == operation::move && i.element == o.elements[0]; });
            auto at = order.begin();
            if (*position) {
                o.left = items[*position - 1].unit;
                at = std::find(order.begin(), order.end(), *o.left) + 1;
            }
            if (at != order.end()) {
                o.end = *at;
                if (all[*at].left == o.left) o.right = o.end;
            }
        }
        if (o.kind == operation::insert) o.elements = {all.size()};
        o.past = seen;
        seen.add(all.size());
        all.push_back(std::move(o));
        return all.size() - 1;
    }
};

} // namespace list_spec
