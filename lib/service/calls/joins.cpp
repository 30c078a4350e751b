#include "joins.hpp"
#include "../../../net/explain.hpp"
#include "../../node/node_body.hpp"
#include "../../space/core/index/narrowing.hpp"
#include "../rules/places.hpp"

namespace dunlin::rules {

namespace {
struct join_side {
    query_scope in;
    struct_ops const* type;
    query_expression where;
    indexed_field link; // the key, or the reference
    row_origin origin;
    bool resolves; // otherwise its own joins exclude nothing
};

void add_joins(query_expression& e, std::vector<query_expression*>& to) {
    if (e.is_join()) return to.push_back(&e);
    for (auto& part : e.parts) add_joins(part, to);
}

awaitable<index_page> ask_side(join_side side, index_range range) {
    bool const narrows = can_narrow(side.where, side.resolves);
    if (!narrows && side.origin != row_origin::scan) throw_not_narrowed(*side.type, side.where);
    auto const what = std::make_shared<examination>(examination{side.type, std::move(side.where)});
    if (range.result == index_result::sums) what->orders.push_back({side.link});
    query_plan const plan{
        {.examined = what}, range, narrows && side.origin == row_origin::scan ? row_origin::index : side.origin};
    query_body query(side.in, *side.type, plan);
    if (side.resolves && range.result != index_result::estimate) query = co_await resolve_joins(query);
    sharding::index_query const named{query.name(), range};
    auto page = co_await service::ask(query.scope(), named);
    if (!page.exact) throw boost::system::system_error(node_errc::object_unknown);
    co_return page;
}

awaitable<std::size_t> estimate_side(space home, join_side side) {
    side.in = side.in.within(nullptr);
    index_range range;
    range.wants_total = false;
    range.result = index_result::estimate;
    auto const page = co_await run_at(home, side.in.executor(), ask_side(side, range));
    co_return page.total;
}

awaitable<std::vector<std::string>> linked_keys(space home, join_side side) {
    index_range range;
    range.limit = 100'000;
    range.wants_total = false;
    range.result = side.link.is_key() ? index_result::rows : index_result::sums;
    auto const page = co_await run_at(home, side.in.executor(), ask_side(side, range));
    if (page.has_more())
        throw boost::system::system_error(reworded(
            node_errc::memory_full, "a condition through a reference concerns more than 100,000 objects of '" +
                                        printable(side.type->name()) + "'; add a condition on an indexed field"));
    std::vector<std::string> keys;
    for (auto const& row : page.rows) {
        auto const key =
            side.link.is_key() ? bytes_view(row.key) : text_in_term(kind_of_terms(side.link), row.value).value_or("");
        if (!key.empty()) keys.emplace_back(key);
    }
    co_return keys;
}

awaitable<bool> begins_outside(space home, join_side const& outer, join_side const& inner) {
    if (!can_narrow(outer.where, false) || !inner.link.is_indexed) co_return false;
    if (!can_narrow(inner.where, true)) co_return true;
    auto const of_inner = co_await estimate_side(home, inner);
    if (of_inner <= 1) co_return false;
    auto const of_outer = co_await estimate_side(home, outer);
    co_return of_outer < of_inner;
}

awaitable<query_scope> scope_of_other(query_scope in, struct_ops const& own, struct_ops const& other) {
    if (own.name() == other.name() || (in.shards() && service::declared_type(in, other.name())))
        co_return in.within_that_of(in);
    auto const all = co_await scopes_of_target(space_beside(in), other.name());
    co_return all.front().within_that_of(in);
}
} // namespace

struct_ops const* joinable_type(query_scope const& in, std::string const& name) {
    auto const home = space_beside(in);
    auto const* found = service::declared_type(in, name);
    if (auto const node = living_node(home); node->context.executor == in.executor())
        for (auto const& other : all_scopes(*node))
            if (!found && (other.shards() || name_of(other) == home.name()))
                found = service::declared_type(other, name);
    return found;
}

awaitable<query_body> resolve_joins(query_body query) {
    if (!query.has_joins()) co_return query;
    auto plan = query.plan();
    auto const own = std::make_shared<examination>(*plan.shape.examined);
    auto const home = space_beside(query.scope());
    std::vector<query_expression*> joins;
    add_joins(own->where, joins);
    std::ranges::stable_partition(joins, [](auto const* one) { return can_narrow(one->parts[0], true); });
    std::vector<query_expression> guards; // an object that comes later may have a link that was not tested
    for (auto* const join : joins) {
        auto const there = co_await scope_of_other(query.scope(), query.type(), *join->other);
        join_side outer{query.scope(), &query.type(), own->where, join->field, plan.origin, false};
        join_side inner{there, join->other, join->parts[0], key_for_query(), plan.origin, true};
        if (join->is == query_expression::form::child) std::swap(outer.link, inner.link);
        bool const tests_own_links = co_await begins_outside(home, outer, inner);
        if (tests_own_links) {
            auto const links = co_await linked_keys(home, outer);
            inner.where = {.parts = {query_expression::among(inner.link, links), std::move(inner.where)}};
            query_expression const has_link{query_expression::form::above, outer.link, {term_of_text(outer.link, "")}};
            guards.push_back(query_expression::combined(
                query_expression::form::any, {query_expression::among(outer.link, links),
                                              query_expression::combined(query_expression::form::none, {has_link})}));
        }
        auto keys = co_await linked_keys(home, inner);
        *join = query_expression::among(outer.link, std::move(keys));
    }
    std::ranges::move(guards, std::back_inserter(own->where.parts));
    plan.shape.examined = own;
    co_return query_body(query.scope(), query.type(), std::move(plan));
}

} // namespace dunlin::rules
