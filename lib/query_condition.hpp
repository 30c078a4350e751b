// Query condition: conditions for where() that can be combined with &&, || and !.
//
//   using dunlin::the;
//   all.where(the(&article::likes) > 5 || !the(&article::title).contains("draft"))
//   all.where(the(&article::author).has(the(&user::name) == "ada"))                 through a reference
//   all.where(the(&comment::on).from(the(&comment::stars) == 5))                    and the other way
//
// A set passes a test if one of its elements does. An optional without a value passes no bound and no test of text, so
// it passes their negations.
// Bounds  A condition has at most 1,000 parts in 32 levels. Beyond that, making it throws bad_call.
#pragma once
#include "../crdt/decimal.hpp"
#include "../crdt/indexed.hpp"
#include "any_number.hpp"
#include "space/core/index/expression.hpp"
#include <variant>

namespace dunlin {

/// In place of a field, for rows that are ordered only by their keys. Their value is a std::monostate.
struct no_field {};
template <class F> struct query_value { using type = typename indexed<F>::value_type; };
template <> struct query_value<no_field> { using type = std::monostate; };

/// The same for rows that are ordered by several fields. Their value is a tuple.
template <class... F> struct several_fields {};
template <class... F> struct query_value<several_fields<F...>> {
    using type = std::tuple<typename query_value<F>::type...>;
};

template <class V> constexpr bool is_tuple_of_row = false;
template <class... V> constexpr bool is_tuple_of_row<std::tuple<V...>> = true;

/// Converts between values and the bytes that an index sorts.
template <class F> std::string index_bytes_of(typename query_value<F>::type const& v) {
    encoder out;
    if constexpr (!std::same_as<F, no_field>) indexed<F>::put_value(v, out);
    return out.take();
}
template <class V> V index_value_in(std::string const& bytes) {
    V v{};
    if constexpr (is_tuple_of_row<V>) {
        auto parts = split_tuple(bytes);
        parts.resize(std::tuple_size_v<V>);
        auto next = parts.begin();
        std::apply([&]<class... Part>(Part&... part) { ((part = index_value_in<Part>(*next++)), ...); }, v);
    } else if constexpr (is_optional_with_order<V>)
        value_codec<V>::get(plain_value('a', bytes), v);
    else
        value_codec<V>::get(bytes, v);
    return v;
}

template <class M> using value_for_query = typename query_value<field_in<M>>::type;

template <class M> using compared_with = comparable_to<value_for_query<M>>;

template <class T, class M> std::size_t offset_in(M T::*member) {
    alignas(T) static char place[sizeof(T)];
    return std::size_t(reinterpret_cast<char*>(&(reinterpret_cast<T*>(place)->*member)) - place);
}

/// Describes a field for the code that does not know its type.
template <class T, class M> indexed_field indexed_field_of(M T::*member) {
    using F = field_in<M>;
    auto const at = offset_in<T>(member);
    auto& known = struct_of<T>().at_offset(at);
    indexed_field made{at, known.number, known.type, nullptr, !has_own_value<F>};
    made.is_indexed = !std::same_as<M, F>;
    made.is_searchable = known.rules && known.rules->is_searchable;
    made.own_kind = value_codec<value_for_query<M>>::kind;
    if constexpr (!is_set_field<F>)
        made.put = [](void const* field, encoder& out) {
            indexed<F>::put_value(static_cast<M const*>(field)->value(), out);
        };
    return made;
}

/// A condition on the objects of the type T. The default holds for all.
template <class T> struct query_condition {
    query_expression expression{};

    friend query_condition operator&&(query_condition const& a, query_condition const& b) {
        return {query_expression::combined(query_expression::form::all, a.expression, &b.expression)};
    }
    friend query_condition operator||(query_condition const& a, query_condition const& b) {
        return {query_expression::combined(query_expression::form::any, a.expression, &b.expression)};
    }
    friend query_condition operator!(query_condition const& a) {
        return {query_expression::combined(query_expression::form::none, a.expression, nullptr)};
    }
};

/// The tests of one field. Its type is that of a null pointer, so that the compiler does not try the field's operators.
template <class T, auto* Field> class field_tests {
    using M = std::remove_pointer_t<decltype(Field)>;
    using condition = query_condition<T>;
    using value = value_for_query<M>;
    indexed_field field_;

    condition test(char const* lookup, value const& v) const {
        return {query_expression::test_with(field_, lookup, index_bytes_of<field_in<M>>(v))};
    }
    template <class V> condition test(char const* lookup, any_number<V> const& n) const {
        if (n.other.empty()) return test(lookup, n.value);
        return {query_expression::number_test(field_, lookup, n.kind, n.other)};
    }
    condition bound(char const* lookup, compared_with<M> const& v) const {
        static_assert(!is_set_field<field_in<M>>, "a set has no order: select it with where() or where_any()");
        return test(lookup, v);
    }
    condition of_text(char const* lookup, std::string_view text) const {
        static_assert(std::is_constructible_v<value, std::string> && !std::same_as<value, decimal>,
                      "this test needs a field with strings");
        return {query_expression::test_with(field_, lookup, text)};
    }

public:
    /// the() calls this.
    explicit field_tests(indexed_field const& field) : field_(field) {}

    ///@{
    /// Compares the value of the field.
    condition operator==(compared_with<M> const& v) const { return test("exact", v); }
    condition operator!=(compared_with<M> const& v) const { return !test("exact", v); }
    condition operator>=(compared_with<M> const& v) const { return bound("gte", v); }
    condition operator>(compared_with<M> const& v) const { return bound("gt", v); }
    condition operator<=(compared_with<M> const& v) const { return bound("lte", v); }
    condition operator<(compared_with<M> const& v) const { return bound("lt", v); }
    ///@}
    /// It has one of up to 10,000 values.
    template <class Values = std::initializer_list<value>> condition one_of(Values const& values) const {
        std::vector<std::string> bytes;
        for (auto const& one : values) {
            if constexpr (is_whole_number<value> && std::convertible_to<decltype(one), value>)
                std::ranges::move(test("exact", any_number<value>(one)).expression.values, std::back_inserter(bytes));
            else
                bytes.push_back(index_bytes_of<field_in<M>>(value(one)));
        }
        return {query_expression::test(field_, "in", std::move(bytes))};
    }
    /// An optional has a value, a set an element, or a reference a key.
    condition has_value() const {
        return {query_expression::null_test(
            field_, false, requires { typename M::target; })};
    }
    ///@{
    /// Tests of text. Those with an `i` ignore case.
    condition starts_with(std::string_view text) const { return of_text("startswith", text); }
    condition ends_with(std::string_view text) const { return of_text("endswith", text); }
    condition contains(std::string_view text) const { return of_text("contains", text); }
    condition iequals(std::string_view text) const { return of_text("iexact", text); }
    condition istarts_with(std::string_view text) const { return of_text("istartswith", text); }
    condition iends_with(std::string_view text) const { return of_text("iendswith", text); }
    condition icontains(std::string_view text) const { return of_text("icontains", text); }
    ///@}
    /// It has all words of this text, in any case and order.
    condition words(std::string_view text) const { return of_text("words", text); }
    /// For a search box: each word of this text is the beginning of one of its words.
    condition search(std::string_view text) const { return of_text("search", text); }
    /// The field has the key of an object that exists, and meets this condition.
    template <class Target> condition has(query_condition<Target> const& inner) const {
        if constexpr (requires { typename M::target; })
            static_assert(std::same_as<Target, typename M::target>, "this reference names another type");
        return {
            query_expression::joined(query_expression::form::target, field_, struct_of<Target>(), inner.expression)};
    }
    /// A condition on the targets of this reference: some object that meets `inner` refers to them.
    auto from(condition const& inner = {}) const {
        return query_condition<typename M::target>{
            query_expression::joined(query_expression::form::child, field_, struct_of<T>(), inner.expression)};
    }
};

/// Names a field for a condition. For an inherited one, name the type too: the<admin>(&admin::email).
template <class T = void, class M, class B> auto the(M B::*member) {
    return field_tests<named_or<T, B>, static_cast<M*>(nullptr)>(indexed_field_of<named_or<T, B>, M>(member));
}
/// The same for the key of an object.
template <class T> auto the_key() {
    return field_tests<T, static_cast<latest<std::string>*>(nullptr)>(key_for_query());
}

} // namespace dunlin
