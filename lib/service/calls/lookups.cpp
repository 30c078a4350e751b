#include "lookups.hpp"
#include "../../../net/explain.hpp"
#include "../../error.hpp"

namespace dunlin::service {

namespace {
using lookup_form = query_expression::form;

bool is_same_link(query_expression const* a, query_expression const* b) {
    return a && b && a->is == b->is && a->other == b->other && a->field.is_same_as(b->field);
}

/// The join through which all its conditions go, or null.
query_expression const* only_link(lookup const& of) {
    if (of.is_test || of.own.is == lookup_form::none || of.parts.empty()) return nullptr;
    if (of.own.is_join()) return &of.own;
    auto const* const link = only_link(of.parts.front());
    auto const has_it = [&](lookup const& part) { return is_same_link(link, only_link(part)); };
    return std::all_of(of.parts.begin() + 1, of.parts.end(), has_it) ? link : nullptr;
}

lookup behind_link(lookup const& of) {
    if (of.own.is_join()) return of.parts.front();
    lookup made{of.own};
    for (auto const& part : of.parts) made.parts.push_back(behind_link(part));
    return made;
}

bool takes_missing(lookup const& of) {
    if (of.is_test) return of.asks_for_none;
    return of.own.is == lookup_form::any ? std::ranges::any_of(of.parts, takes_missing)
                                         : std::ranges::all_of(of.parts, takes_missing);
}

query_expression through(query_expression const& link, lookup const& inner) {
    auto const join = [&](query_expression e) {
        return query_expression::joined(link.is, link.field, *link.other, std::move(e));
    };
    auto found = join(inner.expression());
    if (!takes_missing(inner)) return found;
    return query_expression::combined(lookup_form::any,
                                      {found, query_expression::combined(lookup_form::none, {join({})})});
}

void add_required(lookup const& of, std::vector<lookup const*>& to) {
    if (of.is_test || of.own.is != lookup_form::all) return to.push_back(&of);
    for (auto const& part : of.parts) add_required(part, to);
}
} // namespace

query_expression lookup::expression() const {
    if (is_test) return own;
    std::vector<query_expression> all;
    if (own.is == lookup_form::any || own.is == lookup_form::none) {
        for (auto const& part : parts) all.push_back(part.expression());
        return query_expression::combined(own.is, std::move(all));
    }
    std::vector<lookup const*> required;
    add_required(*this, required);
    std::vector<std::pair<query_expression const*, lookup>> joins;
    for (auto const* const one : required) {
        auto const* const link = only_link(*one);
        if (!link) {
            all.push_back(one->expression());
            continue;
        }
        auto same = std::ranges::find_if(joins, [&](auto const& join) { return is_same_link(join.first, link); });
        if (same == joins.end()) same = joins.emplace(same, link, lookup());
        same->second.parts.push_back(behind_link(*one));
    }
    for (auto const& [link, inner] : joins) all.push_back(through(*link, inner));
    return query_expression::combined(lookup_form::all, std::move(all));
}

query_expression test_of_days(indexed_field const& field, std::string_view lookup, std::vector<day_span> const& days) {
    constexpr std::size_t days_max = 300; // each has three parts
    auto const bound = [&](char const* how, std::int64_t seconds) {
        return query_expression::number_test(field, how, 'i', std::to_string(seconds) + "e9");
    };
    auto const between = [&](day_span const& first, day_span const& last) {
        return query_expression::combined(lookup_form::all, {bound("gte", first.first), bound("lt", last.second)});
    };
    if (lookup == "exact" || lookup == "range") return between(days.at(0), days.back());
    if (lookup == "gte" || lookup == "gt") return bound("gte", lookup == "gte" ? days.at(0).first : days.at(0).second);
    if (lookup == "lt" || lookup == "lte") return bound("lt", lookup == "lt" ? days.at(0).first : days.at(0).second);
    if (lookup != "in")
        throw_bad_call("a query does not know '__date__" + printable(lookup) +
                       "'; after __date, it has gte, gt, lte, lt, range, in and isnull");
    if (days.size() > days_max)
        throw_bad_call("__date__in takes at most 300 dates, and got " + std::to_string(days.size()) +
                       "; use __date__range, or several queries");
    std::vector<query_expression> each;
    each.reserve(days.size());
    for (auto const& one : days) each.push_back(between(one, one));
    return query_expression::combined(lookup_form::any, std::move(each));
}

} // namespace dunlin::service
