#include "query_plan.hpp"
#include "../../../../crdt/type/index_values.hpp"
#include "../../../../net/explain.hpp"
#include "../../../error.hpp"
#include "index_shape.hpp"
#include "integer_keys.hpp"
#include "narrowing.hpp"
#include <algorithm>

namespace dunlin {

namespace {
constexpr std::size_t query_groups_max = 10'000;
constexpr char const* least_present_optional = "\x01";

/// Each group goes on with each value.
template <class F> void extend_groups(index_range& range, std::vector<std::string> const& values, F encoded) {
    std::vector<std::string> all;
    for (auto const& group : range.groups.value_or(std::vector{range.group}))
        for (auto const& value : values) all.push_back(group + encoded(value));
    std::ranges::sort(all);
    range.group = all.size() == 1 ? all[0] : "";
    range.groups = all.size() == 1 ? std::nullopt : std::optional(std::move(all));
}

bool fits_groups(index_range const& range, std::vector<std::string> const& values) {
    return !range.groups || range.groups->size() * values.size() <= query_groups_max;
}
} // namespace

void query_plan::set_least(std::string value) {
    if (numbered) value = numbered->in_index({{}, value}).value;
    range.from = kind ? std::move(value) : "";
}

void query_plan::set_greatest(std::string value) {
    if (numbered) value = numbered->in_index({{}, value}).value;
    if (kind == 'a' && value >= least_present_optional) narrow_bounds(range.bounds, {{}, least_present_optional});
    range.to = kind ? std::move(value) : "";
}

void query_plan::set_after(std::string key, std::string value) {
    range.after = index_row{std::move(key), kind ? std::move(value) : ""};
}

void narrow_bounds(value_test& all, value_test const& other) {
    all.least = std::max(all.least, other.least);
    if (other.below) all.below = std::min(all.below.value_or(*other.below), *other.below);
}

value_test bound_test(indexed_field const& field, comparison_with how, std::string value) {
    if (how == comparison_with::above || how == comparison_with::at_most) value += '\0';
    value_test test;
    (how == comparison_with::at_least || how == comparison_with::above ? test.least : test.below) = std::move(value);
    if (kind_of_terms(field) == 'a') narrow_bounds(test, {{}, least_present_optional});
    return test;
}

bool conditions::add(query_expression const& e) {
    using form = query_expression::form;
    constexpr std::size_t conditions_max = 16;
    if (e.is == form::all) return std::ranges::all_of(e.parts, [this](auto const& part) { return add(part); });
    if (e.is > form::one_of || (e.field.term != term_kind::value && e.field.term != term_kind::number) ||
        !(e.field.is_indexed || origin == row_origin::scan) || (e.is_bound() && has_elements(*e.field.type)) ||
        e.values.size() > query_groups_max)
        return false;
    if (e.is_bound())
        add_bound(e.field, comparison_with(e.is), e.values[0]);
    else
        all_.push_back({e.field, {e.values}, e.is == form::equal});
    return all_.size() <= conditions_max;
}

std::optional<conditions> conditions::of(std::span<query_expression const> all, row_origin origin) {
    conditions made;
    made.origin = origin;
    if (!std::ranges::all_of(all, [&](auto const& e) { return made.add(e); })) return std::nullopt;
    return made;
}

void conditions::add_equal(indexed_field const& field, std::string value) {
    all_.push_back({field, {std::vector{std::move(value)}}, true});
}

void conditions::add_one_of(indexed_field const& field, std::vector<std::string> values) {
    all_.push_back({field, {query_expression::test(field, "in", std::move(values)).values}});
}

void conditions::add_bound(indexed_field const& field, comparison_with how, std::string value) {
    auto test = bound_test(field, how, std::move(value));
    // Two bounds of a field share one filter, and so one index.
    auto const is_alike = [&](condition const& c) { return c.field.is_same_as(field) && !c.test.one_of; };
    if (auto const it = std::ranges::find_if(all_, is_alike); it != all_.end()) {
        narrow_bounds(test, it->test);
        all_.erase(it);
    }
    all_.push_back({field, std::move(test)});
}

/// Plans the first `count` conditions for an index that ends with the field `last`.
query_plan conditions::plan_first(std::size_t count, indexed_field const& last, bool takes_bounds) const {
    query_plan made{.origin = origin, .kind = kind_of_terms(last)};
    // Two sets would give a term for each pair of their elements.
    bool has_set = has_elements(*last.type);
    for (std::size_t k = 0; k < count; ++k) {
        auto const& [field, test, is_equality] = all_[k];
        bool const is_set = has_elements(*field.type);
        if (!test.one_of && takes_bounds && field.is_same_as(last)) {
            made.range.bounds = test;
        } else if (test.one_of && !(is_set && has_set) && fits_groups(made.range, *test.one_of)) {
            has_set = has_set || is_set;
            made.range.groups_overlap = made.range.groups_overlap || (is_set && test.one_of->size() > 1);
            made.shape.fields.push_back(field);
            extend_groups(made.range, *test.one_of, [](std::string const& value) {
                encoder out;
                out.bytes(value);
                return out.take();
            });
        } else {
            made.shape.filters.push_back(field);
            made.range.filters.push_back(test);
        }
    }
    made.shape.fields.push_back(last);
    return made;
}

query_plan conditions::plan() const {
    if (all_.empty()) return plan_order(key_for_query(term_kind::nothing), false);
    auto const& [field, test, is_equality] = all_.back();
    if (!test.one_of) return plan_first(all_.size(), field, true);
    auto made = plan_first(all_.size() - 1, field, false);
    if (is_equality) {
        made.range.from = made.range.to = test.one_of->front();
        return made;
    }
    if (!fits_groups(made.range, *test.one_of))
        throw_bad_call("the lists of this query have more than 10,000 combinations: shorten one, or add order_by()");
    // Each whole value is a group. What remains of it is empty, so the rows are merged by their keys.
    extend_groups(made.range, *test.one_of, std::identity());
    made.range.groups_overlap = made.range.groups_overlap || (has_elements(*field.type) && made.range.groups);
    made.range.from = made.range.to = "";
    made.kind = 0;
    return made;
}

std::optional<query_plan> conditions::plan_by_keys() const {
    if (all_.empty()) return plan();
    if (!all_.back().test.one_of) return std::nullopt;
    auto with_list = *this;
    with_list.all_.back().is_equality = false;
    return with_list.plan();
}

query_plan conditions::plan_order(indexed_field const& by, bool descending) const {
    auto made = plan_first(all_.size(), by, true);
    made.range.descending = descending;
    return made;
}

/// A tuple without the end of its first part comes before all tuples with that part, and after all with a lesser one.
query_plan conditions::plan_orders(std::span<field_order const> orders) const {
    auto made = plan_order(orders[0].field, false);
    if (orders.size() == 1) return made;
    made.kind = 't';
    for (auto const& by : orders.subspan(1))
        made.shape.fields.emplace_back(by.field).further_order =
            by.descending == orders[0].descending ? indexed_field::follows::alike : indexed_field::follows::reversed;
    for (auto* const bound : {&made.range.bounds.least, &made.range.bounds.below})
        if (auto const value = std::exchange(*bound, std::nullopt)) {
            append_to_tuple(*value, false, bound->emplace());
            (*bound)->resize((*bound)->size() - 2);
        }
    return made;
}

query_plan conditions::plan_counts(indexed_field const& by) const {
    auto made = plan_first(all_.size(), by, true);
    made.shape.is_counted = made.shape.filters.empty() && !made.range.groups_overlap;
    made.range.result = index_result::most_frequent;
    return made;
}

// ---- whole queries

indexed_field const* query_wish::value_field() const {
    if (!orders.empty()) return &orders[0].field;
    if (where.empty() || page.result != index_result::rows) return nullptr;
    auto const& last = where.back();
    return last.is <= query_expression::form::equal && last.field.term != term_kind::folded ? &last.field : nullptr;
}

void query_wish::settle_bounds() {
    using form = query_expression::form;
    auto const least = std::exchange(page.from, {}), greatest = std::exchange(page.to, {});
    if ((!least && !greatest) || !value_field()) return;
    auto const field = *value_field();
    auto const is_null = [&](std::string const& value) { return kind_of_terms(field) == 'a' && value.size() < 2; };
    auto const add = [&](form is, std::string const& value) {
        bool const is_number = field.term == term_kind::number;
        where.insert(where.begin(), {is, field, {is_number ? numbered_term(kind_of_terms(field), value) : value}});
    };
    if (least && !is_null(*least)) add(form::at_least, *least);
    if (greatest) add(is_null(*greatest) ? form::equal : form::at_most, *greatest);
}

namespace {
std::optional<query_plan> plan_one_index(query_wish const& wish) {
    auto const* const by = wish.orders.empty() ? nullptr : &wish.orders[0].field;
    if (wish.examines || wish.page.result == index_result::sums || wish.orders.size() > 1 ||
        (by && !by->is_indexed && wish.origin != row_origin::scan))
        return std::nullopt;
    auto const all = conditions::of(wish.where, wish.origin);
    if (!all) return std::nullopt;
    auto made = !by                                      ? (wish.value_field() ? all->plan() : all->plan_by_keys())
                : wish.page.result == index_result::rows ? all->plan_order(*by, false)
                                                         : all->plan_counts(*by);
    if (made && wish.page.from) made->set_least(*wish.page.from);
    if (made && wish.page.to) made->set_greatest(*wish.page.to);
    return made;
}

query_plan plan_examination(struct_ops const& type, query_wish wish) {
    wish.settle_bounds();
    auto const made = std::make_shared<examination>(examination{&type, {}, wish.orders, {}, wish.measured});
    query_plan plan{{.examined = made}, {}, wish.origin};
    if (auto const* const field = wish.value_field()) {
        plan.kind = wish.orders.size() > 1 ? 't' : kind_of_terms(*field);
        if (wish.orders.empty())
            wish.where.back().is_bound() ? made->orders.push_back({*field})
                                         : void(made->constant = wish.where.back().values[0]);
    }
    made->where = query_expression::combined(query_expression::form::all, std::move(wish.where));
    if (wish.origin == row_origin::scan || can_narrow(made->where, true)) return plan;
    if (!only_excludes(made->where)) throw_not_narrowed(type, made->where);
    // A sum without a condition says that it reads all objects.
    if (wish.page.result != index_result::sums && !wish.orders.empty() && !wish.orders[0].field.is_indexed)
        throw_not_narrowed(type, {query_expression::form::equal, wish.orders[0].field});
    return plan;
}

/// Empty if only the form of the condition is in the way.
std::string field_without_index(struct_ops const& type, query_expression const& e) {
    bool const could_use_index = e.is <= query_expression::form::prefix || e.is == query_expression::form::target;
    if (could_use_index && !e.field.is_indexed) return type.at_offset(e.field.offset).name;
    for (auto const& part : e.parts)
        if (auto name = field_without_index(e.other ? *e.other : type, part);
            !name.empty() && e.is != query_expression::form::none)
            return name;
    return {};
}
} // namespace

query_plan plan_query(struct_ops const& type, query_wish const& wish) {
    auto made = plan_one_index(wish);
    if (!made) made = plan_examination(type, wish);
    auto& range = made->range;
    range.descending = wish.orders.empty() ? wish.page.descending : wish.orders[0].descending;
    range.skip = wish.page.skip;
    range.limit = wish.page.limit;
    range.wants_total = wish.page.wants_total;
    range.result = wish.page.result;
    if (wish.page.after) made->set_after(wish.page.after->key, wish.page.after->value);
    return std::move(*made);
}

void throw_not_narrowed(struct_ops const& type, query_expression const& where) {
    auto const field = field_without_index(type, where);
    throw boost::system::system_error(
        reworded(node_errc::not_indexed, "no index can serve this query of '" + printable(type.name()) + "'; " +
                                             (field.empty() ? "add an equality, a bound or a search on an indexed field"
                                                            : "declare '" + printable(field) + "' as indexed") +
                                             ", or read all objects with scan()"));
}

void throw_missing_index(struct_ops const& type, index_shape const& shape) {
    throw boost::system::system_error(
        reworded(node_errc::not_indexed,
                 "the type '" + printable(type.name()) + "' has no index '" +
                     printable(index_title(definition_of(shape, type))) +
                     "' on this node, so the query would read all objects; add --scan to allow that, or --build to "
                     "make the index. `dunlin indexes` lists those that exist"));
}

} // namespace dunlin
