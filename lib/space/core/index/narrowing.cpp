#include "narrowing.hpp"
#include "../../../../crdt/type/index_values.hpp"
#include "../../../index/term_source.hpp"
#include <algorithm>

namespace dunlin {

namespace {
/// The first order must be indexed. The others are part of the index if they all are.
row_supply in_order(conditions const& selected, std::span<field_order const> orders) {
    if (!std::ranges::all_of(orders, [](auto const& by) { return by.field.is_indexed; })) orders = orders.first(1);
    return {.plan = selected.plan_orders(orders), .is_ordered = true, .has_tuples = orders.size() > 1};
}

query_expression const& without_brackets(query_expression const& e) {
    bool const is_list = e.is == query_expression::form::all || e.is == query_expression::form::any;
    return is_list && e.parts.size() == 1 ? without_brackets(e.parts[0]) : e;
}

struct way_finder {
    using form = query_expression::form;
    std::span<field_order const> orders;
    bool stops_early; // no row behind the page matters
    indexed_field const* order = orders.empty() ? nullptr : &orders[0].field;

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
            all.push_back(has_order ? in_order(some, orders) : row_supply{some.plan(), {}, !order});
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
    auto const orders = page.result == index_result::rows ? std::span(query.orders) : std::span<field_order const>();
    if (!orders.empty() && orders[0].field.is_indexed)
        if (auto const all = conditions::of({&query.where, 1}, row_origin::index)) {
            auto only = in_order(*all, orders);
            only.is_exact = true;
            return {{std::move(only)}};
        }
    std::vector<narrowing> ways;
    way_finder{orders, !page.wants_total}.add({&query.where, 1}, ways);
    auto const is = without_brackets(query.where).is;
    bool const tests_values = is == query_expression::form::equal || is == query_expression::form::one_of;
    if (tests_values && !ways.empty() && ways[0].size() == 1 && !ways[0][0].keys) ways[0][0].is_exact = true;
    return ways;
}

std::optional<row_supply> all_in_order(examination const& query, index_range const& page) {
    if (page.result != index_result::rows) return std::nullopt;
    if (query.orders.empty()) return row_supply{conditions().plan(), {}, true};
    return query.orders[0].field.is_indexed ? std::optional(in_order({}, query.orders)) : std::nullopt;
}

static bool joins_have_indexes(query_expression const& e) {
    return e.is_join() ? can_narrow(e, true) : std::ranges::all_of(e.parts, joins_have_indexes);
}

bool only_excludes(query_expression const& where) {
    return std::ranges::all_of(where.parts, [](auto const& e) {
        return without_brackets(e).is == query_expression::form::none && joins_have_indexes(e);
    });
}

std::optional<counting_index> index_to_count(query_expression const& where) {
    using form = query_expression::form;
    auto const& whole = without_brackets(where);
    bool const is_negated = whole.is == form::none && whole.parts.size() == 1;
    auto const& test = is_negated ? without_brackets(whole.parts[0]) : whole;
    if ((test.is != form::equal && test.is != form::one_of) || !can_narrow(test, false) || test.field.is_key())
        return std::nullopt;
    auto way = way_finder{{}, false}.by_values(test);
    return way.size() == 1 ? std::optional(counting_index{std::move(way[0]), is_negated}) : std::nullopt;
}

} // namespace dunlin
