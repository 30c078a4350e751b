#include "expression.hpp"
#include "../../../../crdt/decimal.hpp"
#include "../../../../crdt/type/index_values.hpp"
#include "../../../../net/explain.hpp"
#include "../../../error.hpp"
#include "../../../index/unicode.hpp"
#include <algorithm>
#include <charconv>
#include <cmath>

namespace dunlin {

namespace {
using expression_form = query_expression::form;

struct lookup_rule {
    std::string_view name;
    expression_form is;
    term_kind term = term_kind::value;
};
constexpr lookup_rule lookup_rules[] = {{"exact", expression_form::equal},
                                        {"in", expression_form::one_of},
                                        {"gte", expression_form::at_least},
                                        {"gt", expression_form::above},
                                        {"lte", expression_form::at_most},
                                        {"lt", expression_form::below},
                                        {"startswith", expression_form::prefix},
                                        {"endswith", expression_form::suffix},
                                        {"contains", expression_form::contains},
                                        {"iexact", expression_form::equal, term_kind::folded},
                                        {"istartswith", expression_form::prefix, term_kind::folded},
                                        {"iendswith", expression_form::suffix, term_kind::folded},
                                        {"icontains", expression_form::contains, term_kind::folded},
                                        {"words", expression_form::equal, term_kind::words},
                                        {"search", expression_form::prefix, term_kind::words}};

lookup_rule const& lookup_named(std::string_view name) {
    std::string all;
    if (query_expression::is_lookup(name)) return *std::ranges::find(lookup_rules, name, &lookup_rule::name);
    for (auto const& one : lookup_rules) all.append(one.name) += ", ";
    throw_bad_call("a query does not know '" + printable(name) + "'; it has " + all + "range and isnull");
}

void sort_uniquely(std::vector<std::string>& values) {
    std::ranges::sort(values);
    values.erase(std::unique(values.begin(), values.end()), values.end());
}

std::size_t checked_size(query_expression const& e, std::size_t depth = 1) {
    std::size_t size = 1;
    for (auto const& part : e.parts) size += checked_size(part, depth + 1);
    if (size > query_expression::parts_max || depth > query_expression::depth_max)
        throw_bad_call(
            "the condition of a query has at most 1,000 parts or words in 32 levels; test many values with one list");
    return size;
}

/// A long word is likely to be rare, so it comes first. A text without words finds nothing.
query_expression test_of_words(expression_form is, indexed_field const& field, std::string const& text) {
    auto words = words_in(text);
    std::ranges::stable_sort(words, std::greater(), std::ranges::size);
    std::vector<query_expression> parts;
    parts.reserve(words.size());
    for (auto const& word : words) parts.push_back({is, field, {word}});
    return query_expression::combined(words.empty() ? expression_form::any : expression_form::all, std::move(parts));
}

/// A value of a field that is next to a number, with no other between them.
struct nearest_value {
    std::string bytes;
    std::partial_ordering number_is;
};

template <class V> nearest_value nearest(V const& value, std::partial_ordering number_is) {
    encoder out;
    value_codec<V>::put(out, value);
    return {out.take(), number_is};
}

template <class Whole> nearest_value nearest_whole(decimal const& number) {
    auto const text = number.text();
    Whole value = text[0] == '-' ? std::numeric_limits<Whole>::min() : std::numeric_limits<Whole>::max();
    std::from_chars(text.data(), text.data() + text.size(), value); // it stops at the point, and may leave the value
    return nearest(value, number <=> decimal(std::to_string(value)));
}

/// A fraction stands for the double that is nearest to it, as in SQL.
nearest_value nearest_to(std::string_view text, char kind) {
    auto const real = std::strtod(std::string(text).c_str(), nullptr);
    auto const sign = std::string(real < 0 ? "-" : "");
    auto const exact = decimal::from_text(text);
    auto const number =
        exact.value_or(decimal(sign + (std::abs(real) > 1 ? std::string(decimal::digits_max, '9') : "1e-255")));
    auto found = kind == 'i' ? nearest_whole<std::int64_t>(number) : nearest_whole<std::uint64_t>(number);
    if (kind == 'n') found = nearest(number, std::partial_ordering::equivalent);
    if (kind == 'd') {
        bool const is_whole = exact && exact->text().find('.') == std::string::npos;
        found = nearest(real, is_whole ? number <=> decimal(std::to_string(real)) : std::strong_ordering::equal);
    }
    if (std::isnan(real)) found.number_is = std::partial_ordering::unordered;
    return found;
}

// ---- bytes
//   examination := expression, u n, n x {field, u8 descending}, bytes constant, u8 has_measured, [field]
//   expression  := u8 form, then for a test: field, u n, n x bytes; for all, any and none: u n, n x expression
//   field       := bytes name, u8 kind, u8 is_indexed

void put_query_field(struct_ops const& type, indexed_field const& field, encoder& out) {
    out.bytes(name_of_field(type, field));
    out.u8(std::uint8_t(kind_of_terms(field)));
    out.u8(field.is_indexed);
}

void put_expression(struct_ops const& type, query_expression const& e, encoder& out) {
    out.u8(std::uint8_t(e.is));
    if (e.is_join()) return;
    if (e.is_test()) put_query_field(type, e.field, out);
    out.u(e.values.size() + e.parts.size());
    for (auto const& value : e.values) out.bytes(value);
    for (auto const& part : e.parts) put_expression(type, part, out);
}

struct examination_reader {
    struct_ops const* type;
    decoder in;
    std::size_t parts = 0;

