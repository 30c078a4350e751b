#include "integer_keys.hpp"
#include "../../../../crdt/type/description.hpp"
#include "../../../index/value_sums.hpp"
#include <algorithm>

namespace dunlin {

namespace {
bool is_integer_reference(struct_ops const& type, indexed_field const& field) {
    if (field.term != term_kind::value) return field.term == term_kind::number;
    auto const& said = type.at_offset(field.offset).description;
    if (!said || std::string_view("RXN").find(field.type->kind()[0]) == std::string_view::npos) return false;
    auto const& value = said->value.kind == 'a' && !said->value.inside.empty() ? said->value.inside[0] : said->value;
    return value.name == "digits" && !value.target.empty();
}

/// A bound with an empty text only asks whether the reference has a key.
bool is_bound_of_reference(struct_ops const& type, query_expression const& e) {
    return e.is_bound() && is_integer_reference(type, e.field) &&
           (e.field.term == term_kind::number ||
            !text_in_term(kind_of_terms(e.field), e.values[0]).value_or("").empty());
}

bool bounds_a_reference(struct_ops const& type, query_expression const& e) {
    auto const in_part = [&](auto const& part) { return bounds_a_reference(e.other ? *e.other : type, part); };
    return is_bound_of_reference(type, e) || std::ranges::any_of(e.parts, in_part);
}

void number_bounds(struct_ops const& type, query_expression& e) {
    if (is_bound_of_reference(type, e) && e.field.term != term_kind::number) {
        e.field.term = term_kind::number;
        e.values[0] = numbered_term(kind_of_terms(e.field), e.values[0]);
    }
    for (auto& part : e.parts) {
        auto const& of = e.other ? *e.other : type;
        if (part.is_bound() && part.field.term == term_kind::key && has_integer_keys(of) && integer_in(part.values[0]))
            part = {part.is, key_for_query(term_kind::key_number), {number_in_key(part.values[0])}};
        number_bounds(of, part);
    }
}

/// Such a query needs no order, and so no further index.
bool selects_one(struct_ops const& type, query_expression const& e) {
    if (e.is != query_expression::form::equal) return false;
    if (e.field.is_key()) return true;
    auto const* const rules = type.at_offset(e.field.offset).rules;
    return rules && rules->is_unique && rules->partners.empty() && e.field.term == term_kind::value &&
           (kind_of_terms(e.field) != 'a' || e.values[0].size() > 1);
}

bool is_ordered_by_keys(struct_ops const& type, query_wish const& wish) {
    return wish.page.result == index_result::rows && wish.orders.empty() &&
           !(wish.value_field() && wish.where.back().is_bound()) &&
           std::ranges::none_of(wish.where, std::bind_front(selects_one, std::cref(type)));
}

query_plan plan_by_key_numbers(struct_ops const& type, query_wish wish) {
    auto const as_text = plan_query(type, wish);
    numbered_rows rows{{}, wish.value_field() ? wish.where.back().values[0] : ""};
    auto by = key_for_query(term_kind::key_number);
    if (as_text.shape.examined) { // an index in this order would only filter by a bound, which could narrow the search
        by.is_indexed = as_text.shape.examined->where.parts.empty() ||
                        (!wish.examines && !conditions::of(wish.where, row_origin::index));
        wish.examines = true;
    }
    wish.orders.push_back({by, wish.page.descending});
    auto made = plan_query(type, wish);
    made.kind = as_text.kind;
    made.numbered = std::make_shared<numbered_rows>(std::move(rows));
    return made;
}

template <class F> std::string converted_value(std::vector<field_order> const& orders, std::string const& value, F f) {
    auto parts = orders.size() > 1 ? split_tuple(value) : std::vector{value};
    parts.resize(orders.size());
    std::string tuple;
    for (std::size_t k = 0; k < orders.size(); ++k) {
        if (orders[k].field.term == term_kind::number) parts[k] = f(kind_of_terms(orders[k].field), parts[k]);
        append_to_tuple(parts[k], orders[k].descending != orders[0].descending, tuple);
    }
    return orders.size() > 1 ? tuple : parts[0];
}
} // namespace

bool has_integer_keys(struct_ops const& type) { return type.keys() && type.keys()->value.name == "digits"; }

index_row numbered_rows::in_index(index_row const& shown) const {
    return {shown.key, orders.empty() ? number_in_key(shown.key) : converted_value(orders, shown.value, numbered_term)};
}

void numbered_rows::show(index_page& page) const {
    for (auto& row : page.rows) {
        if (!measured_kind) {
            row.value = orders.empty() ? constant : converted_value(orders, row.value, unnumbered_term);
            continue;
        }
        auto sums = value_sums::read(row.key);
        for (auto* const extreme : {&sums.least, &sums.greatest}) *extreme = unnumbered_term(measured_kind, *extreme);
        row.key = sums.bytes();
    }
}

bool compares_references(struct_ops const& type, query_wish const& wish) {
    return (wish.measured && is_integer_reference(type, *wish.measured)) ||
           std::ranges::any_of(wish.orders, [&](auto const& by) { return is_integer_reference(type, by.field); }) ||
           std::ranges::any_of(wish.where, std::bind_front(bounds_a_reference, std::cref(type)));
}

query_plan plan_with_numbers(struct_ops const& type, query_wish const& wish) {
    auto numbered = wish;
    bool const is_by_keys = has_integer_keys(type) && is_ordered_by_keys(type, wish);
    if (is_by_keys || compares_references(type, wish)) numbered.settle_bounds();
    for (auto& e : numbered.where) number_bounds(type, e);
    if (is_by_keys) return plan_by_key_numbers(type, std::move(numbered));
    if (wish.measured && is_integer_reference(type, *wish.measured)) {
        numbered.measured->term = term_kind::number;
        auto made = plan_query(type, numbered);
        made.numbered = std::make_shared<numbered_rows>(numbered_rows{{}, {}, kind_of_terms(*wish.measured)});
        return made;
    }
    if (wish.page.result != index_result::rows) return plan_query(type, numbered);

    for (auto& by : numbered.orders)
        if (is_integer_reference(type, by.field)) by.field.term = term_kind::number;
    auto made = plan_query(type, numbered);
    auto orders = numbered.orders;
    if (orders.empty() && numbered.value_field()) orders.push_back({*numbered.value_field()});
    if (std::ranges::any_of(orders, [](auto const& by) { return by.field.term == term_kind::number; }))
        made.numbered = std::make_shared<numbered_rows>(numbered_rows{std::move(orders)});
    return made;
}

} // namespace dunlin
