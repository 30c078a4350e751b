#include "query_plan.hpp"
#include "../../../../crdt/type/index_values.hpp"
#include "../../../error.hpp"
#include <algorithm>

namespace dunlin {

namespace {
constexpr std::size_t query_groups_max = 10'000;
constexpr char const* least_present_optional = "\x01";

void narrow_bounds(value_test& all, value_test const& other) {
    all.least = std::max(all.least, other.least);
    if (other.below) all.below = std::min(all.below.value_or(*other.below), *other.below);
}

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

void query_plan::set_greatest(std::string value) {
    if (kind == 'a' && value >= least_present_optional) narrow_bounds(range.bounds, {{}, least_present_optional});
    range.to = kind ? std::move(value) : "";
}

void query_plan::set_after(std::string key, std::string value) {
    range.after = index_row{std::move(key), kind ? std::move(value) : ""};
}

void conditions::add(condition one) {
    constexpr std::size_t conditions_max = 16;
    if (all_.size() == conditions_max) throw_bad_call("a query has at most 16 conditions");
    all_.push_back(std::move(one));
}

void conditions::add_equal(indexed_field const& field, std::string value) {
    add({field, {std::vector{std::move(value)}}, true});
}

void conditions::add_one_of(indexed_field const& field, std::vector<std::string> values) {
    std::ranges::sort(values);
    values.erase(std::unique(values.begin(), values.end()), values.end());
    if (values.size() > query_groups_max)
        throw_bad_call("a query takes at most 10,000 values for a field, and got " + std::to_string(values.size()) +
                       ": divide them among several queries");
    add({field, {std::move(values)}});
}

void conditions::add_bound(indexed_field const& field, comparison_with how, std::string value) {
    if (has_elements(*field.type)) throw_bad_call("a set has no order: select it by an element, or by a list of them");
    if (how == comparison_with::above || how == comparison_with::at_most) value += '\0';
    value_test test;
    (how == comparison_with::at_least || how == comparison_with::above ? test.least : test.below) = std::move(value);
    if (index_kind(*field.type) == 'a') narrow_bounds(test, {{}, least_present_optional});
    // Two bounds of a field share one filter, and so one index.
    auto const is_alike = [&](condition const& c) { return c.field.offset == field.offset && !c.test.one_of; };
    if (auto const it = std::ranges::find_if(all_, is_alike); it != all_.end()) {
        narrow_bounds(test, it->test);
        all_.erase(it);
    }
    add({field, std::move(test)});
}

/// Plans the first `count` conditions for an index that ends with the field `last`.
query_plan conditions::plan_first(std::size_t count, indexed_field const& last, bool takes_bounds) const {
    query_plan made{.origin = origin, .kind = index_kind(*last.type)};
    if (!made.kind) made.kind = '?'; // a class of the program
    // Two sets would give a term for each pair of their elements.
    bool has_set = has_elements(*last.type);
    for (std::size_t k = 0; k < count; ++k) {
        auto const& [field, test, is_equality] = all_[k];
        bool const is_set = has_elements(*field.type);
        if (!test.one_of && takes_bounds && field.offset == last.offset) {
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
    if (all_.empty()) throw_bad_call("this query needs where() or order_by() first");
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

query_plan conditions::plan_order(indexed_field const& by, bool descending) const {
    if (has_elements(*by.type)) throw_bad_call("a set gives no order: use it in where() or count_by()");
    auto made = plan_first(all_.size(), by, true);
    made.range.descending = descending;
    return made;
}

query_plan conditions::plan_counts(indexed_field const& by) const {
    auto made = plan_first(all_.size(), by, true);
    made.shape.is_counted = made.shape.filters.empty() && !made.range.groups_overlap;
    made.range.result = index_result::most_frequent;
    return made;
}

} // namespace dunlin
