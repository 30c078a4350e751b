#include "narrowing.hpp"
#include "../../../../crdt/type/index_values.hpp"
#include "../../../index/term_source.hpp"
#include <algorithm>

namespace dunlin {

namespace {
struct way_finder {
    using form = query_expression::form;
    indexed_field const* order; // the first
    bool stops_early;           // no row behind the page matters

    narrowing by_values(query_expression const& e) const {
        if (e.field.is_key()) {
            auto keys = e.values;
            if (e.field.term == term_kind::key_number)
                for (auto& key : keys) key = std::to_string(decoder(key).i());
            return {{.keys = std::move(keys)}};
        }
        constexpr std::ptrdiff_t values_at_once = 64; // each page searches the index for all of them
        bool const has_order = order && stops_early && order->is_indexed && e.field.term == term_kind::value;
        narrowing all;
        for (auto it = e.values.begin(); it != e.values.end();) {
            auto const first = std::exchange(it, it + std::min(values_at_once, e.values.end() - it));
            conditions some;
            some.add_one_of(e.field, {first, it});
            all.push_back({has_order ? some.plan_order(*order, false) : some.plan(), {}, has_order || !order});
        }
        return all;
    }

    /// It takes in the other bounds of its field.
    narrowing by_bounds(query_expression const& e, std::span<query_expression const> beside) const {
        row_supply one{{{{e.field}}}, {}, order && order->is_same_as(e.field)};
        auto& bounds = one.plan.range.bounds;
        if (e.is == form::prefix) {
            bounds.least = e.values[0];
            if (auto end = behind_all_with(e.values[0]); !end.empty()) bounds.below = std::move(end);
        }
        for (auto const& other : beside)
            if (other.is_bound() && other.field.is_same_as(e.field))
                narrow_bounds(bounds, bound_test(e.field, comparison_with(other.is), other.values[0]));
        return {std::move(one)};
    }

    static int rank_of(query_expression const* e) {
        if (e->is == form::equal || e->is == form::one_of) return e->field.is_key() ? 0 : 1;
        return e->is_bound() ? 3 : 2;
    }

    void add(std::span<query_expression const> all, std::vector<narrowing>& to) const {
        constexpr std::size_t ways_max = 8;
        std::vector<query_expression const*> usable;
        for (auto const& e : all)
            if (can_narrow(e, false)) usable.push_back(&e);
        std::ranges::stable_sort(usable, {}, rank_of);
        for (indexed_field const* bounded = nullptr; auto const* const e : usable) {
            if (to.size() >= ways_max) return;
            if (e->is == form::all) {
                add(e->parts, to);
            } else if (e->is == form::any) {
                to.push_back(by_each(e->parts));
            } else if (e->is == form::equal || e->is == form::one_of) {
                to.push_back(by_values(*e));
            } else if (!bounded || !bounded->is_same_as(e->field)) {
                to.push_back(by_bounds(*e, all));
                if (e->is_bound()) bounded = &e->field;
            }
        }
    }

    narrowing by_each(std::span<query_expression const> parts) const {
        narrowing all;
        for (auto const& part : parts) {
            std::vector<narrowing> ways;
            add({&part, 1}, ways);
            std::ranges::move(ways.front(), std::back_inserter(all));
        }
        return all;
    }
};
} // namespace

bool can_narrow(query_expression const& e, bool counts_joins) {
    using form = query_expression::form;
    auto const narrows = [&](query_expression const& part) { return can_narrow(part, counts_joins); };
    if (e.is == form::all) return std::ranges::any_of(e.parts, narrows);
    if (e.is == form::any) return std::ranges::all_of(e.parts, narrows);
    if (e.is_join()) return counts_joins && (e.is == form::child || e.field.is_indexed) && narrows(e.parts[0]);
    return e.is <= form::prefix && e.field.is_indexed;
}

std::vector<narrowing> narrowings_of(examination const& query, index_range const& page) {
    bool const has_rows = page.result == index_result::rows;
    auto const* const order = has_rows && !query.orders.empty() ? &query.orders[0].field : nullptr;
    if (order && order->is_indexed)
        if (auto const all = conditions::of({&query.where, 1}, row_origin::index))
            return {{{all->plan_order(*order, false), {}, true, true}}};
    std::vector<narrowing> ways;
    way_finder{order, !page.wants_total}.add({&query.where, 1}, ways);
    return ways;
}

} // namespace dunlin