    void expect(bool holds) const {
        if (!holds || !in.ok()) throw_bad_call("a holder cannot read this query; give all nodes the same release");
    }
    indexed_field field() {
        auto const name = in.bytes();
        auto made = indexed_field_named(*type, name);
        if (char(in.u8()) != kind_of_terms(made))
            throw_bad_call("a holder declares '" + printable(name) +
                           "' with another type; try again when all nodes have the same program");
        made.is_indexed = in.u8() != 0;
        return made;
    }
    /// Joins add some parts and levels.
    query_expression expression(std::size_t depth) {
        query_expression made{expression_form(in.u8())};
        expect(made.is <= expression_form::child && depth <= 2 * query_expression::depth_max &&
               ++parts <= 2 * query_expression::parts_max);
        if (made.is_join()) return made;
        if (made.is_test()) made.field = field();
        for (auto n = in.count(); n && in.ok(); --n)
            made.is_test() ? void(made.values.emplace_back(in.bytes())) : made.parts.push_back(expression(depth + 1));
        expect(!made.is_test() || made.is == expression_form::one_of || made.values.size() == 1);
        sort_uniquely(made.values);
        return made;
    }
};
} // namespace

bool query_expression::has_join() const { return is_join() || std::ranges::any_of(parts, &query_expression::has_join); }

bool query_expression::is_lookup(std::string_view name) {
    return std::ranges::count(lookup_rules, name, &lookup_rule::name) != 0;
}

bool query_expression::takes_text(std::string_view lookup) {
    auto const& rule = lookup_named(lookup);
    return rule.is >= form::prefix || rule.term != term_kind::value;
}

query_expression query_expression::test(indexed_field field, std::string_view lookup, std::vector<std::string> values) {
    auto const& rule = lookup_named(lookup);
    sort_uniquely(values);
    if (values.size() > values_max)
        throw_bad_call("a query takes at most 10,000 values for a field, and got " + std::to_string(values.size()) +
                       ": divide them among several queries");
    if (rule.is != form::one_of && values.size() != 1) throw_bad_call("'" + printable(lookup) + "' takes one value");
    if (rule.is <= form::below && has_elements(*field.type))
        throw_bad_call("a set has no order: select it by an element, or by a list of them");
    if (rule.is <= form::below && field.term == term_kind::number)
        values[0] = numbered_term(kind_of_terms(field), values[0]);
    if (rule.is < form::prefix && rule.term == term_kind::value) return {rule.is, field, std::move(values)};

    auto const kind = kind_of_terms(field);
    if ((kind != 's' && kind != 'a') || (field.is_key() && rule.term != term_kind::value))
        throw_bad_call("'" + printable(lookup) + "' needs a field with strings");
    if (!field.is_key()) field.term = rule.term;
    field.is_indexed = field.is_indexed || (rule.term == term_kind::words && field.is_searchable);
    if (rule.term == term_kind::words) return test_of_words(rule.is, field, values[0]);
    auto const text = rule.term == term_kind::folded ? folded_case(values[0]) : values[0];
    return {rule.is, field, {rule.is > form::prefix ? text : term_of_text(field, text)}};
}

query_expression query_expression::number_test(indexed_field const& field, std::string_view lookup, char kind,
                                               std::string_view number) {
    auto const [bytes, number_is] = nearest_to(number, kind);
    auto const value = (kind_of_terms(field) == 'a' ? std::string{'\x01', kind} : "") + sortable_value(kind, bytes);
    if (std::is_eq(number_is)) return test(field, lookup, {value});
    if (lookup == "exact" || number_is == std::partial_ordering::unordered) return test(field, "in", {});
    if (std::is_gt(number_is)) return test(field, lookup.starts_with('g') ? "gt" : "lte", {value});
    return test(field, lookup.starts_with('g') ? "gte" : "lt", {value});
}

query_expression query_expression::null_test(indexed_field const& field, bool is_null, bool is_reference) {
    if (has_elements(*field.type)) return combined(is_null ? form::none : form::any, {{form::at_least, field, {""}}});
    bool const is_optional = kind_of_terms(field) == 'a';
    if (!is_optional && !is_reference) return {is_null ? form::any : form::all};
    return combined(form::all, {{is_null ? form::equal : form::above, field, {std::string(is_optional, '\0')}}});
}

query_expression query_expression::among(indexed_field const& field, std::vector<std::string> keys) {
    for (auto& key : keys) key = term_of_text(field, key);
    sort_uniquely(keys);
    return {form::one_of, field, std::move(keys)};
}

query_expression query_expression::combined(form how, std::vector<query_expression> parts) {
    query_expression made{how};
    for (auto& one : parts)
        if (one.is == how && how != form::none)
            std::ranges::move(one.parts, std::back_inserter(made.parts));
        else
            made.parts.push_back(std::move(one));
    checked_size(made);
    return made;
}

query_expression query_expression::combined(form how, query_expression const& first, query_expression const* second) {
    return combined(how, second ? std::vector{first, *second} : std::vector(1, first));
}

query_expression query_expression::test_with(indexed_field const& field, std::string_view lookup,
                                             std::string_view value) {
    return test(field, lookup, {std::string(value)});
}

query_expression query_expression::joined(form how, indexed_field const& field, struct_ops const& other,
                                          query_expression inner) {
    query_expression made{how, field, {}, {std::move(inner)}, &other};
    checked_size(made);
    return made;
}

std::string examination::bytes() const {
    encoder out;
    put_expression(*type, where, out);
    out.u(orders.size());
    for (auto const& one : orders) {
        put_query_field(*type, one.field, out);
        out.u8(one.descending);
    }
    out.bytes(constant);
    out.u8(measured.has_value());
    if (measured) put_query_field(*type, *measured, out);
    return out.take();
}

examination examination::read(struct_ops const& type, bytes_view bytes) {
    examination_reader reader{&type, decoder(bytes)};
    auto& in = reader.in;
    examination made{&type, reader.expression(1)};
    auto const count = in.count();
    reader.expect(count <= orders_max);
    while (made.orders.size() < count) made.orders.push_back({reader.field(), in.u8() != 0});
    made.constant = in.bytes();
    if (in.u8()) made.measured = reader.field();
    reader.expect(in.finished());
    return made;
}

} // namespace dunlin
