#include "joins.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"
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

/// `is_narrow`: the query selects few objects without its joins.
static awaitable<query_body> resolve_joins(query_body query, bool is_narrow) {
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
        bool tests_own_links = is_narrow && inner.link.is_indexed;
        if (!tests_own_links) tests_own_links = co_await begins_outside(home, outer, inner);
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

awaitable<query_body> resolve_joins(query_body query) { return resolve_joins(std::move(query), false); }

// ---- pages

namespace {
awaitable<index_page> rows_of(query_body query) {
    sharding::index_query const named{query.name(), query.range()};
    co_return co_await service::ask(query.scope(), named);
}

awaitable<index_page> rows_by_lists(query_body query) {
    auto const resolved = co_await resolve_joins(std::move(query));
    co_return co_await rows_of(resolved);
}

/// True if an index gives its objects in the order of the page, and finds the targets or children of each.
bool can_test_in_order(query_body const& query) {
    auto what = *query.plan().shape.examined;
    std::vector<query_expression*> joins;
    add_joins(what.where, joins);
    auto const has_index = [](auto const* one) {
        return one->is == query_expression::form::target || one->field.is_indexed;
    };
    return query.plan().origin == row_origin::index && all_in_order(what, query.range()) &&
           std::ranges::all_of(joins, has_index);
}

/// Roughly how many keys the lists would have. Nothing if that is too many to count.
awaitable<std::optional<std::size_t>> size_of_lists(query_body query) {
    auto const home = space_beside(query.scope());
    auto const counted_max = 64 * home.body()->context().setup.thresholds.index_page_objects;
    auto where = query.plan().shape.examined->where;
    std::vector<query_expression*> joins;
    add_joins(where, joins);
    std::size_t sum = 0;
    for (auto const* const join : joins) {
        if (!can_narrow(join->parts[0], true)) co_return std::nullopt;
        if (!can_narrow(join->parts[0], false)) continue; // only its own joins could tell
        auto const there = co_await scope_of_other(query.scope(), query.type(), *join->other);
        join_side const inner{there, join->other, join->parts[0], key_for_query(), row_origin::index, true};
        sum += co_await estimate_side(home, inner);
    }
    co_return sum < counted_max ? std::optional(sum) : std::nullopt;
}

/// Those of the candidates that meet all conditions.
awaitable<index_page> passing_rows(query_body query, std::vector<index_row> candidates) {
    auto plan = query.plan();
    auto const these = std::make_shared<examination>(*plan.shape.examined);
    std::vector<std::string> keys;
    keys.reserve(candidates.size());
    for (auto& row : candidates) keys.push_back(std::move(row.key));
    these->where.parts.push_back(query_expression::among(key_for_query(), std::move(keys)));
    plan.shape.examined = these;
    plan.range.after.reset();
    query_body const narrow(query.scope(), query.type(), std::move(plan));
    auto const resolved = co_await resolve_joins(narrow, true);
    co_return co_await rows_of(resolved);
}

/// Nothing if it has tested about `tested_max` objects, and needs more.
awaitable<std::optional<index_page>> test_in_order(query_body query, std::size_t tested_max) {
    auto const wanted = query.range();
    auto const batch_max = 16 * space_beside(query.scope()).body()->context().setup.thresholds.index_page_objects;
    index_order const is_before{wanted.descending};
    auto& batch = query.range();
    batch.skip = 0;
    batch.limit = std::min(rows_needed(wanted), batch_max / 2) * 2 + 2;
    batch.wants_total = false;
    if (wanted.wants_total) batch.after.reset();
    index_page page;
    std::set<std::string> taken; // an object may move meanwhile
    for (std::size_t tested = 0; tested + batch.limit <= tested_max;) {
        auto const some = co_await rows_of(query);
        auto passing = co_await passing_rows(query, some.rows);
        page.exact = page.exact && some.exact && passing.exact;
        page.examined += some.rows.size();
        for (auto const& title : some.indexes) page.note_index(title);
        for (auto& row : passing.rows) {
            bool const is_passed = wanted.after && !is_before(*wanted.after, row);
            if (taken.contains(row.key) || (is_passed && !wanted.wants_total)) continue;
            ++page.total;
            if (is_passed) {
                ++page.first;
            } else if (page.rows.size() < rows_needed(wanted)) {
                taken.insert(row.key);
                page.rows.push_back(std::move(row));
            }
        }
        if (!some.has_more() || (!wanted.wants_total && page.total > rows_needed(wanted))) {
            std::ranges::sort(page.rows, is_before);
            auto const skipped = std::min(wanted.skip, page.rows.size());
            page.rows.erase(page.rows.begin(), page.rows.begin() + std::ptrdiff_t(skipped));
            page.first += skipped;
            co_return page;
        }
        tested += batch.limit;
        batch.after = some.rows.back();
        batch.limit = std::min(4 * batch.limit, batch_max);
    }
    co_return std::nullopt;
}
} // namespace

/// A total needs all objects either way. So then it tests them in order only if a list cannot be made.
awaitable<index_page> read_with_joins(query_body query) {
    bool const is_possible = can_test_in_order(query);
    std::optional<index_page> page;
    if (is_possible && !query.range().wants_total) {
        auto const size = co_await size_of_lists(query);
        auto const tested_max = size ? *size / 2 : SIZE_MAX;
        page = co_await test_in_order(query, tested_max);
    }
    if (rare_path<"query: it tests references in the order of its page">(page.has_value())) co_return std::move(*page);
    try {
        co_return co_await rows_by_lists(query);
    } catch (boost::system::system_error const& e) {
        if (!is_possible || (e.code() != node_errc::memory_full && e.code() != node_errc::not_indexed)) throw;
    }
    page = co_await test_in_order(query, SIZE_MAX);
    co_return std::move(page.value());
}

} // namespace dunlin::rules
