#include "outlines.hpp"
#include "../../crdt/type/index_values.hpp"
#include "../index/term_source.hpp"
#include "../space/core/index/index_shape.hpp"
#include "../space/core/index/integer_keys.hpp"
#include "private_copy.hpp"

namespace dunlin::transacting {

namespace {
outline all_of(std::vector<outline> parts) { return outline::combined(outline::form::all, std::move(parts)); }
outline any_of(std::vector<outline> parts) { return outline::combined(outline::form::any, std::move(parts)); }

value_test beginning_with(std::string const& prefix) {
    auto end = behind_all_with(prefix);
    return {{}, prefix, end.empty() ? std::nullopt : std::optional(std::move(end))};
}
} // namespace

class_terms::class_terms(struct_ops const& type) : type_(type) {
    constexpr std::size_t sent_fields_max = 12;
    auto const add = [&](indexed_field const& field, bool is_sent, bool is_heard) {
        fields_.push_back({field, std::uint32_t(hash64(definition_of({{field}}, type))), is_sent, is_heard});
    };
    add(key_for_query(), true, true);
    if (has_integer_keys(type)) add(key_for_query(term_kind::key_number), true, true);
    auto const sent_max = fields_.size() + sent_fields_max;
    for (auto const& m : type.members())
        if ((m.is_indexed || m.is_guarded()) && index_kind(*m.type) && !has_elements(*m.type))
            add(field_for_query(m), fields_.size() < sent_max, private_copy::can_report_again(m));
    bool const are_all_heard = std::ranges::all_of(
        type.members(), [](auto const& m) { return !m.is_guarded() || private_copy::can_report_again(m); });
    for (auto const& m : type.members())
        if (m.rules && m.rules->is_unique && m.rules->has_computed_name())
            add(field_of_unique_name(m), false, are_all_heard);
}

std::optional<std::string> class_terms::term_of(termed_field const& one, object const& o) const {
    std::vector<std::string> values;
    add_terms_of(one.field, *o.made_by(), o.key, o.value(), values);
    return values.size() == 1 ? std::optional(deciding::short_term(values[0])) : std::nullopt;
}

void class_terms::add_rows(object const& before, object const& now, encoder& to) const {
    auto const row_of = [this](object const& o) {
        encoder terms, row;
        std::size_t count = 0;
        for (auto const& one : fields_)
            if (auto const term = one.is_sent ? term_of(one, o) : std::nullopt) {
                terms.u32(one.id);
                terms.bytes(*term);
                ++count;
            }
        row.u(count);
        row.raw(terms.view());
        return row.take();
    };
    auto const old = before.live() ? row_of(before) : std::string();
    to.raw(old);
    if (auto const row = now.live() ? row_of(now) : old; row != old) to.raw(row);
}

// ---- queries

class_terms::termed_field const* class_terms::find(indexed_field const& field) const {
    auto const it = std::ranges::find_if(fields_, [&](auto const& one) { return one.field.is_same_as(field); });
    return it == fields_.end() || !field.is_storable ? nullptr : &*it;
}

outline class_terms::one_of(indexed_field const& field, std::span<std::string const> values) const {
    auto plain = field;
    std::vector<std::string> references;
    if (field.term == term_kind::number) {
        plain.term = term_kind::value;
        for (auto const& value : values) references.push_back(unnumbered_term(kind_of_terms(field), value));
        values = references;
    }
    auto const* const found = find(plain);
    return found ? outline::one_of(found->id, values) : outline();
}

outline class_terms::between(indexed_field const& field, value_test const& test) const {
    auto const* const found = find(field);
    return found ? outline::between(found->id, test.least.value_or(""), test.below) : outline();
}

outline class_terms::of(query_expression const& e) const {
    using form = query_expression::form;
    if (e.is_bound()) return between(e.field, bound_test(e.field, comparison_with(e.is), e.values[0]));
    if (e.is == form::equal || e.is == form::one_of) return one_of(e.field, e.values);
    if (e.is == form::prefix) return between(e.field, beginning_with(e.values[0]));
    if (e.is != form::all && e.is != form::any) return {};
    std::vector<outline> parts;
    parts.reserve(e.parts.size());
    for (auto const& part : e.parts) parts.push_back(of(part));
    return e.is == form::all ? all_of(std::move(parts)) : any_of(std::move(parts));
}

/// After the values of the other fields, a group may have that of the last field too (query_plan.cpp).
outline class_terms::of_group(index_shape const& shape, index_range const& range, bytes_view group) const {
    std::vector<outline> parts;
    decoder in(group);
    for (auto const& field : std::span(shape.fields).first(shape.fields.size() - 1))
        parts.push_back(one_of(field, std::array{std::string(in.bytes())}));
    std::string const rest(in.raw(in.left()));
    auto const& last = shape.fields.back();
    if (range.from && range.from == range.to) {
        parts.push_back(one_of(last, std::array{rest + *range.from}));
    } else if (rest.empty()) {
        value_test test{{}, range.from, range.to ? std::optional(*range.to + '\0') : std::nullopt};
        narrow_bounds(test, range.bounds);
        parts.push_back(between(last, test));
    }
    return all_of(std::move(parts));
}

outline class_terms::of(sharding::index_query const& r) const {
    if (r.index.examined) return of(r.index.examined->where);
    auto const shape = r.index.shape_in(type_);
    auto const& range = r.range;
    if (shape.fields.empty()) return {};
    std::vector<outline> groups, parts;
    for (auto const& group : range.groups ? std::span(*range.groups) : std::span(&range.group, 1))
        groups.push_back(of_group(shape, range, group));
    parts.push_back(any_of(std::move(groups)));
    for (std::size_t k = 0; k < range.filters.size(); ++k) {
        if (auto const& values = range.filters[k].one_of) parts.push_back(one_of(shape.filters.at(k), *values));
        parts.push_back(between(shape.filters.at(k), range.filters[k]));
    }
    return all_of(std::move(parts));
}

outline class_terms::of(service::keys_request const& r) const {
    auto test = beginning_with(r.prefix);
    narrow_bounds(test, {{}, r.after});
    return between(key_for_query(), test);
}

outline class_terms::between_rows(sharding::index_query const& r, index_row const* first, index_row const* last) const {
    auto const shape = r.index.shape_in(type_);
    std::optional<indexed_field> by; // nothing if all rows have one value, so that the keys give the order
    auto const orders = shape.examined ? shape.examined->orders.size() : 0;
    if (orders) by = shape.examined->orders[0].field;
    bool const has_one_value = r.range.from && r.range.from == r.range.to;
    if (!shape.fields.empty() && shape.fields.back().term != term_kind::nothing && !has_one_value)
        by = shape.fields.back();
    auto const value_in = [&](index_row const& row) {
        return !by ? row.key : orders > 1 ? split_tuple(row.value).at(0) : row.value;
    };
    // The caller gives the first row, which may be of any form.
    auto const constant = shape.examined ? shape.examined->constant : r.range.from.value_or("");
    if (first && (by ? orders > 1 && first->value.empty() : first->value != constant)) first = nullptr;
    if (r.range.descending) std::swap(first, last);
    value_test test;
    if (first) test.least = value_in(*first);
    if (last) test.below = value_in(*last) + '\0';
    return between(by.value_or(key_for_query()), test);
}

} // namespace dunlin::transacting
